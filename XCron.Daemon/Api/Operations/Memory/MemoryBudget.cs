using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Operations.Memory;

/// <summary>How much memory there is for tasks, and what the calls on this node have reserved. Thread-safe.</summary>
internal sealed class MemoryBudget
{
    private long _reservedBytes;

    /// <summary>
    /// The error if tasks could not grow once they have this many more bytes, or null. A call that makes them grow uses
    /// a <see cref="MemoryReservation"/>.
    /// </summary>
    public required Func<long, ApiError?> RefuseGrowth { get; init; }

    /// <summary>The memory of tasks from which <see cref="RefuseGrowth"/> returns an error.</summary>
    public required Func<long> MaxTaskBytes { get; init; }

    /// <summary>How many bytes of a worker's message there is memory for now.</summary>
    public required Func<int> MaxMessageBytes { get; init; }

    public long ReservedBytes => Volatile.Read(ref _reservedBytes);

    /// <summary>Returns the new sum.</summary>
    public long Reserve(long bytes) => Interlocked.Add(ref _reservedBytes, bytes);
}

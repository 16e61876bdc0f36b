using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Operations.Memory;

/// <summary>How much memory there is for tasks, and what the calls on this node have reserved. Thread-safe.</summary>
internal sealed class MemoryBudget
{
    private long _reservedBytes;

    /// <summary>
    /// Returns an error if no memory would be free once tasks had this many more bytes, and otherwise null. A call that
    /// makes tasks grow asks through a <see cref="MemoryReservation"/>.
    /// </summary>
    public required Func<long, ApiError?> RefuseGrowth { get; init; }

    /// <summary>The limit for the memory of all tasks.</summary>
    public required Func<long> MaxTaskBytes { get; init; }

    /// <summary>How many bytes of a worker's message there is memory for now.</summary>
    public required Func<int> MaxMessageBytes { get; init; }

    /// <summary>
    /// How far a repair may exceed the limit. Tasks get less than half of the memory, so the node can afford it. A
    /// person must be able to end the outage that has filled the memory.
    /// </summary>
    public long SpareBytesForRepairs => MaxTaskBytes() / 4;

    public long ReservedBytes => Volatile.Read(ref _reservedBytes);

    /// <summary>Adds to the reserved bytes. A negative number releases memory. Returns the new sum.</summary>
    public long Reserve(long bytes) => Interlocked.Add(ref _reservedBytes, bytes);
}

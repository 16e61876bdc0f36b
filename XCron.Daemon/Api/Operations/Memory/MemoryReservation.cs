using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Operations.Memory;

/// <summary>
/// The task memory that one call is about to use. The state counts a task only when it is applied. Until then the
/// reservation does, so that neither the tasks of one call nor concurrent calls can take the same free memory. Release
/// it when the command is applied. Not thread-safe.
/// </summary>
internal sealed class MemoryReservation(MemoryBudget budget) : IDisposable
{
    private long _bytes;

    /// <summary>Whether it is so much that the limit must be judged by the latest state.</summary>
    public bool IsLarge => _bytes > budget.MaxTaskBytes() / 10;

    /// <summary>For one task, which is accepted as long as any memory is free. Returns the error, or null.</summary>
    /// <param name="bytes">How much more memory is needed. Without any, the result is null.</param>
    /// <param name="assumedBytes">Counts as used in this check only. It can be negative.</param>
    public ApiError? Add(long bytes, long assumedBytes = 0)
    {
        if (bytes <= 0)
            return null;

        // Reserve first and look afterwards, so that of two concurrent calls at least one sees the other.
        var error = budget.RefuseGrowth(Hold(bytes) - bytes + assumedBytes);
        if (error is not null)
            Release(bytes);
        return error;
    }

    /// <summary>For changes that are made together, and must all fit.</summary>
    public ApiError? AddAll(long bytes) => Add(bytes, assumedBytes: bytes);

    /// <summary>The error if no memory is free, or null. For a task whose size is known only afterwards.</summary>
    public ApiError? Refusal() => budget.RefuseGrowth(budget.ReservedBytes);

    /// <summary>Reserves without a check. Returns the sum of all reservations.</summary>
    public long Hold(long bytes)
    {
        _bytes += bytes;
        return budget.Reserve(bytes);
    }

    public void Release(long bytes) => Hold(-bytes);

    public void ReleaseAll() => Release(_bytes);

    public void Dispose() => ReleaseAll();
}

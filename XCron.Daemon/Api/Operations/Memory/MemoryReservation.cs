using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Operations.Memory;

/// <summary>
/// The task memory that one call is about to use. The state counts a task only when its command is applied. Until then
/// the reservation counts it, so that two tasks cannot take the same free memory. Release the reservation when the
/// command is applied. Not thread-safe.
/// </summary>
internal sealed class MemoryReservation(MemoryBudget budget) : IDisposable
{
    private long _bytes;

    /// <summary>
    /// Whether it exceeds a tenth of the limit. The caller should then check the limit against the latest state.
    /// </summary>
    public bool IsLarge => _bytes > budget.MaxTaskBytes() / 10;

    /// <summary>
    /// Reserves memory for one task, which is accepted as long as any memory is free. Returns the error, or null.
    /// </summary>
    /// <param name="bytes">How much more memory is needed. If this is 0 or less, there is never an error.</param>
    /// <param name="assumedBytes">
    /// Counts as used in this check only. A negative value allows that much above the limit.
    /// </param>
    public ApiError? Add(long bytes, long assumedBytes = 0)
    {
        if (bytes <= 0)
            return null;

        // Reserve first and check afterwards, so that of two concurrent calls at least one sees the other.
        var reservedBefore = AddUnchecked(bytes) - bytes;
        var error = budget.RefuseGrowth(reservedBefore + assumedBytes);
        if (error is not null)
            Release(bytes);
        return error;
    }

    /// <summary>
    /// For changes that are made together, and must all fit. Add only asks whether any memory is free before the new
    /// bytes, so here the check counts them as used already.
    /// </summary>
    /// <param name="isRepair">Whether all changes that need memory are of tasks in trouble.</param>
    public ApiError? AddAll(long bytes, bool isRepair = false) =>
        Add(bytes, assumedBytes: isRepair ? bytes - budget.SpareBytesForRepairs : bytes);

    /// <summary>The error if no memory is free, or null. For a task whose size is known only afterwards.</summary>
    public ApiError? RefuseIfFull() => budget.RefuseGrowth(budget.ReservedBytes);

    /// <summary>Reserves without a check. Returns the sum of all reservations.</summary>
    public long AddUnchecked(long bytes)
    {
        _bytes += bytes;
        return budget.Reserve(bytes);
    }

    public void Release(long bytes) => AddUnchecked(-bytes);

    public void ReleaseAll() => Release(_bytes);

    public void Dispose() => ReleaseAll();
}

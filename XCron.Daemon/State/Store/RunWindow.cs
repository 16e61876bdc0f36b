namespace XCron.Daemon.State.Store;

/// <summary>
/// The bounds of one page in a listing that is sorted by next run, and then by id. A scan compares index entries with
/// these bounds, and so skips the tasks of other pages, even if a million of them have the same time.
/// </summary>
/// <param name="isNewestFirst">Whether the highest id comes first among equal times.</param>
internal sealed class RunWindow(bool isNewestFirst = false)
{
    // A rank is the id, negated if the highest comes first.
    private (long Ms, long Rank) _after = (long.MinValue, 0);
    private (long Ms, long Rank) _last = (long.MaxValue, 0);

    /// <summary>Tasks with one of these traits can be on the page, although their next run is before it.</summary>
    public TaskTraits Recurring { get; init; }

    public void BeginAfter(long timeMs, TaskId task) => _after = PositionOf(timeMs, task);

    public void EndWith(long timeMs, TaskId task) => _last = PositionOf(timeMs, task);

    /// <summary>Whether a task can be in the window if its next run and its id are in these ranges.</summary>
    public bool MayHave(long minMs, long maxMs, long minId, long maxId, TaskTraits traits)
    {
        if (minMs > _last.Ms || (minMs == _last.Ms && (isNewestFirst ? -maxId : minId) > _last.Rank))
            return false;
        return maxMs > _after.Ms || (maxMs == _after.Ms && (isNewestFirst ? -minId : maxId) > _after.Rank)
            || (traits & Recurring) != 0;
    }

    private (long, long) PositionOf(long timeMs, TaskId task) =>
        (Math.Min(timeMs, IndexEntry.NeverMs), isNewestFirst ? -task.Value : task.Value);
}

using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Finds tasks by a time in their records. It follows from the tasks, so it is not in snapshots. The applier changes
/// it, and so do the threads that load a snapshot. Any thread can read it.
/// </summary>
/// <param name="timeOf">0 for a task that is not in the index.</param>
internal sealed class TimeIndex(Func<TaskRecord, long> timeOf)
{
    private readonly Lock _lock = new();
    private readonly SortedSet<(long TimeMs, TaskId Task)> _tasks = [];

    /// <summary>A pause must let go of a dismissed run at once, so such a task has the earliest time.</summary>
    public static TimeIndex ByPauseEnd() =>
        new(static task => task.Pause is not { } pause ? 0 : task.HeldAfterDismissal is null ? pause.UntilMs : 1);

    public static TimeIndex ByBackfillStart() =>
        new(static task => task.Backfill?.Active is { } backfill ? Math.Max(1, backfill.BeganMs) : 0);

    /// <summary>The first tasks with a time up to this one, the earliest first.</summary>
    public TaskId[] Until(long untilMs, int maxTasks)
    {
        lock (_lock)
            return [.. _tasks.TakeWhile(one => one.TimeMs <= untilMs).Take(maxTasks).Select(static one => one.Task)];
    }

    /// <summary>Null means that the task is new, or gone.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        var formerMs = before is null ? 0 : timeOf(before);
        var timeMs = after is null ? 0 : timeOf(after);
        if (formerMs == timeMs)
            return;
        lock (_lock)
        {
            _tasks.Remove((formerMs, (before ?? after)!.Id));
            if (timeMs != 0)
                _tasks.Add((timeMs, after!.Id));
        }
    }
}

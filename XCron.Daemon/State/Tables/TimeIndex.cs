using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Finds tasks by a time in their records. It follows from the tasks, so it is not in snapshots. The applier changes
/// it, and so do the threads that load a snapshot. Any thread can read it.
/// </summary>
/// <param name="timeOf">Returns the time of a task, or 0 for a task that does not belong in the index.</param>
internal sealed class TimeIndex(Func<TaskRecord, long> timeOf)
{
    private const long NotIndexed = 0;
    private const long EarliestMs = 1;

    private readonly Lock _lock = new();
    private readonly SortedSet<(long TimeMs, TaskId Task)> _tasks = [];

    /// <summary>The paused tasks that xcron resumes by itself, by the end of their pause.</summary>
    public static TimeIndex ByPauseEnd() => new(PauseEndOf);

    public static TimeIndex ByBackfillStart() =>
        new(static task => task.Backfill?.Active is { } backfill ? Math.Max(EarliestMs, backfill.BeganMs) : NotIndexed);

    /// <summary>The tasks with unresolved times, by when the latest was noticed.</summary>
    public static TimeIndex ByUnresolved() => new(static task => task.Unresolved?.LastNoticedMs ?? NotIndexed);

    /// <summary>The tasks with a time after this one, the latest first.</summary>
    public TaskId[] After(long afterMs)
    {
        lock (_lock)
            return [.. _tasks.Reverse().TakeWhile(entry => entry.TimeMs > afterMs).Select(static entry => entry.Task)];
    }

    /// <summary>The first tasks with a time up to this one, the earliest first.</summary>
    public TaskId[] Until(long untilMs, int maxTasks)
    {
        lock (_lock)
        {
            var reached = _tasks.TakeWhile(entry => entry.TimeMs <= untilMs);
            return [.. reached.Take(maxTasks).Select(static entry => entry.Task)];
        }
    }

    /// <summary>Follows a change. Before is null for a new task, and after is null for a removed task.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        var formerMs = before is null ? NotIndexed : timeOf(before);
        var timeMs = after is null ? NotIndexed : timeOf(after);
        if (formerMs == timeMs)
            return;
        lock (_lock)
        {
            _tasks.Remove((formerMs, (before ?? after)!.Id));
            if (timeMs != NotIndexed)
                _tasks.Add((timeMs, after!.Id));
        }
    }

    private static long PauseEndOf(TaskRecord task)
    {
        if (task.Pause is not { } pause)
            return NotIndexed;

        // A run that was dismissed during an attempt can be left open by the pause. The loop that ends pauses also ends
        // such runs, so their tasks are due in this index at once. A pause without an end has UntilMs 0, which is
        // NotIndexed.
        return task.HeldAfterDismissal is null ? pause.UntilMs : EarliestMs;
    }
}

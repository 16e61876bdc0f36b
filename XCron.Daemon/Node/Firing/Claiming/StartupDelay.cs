using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Holds all claims back for the first seconds of a process that finds runs long overdue. The cause can be a long
/// outage, or a clock that is ahead until NTP sets it. After a real outage, a few more seconds do no harm. With a wrong
/// clock, the wait keeps runs from being sent early, and periodic tasks from falling silent afterwards. Only for the
/// thread of the timing loop.
/// </summary>
internal sealed class StartupDelay(TimeSpan patience, ITaskReader tasks, TimeProvider time, ILogger logger)
{
    private const long LongOutageMs = 15 * 60 * 1000;

    private readonly long _start = time.GetTimestamp();
    private bool _hasSeenOutage;
    private long _firstMissedMs = long.MaxValue;

    /// <summary>
    /// The earliest time of a run that was overdue when its task was read, although nothing held it back. long.MaxValue
    /// if there was none. The applier reads this too.
    /// </summary>
    public long FirstMissedMs => Volatile.Read(ref _firstMissedMs);

    /// <summary>Whether due tasks must wait.</summary>
    public bool Lasts => _hasSeenOutage && time.GetElapsedTime(_start) < patience;

    /// <summary>Call this for each task that is read from the store.</summary>
    public void Check(in TaskFrame task, TaskQueue? queue, long nowMs)
    {
        if (task.NextDueMs == 0)
            return;

        var dueMs = Math.Max(task.NextRunMs, task.CreateTimeMs);
        var isEarliestMissed = dueMs < Math.Min(nowMs, _firstMissedMs);
        var showsOutage = !_hasSeenOutage && nowMs - dueMs >= LongOutageMs;
        if (!isEarliestMissed && !showsOutage)
            return;

        if (IsHeldBack(task, queue))
            return;

        if (isEarliestMissed)
            Volatile.Write(ref _firstMissedMs, dueMs);
        _hasSeenOutage |= showsOutage;
        if (showsOutage && Lasts)
            logger.OutageInDoubt((nowMs - task.NextRunMs) / 1000, patience.TotalSeconds);
    }

    /// <summary>Whether a task can be overdue without an outage.</summary>
    private bool IsHeldBack(in TaskFrame task, TaskQueue? queue)
    {
        if (task.Phase != TaskPhase.Scheduled || task.IsRunning || queue is { Limits.AreNone: false })
            return true;
        return task.Definition.IsInOrder
            && tasks.Order.BlockingTimeOf(task.ToRecord(queue), task.NextDueMs) is not null;
    }
}

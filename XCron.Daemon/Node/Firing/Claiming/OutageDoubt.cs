using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// A process that starts and finds runs long overdue cannot tell a long outage from a clock that is ahead until NTP
/// sets it. So it claims nothing in its first seconds. After a real outage, these add little. With a wrong clock, they
/// keep runs from being early and periodic tasks from pausing. Only for the thread of the timing loop.
/// </summary>
internal sealed class OutageDoubt(TimeSpan patience, ITaskReader tasks, TimeProvider time, ILogger logger)
{
    private const long LongOutageMs = 15 * 60 * 1000;

    private readonly long _start = time.GetTimestamp();
    private bool _hasSeenOutage;

    /// <summary>Whether due tasks must wait.</summary>
    public bool Lasts => _hasSeenOutage && time.GetElapsedTime(_start) < patience;

    /// <summary>Call this for each task that is read from the store.</summary>
    public void Look(in TaskFrame task, TaskQueue? queue, long nowMs)
    {
        if (_hasSeenOutage || task.NextDueMs == 0 || nowMs - Math.Max(task.NextRunMs, task.CreateTimeMs) < LongOutageMs)
            return;

        // These can be overdue without an outage.
        if (task.Phase != TaskPhase.Scheduled || task.IsRunning || queue is { Limits.AreNone: false }
            || (task.Definition.IsInOrder
                && tasks.Order.HoldOf(task.ToRecord(queue), task.NextDueMs) is not null))
            return;

        _hasSeenOutage = true;
        if (Lasts)
            logger.OutageInDoubt((nowMs - task.NextRunMs) / 1000, patience.TotalSeconds);
    }
}

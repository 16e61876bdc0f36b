using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the tasks for the problem ahead_of_clock. If a clock shows Friday on Monday, a daily task sends Friday's run
/// and then waits for Saturday, even after the clock is corrected. The search reads all periodic tasks. So it runs only
/// while a run in the future is known, and so rarely that it uses at most 2 % of a core. Thread-safe.
/// </summary>
internal sealed class EarlyTasks(ITaskReader tasks, TimeProvider time)
{
    /// <summary>A result is used for this many times as long as its search took.</summary>
    private const int ReuseFactor = 50;

    private readonly Lock _lock = new();
    private TaskId[] _found = [];
    private long _reuseUntil = long.MinValue;

    /// <param name="latestRunMs">The latest scheduled time that any run has had.</param>
    public TaskId[] Find(long latestRunMs)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        if (latestRunMs <= nowMs + EarlyRuns.MarginMs)
            return [];
        lock (_lock)
        {
            var started = time.GetTimestamp();
            if (started >= _reuseUntil)
            {
                _found = [.. Scan(nowMs)];
                _reuseUntil = started + ((time.GetTimestamp() - started) * ReuseFactor);
            }

            return Array.FindAll(
                _found, id => tasks.Find(id) is { } task && EarlyRuns.IsAhead(task, tasks.Calendars, nowMs));
        }
    }

    private List<TaskId> Scan(long nowMs)
    {
        List<TaskId> found = [];
        using var scan = new TaskScan(tasks) { OnlyPeriodic = true };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame).ToRecord(queue: null);
            if (EarlyRuns.IsAhead(task, tasks.Calendars, nowMs))
                found.Add(task.Id);
        }

        return found;
    }
}

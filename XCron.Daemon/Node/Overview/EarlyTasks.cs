using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the tasks that a wrong clock has left in the future. That means reading all tasks, so it is done only while a
/// run in the future is known, and so rarely that it uses at most 2 % of a core. Thread-safe.
/// </summary>
internal sealed class EarlyTasks(ITaskReader tasks, TimeProvider time)
{
    private const int RestsPerWork = 50;

    private readonly Lock _lock = new();
    private TaskId[] _found = [];
    private long _goodUntil = long.MinValue;

    /// <param name="latestRunMs">The latest scheduled time that any run has had.</param>
    public TaskId[] Find(long latestRunMs)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        if (latestRunMs <= nowMs + EarlyRuns.MarginMs)
            return [];
        lock (_lock)
        {
            if (time.GetTimestamp() is var started && started >= _goodUntil)
            {
                _found = [.. Scan(nowMs)];
                _goodUntil = started + ((time.GetTimestamp() - started) * RestsPerWork);
            }

            return Array.FindAll(
                _found, id => tasks.Find(id) is { } task && EarlyRuns.IsAhead(task, tasks.Calendars, nowMs));
        }
    }

    private List<TaskId> Scan(long nowMs)
    {
        List<TaskId> found = [];
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var frame = new TaskFrame(scan.Frame);
            if (frame.Definition.Type == TaskType.Periodic && frame.ToRecord(queue: null) is var task
                && EarlyRuns.IsAhead(task, tasks.Calendars, nowMs))
                found.Add(task.Id);
        }

        return found;
    }
}

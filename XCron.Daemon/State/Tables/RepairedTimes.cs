using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest times that succeeded after a failure. They outlast their tasks, so that an older backup cannot make them
/// fail again. Not thread-safe.
/// </summary>
internal sealed class RepairedTimes
{
    /// <summary>In place of a scheduled time. All runs of a one-time task do the same work.</summary>
    private const long AllTimes = 0;

    private readonly Queue<(long Task, long ScheduledMs)> _order = new();
    private readonly Dictionary<(long Task, long ScheduledMs), long> _endsMs = [];

    /// <summary>Oldest first.</summary>
    public IEnumerable<RepairedTime> All => _order.Select(time =>
        new RepairedTime { TaskId = time.Task, ScheduledMs = time.ScheduledMs, EndMs = _endsMs[time] });

    public long EndOf(TaskId task, long scheduledMs) => Math.Max(
        _endsMs.GetValueOrDefault((task.Value, scheduledMs)), _endsMs.GetValueOrDefault((task.Value, AllTimes)));

    /// <param name="task">A task that has had a failure, before the success.</param>
    /// <param name="success">It repairs nothing if it is the first end of the first run of its time.</param>
    /// <param name="isRepeat">Whether another run of its time has failed.</param>
    public void Note(TaskRecord task, FinishedRun success, bool isRepeat)
    {
        if (task.Definition.Type == TaskType.OneShot)
            Add((task.Id.Value, AllTimes), success.EndMs);
        else if (isRepeat || task.Runs.Find(success.Sequence) is not { IsReopened: false })
            Add((task.Id.Value, success.ScheduledMs), success.EndMs);
    }

    public void Load(IEnumerable<RepairedTime> times)
    {
        foreach (var time in times)
            Add((time.TaskId, time.ScheduledMs), time.EndMs);
    }

    private void Add((long Task, long ScheduledMs) time, long endMs)
    {
        if (!_endsMs.TryGetValue(time, out var formerMs))
            _order.Enqueue(time);
        _endsMs[time] = Math.Max(formerMs, endMs);
        if (_order.Count > FailureLog.Kept)
            _endsMs.Remove(_order.Dequeue());
    }
}

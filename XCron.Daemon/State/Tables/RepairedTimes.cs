using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest times that succeeded after a failure, for <see cref="FailureLog"/>. They are kept even after their task
/// is deleted. For example, Monday fails, a backup is made, and a retry repairs Monday. A restore of that backup finds
/// Monday here, and does not bring the failure back. Not thread-safe.
/// </summary>
internal sealed class RepairedTimes
{
    /// <summary>Used in place of a scheduled time for a one-time task, because all its runs do the same work.</summary>
    private const long AllTimes = 0;

    private readonly Queue<(long Task, long ScheduledMs)> _order = new();
    private readonly Dictionary<(long Task, long ScheduledMs), long> _endsMs = [];

    /// <summary>Oldest first.</summary>
    public IEnumerable<RepairedTime> All => _order.Select(time =>
        new RepairedTime { TaskId = time.Task, ScheduledMs = time.ScheduledMs, EndMs = _endsMs[time] });

    /// <summary>When the repair of a time ended, or 0 if no repair is known.</summary>
    public long EndOf(TaskId task, long scheduledMs) => Math.Max(
        _endsMs.GetValueOrDefault((task.Value, scheduledMs)), _endsMs.GetValueOrDefault((task.Value, AllTimes)));

    /// <summary>Notes a success, if it repairs a failure.</summary>
    /// <param name="task">A task that has had a failure, as it was before the success.</param>
    /// <param name="success">The run that has succeeded.</param>
    /// <param name="isRepeat">Whether another run for the same time has failed.</param>
    public void Note(TaskRecord task, FinishedRun success, bool isRepeat)
    {
        if (task.Definition.Type == TaskType.OneShot)
            Add((task.Id.Value, AllTimes), success.EndMs);
        else if (isRepeat || HasEndedBefore(task, success))
            Add((task.Id.Value, success.ScheduledMs), success.EndMs);
    }

    public void Load(IEnumerable<RepairedTime> times)
    {
        foreach (var time in times)
            Add((time.TaskId, time.ScheduledMs), time.EndMs);
    }

    /// <summary>
    /// The run was opened again by a retry, or it is not open at all, as after a late report of success.
    /// </summary>
    private static bool HasEndedBefore(TaskRecord task, FinishedRun success)
    {
        var open = task.Runs.Find(success.Sequence);
        return open is null || open.IsReopened;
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

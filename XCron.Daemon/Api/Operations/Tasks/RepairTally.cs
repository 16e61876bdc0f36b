using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>Makes the response of a <see cref="BulkRepair"/>, which counts tasks and runs.</summary>
internal sealed class RepairTally(StateAccess state)
{
    private readonly List<MatchedTask> _changedTasks = [];
    private readonly List<MatchedTask> _refusedTasks = [];
    private readonly SortedDictionary<string, long> _leftOut = new(StringComparer.Ordinal);
    private readonly WarningList _warnings = new();

    // A periodic task can have many times, but counts once. One-time tasks are not here, because there can be millions.
    private readonly HashSet<(TaskId Task, bool IsRefused)> _counted = [];
    private long _changed;
    private long _refused;
    private long _runs;

    // The dismissed one-time tasks whose deadline has passed, and the others.
    private long _dismissedLate;
    private long _dismissedInTime;

    public AuditNotes? Audit { get; set; }

    /// <summary>Counts a retry or a dismissal, and its task as changed.</summary>
    public void Repair(RepairItem item, RepairVerdict verdict)
    {
        var (task, isFirst) = MarkCounted(item.Task, isRefused: false);
        _runs += verdict.Runs;
        _warnings.Add(task.Name ?? task.TaskId, verdict.Warnings);
        if (!isFirst)
            return;

        Audit?.AddTask(item.Task, task.Name ?? "");
        var lastResult = item.Seen?.Ended ?? item.Seen?.Open?.LastAttempt;
        _changed++;
        if (_changed <= BulkRequest.MaxShown)
            _changedTasks.Add(task with { Error = ResponseValue.OrNull(lastResult?.Error ?? "") });
    }

    /// <summary>Notes whether the dismissed run of a one-time task was past its deadline.</summary>
    public void NoteDismissal(TaskRecord task, long timeMs)
    {
        var deadlineMs = task.Definition.DeadlineMs;
        if (deadlineMs != 0 && timeMs + deadlineMs < state.NowMs)
            _dismissedLate++;
        else
            _dismissedInTime++;
    }

    /// <summary>Counts a task as refused. The response shows only its first refusal.</summary>
    public void Refuse(TaskId id, ApiError why)
    {
        var (task, isFirst) = MarkCounted(id, isRefused: true);
        if (!isFirst)
            return;

        _refused++;
        if (_refused <= BulkRequest.MaxShown)
            _refusedTasks.Add(task with { Reason = why.Reason, Message = why.Text });
    }

    public void LeaveOut(string reason, int count)
    {
        if (count > 0)
            _leftOut[reason] = _leftOut.GetValueOrDefault(reason) + count;
    }

    public ChangeTasksResponse ToResponse(bool isDryRun, long matched)
    {
        // A person who clears away late runs may not know that the filter also finds runs that are still in time.
        var inTime = _dismissedInTime;
        if (_dismissedLate > 0 && inTime > 0)
            _warnings.Add([RunWarnings.DismissesTimely(InWords.Count(inTime, "run", "runs"), inTime)]);

        LeftOutRuns[] leftOut = [.. _leftOut.Select(one => new LeftOutRuns { Reason = one.Key, Count = one.Value })];
        return new()
        {
            DryRun = isDryRun,
            Changed = _changed,
            Unchanged = Math.Max(0, matched - _changed - _refused),
            Refused = _refused,
            Runs = _runs,
            LeftOut = leftOut,
            Tasks = _changedTasks,
            Errors = _refusedTasks,
            Warnings =
                [.. _leftOut.Select(static one => LeftOutWarnings.Of(one.Key, one.Value)), .. _warnings.ToArray()],
        };
    }

    /// <summary>Returns the task for the response. IsFirst is false if it was counted this way before.</summary>
    private (MatchedTask Task, bool IsFirst) MarkCounted(TaskId id, bool isRefused)
    {
        var task = state.Tasks.Find(id);
        var isFirst = task?.Definition.Type != TaskType.Periodic || _counted.Add((id, isRefused));
        return (new() { TaskId = id.ToString(), Name = ResponseValue.OrNull(task?.Definition.Name ?? "") }, isFirst);
    }
}

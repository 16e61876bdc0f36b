using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>Counts what a <see cref="BulkPlanner"/> has done, left out and refused, by runs and by tasks.</summary>
internal sealed class BulkTally(StateAccess state)
{
    private readonly long[] _outcomes = new long[Enum.GetValues<RepairOutcome>().Length];
    private readonly SortedDictionary<string, long> _leftOut = new(StringComparer.Ordinal);

    // A periodic task can have many times, but counts once. One-time tasks are not here, because there can be millions.
    private readonly HashSet<(TaskId Task, bool IsRefused)> _counted = [];

    /// <summary>Gets the tasks that change, or null.</summary>
    public AuditNotes? Audit { get; init; }

    /// <summary>Gets each task that has changed, and can add to what the response says of it.</summary>
    public Func<BulkItem, MatchedTask, MatchedTask>? Describe { private get; set; }

    /// <summary>How many scheduled times were sent or dismissed.</summary>
    public long Runs { get; private set; }

    /// <summary>How many of these the service may have done already.</summary>
    public long UnknownRuns { get; private set; }

    public long ChangedCount { get; private set; }

    public long RefusedCount { get; private set; }

    /// <summary>How many items were of a task that somebody has deleted during the call.</summary>
    public long GoneCount { get; private set; }

    /// <summary>The first of the changed tasks.</summary>
    public List<MatchedTask> Changed { get; } = [];

    /// <summary>The first of the tasks with a refused time. A time that has a caution is left out instead.</summary>
    public List<MatchedTask> Refused { get; } = [];

    /// <summary>The first of the times that have an error, also for a caution, and that are not settled.</summary>
    public List<(BulkItem Item, RepairVerdict Verdict)> Errors { get; } = [];

    public long ErrorCount { get; private set; }

    /// <summary>The first error that has nothing to do with a caution or with the task's room.</summary>
    public ApiError? FirstRefusal { get; private set; }

    /// <summary>The oldest time for which its task had no room, or 0.</summary>
    public long FirstWithoutRoomMs { get; private set; }

    public LeftOutRuns[] LeftOut =>
        [.. _leftOut.Select(static one => new LeftOutRuns { Reason = one.Key, Count = one.Value })];

    public WarningList Warnings { get; } = new();

    /// <summary>The reason in left_out for an outcome, or null.</summary>
    public static string? ReasonOf(RepairOutcome outcome) => outcome switch
    {
        RepairOutcome.NoRoom => LeftOutRuns.NoRoom,
        RepairOutcome.NotPlanned => LeftOutRuns.NotShown,
        _ => RunReports.CautionOf(outcome),
    };

    public long CountOf(RepairOutcome outcome) => _outcomes[(int)outcome];

    public void Count(BulkItem item, RepairVerdict verdict)
    {
        _outcomes[(int)verdict.Outcome]++;
        GoneCount += verdict.Code == ResultCode.UnknownTask ? 1 : 0;
        if (verdict is { Error: not null, Outcome: not (RepairOutcome.Settled or RepairOutcome.DayIsDone) }
            && ++ErrorCount <= ApiLimits.MaxShownTasks)
            Errors.Add((item, verdict));
        if (verdict.Outcome is RepairOutcome.Refused or RepairOutcome.NoMemory)
            FirstRefusal ??= verdict.Error;
        if (verdict.Outcome == RepairOutcome.NoRoom && (FirstWithoutRoomMs == 0 || item.TimeMs < FirstWithoutRoomMs))
            FirstWithoutRoomMs = item.TimeMs;

        if (verdict.Outcome is RepairOutcome.Opens or RepairOutcome.Hastens or RepairOutcome.Dismisses
            or RepairOutcome.ChangesTask)
            CountRepair(item, verdict);
        else if (ReasonOf(verdict.Outcome) is { } reason)
            LeaveOut(reason, verdict.Runs);
        else if (verdict is { Error: { } error, Outcome: not RepairOutcome.Settled, Code: not ResultCode.UnknownTask })
            CountRefusal(item, error);
    }

    public void LeaveOut(string reason, long count)
    {
        if (count > 0)
            _leftOut[reason] = _leftOut.GetValueOrDefault(reason) + count;
    }

    /// <summary>All warnings, beginning with one for each of these reasons.</summary>
    public Wording[] WarningsWith(IEnumerable<LeftOutRuns> leftOut) =>
        [.. leftOut.Select(static one => LeftOutWarnings.Of(one.Reason, one.Count)), .. Warnings.ToArray()];

    /// <summary>The response of changeTasks for an action on runs.</summary>
    /// <param name="matched">The tasks that match, and the named ones that are gone.</param>
    public ChangeTasksResponse ResponseOf(Intent intent, long matched) => new()
    {
        DryRun = intent.IsDryRun,
        Changed = ChangedCount,
        Unchanged = Math.Max(0, matched - ChangedCount - RefusedCount),
        Refused = RefusedCount,
        Runs = Runs,
        LeftOut = LeftOut,
        Tasks = Changed,
        Errors = Refused,
        Warnings = WarningsWith(LeftOut),
    };

    private void CountRepair(BulkItem item, RepairVerdict verdict)
    {
        var (task, isFirst) = MarkCounted(item, isRefused: false);
        Runs += verdict.Runs;
        UnknownRuns += item.Seen?.Work >= Work.Unknown ? 1 : 0;
        Warnings.Add(task.Name ?? task.TaskId, verdict.Warnings);
        if (!isFirst)
            return;

        Audit?.AddTask(item.Task, task.Name ?? "");
        task = Describe?.Invoke(item, task) ?? task;
        var lastResult = item.Seen?.Ended ?? item.Seen?.Open?.LastAttempt;
        if (++ChangedCount <= ApiLimits.MaxShownTasks)
            Changed.Add(task with { Error = ResponseValue.OrNull(lastResult?.Error ?? "") });
    }

    private void CountRefusal(BulkItem item, ApiError why)
    {
        var (task, isFirst) = MarkCounted(item, isRefused: true);
        if (isFirst && ++RefusedCount <= ApiLimits.MaxShownTasks)
            Refused.Add(task with { Reason = why.Reason, Message = why.Text });
    }

    /// <summary>Returns the task for the response. IsFirst is false if it was counted this way before.</summary>
    private (MatchedTask Task, bool IsFirst) MarkCounted(BulkItem item, bool isRefused)
    {
        var id = item.Task;
        var task = item.Found ?? state.Tasks.Find(id);
        var isOneOfSeveral = item.TimeMs != 0 && task?.Definition.Type == TaskType.Periodic;
        var isFirst = !isOneOfSeveral || _counted.Add((id, isRefused));
        return (new() { TaskId = id.ToString(), Name = ResponseValue.OrNull(task?.Definition.Name ?? "") }, isFirst);
    }
}

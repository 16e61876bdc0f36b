using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Pauses, resumes or deletes the matching tasks for changeTasks. It finds and judges them for the
/// <see cref="BulkPlanner"/>. Use it once.
/// </summary>
/// <remarks>
/// The dependents of a task are its followers and the tasks that need it. A task can be deleted only after all its
/// dependents. So a delete has two passes: first the tasks without dependents, and then the others.
/// </remarks>
internal sealed class BulkChange(StateAccess state, ApiSettings settings, MemoryBudget budget, BulkRequest request)
{
    // The tasks that wait for the second pass of a delete, and the tasks that this call deletes and that can be
    // dependents. Only a follower or a task with in_order can be one.
    private readonly HashSet<TaskId> _postponed = [];
    private readonly HashSet<TaskId> _deletedDependents = [];

    // What the command for a task will cause. The response counts it when the log has applied that command.
    private readonly Dictionary<TaskId, (TaskRecord Paused, TaskResume Resume)> _resumes = [];
    private readonly Dictionary<TaskId, long> _debtsToEnd = [];

    private readonly EndedPauses _pauses = new(state, request.Intent);
    private readonly RestoredTimes _restored = new(state);
    private BulkTally _tally = null!;
    private long _endedDebts;
    private long _runsNow;

    // The named tasks that were gone when the call began.
    private long _gone;

    private PlanAction Action => request.Intent.Action;

    private bool IsDryRun => request.Intent.IsDryRun;

    private long UntilMs => request.UntilMs;

    /// <param name="audit">Gets the action and the tasks that change, or null.</param>
    public async Task<BulkOutcome> RunAsync(AuditNotes? audit)
    {
        var planner = new BulkPlanner(state, request.Intent, audit)
        {
            Judge = (check, item, _) => Judge(check.View.Task, isFirstLook: item.Found is not null),
            Planned = NoteDeletedDependent,
            RefuseWrite = count => UntilMs == 0 ? null : budget.RefuseGrowth(count * TaskGrowth.PauseEnd),
        };
        _tally = planner.Tally;
        _tally.Describe = CountEffects;
        var error = RefuseDifferentPauses()
            ?? await planner.RunAsync(FirstPass().Select(BulkItem.Of), CancellationToken.None)
            ?? await planner.RunAsync(SecondPass().Select(BulkItem.Of), CancellationToken.None);
        if (Action == PlanAction.Delete && !IsDryRun && (error is null || _tally.ChangedCount > 0))
            await state.AwaitSendBarrier(CancellationToken.None);

        if (_pauses.AreDifferent)
        {
            _tally.Warnings.Add([ChangeWarnings.DifferentPauses(_pauses.Describe())]);
            planner.Draft?.Confirm.Add(Confirmations.DifferentPauses);
        }

        _restored.ShowIn(planner.Draft);
        return new(ToResponse(), error, planner.Draft);
    }

    private ChangeTasksResponse ToResponse()
    {
        var notPlanned = _tally.CountOf(RepairOutcome.NotPlanned);
        Wording[] warnings = _endedDebts == 0
            ? _tally.Warnings.ToArray()
            : [DebtWarnings.OfEnded(_endedDebts, ChangeWarnings.TheseTasks)];
        return new()
        {
            DryRun = IsDryRun,
            Changed = _tally.ChangedCount,
            Unchanged = _gone + _tally.CountOf(RepairOutcome.Known) + _tally.GoneCount,
            Refused = _tally.RefusedCount,
            RunsNow = _runsNow,
            Pauses = _pauses.ToList(),
            LeftOut = notPlanned == 0 ? null : _tally.LeftOut,
            Tasks = _tally.Changed,
            Errors = _tally.Refused,
            Warnings = notPlanned == 0 ? warnings : [LeftOutWarnings.OfUncountedTasks(notPlanned), .. warnings],
        };
    }

    /// <summary>A filter may find somebody else's pause, with a note such as "do not resume".</summary>
    private ApiError? RefuseDifferentPauses()
    {
        var hasChosen = request is { Only: not null } or { Plan.IsWhole: true } or { EndsAllPauses: true }
            or { Filter.PauseTimeMs: not null };
        if (Action != PlanAction.Resume || IsDryRun || hasChosen)
            return null;

        var pauses = new EndedPauses(state, request.Intent);
        using var scan = request.Scan(state.Tasks);
        while (NextMatch(scan) is { } task)
        {
            if (task.Phase == TaskPhase.Paused)
                pauses.Add(task);
        }

        return pauses.AreDifferent
            ? new(ApiCode.Conflict, ActionRefusals.DifferentPauses(pauses.Describe()), ApiReason.DifferentPauses)
            : null;
    }

    private IEnumerable<TaskRecord> FirstPass()
    {
        _gone = request.CountGone(state.Tasks);
        using var scan = request.Scan(state.Tasks);
        while (NextMatch(scan) is { } task)
        {
            request.Progress?.AddTask();
            if (Action == PlanAction.Delete && DependentsOf(task).Any())
                _postponed.Add(task.Id);
            else
                yield return task;
        }
    }

    private TaskRecord? NextMatch(TaskScan scan)
    {
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (request.Filter.Matches(task))
                return task.ToRecord(queue: null);
        }

        return null;
    }

    /// <summary>
    /// Returns each postponed task after its dependents. The tasks that keep a dependent come last, so that they are
    /// counted as refused.
    /// </summary>
    private IEnumerable<TaskRecord> SecondPass()
    {
        var next = new Stack<TaskId>(_postponed.OrderDescending());
        while (next.TryPop(out var id))
        {
            if (!_postponed.Contains(id) || state.Tasks.Find(id) is not { } task || !LosesAllDependents(task))
                continue;
            _postponed.Remove(id);
            yield return task;

            // This task may have been the last dependent of the tasks that it needs or follows.
            foreach (var name in task.Definition.Needs)
                next.Push(state.Tasks.FindByName(name)?.Id ?? default);
            next.Push(task.Predecessor);
        }

        foreach (var task in _postponed.Order().Select(state.Tasks.Find).OfType<TaskRecord>())
            yield return task;
    }

    private bool LosesAllDependents(TaskRecord task) => DependentsOf(task).All(_deletedDependents.Contains);

    /// <summary>Only a watched task can meet the needs of another task.</summary>
    private IEnumerable<TaskId> DependentsOf(TaskRecord task) => task.IsWatched
        ? task.Followers.Concat(state.Tasks.Needs.Of(task.Definition.Name))
        : task.Followers;

    /// <param name="isFirstLook">False if the log has refused the command, so that the state has the reason.</param>
    private RepairVerdict Judge(TaskRecord task, bool isFirstLook) => Action switch
    {
        PlanAction.Pause => JudgePause(task),
        PlanAction.Resume => JudgeResume(task),

        // A dependent that this call deletes too does not count, because it is deleted before the task.
        _ => JudgeDelete(task, hasDependents: isFirstLook ? !LosesAllDependents(task) : DependentsOf(task).Any()),
    };

    private RepairVerdict JudgePause(TaskRecord task)
    {
        var warnings = PauseUntil.WarningsOf(task, UntilMs, state);
        if (PauseHandler.Changes(task, UntilMs, state.Tasks.Version) || PauseHandler.StopsBackfill(task, state.Tasks))
            return Change(new() { Pause = new() { TaskId = task.Id.Value, UntilMs = UntilMs } }, warnings);

        _tally.Warnings.Add(DebtWarnings.NameOf(task), warnings);
        return new(RepairOutcome.Known);
    }

    private RepairVerdict JudgeResume(TaskRecord task)
    {
        if (task.Phase != TaskPhase.Paused)
            return new(RepairOutcome.Known);

        var resume = TaskResume.Make(task, state, settings);
        _resumes[task.Id] = (task, resume);
        return Change(new() { Resume = resume.Command });
    }

    private RepairVerdict JudgeDelete(TaskRecord task, bool hasDependents)
    {
        var hasFollowers = hasDependents && !task.Followers.IsEmpty;
        var code = DeleteTaskHandler.Refuse(state.Tasks, task, hasFollowers, isNeeded: hasDependents);
        if (code != ResultCode.Ok)
            return new(RepairOutcome.Refused) { Error = state.ErrorOf(code, new TaskKey(task.Id, null)) };

        if (task.IsWatched)
            _debtsToEnd[task.Id] = new RecordRunsView(task).DebtCount;
        return Change(new() { Delete = new() { TaskId = task.Id.Value } });
    }

    private static RepairVerdict Change(TaskCommand command, params Wording[] warnings) =>
        new(RepairOutcome.ChangesTask) { Command = command, Warnings = warnings };

    private void NoteDeletedDependent(BulkItem item)
    {
        if (Action == PlanAction.Delete && item.Found is { IsFollower: true } or { IsInOrder: true })
            _deletedDependents.Add(item.Task);
    }

    private MatchedTask CountEffects(BulkItem item, MatchedTask shown)
    {
        _debtsToEnd.Remove(item.Task, out var debts);
        _endedDebts += debts;
        if (!_resumes.Remove(item.Task, out var resumed))
            return shown;

        var (paused, resume) = resumed;
        _pauses.Add(paused);
        if (paused.IsPausedByRestore && IsDryRun)
            _restored.Add(paused, resume);
        _tally.Warnings.Add(resume.Warnings ?? []);
        _runsNow += resume.RunsNowMs == 0 ? 0 : 1;
        return shown with { Missed = resume.Missed, RunsNow = Moment.OrNull(resume.RunsNowMs) };
    }
}

using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Pauses, resumes or deletes the matching tasks for changeTasks, and counts the results. It writes one small log entry
/// after another, so claims and results pass between them. It is not atomic, but can be repeated. Use it once.
/// </summary>
/// <remarks>
/// The dependents of a task are its followers and the tasks that need it. A task can be deleted only after all its
/// dependents. So a delete has two passes: first the tasks without dependents, and then the others.
/// </remarks>
internal sealed class BulkChange(StateAccess state, ApiSettings settings, MemoryBudget budget, BulkRequest request)
{
    /// <summary>The most commands in one log entry.</summary>
    private const int MaxSteps = 500;

    // The commands for the next log entry.
    private readonly List<BulkStep> _steps = [];
    private readonly List<MatchedTask> _changedTasks = [];
    private readonly List<MatchedTask> _refusedTasks = [];

    // The tasks that wait for the second pass of a delete, and the tasks that this call deletes and that can be
    // dependents. Only a follower or a task with in_order can be one.
    private readonly HashSet<TaskId> _postponed = [];
    private readonly HashSet<TaskId> _deletedDependents = [];

    // What the command for a task will cause. The response counts it when the log has applied that command.
    private readonly Dictionary<TaskId, (TaskRecord Paused, TaskResume Resume)> _resumes = [];
    private readonly Dictionary<TaskId, long> _debtsToEnd = [];

    private readonly WarningList _warnings = new();
    private readonly EndedPauses _pauses = new(state, request.Intent);
    private readonly PlanDraft? _draft = request.Intent.NewDraft(state);
    private AuditNotes? _audit;
    private long _endedDebts;
    private long _runsNow;
    private long _changed;
    private long _unchanged;
    private long _refused;
    private long _notPlanned;

    private PlanAction Action => request.Intent.Action;

    private bool IsDryRun => request.Intent.IsDryRun;

    private long UntilMs => request.UntilMs;

    /// <param name="audit">Gets the action and the tasks that change, or null.</param>
    public async Task<BulkOutcome> RunAsync(AuditNotes? audit)
    {
        _audit = IsDryRun ? null : audit;
        var error = RefuseDifferentPauses() ?? await ChangeAsync(FirstPass()) ?? await ChangeAsync(SecondPass());
        if (Action == PlanAction.Delete && !IsDryRun && (error is null || _changed > 0))
            await state.AwaitRecalls(CancellationToken.None);

        if (_pauses.AreDifferent)
            _warnings.Add([ChangeWarnings.DifferentPauses(_pauses.Describe())]);
        if (_pauses.NeedChoice)
            _draft?.Confirm.Add(Confirmations.DifferentPauses);
        if (error is not null && !IsDryRun && _changed > 0)
            error = error.AfterEarlierWrites() with { Text = ActionRefusals.SomeChanged(_changed, error.Text) };
        return new(ToResponse(), error, _draft);
    }

    private ChangeTasksResponse ToResponse()
    {
        Wording[] warnings =
            _endedDebts == 0 ? _warnings.ToArray() : [DebtWarnings.OfEnded(_endedDebts, ChangeWarnings.TheseTasks)];
        return new()
        {
            DryRun = IsDryRun,
            Changed = _changed,
            Unchanged = _unchanged,
            Refused = _refused,
            RunsNow = _runsNow,
            Pauses = _pauses.ToList(),
            LeftOut = _notPlanned == 0 ? null : [new() { Reason = LeftOutRuns.NotShown, Count = _notPlanned }],
            Tasks = _changedTasks,
            Errors = _refusedTasks,
            Warnings = _notPlanned == 0 ? warnings : [LeftOutWarnings.OfUncountedTasks(_notPlanned), .. warnings],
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

        return pauses.NeedChoice
            ? new(ApiCode.Conflict, ActionRefusals.DifferentPauses(pauses.Describe()), ApiReason.DifferentPauses)
            : null;
    }

    private IEnumerable<TaskRecord> FirstPass()
    {
        _unchanged += request.CountGone(state.Tasks);
        using var scan = request.Scan(state.Tasks);
        while (NextMatch(scan) is { } task)
        {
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

    private async Task<ApiError?> ChangeAsync(IEnumerable<TaskRecord> tasks)
    {
        foreach (var task in tasks)
        {
            request.Progress?.AddTask();
            Add(task);
            if (_steps.Count == MaxSteps && await WriteAsync() is { } error)
                return error;
        }

        return await WriteAsync();
    }

    private void Add(TaskRecord task)
    {
        // A dependent that this call deletes too does not count, because it is deleted before the task.
        var code = Predict(task, hasDependents: !LosesAllDependents(task));
        if (code == ResultCode.Ok && !request.Plan.Allows(task.Id))
        {
            _notPlanned++;
            return;
        }

        if (code == ResultCode.Ok && Action == PlanAction.Delete && (task.IsFollower || task.IsInOrder))
            _deletedDependents.Add(task.Id);
        if (code == ResultCode.Ok)
            _draft?.Count(task);

        // A pause with until gives no end to a task that is already paused without one.
        if (UntilMs != 0 && task.Phase == TaskPhase.Paused && !PauseHandler.MaySetEnd(task, state.Tasks.Version))
            _warnings.Add(DebtWarnings.NameOf(task), [ChangeWarnings.AlreadyPaused]);
        else if (PauseUntil.WarningsOf(task, UntilMs, state) is { } debtWarnings)
            _warnings.Add(DebtWarnings.NameOf(task), debtWarnings);
        if (code == ResultCode.Ok && Action == PlanAction.Resume)
            _resumes[task.Id] = (task, TaskResume.Make(task, state, settings));
        if (Action == PlanAction.Delete && task.IsWatched)
            _debtsToEnd[task.Id] = new RecordAccount(task).DebtCount;

        var name = task.Definition.Name;
        if (code != ResultCode.Ok || IsDryRun)
        {
            Count(task.Id, name, code);
            return;
        }

        // With a plan, the log checks that the task is still unedited, but it finds the task for that check only by
        // name. The step for a task without a name is not checked, and BulkWriter writes it before the checked ones.
        // That is safe, because no task can follow or need a task without a name.
        var isChecked = request.Plan.Has(task.Id) && name.Length > 0;
        _steps.Add(new(task.Id, name, CommandFor(task), isChecked ? Expectations.OfTask(name, task) : null));
    }

    /// <summary>The <see cref="ResultCode"/> that the step for this task would have.</summary>
    private int Predict(TaskRecord task, bool hasDependents) => Action switch
    {
        PlanAction.Pause when (task.IsPausedWithoutEnd || !task.CanPause(state.Tasks.Version))
            && !PauseHandler.StopsBackfill(task, state.Tasks) => ResultCode.Unchanged,
        PlanAction.Resume when task.Phase != TaskPhase.Paused => ResultCode.Unchanged,
        _ when request.Plan.IsEdited(task) => ResultCode.Changed,
        PlanAction.Delete when hasDependents =>
            task.Followers.IsEmpty ? ResultCode.BreaksOrder : ResultCode.HasFollowers,
        PlanAction.Delete when task.FindJobAtWork(state.Tasks.Version) is not null => ResultCode.JobAtWork,
        PlanAction.Delete when Backfills.FirstOf(task, state.Tasks) is not null => ResultCode.InBackfill,
        _ => ResultCode.Ok,
    };

    private TaskCommand CommandFor(TaskRecord task) => Action switch
    {
        PlanAction.Pause => new() { Pause = new PauseTask { TaskId = task.Id.Value, UntilMs = UntilMs } },
        PlanAction.Resume => new() { Resume = _resumes[task.Id].Resume.Command },
        _ => new() { Delete = new DeleteTask { TaskId = task.Id.Value } },
    };

    private async Task<ApiError?> WriteAsync()
    {
        if (UntilMs != 0 && _steps.Count > 0 && budget.RefuseGrowth(_steps.Count * TaskGrowth.PauseEnd) is { } noMemory)
            return noMemory;
        var writer = new BulkWriter(state.Replica, (step, code) =>
            Count(step.Id, step.Name, code == ResultCode.Changed ? Explain(step.Id) : code));
        var error = await writer.WriteAsync(_steps);
        _steps.Clear();
        return error;
    }

    /// <summary>
    /// Finds the real reason for a step with the code Changed. Checked steps are written in an atomic batch, and
    /// <see cref="BulkWriter"/> reports Changed for each of them that the log refuses, whatever the reason was.
    /// </summary>
    private int Explain(TaskId id)
    {
        if (state.Tasks.Find(id) is not { } task)
            return ResultCode.UnknownTask;
        var code = Predict(task, hasDependents: DependentsOf(task).Any());
        return code == ResultCode.Ok ? ResultCode.Changed : code;
    }

    private void Count(TaskId id, string name, int code)
    {
        _resumes.Remove(id, out var resumed);
        var resume = resumed.Resume;
        _debtsToEnd.Remove(id, out var debts);
        if (code == ResultCode.Ok)
        {
            _audit?.AddTask(id, name);
            _endedDebts += debts;
            if (resumed.Paused is { } paused)
                _pauses.Add(paused);
            _warnings.Add(resume?.Warnings ?? []);
            var runsNow = Moment.OrNull(resume?.RunsNowMs ?? 0);
            if (runsNow is not null)
                _runsNow++;
            _changed++;
            if (_changed <= ApiLimits.MaxShownTasks)
                _changedTasks.Add(Shown() with { Missed = resume?.Missed ?? 0, RunsNow = runsNow });
        }
        else if (code is ResultCode.HasFollowers or ResultCode.BreaksOrder or ResultCode.JobAtWork
            or ResultCode.InBackfill or ResultCode.Changed)
        {
            _refused++;
            if (_refused > ApiLimits.MaxShownTasks)
                return;
            var isEdited =
                code == ResultCode.Changed && state.Tasks.Find(id) is { } task && request.Plan.IsEdited(task);
            var why = isEdited ? Plan.Edited : state.ErrorOf(code, new TaskKey(id, null))!;
            _refusedTasks.Add(Shown() with { Reason = why.Reason, Message = why.Text });
        }
        else
        {
            _unchanged++;
        }

        MatchedTask Shown() => new() { TaskId = id.ToString(), Name = ResponseValue.OrNull(name) };
    }
}

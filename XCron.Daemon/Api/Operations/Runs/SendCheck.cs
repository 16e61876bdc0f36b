using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages.Errors;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Answers "may this call send this time?", for real calls and dry runs alike. It chooses the command, asks
/// <see cref="ManualRunCheck"/> what the log would do with it, and adds what the log does not know: the caller's role,
/// the memory, and whether the work may be done. Each run waits for its turn.
/// </summary>
internal sealed class SendCheck(StateAccess state, MemoryBudget budget, ApiRole role)
{
    private static readonly ApiError InDoubt = new(ApiCode.Conflict, ActionRefusals.MayBeDone, ApiReason.RunInDoubt);

    private static readonly ApiError Forgotten = new(ApiCode.Conflict, ActionRefusals.Forgotten, ApiReason.TimeSettled);

    private static readonly ApiError PastDeadline = new(ApiCode.Conflict, ActionRefusals.PastDeadline);

    /// <summary>Whether a success or a dismissal stops the call, also one that comes first in the log.</summary>
    public bool UnlessSettled { get; init; }

    /// <summary>Whether a person has chosen the runs, so that work which may be done is sent all the same.</summary>
    public bool IsChosen { get; init; }

    /// <summary>Whether the call is about runs that nobody has named one by one.</summary>
    public bool IsBulk { get; init; }

    /// <summary>False to repeat failed runs under new ids.</summary>
    public bool KeepsIds { get; init; } = true;

    private bool IsGuarded => UnlessSettled && state.Tasks.Version.Has(Rule.StoredDismissals);

    /// <param name="account">The task.</param>
    /// <param name="time">One of its times.</param>
    /// <param name="opening">How many runs of the task the call has opened since it read the account.</param>
    /// <param name="isMeant">False for the latest run of the time if the caller has seen an earlier one.</param>
    public SendPlan Of(TaskAccount account, TimeAccount time, int opening = 0, Predicate<RunAccount>? isMeant = null)
    {
        var task = account.Task;
        if (RefuseRole() is { } notAllowed)
            return new(SendOutcome.Refused) { Error = notAllowed };
        if (UnlessSettled && time.IsForgotten)
            return new(SendOutcome.Settled) { Error = Forgotten };
        if (RefuseTime(task, time) is not ResultCode.Ok and var code)
            return Refuse(task, code);
        if (time.Latest is null && RefuseEarly(task, time.ScheduledMs) is { } tooEarly)
            return new(SendOutcome.Refused) { Error = tooEarly };
        if ((time.Latest is { } latest && isMeant?.Invoke(latest) == false)
            || CommandFor(account, time) is not { } command)
            return new(SendOutcome.Known);

        var verdict = command.Run is { } run
            ? state.Tasks.ManualRuns.Of(account, run, opening)
            : state.Tasks.ManualRuns.Of(account, command.Retry, opening);
        var opens = time.Latest is not { IsOpen: true };
        return verdict switch
        {
            SendVerdict.Known => new(SendOutcome.Known),
            SendVerdict.Refused { Code: not ResultCode.TooManyRuns } refused => Refuse(task, refused.Code),
            _ when opens && !time.IsUnsettled && role.Lacks(ApiRole.Write, ActionRefusals.NeedlessRun) is { } more =>
                new(SendOutcome.Refused) { Error = more },
            _ when opens && !IsChosen && Repair.IsInDoubt(task, time, KeepsIds) =>
                new(SendOutcome.InDoubt) { Error = InDoubt },
            _ when opens && IsBulk && task is { KeptUntilMs: not 0, Definition.DeadlineMs: not 0 and var deadlineMs }
                && state.NowMs > time.ScheduledMs + deadlineMs =>
                new(SendOutcome.PastDeadline) { Error = PastDeadline },
            _ when opens && RefuseRoom(task, time.ScheduledMs, opening) is { } full => full,
            _ => new(opens ? SendOutcome.Opens : SendOutcome.Hastens) { Command = command },
        };
    }

    /// <summary>A new id makes the service do the work again, which is more than a repair.</summary>
    public ApiError? RefuseRole() =>
        KeepsIds ? null : role.Lacks(ApiRole.Write, ActionRefusals.RetryWithNewIds(RunFilter.SameId));

    /// <summary>Null if the task can open a run for this time, after so many others.</summary>
    public SendPlan? RefuseRoom(TaskRecord task, long timeMs, int opening) =>
        !state.Tasks.ManualRuns.HasRoom(task, timeMs, opening) ? Refuse(task, ResultCode.TooManyRuns)
        : RefuseMemory(task, opening) is { } full ? new(SendOutcome.NoMemory) { Error = full }
        : null;

    /// <summary>The memory that is counted for a task includes only its first open run.</summary>
    public ApiError? RefuseMemory(TaskRecord task, int opening = 0) =>
        task.Runs.Count + opening > 0 ? budget.RefuseGrowth(0) : null;

    /// <summary>The error if the step before a task in order is still to do this time, or null.</summary>
    public ApiError? RefuseEarly(TaskRecord task, long timeMs) =>
        task.IsInOrder && state.Tasks.Order.Up(task).Skip(1).Any(step => step.NextDueMs == timeMs
            || step.Runs.FindAt(timeMs) is { HasOwnBody: false } || new RecordAccount(step).Owes(timeMs))
            ? new ApiError(ApiCode.Conflict, ActionRefusals.EarlierStepOpen, ApiReason.EarlierTimeOpen)
            : null;

    private SendPlan Refuse(TaskRecord task, long code)
    {
        var outcome = code switch
        {
            ResultCode.Settled => SendOutcome.Settled,
            ResultCode.TooManyRuns => SendOutcome.NoRoom,
            ResultCode.InBackfill => SendOutcome.LeftToBackfill,
            _ => SendOutcome.Refused,
        };
        return new(outcome) { Error = state.ErrorOf(code, new TaskKey(task.Id, null)) };
    }

    private long RefuseTime(TaskRecord task, TimeAccount time)
    {
        if (UnlessSettled && time.IsSettled)
            return ResultCode.Settled;
        if (time.IsBodyForgotten)
            return ResultCode.BodyForgotten;
        var hasNoRun =
            time is { Latest: null, HasOwnBody: false } or { IsDueAgain: true, Standing: not Standing.Succeeded };
        if (!hasNoRun || !(task.IsStillDue(time.ScheduledMs) || time.ScheduledMs > state.NowMs))
            return ResultCode.Ok;
        var isHeld = state.Tasks.Order.HoldOf(task, time.ScheduledMs) is not null;
        return isHeld ? ResultCode.EarlierTimeOpen : ResultCode.StillDue;
    }

    /// <summary>Null if the time has succeeded, or xcron is still at work on it.</summary>
    private TaskCommand? CommandFor(TaskAccount account, TimeAccount time) => Repair.ForNamed(time) switch
    {
        Repair.MakeUp => MakeUp(account, time.ScheduledMs),
        Repair.Retry { Run: var run } when !KeepsIds => Repeat(account.Task, run),
        Repair.Retry or Repair.Wait when time.Latest is { } run
            && (!run.IsOpen || OrderRules.CanHasten(account.Task, run.Open!, state.Tasks.Version)) =>
            Retry(account, time, run),
        _ => null,
    };

    /// <summary>Before 0.5, a forgotten run is made up for, which gives it the id of its time again.</summary>
    private TaskCommand Retry(TaskAccount account, TimeAccount time, RunAccount run)
    {
        if (!state.Tasks.Version.Has(Rule.ListedRunsCanBeRetried) && run.IsOnlyListed
            && run.Sequence == run.ScheduledMs && run.Sequence <= state.NowMs)
            return MakeUp(account, time.ScheduledMs);
        return new()
        {
            Retry = new()
            {
                TaskId = account.Task.Id.Value,
                RunSequence = run.Sequence,
                Attempt = run.Attempt,
                NowMs = state.NowMs,
                UnlessSettled = IsGuarded,
            },
        };
    }

    private TaskCommand MakeUp(TaskAccount account, long timeMs) =>
        CommandOf(account.Task, new RunTask { ScheduledMs = timeMs, HadOwnBody = account.At(timeMs).HasOwnBody });

    private TaskCommand Repeat(TaskRecord task, FinishedRun run)
    {
        // The task was read before the log of failures, which is then at least as new.
        var command = new RunTask { Again = RunId.Format(task.Id, run.Sequence), HadOwnBody = run.HasOwnBody };
        if (run.ScheduledMs <= state.NowMs
            && state.Tasks.Failures.IsUnrepeated(task.Id.Value, run.ScheduledMs, run.Sequence))
            (command.ScheduledMs, command.UnrepeatedAt) = (run.ScheduledMs, task.RunCount + task.MissedCount);
        return CommandOf(task, command);
    }

    private TaskCommand CommandOf(TaskRecord task, RunTask command)
    {
        (command.TaskId, command.NowMs) = (task.Id.Value, Math.Max(state.NowMs, command.ScheduledMs));
        (command.Waits, command.UnlessSettled) = (true, IsGuarded);
        return new() { Run = command };
    }
}

/// <summary>The verdict of <see cref="SendCheck"/> on one time.</summary>
internal sealed record SendPlan(SendOutcome Outcome)
{
    /// <summary>Null unless it opens or hastens a run.</summary>
    public TaskCommand? Command { get; init; }

    /// <summary>Null unless the time is refused.</summary>
    public ApiError? Error { get; init; }

    public byte[] Encode() =>
        Command!.Run is { } run ? TaskCommands.EncodeRun(run) : TaskCommands.EncodeRetry(Command.Retry);
}

/// <summary>All after <see cref="Known"/> are refusals.</summary>
internal enum SendOutcome
{
    /// <summary>The time gets an open run.</summary>
    Opens,

    /// <summary>Its open run gets the next attempt now.</summary>
    Hastens,

    /// <summary>Nothing changes, because the time has succeeded or has a run that the caller has not seen.</summary>
    Known,
    Settled,
    InDoubt,
    PastDeadline,
    LeftToBackfill,
    NoRoom,
    NoMemory,
    Refused,
}

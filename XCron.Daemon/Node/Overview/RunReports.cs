using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Decides what to do about a run that is not done. Status, alerts, the console and the command line all show this
/// answer, and <see cref="RunMessages"/> has its words.
/// </summary>
/// <param name="tasks">The state.</param>
/// <param name="team">A report says nothing about a task outside this prefix. Null for all tasks.</param>
/// <param name="defaultZone">For a task that has no zone.</param>
/// <param name="nowMs">Deadlines are compared with it.</param>
internal sealed class RunReports(ITaskReader tasks, NamePrefix? team, Zone defaultZone, long nowMs)
{
    /// <summary>Why xcron does not advise a repair that a time would need otherwise. Null if that is not so.</summary>
    public static string? CautionOf(RepairOutcome? outcome) => outcome switch
    {
        RepairOutcome.DayIsDone => Cautions.DayIsDone,
        RepairOutcome.DayHasOtherRun => Cautions.DayHasOtherRun,
        RepairOutcome.RunIsNearby => Cautions.RunIsNearby,
        RepairOutcome.InDoubt => Cautions.InDoubt,
        RepairOutcome.PastDeadline => Cautions.PastDeadline,
        RepairOutcome.PausedByPerson => Cautions.PausedByPerson,
        RepairOutcome.RunByHand => Cautions.RunByHand,
        RepairOutcome.DayIsDismissed => Cautions.DayIsDismissed,
        RepairOutcome.PredecessorRepaired => Cautions.PredecessorRepaired,
        _ => null,
    };

    /// <summary>The verdict for advice. Null unless xcron has given the time up, and it needs a success.</summary>
    public static RepairOutcome? Judge(RepairCheck check, TimeAccount time) =>
        Repair.For(time) is Repair.Retry or Repair.MakeUp ? check.Of(time, RepairAsk.Advice).Outcome : null;

    /// <summary>A time needs no repair if another run does the work of its day.</summary>
    public static string RepairOf(TimeAccount time, RepairOutcome? outcome) =>
        outcome is RepairOutcome.DayIsDone or RepairOutcome.DayHasOtherRun
            ? RepairWords.None
            : NameOf(Repair.For(time));

    public static string NameOf(Repair repair) => repair switch
    {
        Repair.Retry => RepairWords.Retry,
        Repair.MakeUp => RepairWords.MakeUp,
        Repair.Wait => RepairWords.Wait,
        Repair.Nothing => RepairWords.None,
        _ => throw new UnreachableException($"No repair: {repair}."),
    };

    public Zone ZoneOf(TaskRecord task) => tasks.ZoneOf(task) ?? defaultZone;

    /// <summary>The run that blocks a task in order.</summary>
    public TaskTime Of(Backlog backlog, TaskRecord waiter)
    {
        var root = backlog.Root;
        var isSeen = team?.Covers(backlog.Root.Name) != false;
        var run = isSeen && root.Task is { } task ? Of(task, backlog.Time!, backlog.Cause!.Value) : new TaskTime
        {
            Name = isSeen ? ResponseValue.OrNull(root.Name) : null,
            ScheduledTime = new Moment(root.ScheduledMs),
            Timezone = ZoneOf(waiter).Timezone,
            Repair = backlog.Time is null ? RepairWords.None : NameOf(Repair.For(backlog.Time)),
            Cause = backlog.Cause?.Name() ?? RunCauses.Missing,
            Next = new() { Action = isSeen ? NextActions.CreateTask : NextActions.AskOwner },
        };

        // A month that waits for its last night to end needs nobody.
        if (run is { Cause: RunCauses.Running, Outstanding: false, Failures: 0 }
            && new RecordAccount(waiter).OutstandingCount == 0)
            run = run with { Next = new() { Action = NextActions.Wait } };
        return run with { Blocks = true, Waiting = backlog.Waiting, NeedsPerson = backlog.NeedsPerson };
    }

    /// <summary>A run that is not settled.</summary>
    public TaskTime Of(TaskRecord task, TimeAccount time)
    {
        // A failed run that the ledger does not list has its status only in the history.
        var debt = time.Debt ?? new Debt(time.ScheduledMs, 0) { Status = time.Result?.Status };
        return Of(task, time, tasks.Order.CauseOf(task, debt));
    }

    /// <summary>The last backfill that began at a task.</summary>
    public BackfillProgress ProgressOf(TaskRecord first) => ProgressOf(first, first.Backfill!.All[^1]);

    public BackfillProgress ProgressOf(TaskRecord first, Backfill backfill)
    {
        var isActive = backfill.Times.Count > 0;
        var step =
            isActive ? tasks.Order.Down(first).Find(one => one.Id.Value == backfill.Steps[backfill.Step].TaskId) : null;
        var stopped = step?.Backfill?.StoppedRun;
        var isSeen = step is not null && team?.Covers(step) != false;
        var stoppedBy = stopped is not null ? BackfillWords.Run : ResponseValue.OrNull(backfill.StoppedBy);
        return new BackfillProgress
        {
            TaskId = first.Id.ToString(),
            Name = ResponseValue.OrNull(first.Definition.Name),
            State = stoppedBy is not null ? BackfillWords.Stopped
                : isActive ? BackfillWords.Running
                : backfill.Done == backfill.Total ? BackfillWords.Done
                : BackfillWords.Cancelled,
            Since = new Moment(backfill.SinceMs),
            Until = new Moment(backfill.UntilMs),
            Timezone = ZoneOf(first).Timezone,
            Again = backfill.FirstSequence != 0,
            Plan = BackfillPlan.Of(backfill).ToString(),
            Total = backfill.Total,
            Done = backfill.Done,
            ScheduledTime = isActive ? new Moment(backfill.Times[0]) : null,
            Step = isSeen ? ResponseValue.OrNull(step!.Definition.Name) ?? step.Id.ToString() : null,
            StoppedBy = stoppedBy,
            Run = stopped is not null && isSeen
                ? Of(step!, tasks.AccountOf(step!).At(stopped.ScheduledMs))
                : null,
            StartTime = new Moment(backfill.BeganMs),
            EndTime = Moment.OrNull(backfill.EndedMs),
        };
    }

    /// <summary>The failed run to begin with; null if none needs a success.</summary>
    public TaskTime? OfFailure(TaskAccount account) =>
        (account.NextRepair ?? (account.Task.OpenFailure is { } open ? account.At(open.ScheduledMs) : null))
            is { IsUnsettled: true } time
            ? Of(account.Task, time)
            : null;

    /// <summary>The oldest outstanding run; null if there is none.</summary>
    public TaskTime? OfOutstanding(TaskAccount account) =>
        account.Outstanding.FirstOrDefault() is { ScheduledMs: not 0 } oldest
            ? Of(account.Task, account.At(oldest.ScheduledMs))
            : null;

    private TaskTime Of(TaskRecord task, TimeAccount time, DebtCause cause)
    {
        var last = time.Result;
        var open = time.Latest?.Open;
        var job = open is { CanExpire: true } ? open.Job : null;
        var sequence = time.Latest?.Sequence ?? last?.Sequence ?? 0;
        var work = open is { IsUnderWay: true } ? Work.None : time.Work;
        var check = new RepairCheck(tasks, tasks.AccountOf(task), nowMs);
        var outcome = Judge(check, time);
        var pause = task.IsPausedByPerson ? task.Pause : null;
        var caution = CautionOf(outcome) ?? OtherCautionOf(task, time, cause);
        var run = new TaskTime
        {
            TaskId = task.Id.ToString(),
            Name = ResponseValue.OrNull(task.Definition.Name),
            ScheduledTime = new Moment(time.ScheduledMs),
            Timezone = ZoneOf(task).Timezone,
            RunId = sequence == 0 ? null : RunId.Format(task.Id, sequence),
            Repair = RepairOf(time, outcome),
            Caution = caution,
            PausedBy = ResponseValue.OrNull(pause?.User ?? "") ?? ResponseValue.OrNull(pause?.By ?? ""),
            PauseNote = ResponseValue.OrNull(pause?.Note ?? ""),
            Cause = cause.Name(),
            Outstanding = time.Debt is { State: DebtState.Outstanding },
            Failures = last is { Status: RunStatus.Failed } ? last.Attempt : 0,
            Error = ResponseValue.OrNull(last?.Error ?? ""),
            Host = last is { Status: RunStatus.Failed } ? HostOf(task, time) : null,
            Work = ResponseValue.OrNull(work.Name() ?? ""),
            WorkDetail = ResponseValue.OrNull(last?.WorkDetail ?? ""),
            Answer = ResponseValue.OrNull(last?.Answer ?? ""),
            OwnBody = time.HasOwnBody,
            FormerBody = open is not null && OrderRules.HasFormerBody(task, open),
            Queue = task.Queue?.Name,
            RetryTime = Moment.OrNull(open is { State: RunState.AwaitingRetry } ? open.RetryAtMs : 0),
            HeardTime = Moment.OrNull(job?.SilentSinceMs ?? 0),
            GiveUpTime = Moment.OrNull(job?.ExpiryMs(outageEndMs: 0) ?? 0),
        };
        var (action, command) = Decide(check, time, cause, outcome, caution);
        var next = new NextStep { Action = action, Command = command };
        return run with { Next = next, Actions = [.. ActionsOf(check, time, cause, next)] };
    }

    /// <summary>
    /// For a time that has no verdict. A resume sends a run just as a retry does, so it is not advised if the pause has
    /// a reason: a note, or an attempt that has failed.
    /// </summary>
    private static string? OtherCautionOf(TaskRecord task, TimeAccount time, DebtCause cause)
    {
        var hasReason = task.Pause is { Note.Length: > 0 } || time.Latest is { Attempt: > 0 };
        return cause == DebtCause.Paused && task.IsPausedByPerson && hasReason ? Cautions.PausedByPerson
            : time is { IsBodyForgotten: true, Latest: not { IsOpen: true } } ? Cautions.BodyForgotten
            : null;
    }

    /// <summary>The repairs that would be accepted, and would do something.</summary>
    private IEnumerable<NextStep> ActionsOf(RepairCheck check, TimeAccount time, DebtCause cause, NextStep advised)
    {
        var task = check.Account.Task;
        var (retry, dismiss) = CommandsOf(task, time);
        if (advised.Action is NextActions.Retry or NextActions.Resume or NextActions.ResumeQueue)
            yield return advised;
        else if (advised.Action == NextActions.Verify)
            yield return new() { Action = NextActions.Retry };
        else if (cause == DebtCause.Paused)
            yield return new() { Action = NextActions.Resume, Command = ResumeOf(task) };
        else if (advised.Action == NextActions.Inspect && ByName() == RepairOutcome.Opens)
            yield return new() { Action = NextActions.Retry, Command = retry };
        else if (advised.Action == NextActions.FixService && ByName() == RepairOutcome.Hastens)
            yield return new() { Action = OtherActions.TryNow, Command = retry };

        var isAtWork = task.Ordering.DismissalStopsSending
            && time.Latest?.Open is { CanExpire: true } or { State: RunState.Claimed };
        if (cause != DebtCause.Running && !isAtWork && time.Standing != Standing.Dismissed)
            yield return new() { Action = NextActions.Dismiss, Command = dismiss };

        RepairOutcome ByName() => check.Of(time, new(RepairAsker.ByName)).Outcome;
    }

    private static string ResumeOf(TaskRecord task) =>
        $"xcron resume {CommandLines.TargetOf(task.Definition.Name, task.Id.ToString())}";

    /// <summary>A command names its run, so it means the same whenever it is typed.</summary>
    private (string Retry, string Dismiss) CommandsOf(TaskRecord task, TimeAccount time)
    {
        var target = CommandLines.TargetOf(task.Definition.Name, task.Id.ToString());
        var isUntried = task.Ordering.DismissalStopsSending && time.Latest is null or { Attempt: 0 };
        var retry = time.Latest is { } run
            ? $"xcron retry {RunId.Format(task.Id, run.Sequence)}"
            : CommandLines.MakeUp(target, time.ScheduledMs, ZoneOf(task));
        return (retry, CommandLines.Dismiss(target, time.ScheduledMs, ZoneOf(task), skips: isUntried));
    }

    /// <summary>
    /// Null if the error may not come from that host: the URL has changed, or a worker has reported it.
    /// </summary>
    private static string? HostOf(TaskRecord task, TimeAccount time) =>
        !time.Result!.IsUrlChanged && time.Latest?.Open is not { IsUrlChanged: true } && !task.Definition.IsAsync
        && Uri.TryCreate(task.Definition.Url, UriKind.Absolute, out var url) ? url.Authority : null;

    /// <summary>The first line that fits decides. It is never a dismissal: only a person knows what is needless.
    /// </summary>
    private (string Action, string Command) Decide(
        RepairCheck check, TimeAccount time, DebtCause cause, RepairOutcome? outcome, string? caution)
    {
        var task = check.Account.Task;
        var target = CommandLines.TargetOf(task.Definition.Name, task.Id.ToString());
        var look = $"xcron get {target}";
        var retry = CommandsOf(task, time).Retry;
        var needsNewBody = time.Latest?.Open is { } open && OrderRules.HasFormerBody(task, open)
            && tasks.Version.Has(Rule.RetriesTakeNewBodies);

        // The runs that wait for a resume can take all the room for a retry.
        var needsResume = cause == DebtCause.Paused
            || (outcome is RepairOutcome.NoRoom && task is { Phase: TaskPhase.Paused, IsPausedByPerson: false });
        return cause switch
        {
            _ when outcome is RepairOutcome.LeftToBackfill => (NextActions.Inspect, look),
            _ when needsResume && !task.IsPausedOnPurpose && task.Definition.Type == TaskType.Periodic =>
                (NextActions.Resume, CommandLines.ResumeRestored),
            _ when caution is Cautions.PausedByPerson or Cautions.BodyForgotten => (NextActions.Inspect, look),
            _ when needsResume => (NextActions.Resume, ResumeOf(task)),
            _ when outcome is not null && !tasks.Version.Has(Rule.RetriesById) =>
                (NextActions.Upgrade, "xcron node list"),
            _ when outcome is RepairOutcome.Opens => (NextActions.Retry, retry),
            _ when outcome is RepairOutcome.InDoubt or RepairOutcome.RunIsNearby => (NextActions.Verify, look),
            _ when outcome is not null => (NextActions.Inspect, look),
            _ when needsNewBody && check.Of(time, RepairAsk.Advice).Outcome == RepairOutcome.Hastens =>
                (NextActions.Retry, retry),
            DebtCause.Running or DebtCause.Cancelled => (NextActions.CheckWorker, look),
            _ when task.Queue is { Limits.IsPaused: true } queue =>
                (NextActions.ResumeQueue, CommandLines.ResumeQueue(queue.Name)),
            DebtCause.Retrying => (NextActions.FixService, look),
            DebtCause.Queue => (NextActions.Inspect, "xcron queue list"),
            _ => (NextActions.Inspect, look),
        };
    }
}

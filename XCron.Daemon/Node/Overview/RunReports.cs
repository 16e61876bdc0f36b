using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Decides what a person should do about a run that is not done: retry it, resume its task, check the service, and so
/// on. Status, alerts, the console and the command line all show this advice, and <see cref="RunMessages"/> has its
/// words. A "repair" is what the time needs, and a "caution" is a reason to think before repairing it.
/// </summary>
/// <param name="team">A report says nothing about a task outside this prefix. Null for all tasks.</param>
/// <param name="defaultZone">The zone for a task that has none.</param>
internal sealed class RunReports(ITaskReader tasks, NamePrefix? team, Zone defaultZone, long nowMs)
{
    /// <summary>
    /// Returns why xcron does not advise the repair that a time needs, or null if nothing is against it.
    /// </summary>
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

    /// <summary>
    /// Returns what the check says about repairing a time. Null unless xcron has given the time up although the time
    /// needs a success.
    /// </summary>
    public static RepairOutcome? Judge(RepairCheck check, TimeView time) =>
        Repair.For(time) is Repair.Retry or Repair.MakeUp ? check.Of(time, RepairRequest.Advice).Outcome : null;

    /// <summary>A time needs no repair if another run does the work of its day.</summary>
    public static string RepairOf(TimeView time, RepairOutcome? outcome) =>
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

    /// <summary>Names the time that holds another one back. A team learns only the time of another team's task.
    /// </summary>
    public static TaskTime Of(BlockingTime blocking, NamePrefix? team) => team?.Covers(blocking.Name) == false
        ? new() { ScheduledTime = new Moment(blocking.ScheduledMs) }
        : new()
        {
            TaskId = blocking.Task?.Id.ToString(),
            Name = ResponseValue.OrNull(blocking.Name),
            ScheduledTime = new Moment(blocking.ScheduledMs),
        };

    public Zone ZoneOf(TaskRecord task) => tasks.ZoneOf(task) ?? defaultZone;

    /// <summary>
    /// Reports the run that blocks a task in order. The run can belong to another task than the waiter.
    /// </summary>
    public TaskTime Of(Backlog backlog, TaskRecord waiter)
    {
        var isVisible = team is null || team.Covers(backlog.Root.Name);
        var run = isVisible && backlog.Root.Task is { } task
            ? Of(task, backlog.Time!, backlog.Cause!.Value)
            : OfMissingOrHidden(backlog, waiter, isVisible);

        // For example, a monthly report waits for the last nightly job to end. Nobody needs to act then.
        var isRunningNormally = run is { Cause: RunCauses.Running, Outstanding: false, Failures: 0 };
        var goesOnByItself = isRunningNormally || (backlog.IsResumedInTime && isVisible);
        if (goesOnByItself && new RecordRunsView(waiter).OutstandingCount == 0)
            run = run with { Next = new() { Action = NextActions.Wait } };
        return run with { Blocks = true, Waiting = backlog.Waiting, NeedsPerson = backlog.NeedsPerson };
    }

    /// <summary>Reports a time that is not settled.</summary>
    public TaskTime Of(TaskRecord task, TimeView time)
    {
        // CauseOf needs a debt. If the ledger does not list the time, a stand-in gets the status of its last result.
        var status = time.Result?.Status ?? time.Unresolved?.Status;
        var debt = time.Debt ?? new Debt(time.ScheduledMs, 0) { Status = status };
        return Of(task, time, tasks.Order.CauseOf(task, debt));
    }

    /// <summary>The last backfill that began at a task.</summary>
    public BackfillProgress ProgressOf(TaskRecord first) => ProgressOf(first, first.Backfill!.All[^1]);

    public BackfillProgress ProgressOf(TaskRecord first, Backfill backfill)
    {
        // Times has the times that the backfill has yet to finish. The first of them is the current one.
        var isActive = backfill.Times.Count > 0;
        var repeatsDoneTimes = backfill.FirstSequence != 0;
        var step = isActive
            ? tasks.Order.WithFollowers(first).Find(task => task.Id.Value == backfill.Steps[backfill.Step].TaskId)
            : null;
        var stopped = step?.Backfill?.StoppedRun;
        var isVisible = step is not null && team?.Covers(step) != false;
        var stoppedBy = stopped is not null ? BackfillWords.Run : ResponseValue.OrNull(backfill.StoppedBy);
        return new BackfillProgress
        {
            TaskId = first.Id.ToString(),
            Name = ResponseValue.OrNull(first.Definition.Name),
            State = backfill switch
            {
                _ when stoppedBy is not null => BackfillWords.Stopped,
                _ when isActive => BackfillWords.Running,
                _ when backfill.Done == backfill.Total => BackfillWords.Done,
                _ => BackfillWords.Cancelled,
            },
            Since = new Moment(backfill.SinceMs),
            Until = new Moment(backfill.UntilMs),
            Timezone = ZoneOf(first).Timezone,
            Again = repeatsDoneTimes,
            Plan = BackfillPlan.Of(backfill).ToString(),
            Total = backfill.Total,
            Done = backfill.Done,
            ScheduledTime = isActive ? new Moment(backfill.Times[0]) : null,
            Step = isVisible ? ResponseValue.OrNull(step!.Definition.Name) ?? step.Id.ToString() : null,
            StoppedBy = stoppedBy,
            Run = stopped is not null && isVisible
                ? Of(step!, tasks.ViewOf(step!).At(stopped.ScheduledMs))
                : null,
            WaitsFor = isActive && stoppedBy is null && tasks.Order.BlockingTimeOfBackfill(first) is { } blocking
                ? Of(blocking, team)
                : null,
            StartTime = new Moment(backfill.BeganMs),
            EndTime = Moment.OrNull(backfill.EndedMs),
        };
    }

    /// <summary>
    /// Reports the failed run that a person should repair first. Null if no failed run needs a success.
    /// </summary>
    public TaskTime? OfFailure(TaskRunsView view)
    {
        var time = view.NextRepair;
        if (time is null && view.Task.OpenFailure is { } failure)
            time = view.At(failure.ScheduledMs);
        return time is { IsUnsettled: true } ? Of(view.Task, time) : null;
    }

    /// <summary>The oldest outstanding run; null if there is none.</summary>
    public TaskTime? OfOutstanding(TaskRunsView view) =>
        view.Outstanding.FirstOrDefault() is { ScheduledMs: not 0 } oldest
            ? Of(view.Task, view.At(oldest.ScheduledMs))
            : null;

    /// <summary>Reports a blocking run whose task does not exist, or belongs to another team.</summary>
    private TaskTime OfMissingOrHidden(Backlog backlog, TaskRecord waiter, bool isVisible) => new()
    {
        Name = isVisible ? ResponseValue.OrNull(backlog.Root.Name) : null,
        ScheduledTime = new Moment(backlog.Root.ScheduledMs),
        Timezone = ZoneOf(waiter).Timezone,
        Repair = backlog.Time is null ? RepairWords.None : NameOf(Repair.For(backlog.Time)),
        Cause = backlog.Cause?.Name() ?? RunCauses.Missing,
        Next = new() { Action = isVisible ? NextActions.CreateTask : NextActions.AskOwner },
    };

    private TaskTime Of(TaskRecord task, TimeView time, DebtCause cause)
    {
        var last = time.Result;
        var open = time.Latest?.Open;
        var job = open is { CanExpire: true } ? open.Job : null;
        var sequence = time.Latest?.Sequence ?? last?.Sequence ?? 0;
        var work = open is { IsUnderWay: true } ? Work.None : time.Work;
        var check = new RepairCheck(tasks, tasks.ViewOf(task), nowMs);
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
            SharedPauseTime = IsPausedWithOthers(task) ? new Moment(pause!.TimeMs) : null,
            PausedUntil = Moment.OrNull(pause?.UntilMs ?? 0),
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

    /// <summary>Returns the caution for a time for which <see cref="CautionOf"/> has none, or null.</summary>
    private static string? OtherCautionOf(TaskRecord task, TimeView time, DebtCause cause)
    {
        // A resume sends a run just as a retry does. So xcron does not advise it if the person had a reason for the
        // pause: a note, or an attempt that has failed.
        var hasReason = task.Pause is { Note.Length: > 0 } || time.Latest is { Attempt: > 0 };
        if (cause == DebtCause.Paused && task.IsPausedByPerson && hasReason)
            return Cautions.PausedByPerson;
        return time is { IsBodyForgotten: true, Latest: not { IsOpen: true } } ? Cautions.BodyForgotten : null;
    }

    /// <summary>
    /// Lists the actions that a person can choose, advised or not: at most one that sends the run, and a dismissal. It
    /// lists only actions that xcron would accept, and that would change something.
    /// </summary>
    private IEnumerable<NextStep> ActionsOf(RepairCheck check, TimeView time, DebtCause cause, NextStep advised)
    {
        var task = check.View.Task;
        var (retry, dismiss) = CommandsOf(task, time);
        if (SendingActionOf(check, time, cause, advised, retry) is { } sending)
            yield return sending;

        // With in_order, a dismissal ends the open run. So none is offered while a node or a worker has the run.
        var isAtWork = task.Ordering.DismissalStopsSending
            && time.Latest?.Open is { CanExpire: true } or { State: RunState.Claimed };
        if (cause != DebtCause.Running && !isAtWork && time.Status != TimeStatus.Dismissed)
            yield return new() { Action = NextActions.Dismiss, Command = dismiss };
    }

    private NextStep? SendingActionOf(
        RepairCheck check, TimeView time, DebtCause cause, NextStep advised, string retry)
    {
        // An action reaches only its own run, and a resume of this task alone would leave the others paused.
        var task = check.View.Task;
        if (cause == DebtCause.Paused && IsPausedWithOthers(task))
            return null;

        return advised.Action switch
        {
            NextActions.Retry or NextActions.Resume or NextActions.ResumeQueue => advised,
            NextActions.Verify => new() { Action = NextActions.Retry },
            _ when cause == DebtCause.Paused => new() { Action = NextActions.Resume, Command = ResumeOf(task) },
            NextActions.Inspect when OutcomeIfAsked() == RepairOutcome.Opens =>
                new() { Action = NextActions.Retry, Command = retry },
            NextActions.FixService when OutcomeIfAsked() == RepairOutcome.Hastens =>
                new() { Action = OtherActions.TryNow, Command = retry },
            _ => null,
        };

        RepairOutcome OutcomeIfAsked() => check.Of(time, new(RepairRequester.ByName)).Outcome;
    }

    private bool IsPausedWithOthers(TaskRecord task) => tasks.Pauses.CountTasks(SharedPauses.TimeOf(task)) > 1;

    /// <summary>Returns the command that ends the whole pause of a task.</summary>
    private string ResumeOf(TaskRecord task) => IsPausedWithOthers(task)
        ? CommandLines.ForPause("resume", task.Pause!.TimeMs, ZoneOf(task))
        : $"xcron resume {CommandLines.TargetOf(task.Definition.Name, task.Id.ToString())}";

    /// <summary>
    /// Returns the command lines for a time. Each names its run or its time, so it still means the same run if somebody
    /// types it a day later.
    /// </summary>
    private (string Retry, string Dismiss) CommandsOf(TaskRecord task, TimeView time)
    {
        var target = CommandLines.TargetOf(task.Definition.Name, task.Id.ToString());

        // With in_order, dismissing a time that has had no attempt means that it is never sent.
        var isUntried = task.Ordering.DismissalStopsSending && time.Latest is null or { Attempt: 0 };
        var retry = time.Latest is { } run
            ? CommandLines.Retry(RunId.Format(task.Id, run.Sequence))
            : CommandLines.MakeUp(target, time.ScheduledMs, ZoneOf(task));
        return (retry, CommandLines.Dismiss(target, time.ScheduledMs, ZoneOf(task), skips: isUntried));
    }

    /// <summary>
    /// Returns the host that has caused the error of a run. Null if the error may come from elsewhere, because the URL
    /// has changed or a worker has reported the error.
    /// </summary>
    private static string? HostOf(TaskRecord task, TimeView time)
    {
        var isUrlChanged = time.Result!.IsUrlChanged || time.Latest?.Open is { IsUrlChanged: true };
        if (isUrlChanged || task.Definition.IsAsync)
            return null;
        return Uri.TryCreate(task.Definition.Url, UriKind.Absolute, out var url) ? url.Authority : null;
    }

    /// <summary>
    /// Chooses the advice. The first line that fits decides. For example, Monday's run has failed for good. On Tuesday
    /// the advice is to retry it. But if the service may have done the work, the advice is to verify that first. The
    /// advice is never a dismissal, because only a person knows that a run is not needed.
    /// </summary>
    /// <param name="outcome">The result of <see cref="Judge"/>.</param>
    private (string Action, string Command) Decide(
        RepairCheck check, TimeView time, DebtCause cause, RepairOutcome? outcome, string? caution)
    {
        var task = check.View.Task;
        var target = CommandLines.TargetOf(task.Definition.Name, task.Id.ToString());
        var show = CommandLines.Show(target);
        var retry = CommandsOf(task, time).Retry;
        var needsNewBody = time.Latest?.Open is { } open && OrderRules.HasFormerBody(task, open);

        // A task has room for only so many open runs. If the runs that a pause holds fill that room, a retry is
        // possible only after a resume.
        var needsResume = cause == DebtCause.Paused
            || (outcome is RepairOutcome.NoRoom && task is { Phase: TaskPhase.Paused, IsPausedByPerson: false });
        var needsResumeAfterRestore =
            needsResume && !task.IsPausedOnPurpose && task.Definition.Type == TaskType.Periodic;
        return cause switch
        {
            _ when outcome is RepairOutcome.LeftToBackfill => (NextActions.Inspect, show),
            _ when needsResumeAfterRestore => (NextActions.Resume, CommandLines.ResumeRestored),
            _ when caution is Cautions.PausedByPerson or Cautions.BodyForgotten => (NextActions.Inspect, show),

            // A pause with an end is planned, as for maintenance. Only a person can say whether to cut it short.
            _ when needsResume && task.Pause is { UntilMs: not 0 } => (NextActions.Inspect, show),
            _ when needsResume => (NextActions.Resume, ResumeOf(task)),

            // There is an outcome only if xcron has given the time up, so a person must repair it.
            _ when outcome is RepairOutcome.Opens => (NextActions.Retry, retry),
            _ when outcome is RepairOutcome.InDoubt or RepairOutcome.RunIsNearby => (NextActions.Verify, show),
            _ when outcome is not null => (NextActions.Inspect, show),

            // Without an outcome, the advice is about what keeps the run from succeeding.
            _ when needsNewBody && check.Of(time, RepairRequest.Advice).Outcome == RepairOutcome.Hastens =>
                (NextActions.Retry, retry),
            DebtCause.Running or DebtCause.Cancelled => (NextActions.CheckWorker, show),
            _ when task.Queue is { Limits.IsPaused: true } queue =>
                (NextActions.ResumeQueue, CommandLines.ResumeQueue(queue.Name)),
            DebtCause.Retrying => (NextActions.FixService, show),
            DebtCause.Queue => (NextActions.Inspect, "xcron queue list"),
            _ => (NextActions.Inspect, show),
        };
    }
}

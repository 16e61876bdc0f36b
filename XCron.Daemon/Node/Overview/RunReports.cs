using System.Diagnostics;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Decides what to do about a run that is not done. Status, alerts, the console and the command line all show this
/// answer, and <see cref="RunMessages"/> has its words.
/// </summary>
/// <param name="tasks">The state.</param>
/// <param name="team">A report says nothing about a task outside this prefix. Null for all tasks.</param>
/// <param name="defaultZone">For a task that has no zone.</param>
internal sealed class RunReports(ITaskReader tasks, NamePrefix? team, Zone defaultZone)
{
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
        var (root, isSeen) = (backlog.Root, team?.Covers(backlog.Root.Name) != false);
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
        var (stopped, isSeen) = (step?.Backfill?.StoppedRun, step is not null && team?.Covers(step) != false);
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
                ? Of(step!, new TaskAccount(step!, tasks.Failures).At(stopped.ScheduledMs))
                : null,
            StartTime = new Moment(backfill.BeganMs),
            EndTime = Moment.OrNull(backfill.EndedMs),
        };
    }

    /// <summary>The oldest outstanding run; null if there is none.</summary>
    public TaskTime? OfOutstanding(TaskAccount account) =>
        account.Outstanding.FirstOrDefault() is { ScheduledMs: not 0 } oldest
            ? Of(account.Task, account.At(oldest.ScheduledMs))
            : null;

    private TaskTime Of(TaskRecord task, TimeAccount time, DebtCause cause)
    {
        var (last, open) = (time.Result, time.Latest?.Open);
        var job = open is { CanExpire: true } ? open.Job : null;
        var sequence = time.Latest?.Sequence ?? last?.Sequence ?? 0;
        var work = open is { IsUnderWay: true } ? Work.None : time.Work;
        var run = new TaskTime
        {
            TaskId = task.Id.ToString(),
            Name = ResponseValue.OrNull(task.Definition.Name),
            ScheduledTime = new Moment(time.ScheduledMs),
            Timezone = ZoneOf(task).Timezone,
            RunId = sequence == 0 ? null : RunId.Format(task.Id, sequence),
            Repair = NameOf(Repair.For(time)),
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
        var (action, command) = Decide(task, time, cause, CommandLines.TargetOf(run.Name, run.TaskId));
        return run with { Next = new() { Action = action, Command = command } };
    }

    /// <summary>
    /// Null if the error may not come from that host: the URL has changed, or a worker has reported it.
    /// </summary>
    private static string? HostOf(TaskRecord task, TimeAccount time) =>
        !time.Result!.IsUrlChanged && time.Latest?.Open is not { IsUrlChanged: true } && !task.Definition.IsAsync
        && Uri.TryCreate(task.Definition.Url, UriKind.Absolute, out var url) ? url.Authority : null;

    /// <summary>
    /// The first line that fits decides. A command names its run, so it means the same whenever it is typed.
    /// </summary>
    private (string Action, string Command) Decide(TaskRecord task, TimeAccount time, DebtCause cause, string target)
    {
        var (repair, look) = (Repair.For(time), $"xcron get {target}");
        var isRepairable = repair is Repair.Retry or Repair.MakeUp;
        return cause switch
        {
            _ when isRepairable && tasks.ManualRuns.IsLeftToBackfill(task, time) => (NextActions.Inspect, look),
            DebtCause.Paused when !task.IsPausedOnPurpose && task.Definition.Type == TaskType.Periodic =>
                (NextActions.Resume, CommandLines.ResumeRestored),
            DebtCause.Paused => (NextActions.Resume, $"xcron resume {target}"),
            _ when time.IsBodyForgotten && time.Latest is not { IsOpen: true } => (NextActions.Dismiss, look),
            _ when isRepairable && !tasks.Version.Has(Rule.RetriesById) => (NextActions.Upgrade, "xcron node list"),
            _ when isRepairable && Repair.IsInDoubt(task, time, keepsId: true) => (NextActions.Verify, look),
            _ when isRepairable && !tasks.ManualRuns.HasRoom(task, time.ScheduledMs, opening: 0) =>
                (NextActions.Inspect, look),
            _ when repair is Repair.Retry retry =>
                (NextActions.Retry, $"xcron retry {RunId.Format(task.Id, retry.Run.Sequence)}"),
            _ when isRepairable => (NextActions.Retry, CommandLines.MakeUp(target, time.ScheduledMs, ZoneOf(task))),
            _ when time.Latest?.Open is { } open && OrderRules.HasFormerBody(task, open)
                && tasks.Version.Has(Rule.RetriesTakeNewBodies) =>
                (NextActions.Retry, $"xcron retry {RunId.Format(task.Id, open.Sequence)}"),
            DebtCause.Running or DebtCause.Cancelled => (NextActions.CheckWorker, look),
            _ when task.Queue is { Limits.IsPaused: true } queue =>
                (NextActions.ResumeQueue, CommandLines.ResumeQueue(queue.Name)),
            DebtCause.Retrying => (NextActions.FixService, look),
            DebtCause.Queue => (NextActions.Inspect, "xcron queue list"),
            _ => (NextActions.Inspect, look),
        };
    }
}

using Google.Protobuf;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using static XCron.Daemon.State.Tables.ManualRunVerdict;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Answers "may this time be sent by hand?" for the commands RetryRun and RunTask. The applier acts on the verdict. The
/// API asks with the same command that it would propose, so a dry run and the real call agree. Old log entries replay
/// through this class, so the order of the refusals must stay. It changes nothing, and any thread may ask.
/// </summary>
/// <remarks>
/// Example: Monday's run has failed. RetryRun opens that run again, with its id. A RunTask for Monday changes nothing
/// and returns the failed run as Known, because a time gets one run. A RunTask that names the failed run in "again"
/// opens a new run.
/// The parameter pendingRuns says how many runs the caller will open before this one. They need room too.
/// </remarks>
internal sealed class ManualRunCheck(StateTables tables)
{
    /// <summary>
    /// Only the latest run of a time can be retried. For an earlier run, the verdict names the latest.
    /// </summary>
    public ManualRunVerdict Of(TaskRunsView view, RetryRun command, int pendingRuns = 0)
    {
        var task = view.Task;
        if (!tables.Version.Has(Rule.ListedRunsCanBeRetried))
            view = TaskRunsView.WithoutFailureLog(task, tables.Version);
        if (view.FindRun(command.RunSequence) is not { } named)
            return new Refused(ResultCode.NothingToRetry);

        var time = view.At(named.ScheduledMs);
        if (named.HasOwnBody && time is not { HasOwnBody: true, IsBodyForgotten: false })
            return new Refused(ResultCode.BodyForgotten);
        if (command.UnlessSettled && time.IsSettled)
            return new Refused(ResultCode.Settled);

        // The runs of a time come latest first. The command is outdated if it names an earlier run, or if the run has
        // had a further attempt since. Attempt 0 in the command accepts any attempt.
        var latest = view.RunsAt(named.ScheduledMs)[0];
        var isOutdated = latest.Sequence != named.Sequence
            || (command.Attempt != 0 && command.Attempt != latest.Attempt);
        if (isOutdated || HasSucceeded(latest, time))
            return new Known(latest);
        if (latest.Open is { } open)
        {
            // A retry in bulk also hastens a one-time task that waits for one of its max_attempts.
            var isWaitingOneTime = command.InBulk && view.IsOneTime && open.State == RunState.AwaitingRetry;
            var canHasten = isWaitingOneTime || OrderRules.CanHasten(task, open, tables.Version);
            return canHasten ? new Hasten(open) : new Known(latest);
        }

        if (IsLeftToBackfill(task, latest))
            return new Refused(ResultCode.InBackfill);
        return HasRoom(task, latest.ScheduledMs, pendingRuns)
            ? new Reopen(latest.Ended!)
            : new Refused(ResultCode.TooManyRuns);
    }

    /// <summary>A past time gets only one run, unless the command names the run to repeat.</summary>
    public ManualRunVerdict Of(TaskRunsView view, RunTask command, int pendingRuns = 0)
    {
        var task = view.Task;
        if (command.NowMs <= 0 || command.ScheduledMs < 0 || command.PlannedMs < 0
            || Math.Max(command.ScheduledMs, command.PlannedMs) > command.NowMs)
            return new Refused(ResultCode.Invalid);
        if (command is not { ScheduledMs: 0, Again: "" })
            return OfPastTime(view, command, pendingRuns);

        // The command names neither a time nor a run, so it asks for a new run now.
        if (!command.Body.IsEmpty && !task.TakesOwnBodies)
            return new Refused(ResultCode.TakesNoBody);
        if (command.PlannedMs != 0 && OfPlanned(view, command) is { } verdict)
            return verdict;
        var timeMs = FindUnusedTime(view, command, tables.Version);
        return OfNewRun(task, timeMs, afterRun: "", command.Body, command, pendingRuns);
    }

    /// <summary>Whether the task can open a run for this time, after the pending runs.</summary>
    /// <remarks>With in_order, the oldest debt may exceed the limit, because the open runs all wait for it.</remarks>
    public bool HasRoom(TaskRecord task, long timeMs, int pendingRuns) =>
        task.Runs.Count + pendingRuns < OpenRuns.MaxCount || OrderRules.HasSpareRoom(task, timeMs, tables.Version);

    /// <summary>The run that has failed and gets another attempt with the task's body, or null.</summary>
    public static OpenRun? FindRetrying(TaskRecord task) => task.Runs.FirstOrDefault(static run =>
        run is ({ IsFailing: true } or { IsRetrying: true }) and { HasOwnBody: false, IsConfirmedByWorker: false }
        && !run.Flags.HasFlag(RunFlags.Dismissed));

    /// <summary>
    /// Finds the run that an earlier call with the same plan has started. That run has the planned time, or the next
    /// earlier one if other work had taken it. Null if there is certainly no such run.
    /// </summary>
    private static ManualRunVerdict? OfPlanned(TaskRunsView view, RunTask command)
    {
        var task = view.Task;
        for (var timeMs = command.PlannedMs; view.Runs.Exists(run => run.ScheduledMs == timeMs); timeMs--)
        {
            if (view.Runs.Find(run => run.ScheduledMs == timeMs && HasSameBody(run)) is { } started)
                return new Known(started);
        }

        var mayHaveForgotten = command.PlannedMs <= view.ForgottenUntilMs && task.History is { ByHand: > 0 };
        return mayHaveForgotten ? new Refused(ResultCode.PlanForgotten) : null;

        bool HasSameBody(RunView run) => run.HasOwnBody
            ? !command.Body.IsEmpty && (task.OwnBodies?.Find(run.ScheduledMs)?.Body ?? command.Body) == command.Body
            : command.Body.IsEmpty;
    }

    /// <summary>
    /// A run that only the log of failures still has counts as a success if its time has succeeded since.
    /// </summary>
    private static bool HasSucceeded(RunView run, TimeView time) =>
        run.Ended?.Status == RunStatus.Ok || (run.IsOnlyInFailureLog && time.Status == TimeStatus.Succeeded);

    /// <summary>
    /// The run that already does what the command asks for, or null. That is a run for the same time with the same kind
    /// of body. For a repetition, it must be newer than the run to repeat, or be that run while it is still open.
    /// </summary>
    private static RunView? FindExisting(TaskRunsView view, long timeMs, bool hasOwnBody, RunView? toRepeat)
    {
        return view.Runs.Find(run => IsSameWork(run) && (IsNewer(run) || (run.IsOpen && run == toRepeat)));

        bool IsSameWork(RunView run) => run.ScheduledMs == timeMs && run.HasOwnBody == hasOwnBody;

        bool IsNewer(RunView run) => run.Sequence > (toRepeat?.Sequence ?? 0);
    }

    /// <summary>Stands for the run of a time that has succeeded, when the history has forgotten that run.</summary>
    private static RunView ForgottenSuccessAt(long timeMs) =>
        new(null, new() { Sequence = timeMs, ScheduledMs = timeMs, Attempt = 0, Status = RunStatus.Ok });

    /// <summary>Judges the repetition of a run that the history has dropped. Returns null if it may be sent.</summary>
    private static Refused? RefuseForgotten(TaskRunsView view, RunTask command)
    {
        var task = view.Task;
        if (RunId.Parse(command.Again) is { } id && id.Task == task.Id
            && view.OfRun(id.Sequence) is { IsBodyForgotten: true })
            return new(ResultCode.BodyForgotten);

        // UnrepeatedAt is a count of ended and skipped runs, or 0 if the proposer does not know. For example, 100 says
        // that nobody had repeated the run when the task had 100 of them. Another call may have repeated it since. If
        // the task now has 103, the history would still show that repetition. If it has 150, the history may have
        // dropped it, so the command is refused.
        if (command.UnrepeatedAt == 0)
            return new(ResultCode.UnknownRun);
        var endedSince = task.RunCount + task.MissedCount - command.UnrepeatedAt;
        var historyShowsAllSince = endedSince >= 0 && endedSince <= task.Definition.KeptRuns / 2;
        return historyShowsAllSince ? null : new(ResultCode.Changed);
    }

    /// <summary>
    /// The scheduled time for a run "now". In a periodic task, that time is also the id of the run. So it moves back by
    /// milliseconds until it is neither a due time nor the time of other work.
    /// </summary>
    private static long FindUnusedTime(TaskRunsView view, RunTask command, ClusterVersion version)
    {
        var task = view.Task;
        var timeMs = command.PlannedMs != 0 ? command.PlannedMs : command.NowMs;
        if (!version.Has(Rule.IdsOfTimes) || task.Definition.Type != TaskType.Periodic)
            return timeMs;
        while (IsNextOrQueued(task, timeMs) || view.Runs.Exists(run => run.Sequence == timeMs)
            || IsOtherWork(view.At(timeMs)))
            timeMs--;
        return timeMs;

        // A run with its own body shares its time with no other run, and with no debt.
        bool IsOtherWork(TimeView time)
        {
            if (time.HasOwnBody)
                return true;
            return !command.Body.IsEmpty && time is not { Latest: null, Debt: null };
        }
    }

    private static bool IsNextOrQueued(TaskRecord task, long timeMs) =>
        timeMs == task.NextDueMs || timeMs == task.QueuedDueMs;

    /// <summary>Judges a command that names a past time, or a run to repeat.</summary>
    private ManualRunVerdict OfPastTime(TaskRunsView view, RunTask command, int pendingRuns)
    {
        var task = view.Task;
        var isRepetition = command.Again.Length > 0;
        var toRepeat = view.Runs.Find(run => RunId.Format(task.Id, run.Sequence) == command.Again);
        if (isRepetition && toRepeat is null && RefuseForgotten(view, command) is { } refusal)
            return refusal;

        var timeMs = toRepeat?.ScheduledMs ?? command.ScheduledMs;
        var time = view.At(timeMs);
        if (command.UnlessSettled && time.IsSettled)
            return new Refused(ResultCode.Settled);

        var hasOwnBody = toRepeat?.HasOwnBody ?? (command.HadOwnBody || time.HasOwnBody);
        var body = hasOwnBody && task.TakesOwnBodies ? task.OwnBodies?.Find(timeMs)?.Body : null;
        if (hasOwnBody && body is null)
            return new Refused(ResultCode.BodyForgotten);

        if (FindExisting(view, timeMs, hasOwnBody, toRepeat) is { } existing)
            return new Known(existing);
        if (!isRepetition && time is { Latest: null, Status: TimeStatus.Succeeded })
            return new Known(ForgottenSuccessAt(timeMs));

        // The time has its own body and was not skipped, so it has had a run, which is forgotten. The id of such a run
        // does not follow from its time. So a new run would get another id, and the receiver would take it for new
        // work.
        if (hasOwnBody && !isRepetition && time.Skip is null)
            return new Refused(ResultCode.BodyForgotten);

        // The schedule will send this time itself, so a run by hand would do the work twice.
        if (!hasOwnBody && !IsOffSchedule(task, timeMs, command) && task.IsStillDue(timeMs))
            return new Refused(WaitsForEarlierTime(task, timeMs) ? ResultCode.EarlierTimeOpen : ResultCode.StillDue);
        return OfNewRun(task, timeMs, toRepeat?.AfterRun ?? "", body ?? ByteString.Empty, command, pendingRuns);
    }

    /// <summary>
    /// The proposer says whether the schedule lacks the time. But an update can have made it due since.
    /// </summary>
    private bool IsOffSchedule(TaskRecord task, long timeMs, RunTask command)
    {
        var hasBecomeDue = tables.Version.Has(Rule.ReservedDueTimes) && IsNextOrQueued(task, timeMs);
        return command.OffSchedule && !hasBecomeDue;
    }

    /// <summary>
    /// Judges whether a new run can open, and whether the owner may send it at once. If a run may open beside one that
    /// waits for a retry, that retry waits until the new run has ended, unless runs may overlap.
    /// </summary>
    private ManualRunVerdict OfNewRun(
        TaskRecord task, long timeMs, string afterRun, ByteString body, RunTask command, int pendingRuns)
    {
        var mayWait = command.Waits;
        var nowMs = command.NowMs;
        if (Backfills.HasYetToDo(task, timeMs, tables))
            return new Refused(ResultCode.InBackfill);

        // Monday is open, and a person asks for Tuesday. That is refused, unless the task owes Tuesday and the command
        // may wait. The run then opens, and waits for Monday.
        if (WaitsForEarlierTime(task, timeMs))
        {
            var isWaitingRepair = mayWait && task.Ledger!.Owes(timeMs);
            if (!isWaitingRepair)
                return new Refused(ResultCode.EarlierTimeOpen);
        }

        // With retry.for, xcron is still at work on the only run of the task. A second run would do that work twice.
        if (task.RetriesForTime)
        {
            if (!task.Runs.IsEmpty)
                return new Refused(ResultCode.StillRetrying);
            if (IsDue(task, nowMs))
                return new Refused(ResultCode.WaitsForService);
        }

        if (command.Alone && FindRetrying(task) is not null)
            return new Refused(ResultCode.RetryWaits);

        // Normally the owner may send the run at once. In these cases the run only opens, and the owner claims it
        // later. A long job needs that, because it gets its token from the claim.
        var waitsForClaim = mayWait || task.Queue is not null || task.Definition.IsAsync
            || tables.Order.BlockingTimeOf(task, timeMs) is not null;
        var owner = waitsForClaim ? OwnerSession.None : tables.Owners.Current.Of(task);
        if (owner.IsNone && !waitsForClaim)
            return new Refused(ResultCode.NoOwner);

        var isGoingOn = task.Runs.CountUnderWay() > 0
            || task.Runs.FindNotBegun(task.Phase == TaskPhase.Paused) is not null;
        if (isGoingOn && task.Definition.Overlap != Overlap.Allow && !mayWait)
            return new Refused(ResultCode.RunGoingOn);
        return HasRoom(task, timeMs, pendingRuns)
            ? new Open(timeMs, afterRun, body, owner)
            : new Refused(ResultCode.TooManyRuns);
    }

    private static bool IsDue(TaskRecord task, long nowMs) =>
        task is { NextDueMs: not 0, Phase: TaskPhase.Scheduled } && task.NextRunMs <= nowMs;

    /// <summary>Whether only a backfill may send this time. A person may retry the run that has stopped it.</summary>
    private bool IsLeftToBackfill(TaskRecord task, RunView run) =>
        task.Backfill?.StoppedRun?.Sequence != run.Sequence && Backfills.HasYetToDo(task, run.ScheduledMs, tables);

    private bool WaitsForEarlierTime(TaskRecord task, long timeMs) =>
        task.Ordering.WaitsForEarlierTimes && tables.Order.EarlierThan(task, timeMs) is not null;
}

using Google.Protobuf;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using static XCron.Daemon.State.Tables.ManualRunVerdict;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Answers "may this time be sent by hand?". The log acts on the verdict. The API asks with the very command that it
/// would propose, so a dry run and the real call agree. Old log entries replay through this class, so the order of the
/// refusals must stay. It changes nothing, and any thread may ask.
/// </summary>
internal sealed class ManualRunCheck(StateTables tables)
{
    /// <summary>Only the latest run of a scheduled time can be retried. The verdict on another names it.</summary>
    /// <param name="account">The task.</param>
    /// <param name="command">The command.</param>
    /// <param name="opening">How many runs the caller opens before this one.</param>
    public ManualRunVerdict Of(TaskAccount account, RetryRun command, int opening = 0)
    {
        var task = account.Task;
        if (!tables.Version.Has(Rule.ListedRunsCanBeRetried))
            account = TaskAccount.WithoutFailureLog(task, tables.Version);
        if (account.FindRun(command.RunSequence) is not { } named)
            return new Refused(ResultCode.NothingToRetry);

        var time = account.At(named.ScheduledMs);
        if (named.HasOwnBody && time is not { HasOwnBody: true, IsBodyForgotten: false })
            return new Refused(ResultCode.BodyForgotten);
        if (command.UnlessSettled && time.IsSettled)
            return new Refused(ResultCode.Settled);

        var latest = account.RunsAt(named.ScheduledMs)[0];
        if (latest.Sequence != named.Sequence || (command.Attempt != 0 && command.Attempt != latest.Attempt)
            || latest.Ended?.Status == RunStatus.Ok || (latest.IsOnlyListed && time.Standing == Standing.Succeeded))
            return new Known(latest);
        if (latest.Open is { } open)
        {
            // A retry in bulk also reaches orders with counted attempts.
            var isWaitingOrder = command.InBulk && account.IsOneTime && open.State == RunState.AwaitingRetry;
            var canHasten = isWaitingOrder || OrderRules.CanHasten(task, open, tables.Version);
            return canHasten ? new Hasten(open) : new Known(latest);
        }

        if (IsLeftToBackfill(task, latest))
            return new Refused(ResultCode.InBackfill);
        return HasRoom(task, latest.ScheduledMs, opening)
            ? new Reopen(latest.Ended!)
            : new Refused(ResultCode.TooManyRuns);
    }

    /// <summary>A past time gets only one run, unless the command names the run to repeat.</summary>
    /// <param name="account">The task.</param>
    /// <param name="command">The command.</param>
    /// <param name="opening">How many runs the caller opens before this one.</param>
    public ManualRunVerdict Of(TaskAccount account, RunTask command, int opening = 0)
    {
        var task = account.Task;
        if (command.NowMs <= 0 || command.ScheduledMs < 0 || command.ScheduledMs > command.NowMs)
            return new Refused(ResultCode.Invalid);
        if (command is { ScheduledMs: 0, Again: "" })
        {
            return command.Body.IsEmpty || task.TakesOwnBodies
                ? OfNewRun(task, FreeTime(account, command, tables.Version), "", command.Body, command, opening)
                : new Refused(ResultCode.TakesNoBody);
        }

        var former = account.Runs.Find(run => RunId.Format(task.Id, run.Sequence) == command.Again);
        if (command.Again.Length > 0 && former is null && RefuseForgotten(account, command) is { } forgotten)
            return forgotten;

        var timeMs = former?.ScheduledMs ?? command.ScheduledMs;
        var time = account.At(timeMs);
        if (command.UnlessSettled && time.IsSettled)
            return new Refused(ResultCode.Settled);
        var hasOwnBody = former?.HasOwnBody ?? (command.HadOwnBody || time.HasOwnBody);
        var body = hasOwnBody && task.TakesOwnBodies ? task.OwnBodies?.Find(timeMs)?.Body : null;
        if (hasOwnBody && body is null)
            return new Refused(ResultCode.BodyForgotten);

        var known = account.Runs.Find(run => run.ScheduledMs == timeMs && run.HasOwnBody == hasOwnBody
            && (run.Sequence > (former?.Sequence ?? 0) || (run.IsOpen && run == former)));
        if (known is not null)
            return new Known(known);
        if (command.Again.Length == 0 && time is { Latest: null, Standing: Standing.Succeeded })
        {
            return new Known(
                new(null, new() { Sequence = timeMs, ScheduledMs = timeMs, Attempt = 0, Status = RunStatus.Ok }));
        }

        // The id of a run with its own body does not follow from its time, so a receiver would take this for new work.
        if (hasOwnBody && command.Again.Length == 0 && time.Skip is null)
            return new Refused(ResultCode.BodyForgotten);

        // An update can have made it a due time since the proposer looked.
        var isOffSchedule = command.OffSchedule && !(tables.Version.Has(Rule.ReservedDueTimes)
            && (timeMs == task.NextDueMs || timeMs == task.QueuedDueMs));
        return !hasOwnBody && !isOffSchedule && task.IsStillDue(timeMs)
            ? new Refused(IsBehind(task, timeMs) ? ResultCode.EarlierTimeOpen : ResultCode.StillDue)
            : OfNewRun(task, timeMs, former?.AfterRun ?? "", body ?? ByteString.Empty, command, opening);
    }

    /// <summary>Whether the task can open a run for this time, after so many others.</summary>
    public bool HasRoom(TaskRecord task, long timeMs, int opening) =>
        task.Runs.Count + opening < OpenRuns.Most || OrderRules.HasSpareRoom(task, timeMs, tables.Version);

    /// <summary>For the repetition of a run that the history has dropped. Null if it may be sent.</summary>
    private static Refused? RefuseForgotten(TaskAccount account, RunTask command)
    {
        var task = account.Task;
        if (RunId.Parse(command.Again) is { } id && id.Task == task.Id
            && account.OfRun(id.Sequence) is { IsBodyForgotten: true })
            return new(ResultCode.BodyForgotten);
        if (command.UnrepeatedAt == 0)
            return new(ResultCode.UnknownRun);

        // If another call has repeated the run since the proposer looked, the history must still show that.
        var ended = task.RunCount + task.MissedCount - command.UnrepeatedAt;
        return ended < 0 || ended > task.Definition.KeptRuns / 2 ? new(ResultCode.Changed) : null;
    }

    /// <summary>The time is the id of the run, so it must not be that of another run or of the next due time.</summary>
    private static long FreeTime(TaskAccount account, RunTask command, ClusterVersion version)
    {
        var record = account.Task;
        var freeMs = command.NowMs;
        while (version.Has(Rule.IdsOfTimes) && record.Definition.Type == TaskType.Periodic
            && (freeMs == record.NextDueMs || freeMs == record.QueuedDueMs
                || account.Runs.Exists(run => run.Sequence == freeMs) || IsOtherWork(account.At(freeMs))))
            freeMs--;
        return freeMs;

        bool IsOtherWork(TimeAccount time) =>
            time.HasOwnBody || (!command.Body.IsEmpty && time is not { Latest: null, Debt: null });
    }

    /// <summary>Runs that wait for a retry also wait until the new run has ended, unless runs may overlap.</summary>
    private ManualRunVerdict OfNewRun(
        TaskRecord task, long timeMs, string afterRun, ByteString body, RunTask command, int opening)
    {
        var mayWait = command.Waits;
        var nowMs = command.NowMs;
        if (Backfills.HasYetToDo(task, timeMs, tables))
            return new Refused(ResultCode.InBackfill);

        // The repair of a debt waits for the earlier ones. A person who asks for a run is told of them.
        if (IsBehind(task, timeMs) && !(mayWait && task.Ledger!.Owes(timeMs)))
            return new Refused(ResultCode.EarlierTimeOpen);

        // xcron is still at work on the only run of the task. A second one would do that work twice.
        if (task.RetriesForTime && (!task.Runs.IsEmpty || IsDue(task, nowMs)))
            return new Refused(task.Runs.IsEmpty ? ResultCode.WaitsForService : ResultCode.StillRetrying);

        // A long job gets its token from a claim.
        var waits = mayWait || task.Queue is not null || task.Definition.IsAsync
            || tables.Order.HoldOf(task, timeMs) is not null;
        var owner = waits ? OwnerSession.None : tables.Owners.Current.Of(task);
        if (owner.IsNone && !waits)
            return new Refused(ResultCode.NoOwner);
        var isGoingOn = task.Runs.CountUnderWay() > 0
            || task.Runs.FindNotBegun(task.Phase == TaskPhase.Paused) is not null;
        if (isGoingOn && task.Definition.Overlap != Overlap.Allow && !mayWait)
            return new Refused(ResultCode.RunGoingOn);
        return HasRoom(task, timeMs, opening)
            ? new Open(timeMs, afterRun, body, owner)
            : new Refused(ResultCode.TooManyRuns);
    }

    private static bool IsDue(TaskRecord task, long nowMs) =>
        task is { NextDueMs: not 0, Phase: TaskPhase.Scheduled } && task.NextRunMs <= nowMs;

    /// <summary>Whether only a backfill may send this time. A person may retry the run that has stopped it.</summary>
    private bool IsLeftToBackfill(TaskRecord task, RunAccount run) =>
        task.Backfill?.StoppedRun?.Sequence != run.Sequence && Backfills.HasYetToDo(task, run.ScheduledMs, tables);

    private bool IsBehind(TaskRecord task, long timeMs) =>
        task.Ordering.WaitsForEarlierTimes && tables.Order.EarlierThan(task, timeMs) is not null;
}

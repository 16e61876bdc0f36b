using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Decides for <see cref="DismissalBuilder"/> whether the dismissal of one task is refused, and which warnings it gets.
/// The log applies the command only to this revision of the task, so the answers are still true then.
/// </summary>
/// <remarks>
/// The command has either one time (ScheduledMs) or all times up to UntilMs; the other field is 0. In a task with
/// in_order, a dismissed time is never sent. Any other task still sends the times that have yet to come. The parameter
/// <c>skips</c> is the request's "skip", by which a person accepts that a time without any attempt is dismissed.
/// </remarks>
internal sealed class DismissalCheck(StateAccess state, TaskRunsView view, DismissRun command)
{
    private const int MaxNamed = 10;

    private readonly TaskRecord _task = view.Task;

    // The latest time that the command dismisses.
    private readonly long _lastMs = Math.Max(command.ScheduledMs, command.UntilMs);

    // Whether the person says that the work was done by hand (followers = run), for a time that a backfill has yet to
    // finish.
    private readonly bool _isDoneInBackfill =
        command.RunsFollowers && Backfills.HasYetToDo(view.Task, command.ScheduledMs, state.Tasks);

    private ApiError? InBackfill => state.ErrorOf(ResultCode.InBackfill, default(Subject));

    /// <summary>Whether the task's own schedule has yet to start a dismissed time.</summary>
    private bool IsStillDue => _task.IsStillDue(_lastMs) || Covers(_task.QueuedDueMs);

    /// <summary>For a task that is not in order. A dismissed time that has already come is not sent.</summary>
    private bool IsStillSent => IsStillDue && _lastMs > command.NowMs;

    /// <summary>Whether a dismissed time has yet to reach the task, from its schedule or an earlier step.</summary>
    private bool IsComing => IsStillDue || state.Tasks.Order.WithPredecessors(_task).Skip(1).Any(HasYetToPassOn);

    /// <summary>
    /// Whether the ledger must keep the dismissal of one time until that time arrives. For example, on Monday a person
    /// dismisses Tuesday's run of a task with in_order. Without in_order, that is possible only with skip, in a
    /// follower that would otherwise owe the time after its predecessor has dismissed it.
    /// </summary>
    public bool IsAhead(bool skips)
    {
        if (command.ScheduledMs == 0 || !IsComing)
            return false;
        if (_task.Ordering.DismissalStopsSending)
            return true;
        return skips && _task.IsFollower && state.Tasks.Order.OwesDismissed(_task);
    }

    /// <summary>Returns why the command must not be sent, or null.</summary>
    public ApiError? Refuse(bool skips)
    {
        // The dismissal of a coming time takes an entry in the ledger, unless the time already has one.
        var isLedgerFull = command.Ahead && view.Debts.Count >= Ledger.MaxDebts - 1;
        if (isLedgerFull && view.At(_lastMs).Debt is null)
            return new(ApiCode.Conflict, ActionRefusals.TooManyListed(Ledger.MaxDebts), ApiReason.LimitReached);
        if (command.Due is { IsLater: true } && HasNoRoomForLaterTime())
        {
            return new(
                ApiCode.Conflict, ActionRefusals.TooManyListed(UnresolvedTimes.MaxTimes), ApiReason.LimitReached);
        }

        if (_isDoneInBackfill && RefuseInBackfill() is { } refusal)
            return refusal;
        if (_task.Ordering.DismissalStopsSending)
            return RefuseInOrder(skips);

        // Without in_order, the schedule sends a dismissed time anyway, so "skip" would promise too much.
        var skipsInVain = skips && !_task.IsFollower && IsStillSent;
        return skipsInVain ? ApiError.BadRequest(ActionRefusals.SkipWithoutOrder) : null;
    }

    /// <summary>The warnings for a call that does not say what the followers do.</summary>
    /// <param name="dismissed">How many times the command has dismissed.</param>
    public Wording[] WarningsOf(long dismissed)
    {
        var mayAffectFollowers = dismissed != 0 || _task.IsInOrder;
        Wording?[] warnings = [WarningOfTask(dismissed), mayAffectFollowers ? WarningOfFollowers() : null];
        return [.. warnings.OfType<Wording>()];
    }

    /// <summary>The warnings for a call that says what the followers do.</summary>
    public Wording[] WarningsOfStep(long dismissed)
    {
        if (WarningOfTask(dismissed) is not { } warning)
            return [];
        if (warning != RunWarnings.NothingDismissed)
            return [warning];

        // It is normal that one step of many has nothing to dismiss. But a call that runs the followers has only one
        // step, so its time is wrong unless the call is a repeat.
        var hasWrongTime = command.RunsFollowers && view.At(_lastMs).Status != TimeStatus.Dismissed;
        return hasWrongTime ? [warning] : [];
    }

    /// <summary>Whether the command dismisses this time. The time 0 stands for none.</summary>
    public bool Covers(long timeMs) => timeMs != 0 && command.ScheduledMs <= timeMs && timeMs <= _lastMs;

    /// <summary>A full list drops its oldest time. A dismissed due time would then be sent after all.</summary>
    private bool HasNoRoomForLaterTime() =>
        _task.Unresolved?.All is { Length: UnresolvedTimes.MaxTimes } all && _task.IsStillDue(all[0].ScheduledMs);

    private bool HasYetToPassOn(TaskRecord earlierStep) =>
        earlierStep.IsStillDue(_lastMs)
        || new RecordRunsView(earlierStep).Debts
            .Any(debt => debt.State != DebtState.Dismissed && Covers(debt.ScheduledMs));

    /// <summary>
    /// Monday's run has failed, and Tuesday waits for it. A dismissal of Monday is allowed between two attempts. A
    /// dismissal until Tuesday needs "skip", because Tuesday has had no attempt and would never get one.
    /// </summary>
    private ApiError? RefuseInOrder(bool skips)
    {
        if (view.Runs.Find(run => Covers(run.ScheduledMs) && IsAtWork(run)) is { } busy)
            return InProgress(busy.Sequence);

        var coversComingTime = command.Ahead || (command.UntilMs > view.DismissedUntilMs && IsComing);
        var coversUntriedTime =
            coversComingTime || view.Unsettled.Any(time => Covers(time.ScheduledMs) && HasHadNoAttempt(time));
        if (coversUntriedTime && !skips)
            return new ApiError(ApiCode.Conflict, ActionRefusals.NeverAttempted, ApiReason.SkipRequired);
        return null;
    }

    private static bool HasHadNoAttempt(TimeView time) =>
        time.Latest is { } run ? run.Attempt == 0 : time.Status is TimeStatus.Coming or TimeStatus.Skipped;

    /// <summary>
    /// During a backfill, only the backfill starts the later steps. So it must have reached this task with this time,
    /// and the dismissal must be able to end the backfill's run.
    /// </summary>
    private ApiError? RefuseInBackfill()
    {
        if (_task.Runs.OfBackfill is { } run && Covers(run.ScheduledMs))
        {
            return run.IsUnderWay && !_task.Ordering.DismissalStopsSending ? InProgress(run.Sequence) : null;
        }

        return HasBackfillReachedTask() || _task.Followers.IsEmpty ? null : InBackfill;
    }

    /// <summary>
    /// Whether the backfill is at the dismissed time, and at this task or a later step. If it is at a later step, the
    /// call is a repeat.
    /// </summary>
    private bool HasBackfillReachedTask()
    {
        var backfill = Backfills.FirstOf(_task, state.Tasks)?.Backfill!.Active;
        if (backfill is null)
            return false;

        var currentTimeMs = backfill.Times[0];
        if (!Covers(currentTimeMs))
            return false;

        var currentStep = state.Tasks.Find(Backfills.TurnOf(backfill));
        return currentStep is not null
            && state.Tasks.Order.WithPredecessors(currentStep).Any(step => step.Id == _task.Id);
    }

    private ApiError InProgress(long sequence) => new(
        ApiCode.Conflict, ActionRefusals.AttemptInProgress(RunId.Format(_task.Id, sequence)), ApiReason.RunInProgress);

    /// <summary>Whether a worker has the run as a long job, or a live node has claimed it.</summary>
    private bool IsAtWork(RunView run)
    {
        if (run.Open is not { } open)
            return false;
        return open.CanExpire || (open.State == RunState.Claimed && state.Tasks.Ownership.IsAlive(open.ClaimedBy));
    }

    /// <summary>Names the followers that still owe a dismissed time, or will owe it.</summary>
    private Wording? WarningOfFollowers()
    {
        var owing = _task.Followers.Select(state.Tasks.Find).OfType<TaskRecord>().Where(KeepsDebt)
            .Take(MaxNamed).Select(DebtWarnings.NameOf).ToList();
        return owing.Count == 0 ? null : RunWarnings.NextStepOwes(string.Join(", ", owing));
    }

    private bool KeepsDebt(TaskRecord follower)
    {
        if (!state.Tasks.Order.OwesDismissed(follower) || follower.Skips(_lastMs))
            return false;

        // In a dry run, the follower has not got the debt yet.
        var passesDebtOn = view.Debts.Any(debt => debt.State != DebtState.Dismissed && Covers(debt.ScheduledMs)
            && state.ViewOf(follower).At(debt.ScheduledMs).HasNoTrace);
        return passesDebtOn || IsComing || new RecordRunsView(follower).FirstUnsettledMs <= _lastMs;
    }

    private Wording? WarningOfTask(long dismissed)
    {
        // A repeated call is no error, but a wrong time must not look like a success. And a full ledger only counts its
        // older debts, so none of them can be dismissed by itself.
        if (dismissed == 0)
        {
            var onlyCountedUntilMs = view.OlderDebts.UntilMs;
            if (_lastMs <= onlyCountedUntilMs)
                return RunWarnings.OnlyCounted(UnixTime.Format(onlyCountedUntilMs));
            if (command.ScheduledMs != 0)
                return RunWarnings.NothingDismissed;
        }

        return _task.Ordering.DismissalStopsSending ? null : WarningOfFurtherSending();
    }

    /// <summary>For a task that is not in order: says what may still be sent in spite of the dismissal.</summary>
    private Wording? WarningOfFurtherSending()
    {
        // Only an attempt that has already gone out may still do work: that of a run that waits for no further attempt,
        // or a long job that a worker may have.
        var open = _task.Runs.Where(run => view.IsOneTime || Covers(run.ScheduledMs));
        if (open.Any(static run => !run.HasAttemptToCome || run.MayBeAtWork))
            return RunWarnings.MayStillWork;
        if (_task.RetriesForTime)
            return null;

        if (!_task.IsWatched)
            return _lastMs > command.NowMs ? RunWarnings.FutureNotDismissed : null;
        if (!IsStillSent)
            return null;

        var isPaused = _task.Phase == TaskPhase.Paused;
        var isSkippedByResume = isPaused && _task.Definition.Spec.Misfire == Misfire.Skip;
        return isSkippedByResume ? null : RunWarnings.StillSent(isPaused);
    }
}

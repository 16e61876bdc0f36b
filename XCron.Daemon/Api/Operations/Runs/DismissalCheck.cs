using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Judges a dismissal by the task as it is. The log applies the command only to that revision, so the answers hold.
/// </summary>
internal sealed class DismissalCheck(StateAccess state, TaskAccount account, DismissRun command)
{
    private const int MaxNamed = 10;

    private readonly TaskRecord _task = account.Task;
    private readonly long _lastMs = Math.Max(command.ScheduledMs, command.UntilMs);

    // Whether a person has done work by hand that a backfill has yet to finish.
    private readonly bool _isDoneInBackfill =
        command.RunsFollowers && Backfills.HasYetToDo(account.Task, command.ScheduledMs, state.Tasks);

    private ApiError? InBackfill => state.ErrorOf(ResultCode.InBackfill, default(Subject));

    /// <summary>Whether the schedule, or a step before the task, has yet to bring a time up to the last one.</summary>
    private bool IsComing => _task.IsStillDue(_lastMs) || Covers(_task.QueuedDueMs)
        || state.Tasks.Order.Up(_task).Skip(1).Any(step => step.IsStillDue(_lastMs)
            || new RecordAccount(step).Debts
                .Any(debt => debt.State != DebtState.Dismissed && Covers(debt.ScheduledMs)));

    /// <summary>Whether the ledger must keep the dismissal of one time until that time arrives.</summary>
    public bool IsAhead(bool skips) => command.ScheduledMs != 0 && IsComing
        && (_task.Ordering.DismissalStopsSending
            || (skips && _task.IsFollower && state.Tasks.Order.OwesDismissed(_task)));

    public ApiError? Refuse(bool skips)
    {
        if (command.Ahead && account.Debts.Count >= Ledger.MaxDebts - 1 && account.At(_lastMs).Debt is null)
        {
            return new ApiError(
                ApiCode.Conflict, ActionRefusals.TooManyListed(Ledger.MaxDebts),
                ApiReason.LimitReached);
        }

        if (_isDoneInBackfill && RefuseInBackfill() is { } refusal)
            return refusal;
        if (!_task.Ordering.DismissalStopsSending)
        {
            return skips && !_task.IsFollower && IsComing ? ApiError.BadRequest(ActionRefusals.SkipWithoutOrder) : null;
        }

        if (account.Runs.Find(run => Covers(run.ScheduledMs) && run.Open is { } open && IsAtWork(open)) is { } busy)
            return InProgress(busy.Sequence);

        var isUntried = command.Ahead || (command.UntilMs > account.DismissedUntilMs && IsComing)
            || account.Unsettled.Any(time => Covers(time.ScheduledMs)
                && (time.Latest is { } run ? run.Attempt == 0 : time.Standing is Standing.Coming or Standing.Skipped));
        return skips || !isUntried ? null : new ApiError(
            ApiCode.Conflict,
            ActionRefusals.NeverAttempted,
            ApiReason.SkipRequired);
    }

    public Wording[] WarningsOf(long dismissed)
    {
        Wording?[] warnings = [OfTask(dismissed), dismissed == 0 && !_task.IsInOrder ? null : OfFollowers()];
        return [.. warnings.OfType<Wording>()];
    }

    /// <summary>For a call that says what the followers do. One step of many can have nothing to dismiss.</summary>
    public Wording[] WarningsOfStep(long dismissed) => OfTask(dismissed) is { } warning
        && (warning != RunWarnings.NothingDismissed
            || (command.RunsFollowers && account.At(_lastMs).Standing != Standing.Dismissed))
            ? [warning]
            : [];

    private bool Covers(long timeMs) => timeMs != 0 && command.ScheduledMs <= timeMs && timeMs <= _lastMs;

    /// <summary>Only the backfill starts the later steps. It must have reached this one, and be able to end it.
    /// </summary>
    private ApiError? RefuseInBackfill()
    {
        if (_task.Runs.OfBackfill is { } run && Covers(run.ScheduledMs))
        {
            return run.IsUnderWay && !_task.Ordering.DismissalStopsSending ? InProgress(run.Sequence)
                : state.Tasks.Version.Has(Rule.StepsDoneByHand) ? null
                : InBackfill;
        }

        // If the turn is with a later step, the call is a repeat.
        var isReached = Backfills.FirstOf(_task, state.Tasks)?.Backfill!.Active is { } backfill
            && Covers(backfill.Times[0]) && state.Tasks.Find(Backfills.TurnOf(backfill)) is { } turn
            && state.Tasks.Order.Up(turn).Any(step => step.Id == _task.Id);
        return isReached || _task.Followers.IsEmpty ? null : InBackfill;
    }

    private ApiError InProgress(long sequence) => new(
        ApiCode.Conflict, ActionRefusals.AttemptInProgress(RunId.Format(_task.Id, sequence)), ApiReason.RunInProgress);

    private bool IsAtWork(OpenRun run) =>
        run.CanExpire || (run.State == RunState.Claimed && state.Tasks.Ownership.IsAlive(run.ClaimedBy));

    private Wording? OfFollowers()
    {
        var owing = _task.Followers.Select(state.Tasks.Find).OfType<TaskRecord>()
            .Where(task => state.Tasks.Order.OwesDismissed(task) && !task.Skips(_lastMs)
                && (IsComing || new RecordAccount(task).FirstUnsettledMs <= _lastMs))
            .Take(MaxNamed).Select(DebtWarnings.NameOf).ToList();
        return owing.Count == 0 ? null : RunWarnings.NextStepOwes(string.Join(", ", owing));
    }

    /// <summary>A repeated call is no error, but a wrong time must not look like a success.</summary>
    private Wording? OfTask(long dismissed)
    {
        var task = _task;
        var lastMs = _lastMs;
        if (dismissed == 0 && account.OlderDebts.UntilMs is var olderMs && lastMs <= olderMs)
        {
            return RunWarnings.OnlyCounted(UnixTime.Format(olderMs));
        }

        if (dismissed == 0 && command.ScheduledMs != 0)
            return RunWarnings.NothingDismissed;

        if (task.Ordering.DismissalStopsSending)
            return null;
        if (task.RetriesForTime)
        {
            return task.Runs.Any(static run => !run.HasAttemptToCome || run.MayBeAtWork)
                ? RunWarnings.MayStillWork
                : null;
        }

        var open = account.Runs.Find(run => run.Open is { State: not RunState.Stopping } && Covers(run.ScheduledMs));
        if (open is not null && !(_isDoneInBackfill && open.Open!.IsOfBackfill))
        {
            return RunWarnings.StillOpen(RunId.Format(task.Id, open.Sequence));
        }

        if (!task.IsWatched)
            return lastMs > command.NowMs ? RunWarnings.FutureNotDismissed : null;

        var isPaused = task.Phase == TaskPhase.Paused;
        return (task.IsStillDue(lastMs) || Covers(task.QueuedDueMs))
            && !(isPaused && task.Definition.Terms.Misfire == Misfire.Skip)
            ? RunWarnings.StillSent(isPaused)
            : null;
    }
}

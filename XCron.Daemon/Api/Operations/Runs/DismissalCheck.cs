using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Judges a dismissal by the task as it is. The log applies the command only to that revision, so the answers hold.
/// </summary>
internal sealed class DismissalCheck(StateAccess state, TaskAccount account, DismissRun command)
{
    public const string NothingDismissed =
        "Nothing was dismissed: this run is done or was already dismissed, or the task has no run at this time.";

    private const int MaxNamed = 10;

    private readonly TaskRecord _task = account.Task;
    private readonly long _lastMs = Math.Max(command.ScheduledMs, command.UntilMs);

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
                ApiCode.Conflict, $"the task lists {Ledger.MaxDebts} runs, which is the limit; use until",
                ApiReason.LimitReached);
        }

        if (!_task.Ordering.DismissalStopsSending)
        {
            return skips && !_task.IsFollower && IsComing
                ? ApiError.BadRequest("skip is true, but without in_order the time would still be sent; leave skip out")
                : null;
        }

        if (account.Runs.Find(run => Covers(run.ScheduledMs) && run.Open is { } open && IsAtWork(open)) is { } busy)
        {
            return new ApiError(
                ApiCode.Conflict,
                $"run {RunId.Format(_task.Id, busy.Sequence)} has an attempt in progress; pause the task and wait for "
                + "the end of that attempt, or cancel the run",
                ApiReason.RunInProgress);
        }

        var isUntried = command.Ahead || (command.UntilMs > account.DismissedUntilMs && IsComing)
            || account.Unsettled.Any(time => Covers(time.ScheduledMs)
                && (time.Latest is { } run ? run.Attempt == 0 : time.Standing is Standing.Coming or Standing.Skipped));
        return skips || !isUntried ? null : new ApiError(
            ApiCode.Conflict,
            "this would dismiss a run that has had no attempt, so that it is never sent; to do that, add "
            + "\"skip\": true",
            ApiReason.SkipRequired);
    }

    public string[] WarningsOf(long dismissed)
    {
        string?[] warnings = [OfTask(dismissed), dismissed == 0 && !_task.IsInOrder ? null : OfFollowers()];
        return [.. warnings.OfType<string>()];
    }

    /// <summary>For a call that says what the followers do. One step of many can have nothing to dismiss.</summary>
    public string[] WarningsOfStep(long dismissed) => OfTask(dismissed) is { } warning
        && (warning != NothingDismissed
            || (command.RunsFollowers && account.At(_lastMs).Standing != Standing.Dismissed))
            ? [warning]
            : [];

    private bool Covers(long timeMs) => timeMs != 0 && command.ScheduledMs <= timeMs && timeMs <= _lastMs;

    private bool IsAtWork(OpenRun run) =>
        run.CanExpire || (run.State == RunState.Claimed && state.Tasks.Ownership.IsAlive(run.ClaimedBy));

    private string? OfFollowers()
    {
        var owing = _task.Followers.Select(state.Tasks.Find).OfType<TaskRecord>()
            .Where(task => state.Tasks.Order.OwesDismissed(task) && !task.Skips(_lastMs)
                && (IsComing || new RecordAccount(task).FirstUnsettledMs <= _lastMs))
            .Take(MaxNamed).Select(DebtWarnings.NameOf).ToList();
        return owing.Count == 0 ? null : "The next step must still do each dismissed run, and others wait for it: "
            + $"{string.Join(", ", owing)}. To start it or to dismiss it there too, repeat the call with followers.";
    }

    /// <summary>A repeated call is no error, but a wrong time must not look like a success.</summary>
    private string? OfTask(long dismissed)
    {
        var (task, lastMs) = (_task, _lastMs);
        if (dismissed == 0 && account.OlderDebts.UntilMs is var olderMs && lastMs <= olderMs)
        {
            return $"Nothing was dismissed. The runs up to {UnixTime.Format(olderMs)} are only counted, and "
                + "end together: set until to that time or a later one.";
        }

        if (dismissed == 0 && command.ScheduledMs != 0)
            return NothingDismissed;

        if (task.Ordering.DismissalStopsSending)
            return null;
        if (task.RetriesForTime)
        {
            return task.Runs.Any(static run => !run.HasAttemptToCome || run.MayBeAtWork)
                ? "An attempt is in progress, and may still do the work. No further attempt follows."
                : null;
        }

        var open = account.Runs.Find(run => run.Open is { State: not RunState.Stopping } && Covers(run.ScheduledMs));
        if (open is not null)
        {
            return $"Run {RunId.Format(task.Id, open.Sequence)} is still open, and xcron will still send or retry it. "
                + "To stop that, cancel the run.";
        }

        if (!task.IsWatched)
            return lastMs > command.NowMs ? "The task has no done_within, so future runs are not dismissed." : null;

        var isPaused = task.Phase == TaskPhase.Paused;
        return (task.IsStillDue(lastMs) || Covers(task.QueuedDueMs))
            && !(isPaused && task.Definition.Terms.Misfire == Misfire.Skip)
            ? $"The schedule will still send a dismissed run{(isPaused ? " after the resume" : "")}, as set by "
                + "misfire. To stop that, pause the task, and set misfire \"skip\" before the resume."
            : null;
    }
}

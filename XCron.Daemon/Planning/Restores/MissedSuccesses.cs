using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Restores;

/// <summary>
/// Gives a restored follower debts for the times that its predecessor has settled since the backup. xcron does not send
/// these times by itself, because the follower may have run them before it was deleted. Pure functions.
/// </summary>
/// <remarks>
/// The backup is from Monday. The predecessor succeeds on Tuesday, and the follower is restored on Wednesday. The
/// follower then owes Tuesday, as a skipped time whose work is unknown. A person retries or dismisses it.
/// </remarks>
internal static class MissedSuccesses
{
    private static readonly string SkipError = RunErrors.BeforeRestore.English;

    /// <summary>Returns the follower with these debts, and with one row in its history for all of them.</summary>
    /// <param name="follower">A restored task that runs after the successes of its predecessor.</param>
    /// <param name="steps">
    /// The tasks before it in the cluster, nearest first. So the first is its predecessor, which is watched, and the
    /// last has the schedule of the chain.
    /// </param>
    /// <param name="due">The due times of the chain, or null.</param>
    /// <param name="backupMs">
    /// The follower knows of all runs that ended until this time. 0 if the time is unknown.
    /// </param>
    /// <param name="nowMs">The time of the restore.</param>
    public static TaskRecord Owe(TaskRecord follower, List<TaskRecord> steps, DueTimes? due, long backupMs, long nowMs)
    {
        var followerView = TaskRunsView.WithoutFailureLog(follower);
        var predecessor = TaskRunsView.WithoutFailureLog(steps[0]);
        var knownUntilMs = Math.Max(Math.Max(follower.CreateTimeMs, backupMs), followerView.ForgottenUntilMs);

        // The predecessor's runs since then give debts, except runs by hand outside the schedule. The times are checked
        // against the schedule only if a step has had a run by hand.
        var hasExtraRuns = steps.Exists(static step => step.History is { ByHand: > 0 });
        var times = predecessor.Rows
            .Where(row => row.EndMs > knownUntilMs && !row.HasOwnBody && IsPassedOn(row, predecessor, follower))
            .Select(static row => row.ScheduledMs)
            .Where(timeMs => !hasExtraRuns || due is null || due.NextAfter(timeMs - 1) == timeMs)
            .ToList();
        var owed = new OwedTimes();

        // The predecessor's history may no longer reach back to the backup.
        if (due is not null && predecessor.ForgottenUntilMs > knownUntilMs)
        {
            var forgottenUntilMs = Math.Min(predecessor.ForgottenUntilMs, nowMs);
            owed.Older = AddForgotten(times, followerView, steps, due, forgottenUntilMs);
        }

        var missed = times
            .Where(timeMs => FollowerRules.Takes(follower, timeMs) && !follower.IsTaken(timeMs))
            .Where(timeMs => followerView.At(timeMs).HasNoTrace)
            .ToHashSet();
        if (missed.Count == 0)
            return follower;
        owed.Times.Add(missed.Order().Select(static timeMs => new EvenTimes { FirstMs = timeMs }));

        return WithSkippedDebts(follower, owed, missed, nowMs);
    }

    /// <summary>
    /// Whether the follower gets the time of this run. A follower in order also gets dismissed times.
    /// </summary>
    private static bool IsPassedOn(FinishedRun run, TaskRunsView predecessor, TaskRecord follower)
    {
        if (run.Status == RunStatus.Ok)
            return true;
        return follower.Ordering.WaitsForEarlierTimes && predecessor.At(run.ScheduledMs).Status == TimeStatus.Dismissed;
    }

    /// <summary>Adds the missed times to the ledger and to the history, as skipped and with unknown work.</summary>
    private static TaskRecord WithSkippedDebts(TaskRecord follower, OwedTimes owed, HashSet<long> missed, long nowMs)
    {
        var count = missed.Count + (owed.Older?.Count ?? 0);
        var firstMs = owed.Older?.FirstMs ?? missed.Min();

        // The reason only gives the row its error, which is replaced here.
        var skip = RunEnding.RowOfSkip(firstMs, reason: default, count, nowMs, node: 0) with
        {
            Error = SkipError,
            Work = Work.Unknown,
            Missed = count,
            MissedUntilMs = count > 1 ? missed.Max() : 0,
        };

        // Only the new debts are marked as skipped. Those that the follower already had stay as they are.
        var ledger = DebtRules.AddDebts(follower, owed).Ledger!;
        var debts = ledger.Debts.Select(debt => follower.Ledger!.Find(debt.ScheduledMs) is null
            ? debt with { Status = RunStatus.Skipped, Work = Work.Unknown }
            : debt);

        // No command adds this row, so the task's open failure is brought up to date here, as it is after a command.
        var after = FailureRules.Carry(follower, follower.WithEnded(skip));
        return after with
        {
            Ledger = ledger with { Debts = [.. debts] },
            MissedCount = follower.MissedCount + count,

            // The new row may have pushed older rows out of the history.
            ForgottenMs = Math.Max(after.ForgottenMs, after.JustForgottenMs),
        };
    }

    /// <summary>
    /// Adds to the list the due times that the history of the predecessor has dropped, and that no step before the
    /// follower owes. The predecessor is taken to have settled them, so the follower has missed them. Returns a summary
    /// of the older times for which a ledger has no room, or null.
    /// </summary>
    private static SkippedTimes? AddForgotten(
        List<long> times, TaskRunsView followerView, List<TaskRecord> steps, DueTimes due, long untilMs)
    {
        // The search begins after the last run that the predecessor has opened for the follower, and after every step
        // of the chain had begun.
        var followedTimes = followerView.Runs.Where(static run => run.AfterRun.Length > 0)
            .Select(static run => run.ScheduledMs);
        var startTimes = steps.Append(followerView.Task)
            .Select(static step => Math.Max(step.CreateTimeMs, step.Definition.Spec.StartAtMs - 1));
        var afterMs = followedTimes.Concat(startTimes).Max();

        var chainNextDueMs = steps[^1].NextDueMs;
        if (chainNextDueMs != 0)
            untilMs = Math.Min(untilMs, chainNextDueMs - 1);

        // Only the newest times are listed. Times that the follower cannot have missed must not take all that room. So
        // the search stops at the follower's end, and before the latest times that the chain still owes.
        var follower = followerView.Task;
        var followerEndMs = follower.FollowerEndMs(follower.Definition.Spec);
        if (followerEndMs != 0)
            untilMs = Math.Min(untilMs, followerEndMs);

        var firstMs = due.NextAfter(afterMs);
        if (firstMs == 0)
            return null;
        untilMs = BeforeLatestDebts(steps, due, firstMs, untilMs);
        if (firstMs > untilMs)
            return null;

        // A ledger lists only the newest MaxDebts times. keptMs is the oldest of those.
        var keptMs = due.OldestKept(firstMs, untilMs, Ledger.MaxDebts);
        var predecessor = new RecordRunsView(steps[0]);
        for (var timeMs = keptMs; timeMs != 0 && timeMs <= untilMs; timeMs = due.NextAfter(timeMs))
        {
            var isOwed = steps.Exists(step =>
                step.Ledger is { } ledger && (ledger.Owes(timeMs) || ledger.IsAmongOlder(timeMs)));
            if (!isOwed && !predecessor.Remembers(timeMs) && !steps[0].IsStillDue(timeMs))
                times.Add(timeMs);
        }

        return DebtPlanner.OlderThan(keptMs, due, firstMs);
    }

    /// <summary>
    /// Moves <paramref name="untilMs"/> back for as long as a step owes the latest due time up to it. If the
    /// predecessor succeeded on Tuesday and has failed ever since, the result is just before Wednesday's time.
    /// </summary>
    private static long BeforeLatestDebts(List<TaskRecord> steps, DueTimes due, long firstMs, long untilMs)
    {
        var ledgers = steps.Select(static step => step.Ledger).OfType<Ledger>().ToList();
        while (firstMs <= untilMs)
        {
            var latestMs = due.Latest(firstMs, untilMs);

            // A ledger only counts its older times, and there can be very many. They are passed all at once.
            if (ledgers.Find(ledger => ledger.IsAmongOlder(latestMs)) is { } counting)
                untilMs = counting.Debts[0].ScheduledMs - 1;
            else if (ledgers.Exists(ledger => ledger.Owes(latestMs)))
                untilMs = latestMs - 1;
            else
                break;
        }

        return untilMs;
    }
}

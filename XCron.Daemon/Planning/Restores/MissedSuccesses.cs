using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Restores;

/// <summary>
/// A restored follower owes the times that its predecessor has settled since the backup. Nothing sends them by itself,
/// because the follower may have run them before it was deleted. Pure functions.
/// </summary>
internal static class MissedSuccesses
{
    private static readonly string Why = RunErrors.BeforeRestore.English;

    /// <param name="follower">A follower of successes.</param>
    /// <param name="steps">Its predecessor in the cluster, which is watched, and the steps before that.</param>
    /// <param name="due">The due times of the chain, or null.</param>
    /// <param name="backupMs">The follower has heard of all runs that ended until then. 0 if it is unknown.</param>
    /// <param name="nowMs">The time of the restore.</param>
    public static TaskRecord Owe(TaskRecord follower, List<TaskRecord> steps, DueTimes? due, long backupMs, long nowMs)
    {
        var own = TaskAccount.WithoutFailureLog(follower);
        var predecessor = TaskAccount.WithoutFailureLog(steps[0]);
        var heardMs = Math.Max(Math.Max(follower.CreateTimeMs, backupMs), own.ForgottenUntilMs);

        // A run by hand outside the schedule is no debt.
        var hasExtraRuns = steps.Exists(static step => step.History is { ByHand: > 0 });
        var times = predecessor.Rows
            .Where(row => row.EndMs > heardMs && !row.HasOwnBody && (row.Status == RunStatus.Ok
                || (follower.Ordering.WaitsForEarlierTimes
                    && predecessor.At(row.ScheduledMs).Standing == Standing.Dismissed)))
            .Select(static row => row.ScheduledMs)
            .Where(timeMs => !hasExtraRuns || due is null || due.NextAfter(timeMs - 1) == timeMs).ToList();
        var owed = new OwedTimes();
        if (due is not null && predecessor.ForgottenUntilMs > heardMs)
            owed.Older = AddForgotten(times, own, steps, due, Math.Min(predecessor.ForgottenUntilMs, nowMs));

        var missed = times.Where(timeMs => FollowerRules.Takes(follower, timeMs) && !follower.IsTaken(timeMs)
            && own.At(timeMs).IsUnheard).ToHashSet();
        if (missed.Count == 0)
            return follower;
        owed.Times.Add(missed.Order().Select(static timeMs => new EvenTimes { FirstMs = timeMs }));

        var count = missed.Count + (owed.Older?.Count ?? 0);
        var skip = RunEnding.Skipped(owed.Older?.FirstMs ?? missed.Min(), default, count, nowMs, 0) with
        {
            Error = Why,
            Work = Work.Unknown,
            Missed = count,
            MissedUntilMs = count > 1 ? missed.Max() : 0,
        };
        var ledger = DebtRules.Name(follower, owed).Ledger!;
        var debts = ledger.Debts.Select(debt => follower.Ledger!.Find(debt.ScheduledMs) is null
            ? debt with { Status = RunStatus.Skipped, Work = Work.Unknown }
            : debt);
        var after = FailureRules.Carry(follower, follower.WithEnded(skip));
        return after with
        {
            Ledger = ledger with { Debts = [.. debts] },
            MissedCount = follower.MissedCount + count,
            ForgottenMs = Math.Max(after.ForgottenMs, after.JustForgottenMs),
        };
    }

    /// <summary>
    /// Adds the due times that no earlier step owes or remembers. Returns those for which a ledger has no room.
    /// </summary>
    private static SkippedTimes? AddForgotten(
        List<long> times, TaskAccount own, List<TaskRecord> steps, DueTimes due, long untilMs)
    {
        var knownMs = own.Runs.Where(static run => run.AfterRun.Length > 0).Select(static run => run.ScheduledMs)
            .Concat(steps.Append(own.Task).Select(static step =>
                Math.Max(step.CreateTimeMs, step.Definition.Terms.StartAtMs - 1))).Max();
        if (steps[^1].NextDueMs is not 0 and var nextMs)
            untilMs = Math.Min(untilMs, nextMs - 1);
        if (due.NextAfter(knownMs) is not (not 0 and var firstMs) || firstMs > untilMs)
            return null;

        var keptMs = due.OldestKept(firstMs, untilMs, Ledger.MaxDebts);
        var predecessor = new RecordAccount(steps[0]);
        for (var timeMs = keptMs; timeMs != 0 && timeMs <= untilMs; timeMs = due.NextAfter(timeMs))
        {
            var isOwed = steps.Exists(step =>
                step.Ledger is { } ledger && (ledger.Owes(timeMs) || ledger.IsAmongOlder(timeMs)));
            if (!isOwed && !predecessor.Remembers(timeMs) && !steps[0].IsStillDue(timeMs))
                times.Add(timeMs);
        }

        return DebtPlanner.OlderThan(keptMs, due, firstMs);
    }
}

using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies a command with claims. Each claim is granted only if the session owns the task at this point in the log and
/// the record has not changed since the session read it. The code of the result is the number of granted claims.
/// </summary>
internal static class ClaimHandler
{
    public static ApplyResult Apply(StateTables tables, ClaimRuns command)
    {
        var session = SessionMessage.Read(command.Session);
        var owners = tables.Owners.Current;
        var granted = 0;
        tables.TargetWaits.Put(command.TargetWaits);
        foreach (var wait in command.Waits)
            QueueHandlers.Apply(tables, wait, session);
        foreach (var claim in command.Claims)
        {
            // Check this first. An action of a newer version must stop this node, even if the claim would not be
            // granted.
            ClaimRules.RequireKnown(claim);

            var id = new TaskId(claim.TaskId);
            if (tables.Tasks.Find(id) is not { } record || record.Revision != claim.Revision
                || !owners.MayClaim(session, record))
                continue;

            if (Grant(tables, record, claim, session, command.NowMs))
                granted++;
            else
                tables.Observers.TaskChanged(id, record);
        }

        return new ApplyResult(granted);
    }

    private static bool Grant(StateTables tables, TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (claim.Action == ClaimAction.Sweep)
        {
            if (!ClaimRules.MaySweep(record, nowMs) || tables.Order.IsNeeded(record))
                return false;

            tables.Retire(record, nowMs);
            return true;
        }

        if (record.Plan is not null && ClaimRules.UsesDue(claim.Action) && tables.Calendars.IsOutdated(record))
            return false;
        if (ClaimRules.OpensAttempt(claim.Action) && record.Queue is { HasPlace: false } queue
            && (queue.Limits.IsPaused || !ClaimRules.HasPlace(record, claim)))
            return false;
        var after = OneTimeRules.Start(record, claim, session, nowMs, tables.Version)
            ?? ClaimRules.Grant(record, claim, session, tables.Owners.Current, nowMs, tables.Version);
        if (after is null)
            return false;

        var earlier = after.Run is null ? null : record.Runs.Find(after.Run.Sequence);
        var hasAttempt = ClaimRules.OpensAttempt(claim.Action) && after.Run is { } run
            && run.Attempt != earlier?.Attempt;
        if (hasAttempt && tables.Order.HoldOf(record, after.Run!.ScheduledMs) is not null)
            return false;
        if (hasAttempt && !claim.Secret.IsEmpty)
        {
            var isInDoubt = tables.Version.Has(Rule.JobsInDoubt) && earlier is { MayBeAtWork: true };
            after = JobRules.WithToken(after, claim.Secret, isInDoubt);
        }

        if ((ClaimRules.UsesDue(claim.Action) || claim.Missed > 0) && !record.Ordering.RetriesPastNextTime)
            after = RunEnding.Overtake(after, claim.ScheduledMs, tables.Version);
        if (claim.Plan is not null && record.Plan is not null)
            after = after with { Plan = claim.Plan };
        if (record.Ledger is not null)
            after = Owe(record, after, claim, nowMs, tables.Version);
        after = tables.Change(record, after);
        if (hasAttempt)
            tables.Observers.AttemptGranted(session, after);
        if (claim is { Missed: > 0, Action: not ClaimAction.Replan })
            tables.Chains.TimesPassed(record, claim.Owed, claim.MissedUntilMs, nowMs);
        if (claim.Reason == SkipReason.Dismissed)
            tables.Chains.TimeDismissed(record.Id, claim.MissedUntilMs, nowMs);
        return true;
    }

    private static TaskRecord Owe(
        TaskRecord before, TaskRecord after, ClaimRun claim, long nowMs, ClusterVersion version)
    {
        if (claim.Action == ClaimAction.Replan)
            return DebtRules.Replan(after, claim.Owed, nowMs);
        // In order, a claim lists times that were counted as outstanding already.
        var ledger = DebtRules.Name(before, claim.Owed).Ledger!;
        after = after with { Ledger = before.Ordering.ListsOldestDebts ? DebtRules.Mark(ledger, nowMs) : ledger };
        return before.NextDueMs != 0 && after.NextDueMs == 0
            ? DebtRules.EndSchedule(after, Math.Max(claim.ScheduledMs, claim.MissedUntilMs), nowMs, version)
            : after;
    }
}

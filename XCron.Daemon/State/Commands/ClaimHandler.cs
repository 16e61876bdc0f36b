using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies a command with claims. A claim is the next thing that an owner wants to do with a task: start an attempt,
/// skip a due time, or sweep (remove) a finished task. It is granted only if the session owns the task at this point in
/// the log, and the record has not changed since the session read it. The code of the result is the number of granted
/// claims.
/// </summary>
internal static class ClaimHandler
{
    public static ApplyResult Apply(StateTables tables, ClaimRuns command)
    {
        var session = SessionMessage.Read(command.Session);
        var owners = tables.Owners.Current;
        var granted = 0;

        // The command also carries the owner's report of the runs that wait for a target or a queue.
        tables.TargetWaits.Put(command.TargetWaits);
        foreach (var wait in command.Waits)
            QueueHandlers.Apply(tables, wait, session);

        foreach (var claim in command.Claims)
        {
            // Check this first. An action of a newer version must stop this node, even if the claim would not be
            // granted.
            ClaimRules.RequireKnown(claim);

            var id = new TaskId(claim.TaskId);
            if (tables.Tasks.Find(id) is not { } record)
                continue;
            if (record.Revision != claim.Revision || !owners.MayClaim(session, record))
                continue;

            // A refusal changes nothing. The task is reported as changed anyway, so that its owner plans it again.
            var isGranted = claim.Action == ClaimAction.Sweep
                ? TrySweep(tables, record, command.NowMs)
                : TryGrant(tables, record, claim, session, command.NowMs);
            if (isGranted)
                granted++;
            else
                tables.Observers.TaskChanged(id, record);
        }

        return new ApplyResult(granted);
    }

    private static bool TrySweep(StateTables tables, TaskRecord record, long nowMs)
    {
        if (!ClaimRules.MaySweep(record, nowMs) || tables.Order.IsNeeded(record))
            return false;

        tables.Retire(record, nowMs);
        return true;
    }

    private static bool TryGrant(
        StateTables tables, TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (UsesOutdatedCalendar(tables, record, claim) || LacksSlot(record, claim))
            return false;

        // OneTimeRules is a fast path for the usual start of a one-time task. It returns null for all other claims.
        var hasFallback = claim.Action == ClaimAction.Expire && tables.HasFallback(record);
        var after = OneTimeRules.Start(record, claim, session, nowMs, tables.Version)
            ?? ClaimRules.Grant(record, claim, session, tables.Owners.Current, nowMs, tables.Version, hasFallback);
        if (after is null)
            return false;

        // The run that the claim has changed is the first of the open runs. If its attempt has a new number, the claim
        // has started that attempt.
        var run = after.Run;
        var runBefore = run is null ? null : record.Runs.Find(run.Sequence);
        var startsAttempt = ClaimRules.OpensAttempt(claim.Action) && run is not null
            && run.Attempt != runBefore?.Attempt;

        // With in_order, Tuesday gets no attempt while Monday is unsettled, even if the owner has thought otherwise.
        if (startsAttempt && tables.Order.BlockingTimeOf(record, run!.ScheduledMs) is not null)
            return false;

        var isLongJob = !claim.Secret.IsEmpty;
        if (startsAttempt && isLongJob)
        {
            var isInDoubt = tables.Version.Has(Rule.JobsInDoubt) && runBefore is { MayBeAtWork: true };
            after = JobRules.WithToken(after, claim.Secret, isInDoubt);
        }

        after = tables.Change(record, FollowSchedule(record, after, claim, nowMs, tables.Version));
        if (startsAttempt)
            tables.Observers.AttemptGranted(session, after);
        PassSkipsToFollowers(tables, record, claim, nowMs);
        return true;
    }

    /// <summary>Whether the claim uses a due time that was computed before the task's calendar changed.</summary>
    private static bool UsesOutdatedCalendar(StateTables tables, TaskRecord record, ClaimRun claim) =>
        record.Plan is not null && ClaimRules.UsesDue(claim.Action) && tables.Calendars.IsOutdated(record);

    /// <summary>Whether the claim is for an attempt that the task's queue does not allow now.</summary>
    private static bool LacksSlot(TaskRecord record, ClaimRun claim)
    {
        if (!ClaimRules.OpensAttempt(claim.Action) || record.Queue is not { HasFreeSlot: false } queue)
            return false;

        // The attempt of a lost owner still has its slot, so a full queue allows it. A paused queue allows nothing.
        return queue.Limits.IsPaused || !ClaimRules.HoldsSlot(record, claim);
    }

    /// <summary>
    /// Updates what depends on the progress of the schedule: earlier runs, the calendar plan, and the unresolved times
    /// or the debts.
    /// </summary>
    private static TaskRecord FollowSchedule(
        TaskRecord before, TaskRecord after, ClaimRun claim, long nowMs, ClusterVersion version)
    {
        // When Tuesday is started or skipped, Monday's open run gets no further retry, unless the task has in_order.
        var passesDueTime = ClaimRules.UsesDue(claim.Action) || claim.Missed > 0;
        if (passesDueTime && !before.Ordering.RetriesPastNextTime)
            after = RunEnding.Overtake(after, claim.ScheduledMs, version);
        if (claim.Plan is not null && before.Plan is not null)
            after = after with { Plan = claim.Plan };
        if (claim.ExpiredUntilMs != 0)
            after = UnresolvedRules.Expire(after, claim.ExpiredUntilMs);
        after = UnresolvedRules.AddMissed(after, claim.UnresolvedMs, nowMs);
        return before.IsWatched ? UpdateDebts(before, after, claim, nowMs, version) : after;
    }

    private static TaskRecord UpdateDebts(
        TaskRecord before, TaskRecord after, ClaimRun claim, long nowMs, ClusterVersion version)
    {
        if (claim.Action == ClaimAction.Replan)
            return DebtRules.Replan(after, claim.Owed, nowMs);

        // With in_order, a full ledger lists its oldest debts, and has only a count of the later outstanding times.
        // When a claim names such a time, it becomes a new debt. It is marked as outstanding at once, or it would stop
        // being outstanding for a while.
        var ledger = DebtRules.AddDebts(before, claim.Owed).Ledger!;
        if (before.Ordering.ListsOldestDebts)
            ledger = DebtRules.MarkOutstanding(ledger, nowMs);
        after = after with { Ledger = ledger };

        var endsSchedule = before.NextDueMs != 0 && after.NextDueMs == 0;
        return endsSchedule
            ? DebtRules.EndSchedule(after, Math.Max(claim.ScheduledMs, claim.MissedUntilMs), nowMs, version)
            : after;
    }

    private static void PassSkipsToFollowers(StateTables tables, TaskRecord before, ClaimRun claim, long nowMs)
    {
        if (claim is { Missed: > 0, Action: not ClaimAction.Replan })
            tables.Chains.TimesPassed(before, claim.Owed, claim.MissedUntilMs, nowMs);
        if (claim.Reason == SkipReason.Dismissed)
            tables.Chains.TimeDismissed(before.Id, claim.MissedUntilMs, nowMs);
    }
}

using System.Collections.Immutable;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Names the due times that become debts. It needs time zones, so only proposers use it. Pure functions.
/// </summary>
/// <remarks>
/// Invariant: each due time before a task's next one is named, because every command that moves the next due time
/// names what it passes, in the same log entry. A task that does not move, for whatever reason, is the job of
/// <c>DebtWatch</c>. Nothing is kept outside the log, so a crash of any node loses no debt.
/// </remarks>
internal static class DebtPlanner
{
    /// <summary>Adds to a claim the due times that it passes.</summary>
    public static ClaimRun? Complete(
        ClaimRun? claim, TaskRecord task, in ScheduleTerms terms, ISchedule? schedule, long nowMs)
    {
        if (task.Ledger is not { } ledger || claim is null)
            return claim;
        if (claim.Action is ClaimAction.Start or ClaimAction.StartBeside or ClaimAction.Queue or ClaimAction.SkipDue)
        {
            var untilMs = task.Ordering.ListsOldestDebts ? nowMs : Math.Max(claim.ScheduledMs, claim.MissedUntilMs);
            claim.Owed = NamePassed(task, DuePlanner.DueTimesOf(task, terms, schedule), untilMs, claim.MissedUntilMs);
        }
        else if (claim.Action == ClaimAction.Replan)
        {
            var kept = ledger with { NextOwedMs = 0, Debts = KeptByReplan(task, ledger) };
            var replanned = task with { NextDueMs = claim.NextDueMs, Ledger = kept };
            claim.Owed = Name(replanned, DuePlanner.DueTimesOf(task, terms, schedule), nowMs) ?? new OwedTimes();
            if (claim.Missed > 0)
                claim.Owed.Times.Insert(0, new EvenTimes { FirstMs = claim.ScheduledMs });
        }

        return claim;
    }

    /// <summary>The due times up to a given time that are not named yet, or null if there are none.</summary>
    /// <param name="task">Any task.</param>
    /// <param name="due">Its due times. Without them, only its next due time is known.</param>
    /// <param name="untilMs">The last time to name.</param>
    public static OwedTimes? Name(TaskRecord task, DueTimes? due, long untilMs)
    {
        if (task is { Ordering.ListsOldestDebts: true, NextDueMs: not 0 } && due is not null)
            return NameOldest(task, task.Ledger!, due, untilMs);
        if (task is not { Ledger: { } ledger, NextDueMs: not 0 } || ledger.NextOwedMs > untilMs)
            return null;
        var afterMs = Math.Max(ledger.NextOwedMs - 1, Math.Max(ledger.SettledUntilMs, ledger.OlderUntilMs));
        var firstMs = afterMs < task.NextDueMs ? task.NextDueMs : due?.NextAfter(afterMs) ?? 0;
        if (firstMs == 0 || firstMs > untilMs)
            return null;

        var owed = new OwedTimes();
        if (due is null || firstMs == untilMs || ledger.Terms.OnlyLatest)
        {
            Add(owed, firstMs);
            if (firstMs < untilMs && due?.Latest(firstMs, untilMs) is { } lastMs && lastMs > firstMs)
                Add(owed, lastMs);
            return owed;
        }

        var keptMs = due.OldestKept(firstMs, untilMs, Ledger.MaxDebts);
        owed.Older = OlderThan(keptMs, due, firstMs);
        for (var timeMs = keptMs; timeMs != 0 && timeMs <= untilMs; timeMs = due.NextAfter(timeMs))
            Add(owed, timeMs);
        return owed;
    }

    /// <summary>
    /// Like <see cref="Name"/>, but also names the dismissed times at the start of a skip. The task does not owe them,
    /// but its followers may. The ledger does not list each time that an until has dismissed.
    /// </summary>
    /// <param name="task">Any task.</param>
    /// <param name="due">Its due times.</param>
    /// <param name="untilMs">The last time to name.</param>
    /// <param name="skippedMs">The last time that the command skips, or 0.</param>
    public static OwedTimes? NamePassed(TaskRecord task, DueTimes? due, long untilMs, long skippedMs)
    {
        var owed = Name(task, due, untilMs);
        var timeMs = task.NextDueMs;
        if (timeMs > skippedMs || !task.Skips(timeMs))
            return owed;

        var dismissed = new OwedTimes();
        for (var count = 0; count < Ledger.MaxDebts && timeMs <= skippedMs && task.Skips(timeMs); count++)
        {
            Add(dismissed, timeMs);
            timeMs = due?.NextAfter(timeMs) ?? 0;
        }

        dismissed.MergeFrom(owed);
        return dismissed;
    }

    /// <summary>
    /// The future times that an until dismisses, as far as a ledger has room for them. Null if no follower hears of
    /// them now: in order, that happens when the schedule skips them.
    /// </summary>
    public static OwedTimes? NameComing(TaskRecord task, DueTimes? due, long nowMs, long untilMs)
    {
        if (due is null || task is not { Ledger.Terms.OnlyLatest: false, IsInOrder: false, Followers.IsEmpty: false })
            return null;

        var coming = new OwedTimes();
        var timeMs = due.NextAfter(nowMs);
        for (var count = 0; count < Ledger.MaxWaiting && timeMs != 0 && timeMs <= untilMs; count++)
        {
            Add(coming, timeMs);
            timeMs = due.NextAfter(timeMs);
        }

        return coming;
    }

    /// <summary>Sums up the due times from the first one until the oldest that a ledger lists. Null for none.</summary>
    public static SkippedTimes? OlderThan(long keptMs, DueTimes due, long firstMs) => keptMs > firstMs
        ? new() { FirstMs = firstMs, LastMs = due.Latest(firstMs, keptMs - 1), Count = due.Count(firstMs, keptMs) }
        : null;

    private static ImmutableArray<Debt> KeptByReplan(TaskRecord task, Ledger ledger) =>
        ledger.Debts.RemoveAll(debt => DebtRules.IsReplanned(task, debt));

    /// <summary>
    /// In order, the oldest times matter, and the others wait in the schedule. So each command lists as many more as
    /// there is room for, and counts the rest.
    /// </summary>
    private static OwedTimes NameOldest(TaskRecord task, Ledger ledger, DueTimes due, long nowMs)
    {
        var isListed = task.NextDueMs <= ledger.SettledUntilMs || ledger.Find(task.NextDueMs) is not null;
        var last = ledger.Debts.LastOrDefault(debt => debt.State != DebtState.Dismissed && debt.ScheduledMs <= nowMs);
        var timeMs = isListed
            ? due.NextAfter(Math.Max(task.NextDueMs, Math.Max(ledger.SettledUntilMs, last.ScheduledMs)))
            : task.NextDueMs;
        var owed = new OwedTimes();
        var room = Math.Max(isListed ? 0 : 1, Ledger.MaxWaiting - ledger.Debts.Length);
        for (; timeMs != 0 && timeMs <= nowMs && room > 0; timeMs = due.NextAfter(timeMs))
        {
            if (ledger.Find(timeMs) is null && room-- > 0)
                Add(owed, timeMs);
        }

        var overMs = nowMs - ledger.Terms.WithinMs;
        owed.Later = timeMs == 0 || timeMs > overMs ? 0 : 1 + due.Count(timeMs, overMs);
        return owed;
    }

    private static void Add(OwedTimes owed, long timeMs)
    {
        if (owed.Times is [.., { More: 0 } single])
        {
            single.StepMs = timeMs - single.FirstMs;
            single.More = 1;
        }
        else if (owed.Times is [.., var even] && even.FirstMs + ((even.More + 1) * even.StepMs) == timeMs)
            even.More++;
        else
            owed.Times.Add(new EvenTimes { FirstMs = timeMs });
    }
}

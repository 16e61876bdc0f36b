using System.Collections.Immutable;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Computes which due times of a watched task become debts. The applier has no time zones, so a command must list these
/// times. To <em>register</em> a time means to list it in a command. Only proposers use these pure functions.
/// </summary>
/// <remarks>
/// For example, a node is down from Monday to Tuesday. Its next claim runs Tuesday and skips Monday. That claim
/// registers both days, so the task still owes Monday.
/// <para>
/// Invariant: each due time before a task's next due time is registered, because every command that moves the next due
/// time registers what it passes, in the same log entry. If a task does not move, for whatever reason,
/// <c>DebtMonitor</c> registers its times. Nothing is kept outside the log, so a crash of any node loses no debt.
/// </para>
/// </remarks>
internal static class DebtPlanner
{
    /// <summary>Adds to a claim the due times that it passes.</summary>
    public static ClaimRun? Complete(
        ClaimRun? claim, TaskRecord task, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        if (task.Ledger is not { } ledger || claim is null)
            return claim;
        if (claim.Action is ClaimAction.Start or ClaimAction.StartBeside or ClaimAction.Queue or ClaimAction.SkipDue)
        {
            // With in_order, later times wait behind the claimed one and are owed too, so all times up to now count.
            var untilMs = task.Ordering.ListsOldestDebts ? nowMs : Math.Max(claim.ScheduledMs, claim.MissedUntilMs);
            claim.Owed =
                RegisterPassed(task, DuePlanner.DueTimesOf(task, spec, schedule), untilMs, claim.MissedUntilMs);
        }
        else if (claim.Action == ClaimAction.Replan)
        {
            // A new calendar changes the due times. So the debts that have had no run are dropped, and the times of the
            // new plan are registered instead.
            var kept = ledger with { NextOwedMs = 0, Debts = KeptByReplan(task, ledger) };
            var replanned = task with { NextDueMs = claim.NextDueMs, Ledger = kept };
            claim.Owed = Register(replanned, DuePlanner.DueTimesOf(task, spec, schedule), nowMs) ?? new OwedTimes();

            // The replan skips a run that the calendar has moved into the past. The task still owes that time.
            if (claim.Missed > 0)
                claim.Owed.Times.Insert(0, new EvenTimes { FirstMs = claim.ScheduledMs });
        }

        return claim;
    }

    /// <summary>The due times up to a given time that are not registered yet, or null if there are none.</summary>
    /// <param name="task">The task, which need not be watched.</param>
    /// <param name="due">The due times of the task. If this is null, only its next due time is known.</param>
    /// <param name="untilMs">The last time to register.</param>
    public static OwedTimes? Register(TaskRecord task, DueTimes? due, long untilMs)
    {
        if (task is { Ordering.ListsOldestDebts: true, NextDueMs: not 0 } && due is not null)
            return RegisterOldest(task, task.Ledger!, due, untilMs);

        // All times before NextOwedMs are registered already.
        if (task is not { Ledger: { } ledger, NextDueMs: not 0 } || ledger.NextOwedMs > untilMs)
            return null;

        var firstMs = FirstUnregistered(task, ledger, due);
        if (firstMs == 0 || firstMs > untilMs)
            return null;

        // With only_latest, a later success counts for all earlier times, so the times in between need no debts.
        if (due is null || firstMs == untilMs || ledger.Spec.OnlyLatest)
            return RegisterFirstAndLast(due, firstMs, untilMs);

        // A ledger lists only the newest times. The older times are summed up.
        var keptMs = due.OldestKept(firstMs, untilMs, Ledger.MaxDebts);
        var owed = new OwedTimes { Older = OlderThan(keptMs, due, firstMs) };
        for (var timeMs = keptMs; timeMs != 0 && timeMs <= untilMs; timeMs = due.NextAfter(timeMs))
            Add(owed, timeMs);
        return owed;
    }

    /// <summary>
    /// Like <see cref="Register"/>, but also registers the dismissed times at the start of a skip. The task does not
    /// owe them, but its followers may. They must be computed, because a dismissal with <c>until</c> stores only its
    /// end.
    /// </summary>
    /// <param name="task">The task, which need not be watched.</param>
    /// <param name="due">The due times of the task, or null if they cannot be computed.</param>
    /// <param name="untilMs">The last time to register.</param>
    /// <param name="skippedMs">The last time that the command skips, or 0.</param>
    public static OwedTimes? RegisterPassed(TaskRecord task, DueTimes? due, long untilMs, long skippedMs)
    {
        var owed = Register(task, due, untilMs);
        var timeMs = task.NextDueMs;
        var skipBeginsWithDismissed = timeMs <= skippedMs && task.Skips(timeMs);
        if (!skipBeginsWithDismissed)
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
    /// The future times that a dismissal with <c>until</c> covers, as far as a ledger has room for them. They are
    /// registered for the task's followers. Null if no follower needs them now. The followers of a task with in_order
    /// get these times later, when the schedule skips them.
    /// </summary>
    public static OwedTimes? RegisterComing(TaskRecord task, DueTimes? due, long nowMs, long untilMs)
    {
        if (due is null || task is not { Ledger.Spec.OnlyLatest: false, IsInOrder: false, Followers.IsEmpty: false })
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

    /// <summary>
    /// Sums up the due times from <paramref name="firstMs"/> to just before <paramref name="keptMs"/>, which is the
    /// oldest time that the ledger lists. Null if there are none.
    /// </summary>
    public static SkippedTimes? OlderThan(long keptMs, DueTimes due, long firstMs) => keptMs > firstMs
        ? new() { FirstMs = firstMs, LastMs = due.Latest(firstMs, keptMs - 1), Count = due.Count(firstMs, keptMs) }
        : null;

    /// <summary>The first due time that no command has registered yet, or 0 if none is known.</summary>
    private static long FirstUnregistered(TaskRecord task, Ledger ledger, DueTimes? due)
    {
        var namedUntilMs = Math.Max(ledger.NextOwedMs - 1, Math.Max(ledger.SettledUntilMs, ledger.OlderUntilMs));
        if (namedUntilMs < task.NextDueMs)
            return task.NextDueMs;
        return due?.NextAfter(namedUntilMs) ?? 0;
    }

    private static OwedTimes RegisterFirstAndLast(DueTimes? due, long firstMs, long untilMs)
    {
        var owed = new OwedTimes();
        Add(owed, firstMs);
        if (due is null || firstMs >= untilMs)
            return owed;

        var lastMs = due.Latest(firstMs, untilMs);
        if (lastMs > firstMs)
            Add(owed, lastMs);
        return owed;
    }

    private static ImmutableArray<Debt> KeptByReplan(TaskRecord task, Ledger ledger) =>
        ledger.Debts.RemoveAll(debt => DebtRules.IsReplanned(task, debt));

    /// <summary>
    /// With in_order, the ledger lists the oldest times, because they run first. So this registers the times after
    /// those that are listed, as far as the ledger has room. Of the rest, it only counts those whose done_within has
    /// passed.
    /// </summary>
    private static OwedTimes RegisterOldest(TaskRecord task, Ledger ledger, DueTimes due, long nowMs)
    {
        // Begin with the next due time. If that is listed or settled, begin after the last listed time that is due.
        // Debt is a struct, so lastListed has the time 0 if there is none.
        var isNextListed = task.NextDueMs <= ledger.SettledUntilMs || ledger.Find(task.NextDueMs) is not null;
        var lastListed =
            ledger.Debts.LastOrDefault(debt => debt.State != DebtState.Dismissed && debt.ScheduledMs <= nowMs);
        var timeMs = isNextListed
            ? due.NextAfter(Math.Max(task.NextDueMs, Math.Max(ledger.SettledUntilMs, lastListed.ScheduledMs)))
            : task.NextDueMs;
        var owed = new OwedTimes();

        // The next due time is listed even if the ledger is full.
        var room = Math.Max(isNextListed ? 0 : 1, Ledger.MaxWaiting - ledger.Debts.Length);
        for (; timeMs != 0 && timeMs <= nowMs && room > 0; timeMs = due.NextAfter(timeMs))
        {
            if (ledger.Find(timeMs) is not null)
                continue;
            room--;
            Add(owed, timeMs);
        }

        var overdueUntilMs = nowMs - ledger.Spec.WithinMs;
        var hasMoreOverdue = timeMs != 0 && timeMs <= overdueUntilMs;
        owed.Later = hasMoreOverdue ? 1 + due.Count(timeMs, overdueUntilMs) : 0;
        return owed;
    }

    /// <summary>
    /// Appends a time. Times with equal gaps share one entry, which has the first time, the gap and a count.
    /// </summary>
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

using System.Collections.Immutable;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// How the debts in a task's ledger begin and end. The state cannot compute due times, so commands list them, which is
/// called registering them. For example, a claim registers Monday 00:00, and Monday becomes a debt. With done_within of
/// six hours, the debt becomes outstanding at 06:00. It ends when a run for Monday succeeds, or a person dismisses
/// Monday. What depends on only_latest is in <see cref="IDebtModel"/>. The command handlers, <c>Chains</c> and
/// <c>RecordChange</c> call these pure functions, and raise the revision themselves.
/// </summary>
internal static class DebtRules
{
    /// <summary>
    /// A follower with in_order drops a dismissal only if it is not among this many newest entries. Its predecessor can
    /// still succeed for the dismissed time, and without the entry, the follower would then run that time.
    /// </summary>
    private const int MaxPassedDismissals = 100;

    /// <summary>
    /// Starts, changes or ends the watch over a task. The spec is the task's own or inherited, and a WithinMs of 0
    /// means no watch. If the watch starts, due times up to <paramref name="sinceMs"/> owe nothing.
    /// </summary>
    public static TaskRecord Watch(TaskRecord task, WatchSpec spec, long sinceMs)
    {
        if (spec.WithinMs == 0)
            return task.Ledger is null ? task : task with { Ledger = null };
        if (task.Ledger is not { } ledger)
            return task with { Ledger = new Ledger { Spec = spec, FreeUntilMs = sinceMs } };
        return ledger.Spec == spec ? task : ChangeSpec(task, ledger, spec);
    }

    /// <summary>The times that a command lists, in its order.</summary>
    public static IEnumerable<long> TimesOf(OwedTimes owed)
    {
        foreach (var even in owed.Times)
        {
            for (var index = 0; index <= Math.Min(even.More, Ledger.MaxDebts); index++)
                yield return even.FirstMs + (index * even.StepMs);
        }
    }

    /// <summary>Whether a change of the calendar replaces a debt, because no run has begun for it.</summary>
    public static bool IsReplanned(TaskRecord task, Debt debt) =>
        debt.State != DebtState.Dismissed && !task.Ledger!.StandsForOlderTimes(debt) && IsUnused(task, debt);

    private static TaskRecord ChangeSpec(TaskRecord task, Ledger ledger, WatchSpec spec)
    {
        // The deadlines of a follower were set by its predecessor.
        var debts = ledger.Debts.Select(debt => debt.State == DebtState.InTime && !task.IsFollower
            ? debt with { DeadlineMs = debt.ScheduledMs + spec.WithinMs }
            : debt);

        // Setting NextOwedMs back lets the next due times be registered again. That is always safe.
        return task with { Ledger = Limit(ledger with { Spec = spec, NextOwedMs = 0 }, [.. debts]) };
    }

    /// <summary>Makes debts of the due times that a command lists. Registering a time twice changes nothing.</summary>
    public static TaskRecord AddDebts(TaskRecord task, OwedTimes? owed)
    {
        if (task.Ledger is not { } ledger || owed is null)
            return task;

        // Most claims register one time. The room for it saves a second copy of a full ledger.
        var debts = new List<Debt>(ledger.Count + 1);
        debts.AddRange(ledger.Debts.AsSpan());
        if (owed.Older is { } older && older.FirstMs > Math.Max(ledger.SettledUntilMs, ledger.OlderUntilMs))
            ledger = OlderDebts.Add(ledger, debts, older);
        var view = new RecordRunsView(task);
        foreach (var timeMs in TimesOf(owed))
        {
            if (timeMs > ledger.OlderUntilMs)
                Add(view, debts, new Debt(timeMs, timeMs + ledger.Spec.WithinMs));
        }

        if (owed.HasLater)
            ledger = ledger with { LaterCount = owed.Later };
        return task with { Ledger = Limit(ledger, debts) };
    }

    /// <summary>A follower owes the time that its predecessor has just settled.</summary>
    /// <param name="follower">The follower before it gets its run.</param>
    /// <param name="run">The success of the predecessor, or a skip that stands for its dismissal.</param>
    /// <param name="deadlineMs">The deadline of the predecessor's debt.</param>
    public static Ledger? PassOn(TaskRecord follower, FinishedRun run, long deadlineMs)
    {
        if (follower.Ledger is not { } ledger)
            return null;

        // The follower shares the deadline. If the predecessor has missed it, the follower gets done_within from now.
        var ownDeadlineMs = deadlineMs > run.EndMs ? deadlineMs : run.EndMs + ledger.Spec.WithinMs;
        var debt = new Debt(run.ScheduledMs, ownDeadlineMs)
        {
            Status = run.Status == RunStatus.Ok ? null : run.Status,
        };
        if (debt.ScheduledMs <= ledger.OlderUntilMs)
            return OlderDebts.Count(ledger, debt.ScheduledMs);

        List<Debt> debts = [.. ledger.Debts];
        Add(new RecordRunsView(follower), debts, debt);
        return Limit(ledger, debts);
    }

    /// <summary>A follower owes a time again, because a backfill has repeated that time in its predecessor.</summary>
    public static TaskRecord OweAgain(TaskRecord task, long timeMs, long nowMs)
    {
        if (task.Ledger is not { Spec.OnlyLatest: false } ledger)
            return task;

        var isInLedger = ledger.Find(timeMs) is not null || timeMs <= ledger.OlderUntilMs;
        if (isInLedger)
            return task;

        var debt = new Debt(timeMs, nowMs + ledger.Spec.WithinMs);
        if (task.Runs.FindAt(timeMs) is null)
        {
            var latest = new RecordRunsView(task).Runs.Find(run => run.ScheduledMs == timeMs);
            if (latest?.Ended is { Status: not RunStatus.Ok } unsuccessful)
                debt = NoteEnd(debt, unsuccessful);
        }

        var debts = ledger.Debts.Append(debt).OrderBy(static entry => entry.ScheduledMs);
        return task with { Ledger = Limit(ledger, [.. debts]) };
    }

    /// <summary>After a change of the calendar, the registered times replace the debts that have no run yet.</summary>
    public static TaskRecord Replan(TaskRecord task, OwedTimes? owed, long nowMs)
    {
        if (task.Ledger is not { } ledger || owed is null)
            return task;
        var named = TimesOf(owed).ToHashSet();
        var debts = ledger.Debts.RemoveAll(
            debt => IsReplanned(task, debt) && !named.Contains(debt.ScheduledMs));
        task = AddDebts(task with { Ledger = ledger with { Debts = debts, NextOwedMs = 0, ChangedMs = nowMs } }, owed);

        // The new debts are marked at once. Otherwise a replaced outstanding time would look resolved for a while.
        return task with { Ledger = MarkOutstanding(task.Ledger!, nowMs) };
    }

    /// <summary>
    /// Drops the debts after the last due time of a schedule. They were registered during a pause or by a wrong clock,
    /// and will never be due.
    /// </summary>
    public static TaskRecord EndSchedule(TaskRecord task, long lastMs, long nowMs, ClusterVersion version)
    {
        if (task.Ledger is not { } ledger)
            return task;
        var debts = ledger.Debts.RemoveAll(debt => debt.ScheduledMs > lastMs && IsUnused(task, debt) && !Lasts(debt));
        return task with { Ledger = ledger with { Debts = debts, NextOwedMs = 0, LaterCount = 0, ChangedMs = nowMs } };

        // A change of the calendar can make a dismissed time due again. So the entry stays, and Carry decides when it
        // can go.
        bool Lasts(Debt debt) => debt.State == DebtState.Dismissed && version.Has(Rule.LastingDismissals);
    }

    /// <summary>
    /// Prepares a switch to only_latest, with which a task owes every skipped time after
    /// <see cref="Ledger.FreeUntilMs"/>. For example, Monday was skipped and dismissed, and Tuesday has failed. This
    /// moves that limit to Monday, so that Monday is not owed again. The limit never passes the oldest unsettled time.
    /// </summary>
    public static TaskRecord FreeDismissed(TaskRecord task, IFailedRuns failures, ClusterVersion version)
    {
        if (task is not { IsFollower: false, Ledger: { Spec.OnlyLatest: false } ledger })
            return task;
        var view = new TaskRunsView(task, failures);
        var firstUnsettledMs = view.FirstUnsettledMs;
        var lastDismissedSkip = view.Times
            .Where(timeMs => timeMs > ledger.FreeUntilMs || !version.Has(Rule.WatchSettlesNothing))
            .Select(view.At)
            .TakeWhile(time => time.IsSettled && time.ScheduledMs < firstUnsettledMs)
            .LastOrDefault(static time => time is { Status: TimeStatus.Dismissed, Skip: not null });
        if (lastDismissedSkip is null || lastDismissedSkip.ScheduledMs <= ledger.FreeUntilMs)
            return task;
        return task with { Ledger = ledger with { FreeUntilMs = lastDismissedSkip.ScheduledMs } };
    }

    /// <summary>Makes the debts outstanding whose deadline has come.</summary>
    public static Ledger MarkOutstanding(Ledger ledger, long nowMs)
    {
        if (ledger.Listed.Summary.NextDeadlineMs > nowMs)
            return ledger;

        var debts = ImmutableArray.CreateRange(ledger.Debts, Mark, nowMs);
        return ledger with { ChangedMs = nowMs, Debts = debts };

        static Debt Mark(Debt debt, long nowMs) => debt.State == DebtState.InTime && debt.DeadlineMs <= nowMs
            ? debt with { State = DebtState.Outstanding }
            : debt;
    }

    /// <summary>The next deadline that <c>DebtMonitor</c> must check for a task, or long.MaxValue for none.</summary>
    public static long NextDeadlineMs(TaskRecord task, Ledger ledger)
    {
        // A paused or waiting task makes no claims, so its next times are no debts yet. The first of them has a
        // deadline too.
        var deadlineMs = task.NextDueMs == 0
            ? long.MaxValue
            : Math.Max(task.NextDueMs, ledger.NextOwedMs) + ledger.Spec.WithinMs;
        return Math.Min(deadlineMs, ledger.Listed.Summary.NextDeadlineMs);
    }

    /// <summary>
    /// The deadline of the debt that an ended run pays, or 0 if it pays none. Pass the ledger as it was before the
    /// payment.
    /// </summary>
    public static long DeadlineOf(Ledger? ledger, FinishedRun run, long nextDueMs) =>
        ledger is null || run.Status != RunStatus.Ok || run.HasOwnBody
            ? 0
            : IDebtModel.Of(ledger).DeadlineOf(ledger, run, nextDueMs);

    /// <summary>Brings the ledger up to date with the runs that a rule has just ended.</summary>
    public static TaskRecord Carry(TaskRecord task, ClusterVersion version) =>
        task.Ledger is { } ledger ? CarryWatched(task, ledger, version) : task;

    private static TaskRecord CarryWatched(TaskRecord task, Ledger ledger, ClusterVersion version)
    {
        foreach (var run in task.JustEnded)
        {
            if (!run.HasOwnBody)
                ledger = run.Status == RunStatus.Ok ? Pay(ledger, run, version) : NoteEnd(ledger, run);
        }

        if (ledger.ListsDismissals)
        {
            var debts = ledger.Debts.RemoveAll(
                debt => debt.State == DebtState.Dismissed && CanDropDismissal(task, debt, version));
            if (debts.Length != ledger.Count)
                ledger = ledger with { Debts = debts };
        }

        return ReferenceEquals(ledger, task.Ledger) ? task : task with { Ledger = ledger };
    }

    /// <summary>Ends the debt of one time, if the ledger lists it.</summary>
    public static Ledger Dismiss(Ledger ledger, long scheduledMs, long nowMs) =>
        ledger.Find(scheduledMs) is { State: not DebtState.Dismissed } debt && !ledger.StandsForOlderTimes(debt)
            ? IDebtModel.Of(ledger).Dismiss(ledger, debt, nowMs)
            : ledger;

    /// <summary>
    /// Dismisses all times up to <paramref name="untilMs"/>, also future times. A later call can take that back, but
    /// only for the future. For example, a person dismisses until Friday, and on Tuesday changes that to Wednesday.
    /// Thursday and Friday are then owed again.
    /// </summary>
    public static Ledger DismissUntil(Ledger ledger, long untilMs, long nowMs, ClusterVersion version)
    {
        // passedMs is the present. A debt up to untilMs proves that its time has passed, even if the clock of the node
        // that took the call is behind. A dismissed time proves nothing, because a person can dismiss Friday on Monday.
        var passedMs = ledger.Debts
            .Where(debt => debt.State != DebtState.Dismissed || !version.Has(Rule.FutureDismissalsStayAhead))
            .Select(static debt => debt.ScheduledMs).Where(timeMs => timeMs <= untilMs).Append(nowMs).Max();

        // Free settles for good the past times that this call or an earlier one has dismissed. Future times are only
        // noted in DismissedUntilMs, which the next call replaces.
        var freeUntilMs = Math.Min(passedMs, Math.Max(untilMs, ledger.DismissedUntilMs));
        return ledger.Free(freeUntilMs, nowMs) with { DismissedUntilMs = untilMs > nowMs ? untilMs : 0 };
    }

    /// <summary>
    /// A follower can owe a future time: on Monday, its predecessor dismisses Friday, and passes Friday on as a skipped
    /// time. Returns the ledger of a watched task without such debts up to <paramref name="untilMs"/>. Only a follower
    /// without in_order loses any.
    /// </summary>
    public static Ledger WithoutFutureSkips(TaskRecord task, long nowMs, long untilMs)
    {
        var ledger = task.Ledger!;
        if (!task.IsFollower || task.IsInOrder)
            return ledger;

        var debts = ledger.Debts.RemoveAll(IsComingSkip);
        return debts.Length == ledger.Debts.Length ? ledger : ledger with { Debts = debts };

        bool IsComingSkip(Debt debt)
        {
            var isOwedSkip = debt is { Status: RunStatus.Skipped, State: not DebtState.Dismissed };
            var isComing = nowMs < debt.ScheduledMs && debt.ScheduledMs <= untilMs;
            return isOwedSkip && isComing && !ledger.StandsForOlderTimes(debt)
                && task.Runs.FindAt(debt.ScheduledMs) is null;
        }
    }

    /// <summary>
    /// Whether a dismissed time will never be registered again, so that the ledger can drop its entry. For example, a
    /// person dismisses Tuesday on Monday. The entry must stay until the schedule has passed Tuesday. Otherwise,
    /// Tuesday's claim would make it a debt again.
    /// </summary>
    private static bool CanDropDismissal(TaskRecord task, Debt debt, ClusterVersion version)
    {
        if (task.IsFollower && version.Has(Rule.TimesInOrder))
            return HasFollowerPassed(task, debt);
        if (MayCalendarBringBack(task, debt, version))
            return false;

        var nextTimeMs = task.QueuedDueMs != 0 ? task.QueuedDueMs : task.NextDueMs;
        if (nextTimeMs == 0)
            return true;

        var mayComeBack = version.Has(Rule.DismissalsOutlastEdits) && IsOnlyLeftOut(task, debt);
        return debt.ScheduledMs < nextTimeMs && !mayComeBack;
    }

    /// <summary>A follower has no schedule, so its runs show whether it has passed a dismissed time.</summary>
    private static bool HasFollowerPassed(TaskRecord follower, Debt debt)
    {
        var timeMs = debt.ScheduledMs;
        if (!follower.Skips(timeMs))
            return !IsUnused(follower, debt);

        // With in_order, a dismissed time gets no run that could show it. So the follower has passed a dismissed Monday
        // when it pays the debt of a later day. The newest entries stay even then: see MaxPassedDismissals.
        var ledger = follower.Ledger!;
        var isAmongNewest = ledger.Debts.Length <= MaxPassedDismissals
            || timeMs >= ledger.Debts[^MaxPassedDismissals].ScheduledMs;
        return !isAmongNewest && follower.JustEnded.Any(
            run => run.Status == RunStatus.Ok && run.ScheduledMs > timeMs && ledger.Owes(run.ScheduledMs));
    }

    /// <summary>A calendar can turn a day off into a working day again, until the task has used a later time.</summary>
    private static bool MayCalendarBringBack(TaskRecord task, Debt debt, ClusterVersion version)
    {
        if (task.Plan is not { } plan)
            return false;

        var areDismissalsLasting = task.Ordering.SendsEveryTime || version.Has(Rule.LastingDismissals);
        return areDismissalsLasting && debt.ScheduledMs > Math.Max(plan.UsedMs, plan.StartMs);
    }

    /// <summary>Whether a new schedule has left this time out, and no run has reached it yet.</summary>
    private static bool IsOnlyLeftOut(TaskRecord task, Debt debt) => IsUnused(task, debt)
        && !task.JustEnded.Any(run => run.LastScheduledMs >= debt.ScheduledMs);

    private static Ledger Pay(Ledger ledger, FinishedRun success, ClusterVersion version)
    {
        var paid = IDebtModel.Of(ledger).Pay(ledger, success);
        return version.Has(Rule.LedgersFollowClocks) ? ClockRules.LimitPayment(ledger, paid, success.EndMs) : paid;
    }

    /// <summary>Whether the time of a debt has no result yet, is not queued, and has no open run.</summary>
    public static bool IsUnused(TaskRecord task, Debt debt) => debt.Status is null
        && debt.ScheduledMs != task.QueuedDueMs && task.Runs.FindAt(debt.ScheduledMs) is null;

    private static Ledger NoteEnd(Ledger ledger, FinishedRun run) =>
        ledger with { Debts = ImmutableArray.CreateRange(ledger.Debts, NoteEnd, run) };

    /// <summary>
    /// Notes in a debt how its run has ended, if the run or the row of skips is about the debt's time.
    /// </summary>
    private static Debt NoteEnd(Debt debt, FinishedRun run)
    {
        if (!run.Touches(debt.ScheduledMs, debt.ScheduledMs))
            return debt;

        // A skip does not replace the status of an earlier run, and the work that may have been done never falls.
        var status = run.Status == RunStatus.Skipped ? debt.Status ?? run.Status : run.Status;
        return debt with { Status = status, Work = (Work)Math.Max((int)debt.Work, (int)run.Work) };
    }

    /// <summary>Inserts a debt into the sorted list, unless its time is already listed or settled.</summary>
    private static void Add(RecordRunsView view, List<Debt> debts, Debt debt)
    {
        var task = view.Task;
        var index = debts.Count;
        while (index > 0 && debts[index - 1].ScheduledMs >= debt.ScheduledMs)
            index--;
        var isListed = index < debts.Count && debts[index].ScheduledMs == debt.ScheduledMs;
        if (debt.ScheduledMs <= task.Ledger!.SettledUntilMs || isListed)
            return;

        if (WithEarlierRuns(view, debt) is { } owed)
            debts.Insert(index, owed);
    }

    /// <summary>
    /// Notes in a new debt the runs that its time has already had. Returns null if they have settled the time. For
    /// example, Monday was a day off and a person ran it by hand. A new calendar then registers Monday.
    /// </summary>
    private static Debt? WithEarlierRuns(RecordRunsView view, Debt debt)
    {
        // A periodic task numbers its runs by time, so a time above the highest number has had no run.
        var task = view.Task;
        if (debt.ScheduledMs > task.RunSequence)
            return debt;
        if (task.Settled?.IsDone(debt.ScheduledMs) == true)
            return null;

        var newestFirst = view.Rows;
        for (var index = newestFirst.Count - 1; index >= 0; index--)
        {
            var run = newestFirst[index];
            if (run.Status == RunStatus.Skipped || run.HasOwnBody || run.ScheduledMs != debt.ScheduledMs)
                continue;
            if (run.Status == RunStatus.Ok || run.IsDismissed)
                return null;
            debt = NoteEnd(debt, run);
        }

        return debt;
    }

    /// <summary>Returns the ledger with as many of these debts as it keeps.</summary>
    private static Ledger Limit(Ledger ledger, List<Debt> debts) => IDebtModel.Of(ledger).Limit(ledger, debts);
}

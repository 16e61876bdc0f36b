using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// How debts begin and end. A debt begins when its time is named, becomes outstanding at its deadline, and ends with a
/// success or a dismissal. What depends on only_latest is in <see cref="IDebtModel"/>. Pure functions, which leave
/// the revision to their callers.
/// </summary>
internal static class DebtRules
{
    /// <summary>A follower in order keeps so many, because the step before it can still succeed for them.</summary>
    private const int MaxPassedDismissals = 100;

    /// <summary>Starts, changes or ends the watch over a task.</summary>
    /// <param name="task">The task.</param>
    /// <param name="terms">Its own, or those that it inherits.</param>
    /// <param name="sinceMs">If the watch starts, due times up to this one owe nothing.</param>
    public static TaskRecord Watch(TaskRecord task, WatchTerms terms, long sinceMs)
    {
        if (terms.WithinMs == 0)
            return task.Ledger is null ? task : task with { Ledger = null };
        if (task.Ledger is not { } ledger)
            return task with { Ledger = new Ledger { Terms = terms, FreeUntilMs = sinceMs } };
        return ledger.Terms == terms ? task : ChangeTerms(task, ledger, terms);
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
        debt.State != DebtState.Dismissed && !task.Ledger!.IsOlder(debt) && IsUnused(task, debt);

    private static TaskRecord ChangeTerms(TaskRecord task, Ledger ledger, WatchTerms terms)
    {
        // The deadlines of a follower were set by its predecessor.
        var debts = ledger.Debts.Select(debt => debt.State == DebtState.InTime && !task.IsFollower
            ? debt with { DeadlineMs = debt.ScheduledMs + terms.WithinMs }
            : debt);
        return task with { Ledger = Limit(ledger with { Terms = terms, NextOwedMs = 0 }, [.. debts]) };
    }

    /// <summary>Makes debts of due times.</summary>
    public static TaskRecord Name(TaskRecord task, OwedTimes? owed)
    {
        if (task.Ledger is not { } ledger || owed is null)
            return task;
        List<Debt> debts = [.. ledger.Debts];
        if (owed.Older is { } older && older.FirstMs > Math.Max(ledger.SettledUntilMs, ledger.OlderUntilMs))
            ledger = OlderDebts.Add(ledger, debts, older);
        var account = new RecordAccount(task);
        foreach (var timeMs in TimesOf(owed))
        {
            if (timeMs > ledger.OlderUntilMs)
                Add(account, debts, new Debt(timeMs, timeMs + ledger.Terms.WithinMs));
        }

        return task with { Ledger = Limit(owed.HasLater ? ledger with { LaterCount = owed.Later } : ledger, debts) };
    }

    /// <summary>A follower owes the time that its predecessor has just settled.</summary>
    /// <param name="follower">Before it gets its run.</param>
    /// <param name="run">The success of the predecessor, or a skip for its dismissal.</param>
    /// <param name="deadlineMs">That of the paid debt.</param>
    public static Ledger? PassOn(TaskRecord follower, FinishedRun run, long deadlineMs)
    {
        if (follower.Ledger is not { } ledger)
            return null;
        var debt = new Debt(run.ScheduledMs, deadlineMs > run.EndMs ? deadlineMs : run.EndMs + ledger.Terms.WithinMs)
        {
            Status = run.Status == RunStatus.Ok ? null : run.Status,
        };
        if (debt.ScheduledMs <= ledger.OlderUntilMs)
            return OlderDebts.Count(ledger, debt.ScheduledMs);

        List<Debt> debts = [.. ledger.Debts];
        Add(new RecordAccount(follower), debts, debt);
        return Limit(ledger, debts);
    }

    /// <summary>A follower owes a time a second time, because a backfill has repeated the step before it.</summary>
    public static TaskRecord OweAgain(TaskRecord task, long timeMs, long nowMs)
    {
        if (task.Ledger is not { Terms.OnlyLatest: false } ledger || ledger.Find(timeMs) is not null
            || timeMs <= ledger.OlderUntilMs)
            return task;

        var debt = new Debt(timeMs, nowMs + ledger.Terms.WithinMs);
        if (task.Runs.FindAt(timeMs) is null && new RecordAccount(task).Runs.Find(run => run.ScheduledMs == timeMs)
            is { Ended: { Status: not RunStatus.Ok } last })
            debt = NoteEnd(debt, last);
        return task with { Ledger = Limit(ledger, [.. ledger.Debts.Append(debt).OrderBy(one => one.ScheduledMs)]) };
    }

    /// <summary>After a change of the calendar, the named times replace the debts that have no run yet.</summary>
    public static TaskRecord Replan(TaskRecord task, OwedTimes? owed, long nowMs)
    {
        if (task.Ledger is not { } ledger || owed is null)
            return task;
        var named = TimesOf(owed).ToHashSet();
        var debts = ledger.Debts.RemoveAll(
            debt => IsReplanned(task, debt) && !named.Contains(debt.ScheduledMs));
        task = Name(task with { Ledger = ledger with { Debts = debts, NextOwedMs = 0, ChangedMs = nowMs } }, owed);

        // Otherwise an outstanding time that is replaced would look resolved until the next watch.
        return task with { Ledger = Mark(task.Ledger!, nowMs) };
    }

    /// <summary>
    /// Later times that were named in a pause, or by a wrong clock, will never be due. A calendar can bring a dismissed
    /// time back, so <see cref="Carry"/> decides when to drop a dismissal.
    /// </summary>
    public static TaskRecord EndSchedule(TaskRecord task, long lastMs, long nowMs, ClusterVersion version)
    {
        if (task.Ledger is not { } ledger)
            return task;
        var debts = ledger.Debts.RemoveAll(debt => debt.ScheduledMs > lastMs && IsUnused(task, debt)
            && (debt.State != DebtState.Dismissed || !version.Has(Rule.LastingDismissals)));
        return task with { Ledger = ledger with { Debts = debts, NextOwedMs = 0, LaterCount = 0, ChangedMs = nowMs } };
    }

    /// <summary>
    /// With only_latest, a task owes every skipped time after <see cref="Ledger.FreeUntilMs"/>. Before the switch, this
    /// moves that limit past the dismissed skips, but not past the oldest unsettled time.
    /// </summary>
    public static TaskRecord FreeDismissed(TaskRecord task, IFailedRuns failures, ClusterVersion version)
    {
        if (task is not { IsFollower: false, Ledger: { Terms.OnlyLatest: false } ledger })
            return task;
        var account = new TaskAccount(task, failures);
        var firstMs = account.FirstUnsettledMs;
        var last = account.Times.Where(timeMs => timeMs > ledger.FreeUntilMs || !version.Has(Rule.WatchSettlesNothing))
            .Select(account.At).TakeWhile(time => time.IsSettled && time.ScheduledMs < firstMs)
            .LastOrDefault(static time => time is { Standing: Standing.Dismissed, Skip: not null });
        return last?.ScheduledMs > ledger.FreeUntilMs
            ? task with { Ledger = ledger with { FreeUntilMs = last.ScheduledMs } }
            : task;
    }

    /// <summary>Makes the debts outstanding whose deadline has come.</summary>
    public static Ledger Mark(Ledger ledger, long nowMs)
    {
        bool IsOver(Debt debt) => debt.State == DebtState.InTime && debt.DeadlineMs <= nowMs;
        return !ledger.Debts.Any(IsOver) ? ledger : ledger with
        {
            ChangedMs = nowMs,
            Debts = [.. ledger.Debts.Select(debt => IsOver(debt) ? debt with { State = DebtState.Outstanding } : debt)],
        };
    }

    /// <summary>When <c>DebtWatch</c> has something to do for a watched task; the maximum for never.</summary>
    public static long NextDeadlineMs(TaskRecord task, Ledger ledger)
    {
        var deadlineMs = task.NextDueMs == 0
            ? long.MaxValue
            : Math.Max(task.NextDueMs, ledger.NextOwedMs) + ledger.Terms.WithinMs;
        foreach (var debt in ledger.Debts)
            deadlineMs = debt.State == DebtState.InTime ? Math.Min(deadlineMs, debt.DeadlineMs) : deadlineMs;
        return deadlineMs;
    }

    /// <summary>The deadline of the debt that a run pays, or 0 if it pays none.</summary>
    /// <param name="ledger">Before the run is counted.</param>
    /// <param name="run">A run that has ended.</param>
    /// <param name="nextDueMs">The next due time of the task.</param>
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

        var debts = ledger.Debts.RemoveAll(debt => debt.State == DebtState.Dismissed && IsPassed(task, debt, version));
        return ReferenceEquals(ledger, task.Ledger) && debts.Length == ledger.Debts.Length
            ? task
            : task with { Ledger = ledger with { Debts = debts } };
    }

    /// <summary>Ends the debt of one time, if the ledger lists it.</summary>
    public static Ledger Dismiss(Ledger ledger, long scheduledMs, long nowMs) =>
        ledger.Find(scheduledMs) is { State: not DebtState.Dismissed } debt && !ledger.IsOlder(debt)
            ? IDebtModel.Of(ledger).Dismiss(ledger, debt, nowMs)
            : ledger;

    /// <summary>Ends all debts up to a time, also future ones. Times that have passed stay dismissed.</summary>
    public static Ledger DismissUntil(Ledger ledger, long untilMs, long nowMs)
    {
        // The time of a debt has passed, even if the clock of the node that took the call is behind.
        var passedMs = ledger.Debts.Select(static debt => debt.ScheduledMs).Where(timeMs => timeMs <= untilMs)
            .Append(nowMs).Max();
        return ledger.Free(Math.Min(passedMs, Math.Max(untilMs, ledger.DismissedUntilMs)), nowMs) with
        {
            DismissedUntilMs = untilMs > nowMs ? untilMs : 0,
        };
    }

    /// <summary>The ledger of a watched task without the future times that the step before it has dismissed.</summary>
    public static Ledger WithoutComing(TaskRecord task, long nowMs, long untilMs)
    {
        var ledger = task.Ledger!;
        var debts = !task.IsFollower || task.IsInOrder ? ledger.Debts : ledger.Debts.RemoveAll(debt =>
            debt is { Status: RunStatus.Skipped, State: not DebtState.Dismissed } && nowMs < debt.ScheduledMs
            && debt.ScheduledMs <= untilMs && !ledger.IsOlder(debt) && task.Runs.FindAt(debt.ScheduledMs) is null);
        return debts.Length == ledger.Debts.Length ? ledger : ledger with { Debts = debts };
    }

    /// <summary>Whether a time is never named again, so that the ledger can drop its dismissal.</summary>
    private static bool IsPassed(TaskRecord task, Debt debt, ClusterVersion version)
    {
        // A follower has no schedule. In order, it has passed a time when it pays a later one.
        if (task.IsFollower && version.Has(Rule.TimesInOrder))
        {
            if (!task.Skips(debt.ScheduledMs))
                return !IsUnused(task, debt);
            var ledger = task.Ledger!;
            var timeMs = debt.ScheduledMs;
            return ledger.Debts.Length > MaxPassedDismissals && timeMs < ledger.Debts[^MaxPassedDismissals].ScheduledMs
                && task.JustEnded.Any(run =>
                    run.Status == RunStatus.Ok && run.ScheduledMs > timeMs && ledger.Owes(run.ScheduledMs));
        }

        // A day off can be taken back until a later time is used.
        if (task.Plan is { } plan && (task.Ordering.SendsEveryTime || version.Has(Rule.LastingDismissals))
            && debt.ScheduledMs > Math.Max(plan.UsedMs, plan.StartMs))
            return false;

        var fromMs = task.QueuedDueMs != 0 ? task.QueuedDueMs : task.NextDueMs;
        var mayComeBack = version.Has(Rule.DismissalsOutlastEdits) && IsOnlyLeftOut(task, debt);
        return fromMs == 0 || (debt.ScheduledMs < fromMs && !mayComeBack);
    }

    /// <summary>Whether a new schedule has left this time out, and no run has reached it yet.</summary>
    private static bool IsOnlyLeftOut(TaskRecord task, Debt debt) => IsUnused(task, debt)
        && !task.JustEnded.Any(run => run.LastScheduledMs >= debt.ScheduledMs);

    private static Ledger Pay(Ledger ledger, FinishedRun success, ClusterVersion version)
    {
        var paid = IDebtModel.Of(ledger).Pay(ledger, success);
        return version.Has(Rule.LedgersFollowClocks) ? ClockRules.LimitPayment(ledger, paid, success.EndMs) : paid;
    }

    public static bool IsUnused(TaskRecord task, Debt debt) => debt.Status is null
        && debt.ScheduledMs != task.QueuedDueMs && task.Runs.FindAt(debt.ScheduledMs) is null;

    private static Ledger NoteEnd(Ledger ledger, FinishedRun run) =>
        ledger with { Debts = [.. ledger.Debts.Select(debt => NoteEnd(debt, run))] };

    /// <summary>A skip hides no run, and a run that did not start hides no work of an earlier one.</summary>
    private static Debt NoteEnd(Debt debt, FinishedRun run) =>
        debt.ScheduledMs < run.ScheduledMs || debt.ScheduledMs > run.LastScheduledMs ? debt : debt with
        {
            Status = run.Status == RunStatus.Skipped ? debt.Status ?? run.Status : run.Status,
            Work = (Work)Math.Max((int)debt.Work, (int)run.Work),
        };

    /// <summary>A time can have had a run before it is named, for example a make-up for a day that was off.</summary>
    private static void Add(RecordAccount account, List<Debt> debts, Debt debt)
    {
        var task = account.Task;
        var index = debts.Count;
        while (index > 0 && debts[index - 1].ScheduledMs >= debt.ScheduledMs)
            index--;
        if (debt.ScheduledMs <= task.Ledger!.SettledUntilMs
            || (index < debts.Count && debts[index].ScheduledMs == debt.ScheduledMs))
            return;

        if (debt.ScheduledMs <= task.RunSequence)
        {
            if (task.Settled?.IsDone(debt.ScheduledMs) == true)
                return;
            var ended = account.Rows;
            for (var older = ended.Count - 1; older >= 0; older--)
            {
                if (ended[older] is not { Status: not RunStatus.Skipped, HasOwnBody: false } run
                    || run.ScheduledMs != debt.ScheduledMs)
                    continue;
                if (run.Status == RunStatus.Ok || run.IsDismissed)
                    return;
                debt = NoteEnd(debt, run);
            }
        }

        debts.Insert(index, debt);
    }

    private static Ledger Limit(Ledger ledger, List<Debt> debts) => IDebtModel.Of(ledger).Limit(ledger, debts);
}

using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Repairs ledgers after a clock was ahead. For example, on Monday a node's clock jumps to Friday, and the ledger
/// records Tuesday to Thursday as missed or settled. When the clock is right again, these rules make them ordinary
/// future times. <c>DueRewind</c> proposes the update that applies them. Pure functions.
/// </summary>
/// <remarks>
/// A time is <em>free</em> if it is at or before <see cref="Ledger.FreeUntilMs"/>. The task owes nothing for such a
/// time. That is the harm of a wrong clock: if Tuesday is free already, nobody is told when Tuesday's run fails.
/// </remarks>
internal static class ClockRules
{
    /// <summary>The clocks of two nodes can differ by this much without a jump.</summary>
    private const long MaxOffsetMs = 10_000;

    /// <summary>The tasks of a chain whose ledgers are ahead of the clock, each with its corrected record.</summary>
    /// <param name="first">The first task of the chain. Its next due time is already corrected.</param>
    /// <param name="find">Finds a follower by its id.</param>
    /// <param name="nowMs">The time by the corrected clock.</param>
    /// <param name="formerTimes">
    /// Debts that stay, because the schedule has changed and will not name them again. If this clock is the wrong one,
    /// they are really owed.
    /// </param>
    public static IEnumerable<(TaskRecord Before, TaskRecord After)> Rewind(
        TaskRecord first, Func<TaskId, TaskRecord?> find, long nowMs, ICollection<long> formerTimes)
    {
        // The schedule goes on at its next due time, and will not name earlier times again. So their debts stay, even
        // if they seem to be in the future: this clock may be the wrong one.
        var passedMs = Math.Max(nowMs, first.NextDueMs - 1);
        var chain = new Queue<TaskRecord?>([first]);
        while (chain.TryDequeue(out var task))
        {
            if (task?.Ledger is not { } ledger)
                continue;
            foreach (var id in task.Followers)
                chain.Enqueue(find(id));

            if (RewindTask(task, ledger, passedMs, nowMs, formerTimes) is { } corrected)
                yield return (task, corrected);
        }
    }

    /// <summary>
    /// Whether a task with in_order has really run or dismissed every time from now up to its next due time. Its
    /// schedule must then not move back, or it would run these times again: the dismissed ones, and those whose success
    /// has left the history.
    /// </summary>
    public static bool HasUsedEachTime(TaskRecord task, long nowMs)
    {
        if (task is not { Ordering.SendsEveryTime: true, Ledger: { } ledger })
            return false;

        // Each of these means that the wrong clock may have passed a time without a run: the task was created while it
        // was ahead, times were settled all at once, or a time became a debt and got no run.
        var isCreatedInFuture = task.CreateTimeMs > nowMs;
        var hasFreedFutureTimes = ledger.FreeUntilMs > Math.Max(nowMs, ledger.DismissedUntilMs);
        return !isCreatedInFuture && !hasFreedFutureTimes && !ledger.Debts.Any(IsLeftOut);

        bool IsLeftOut(Debt debt) =>
            debt.ScheduledMs > nowMs && debt.ScheduledMs < task.NextDueMs && CanBeNamedAgain(task, debt);
    }

    /// <summary>
    /// Keeps a success from settling future times. For example, the wrong clock starts Friday's run on Monday, and the
    /// run succeeds after the correction. With only_latest, that would settle Tuesday too.
    /// </summary>
    public static Ledger LimitPayment(Ledger before, Ledger paid, long nowMs)
    {
        var freesFutureTimes = paid.FreeUntilMs > Math.Max(before.FreeUntilMs, nowMs + MaxOffsetMs);
        return freesFutureTimes ? paid with { FreeUntilMs = Math.Max(before.FreeUntilMs, nowMs) } : paid;
    }

    /// <summary>
    /// Removes what the ledger says about times after <paramref name="passedMs"/>. Null if nothing changes.
    /// </summary>
    private static TaskRecord? RewindTask(
        TaskRecord task, Ledger ledger, long passedMs, long nowMs, ICollection<long> formerTimes)
    {
        var debts = ledger.Debts.RemoveAll(debt =>
            debt.ScheduledMs > passedMs && CanBeNamedAgain(task, debt) && !formerTimes.Contains(debt.ScheduledMs));
        var runs = task.Ordering.HasEndlessRetries ? task.Runs.Map(run => RewindRun(task, run, nowMs)) : task.Runs;
        if (ledger.FreeUntilMs <= passedMs && debts.Length == ledger.Debts.Length && runs.Equals(task.Runs))
            return null;

        // The wrong clock shows Friday. A person who dismisses until Sunday means future times, so that dismissal is
        // kept. A dismissal until Thursday was meant for the past, so it is cut back. Only the first kind reaches
        // beyond FreeUntilMs, because that never passes the clock.
        var isDismissedAhead = ledger.DismissedUntilMs > ledger.FreeUntilMs;
        var corrected = ledger with
        {
            DismissedUntilMs = isDismissedAhead ? ledger.DismissedUntilMs : Math.Min(ledger.DismissedUntilMs, passedMs),
            FreeUntilMs = Math.Min(ledger.FreeUntilMs, passedMs),
            Debts = debts,

            // The times whose debts were removed must be named again.
            NextOwedMs = 0,
            ChangedMs = nowMs,
        };
        return task with { Revision = task.Revision + 1, Ledger = corrected, Runs = runs };
    }

    /// <summary>
    /// Brings forward an attempt that the wrong clock has planned too far ahead. A task with in_order needs this,
    /// because no later due time ends the wait for that attempt.
    /// </summary>
    private static OpenRun RewindRun(TaskRecord task, OpenRun run, long nowMs)
    {
        var earliestMs = run.IsByHand ? nowMs : Math.Max(nowMs, run.ScheduledMs);
        var maxWaitMs = run.State == RunState.NotBegun
            ? 0
            : EncodedDefinition.Decode(task.DefinitionBytes).MaxBackoffMs;
        var isRetryTooLate = run.RetryAtMs > earliestMs + maxWaitMs;

        // NotBeforeMs is the scheduled time plus DelayMs, so a shorter delay brings the start forward.
        var isStartTooLate = run.NotBeforeMs > earliestMs && !run.IsFromSchedule;
        return run with
        {
            RetryAtMs = isRetryTooLate ? earliestMs : run.RetryAtMs,
            DelayMs = isStartTooLate ? earliestMs - run.ScheduledMs : run.DelayMs,
        };
    }

    /// <summary>
    /// Whether a debt has had no run, so that the schedule will create it again when its time really comes. A follower
    /// has no schedule, so this is never true for its debts.
    /// </summary>
    private static bool CanBeNamedAgain(TaskRecord task, Debt debt)
    {
        if (task.IsFollower || debt.State == DebtState.Dismissed || task.Ledger!.StandsForOlderTimes(debt))
            return false;

        var hasNoEndedRun = debt.Status is null or RunStatus.Skipped;
        return hasNoEndedRun && debt.ScheduledMs != task.QueuedDueMs && task.Runs.FindAt(debt.ScheduledMs) is null;
    }
}

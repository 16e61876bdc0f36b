using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// A clock that was ahead leaves ledgers that take coming due times for settled, or for missed. These rules make such
/// times ordinary ones again. Pure functions.
/// </summary>
internal static class ClockRules
{
    /// <summary>The clocks of two nodes can differ by this much without a jump.</summary>
    private const long MaxOffsetMs = 10_000;

    /// <summary>The tasks of a chain whose ledgers are ahead of the clock, each with its corrected record.</summary>
    /// <param name="first">The first task, with its right next due time.</param>
    /// <param name="find">Finds its followers.</param>
    /// <param name="nowMs">The right time.</param>
    public static IEnumerable<(TaskRecord Before, TaskRecord After)> Rewind(
        TaskRecord first, Func<TaskId, TaskRecord?> find, long nowMs)
    {
        // What the schedule will not use again stays as it is, because this clock may be the wrong one.
        var passedMs = Math.Max(nowMs, first.NextDueMs - 1);
        var chain = new Queue<TaskRecord?>([first]);
        while (chain.TryDequeue(out var task))
        {
            if (task?.Ledger is not { } ledger)
                continue;
            foreach (var id in task.Followers)
                chain.Enqueue(find(id));

            var debts = ledger.Debts.RemoveAll(debt => debt.ScheduledMs > passedMs && IsNamedAgain(task, debt));
            var runs = task.Ordering.HasEndlessRetries ? task.Runs.Map(run => Rewind(task, run, nowMs)) : task.Runs;
            if (ledger.FreeUntilMs <= passedMs && debts.Length == ledger.Debts.Length && runs.Equals(task.Runs))
                continue;

            // Only a dismissal that was meant for the future stays there.
            if (ledger.DismissedUntilMs <= ledger.FreeUntilMs)
                ledger = ledger with { DismissedUntilMs = Math.Min(ledger.DismissedUntilMs, passedMs) };
            var freeMs = Math.Min(ledger.FreeUntilMs, passedMs);
            ledger = ledger with { FreeUntilMs = freeMs, Debts = debts, NextOwedMs = 0, ChangedMs = nowMs };
            yield return (task, task with { Revision = task.Revision + 1, Ledger = ledger, Runs = runs });
        }
    }

    /// <summary>
    /// Whether a task in order has left out no time from now up to its next one. Its schedule must then stay, or it
    /// would send forgotten successes and dismissed times.
    /// </summary>
    public static bool HasUsedEachTime(TaskRecord task, long nowMs) =>
        task is { Ordering.SendsEveryTime: true, Ledger: { } ledger }
        && task.CreateTimeMs <= nowMs && ledger.FreeUntilMs <= Math.Max(nowMs, ledger.DismissedUntilMs)
        && !ledger.Debts.Any(debt =>
            debt.ScheduledMs > nowMs && debt.ScheduledMs < task.NextDueMs && IsNamedAgain(task, debt));

    /// <summary>A run that began early and succeeds after the correction frees no time that is still to come.</summary>
    public static Ledger LimitPayment(Ledger before, Ledger paid, long nowMs) =>
        paid.FreeUntilMs > Math.Max(before.FreeUntilMs, nowMs + MaxOffsetMs)
            ? paid with { FreeUntilMs = Math.Max(before.FreeUntilMs, nowMs) }
            : paid;

    /// <summary>In order, no later due time ends the wait for an attempt that the wrong clock has planned.</summary>
    private static OpenRun Rewind(TaskRecord task, OpenRun run, long nowMs)
    {
        var atMs = run.IsByHand ? nowMs : Math.Max(nowMs, run.ScheduledMs);
        var waitMs = run.State == RunState.NotBegun ? 0 : EncodedDefinition.Decode(task.DefinitionBytes).MaxBackoffMs;
        return run with
        {
            RetryAtMs = run.RetryAtMs > atMs + waitMs ? atMs : run.RetryAtMs,
            DelayMs = run.NotBeforeMs > atMs && !run.IsFromSchedule ? atMs - run.ScheduledMs : run.DelayMs,
        };
    }

    private static bool IsNamedAgain(TaskRecord task, Debt debt) =>
        debt is { State: not DebtState.Dismissed, Status: null or RunStatus.Skipped } && !task.IsFollower
        && !task.Ledger!.IsOlder(debt) && debt.ScheduledMs != task.QueuedDueMs
        && task.Runs.FindAt(debt.ScheduledMs) is null;
}

using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// What the option in_order changes in a task's record. With in_order, Tuesday does not start until Monday has
/// succeeded or is dismissed, and Monday is retried even after max_attempts. <c>Order</c> says what a time waits for.
/// The handlers for retries, dismissals and updates call these pure functions, and so does <c>RecordChange</c>.
/// Each member of <see cref="Ordering"/> names one effect of in_order, and is false without that option.
/// </summary>
internal static class OrderRules
{
    /// <summary>
    /// Runs after every change. With in_order, a run stays open when it fails, so two things need doing here: the task
    /// counts as failing once the run has used up max_attempts, and a pause holds the run.
    /// </summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after) =>
        after is { Runs.IsEmpty: false, Ordering.HasEndlessRetries: true } ? CarryInOrder(before, after) : after;

    private static TaskRecord CarryInOrder(TaskRecord before, TaskRecord after)
    {
        var isPaused = after.Phase == TaskPhase.Paused;
        var wasPaused = before is { Phase: TaskPhase.Paused, Ordering.HasEndlessRetries: true };
        var failure = FindFailure(before, after);
        return after with
        {
            KeptFailure = failure is null ? after.KeptFailure : failure with { Message = "" },
            Runs = after.Runs.Map(run => after.Ordering.RetriesUntilDone(run) ? HoldAndMark(run) : run),
        };

        OpenRun HoldAndMark(OpenRun run)
        {
            // A new pause holds every run. A run that a person asks for during the pause gets one attempt, so it is
            // held only once that attempt is claimed.
            var becomesHeld = isPaused && (!wasPaused || run.State == RunState.Claimed);
            var hasJustFailed = run.Sequence == failure?.Sequence;
            return run with
            {
                IsHeld = run.IsHeld || becomesHeld,
                Flags = hasJustFailed ? run.Flags | RunFlags.HadFailed : run.Flags,
            };
        }
    }

    /// <summary>The failure with which a run would just have ended without in_order. Otherwise null.</summary>
    public static FinishedRun? FindFailure(TaskRecord before, TaskRecord after)
    {
        if (after.Run is not { Failures: > 0, LastAttempt: { } attempt } run)
            return null;
        if (!after.Ordering.RetriesUntilDone(run) || run.Failures < RetryTime.AttemptsUntilFailing(after))
            return null;

        var hasJustFailed = attempt != before.Runs.Find(run.Sequence)?.LastAttempt;
        return hasJustFailed ? WorkRules.End(run, attempt) : null;
    }

    /// <summary>
    /// Whether a run keeps retrying with a body that an update has since replaced. Only retryRun gives it the new body.
    /// </summary>
    public static bool HasFormerBody(TaskRecord task, OpenRun run) =>
        run.Body is { } kept && task.Ordering.RetriesUntilDone(run) && !task.Definition.Body.SequenceEqual(kept);

    /// <summary>
    /// Whether retryRun can bring the next attempt of an open run forward, or give it a new body. Before 0.12, it could
    /// only with in_order or retry.for, and for a retry that a pause holds.
    /// </summary>
    public static bool CanHasten(TaskRecord task, OpenRun run, ClusterVersion version)
    {
        var hasLongWaits = version.Has(Rule.RetriesObeyPeople) && run.IsFailing
            && (run.IsHeld || task.Definition.RetryForMs != 0 || version.Has(Rule.RunsByHandOnce));
        if (!task.Ordering.RetriesUntilDone(run) && !task.RetriesForTime && !hasLongWaits)
            return false;

        // A pause holds the run, and retryRun lets it have an attempt.
        if (run.IsHeldBy(isPaused: task.Phase == TaskPhase.Paused))
            return true;

        // The run has begun, and retryRun ends the wait for its next attempt.
        var hasRetryTime = run is { RetryAtMs: not 0, State: not RunState.NotBegun };
        if (hasRetryTime || (task.RetriesForTime && run.IsRetrying))
            return true;

        // There is no wait to end, but an update may have changed the body.
        return version.Has(Rule.RetriesTakeNewBodies) && HasFormerBody(task, run);
    }

    /// <summary>
    /// Whether a time can get a run although <see cref="OpenRuns.MaxCount"/> runs are open. Only the oldest debt can.
    /// For example, Monday has no open run, and the runs of later days fill the task. They all wait for Monday, and
    /// would never make room for it.
    /// </summary>
    public static bool HasSpareRoom(TaskRecord task, long timeMs, ClusterVersion version)
    {
        if (!version.Has(Rule.SpareRoom) || !task.Ordering.WaitsForEarlierTimes)
            return false;

        var isOldestDebt = task.Ledger?.Owes(timeMs) == true && new RecordRunsView(task).FirstUnsettledMs == timeMs;
        if (!isOldestDebt)
            return false;

        // The spare room is for one run. The first limit is for all runs, and matters only in a follower, which can
        // have more of them. The second is for the runs that follow no other run, as all do in a task that is no
        // follower.
        var runsNotFromPredecessor = task.Runs.Count(static run => run.AfterRun.Length == 0);
        return task.Runs.Count < MaxRunsOfFollower(version) && runsNotFromPredecessor < OpenRuns.MaxInOrder;
    }

    /// <summary>The most open runs that a follower with in_order can have.</summary>
    public static int MaxRunsOfFollower(ClusterVersion version) =>
        version.Has(Rule.SpareRoomOfFollowers) ? OpenRuns.MaxOfFollowerInOrder : OpenRuns.MaxOfFollower;

    /// <summary>
    /// Makes the next attempt of an open run due now, because a person has asked for it with retryRun.
    /// </summary>
    public static TaskRecord Hasten(TaskRecord task, OpenRun run, long nowMs, ClusterVersion version)
    {
        // A pause holds a follower's run that has not begun, unless it is a run by hand. So it becomes one. It is also
        // marked as reopened, so that it does not count as a further run by hand.
        var becomesByHand = run is { State: RunState.NotBegun, IsByHand: false };
        return task.WithRun(run with
        {
            Body = version.Has(Rule.RetriesTakeNewBodies) ? null : run.Body,
            IsHeld = false,
            RetryAtMs = Math.Min(run.RetryAtMs, nowMs),
            EarliestRetryMs = 0,
            RetrySinceMs = 0,
            IsByHand = run.IsByHand || becomesByHand,
            IsReopened = run.IsReopened || becomesByHand,
        });
    }

    /// <summary>Ends the dismissed runs and the dismissed queued time, so that nothing more is sent for them.</summary>
    public static TaskRecord EndDismissed(TaskRecord task, DismissRun command, ClusterVersion version)
    {
        var lastDismissedMs = Math.Max(command.ScheduledMs, command.UntilMs);
        foreach (var run in task.Runs)
        {
            if (run.ScheduledMs < command.ScheduledMs || run.ScheduledMs > lastDismissedMs)
                continue;

            var result = run.LastAttempt ?? WorkRules.AsCancelled(run, command.NowMs);
            task = RunEnding.MoveToHistory(task, WorkRules.AfterWait(run, result, command.NowMs, version));
        }

        task = SkipQueuedIfDismissed(task, command);
        return RunEnding.FinishTaskIfIdle(task, RunEnding.PhaseAfterSkip(task), command.ExpireAtMs);
    }

    /// <summary>
    /// For a watched task that is not in order: a dismissed time that has come gets no run either. For example, the
    /// task is paused, and a person books Monday by hand and dismisses it. The resume must not send Monday.
    /// </summary>
    public static TaskRecord SkipDismissed(TaskRecord task, DismissRun command)
    {
        var lastMs = Math.Min(Math.Max(command.ScheduledMs, command.UntilMs), command.NowMs);
        var isStillToSend = task.IsStillDue(lastMs) || (task.QueuedDueMs != 0 && task.QueuedDueMs <= lastMs);
        if (task.Ledger is not { } ledger || !isStillToSend || lastMs <= ledger.SkipUntilMs)
            return task;
        task = task with { Ledger = ledger with { SkipUntilMs = lastMs } };
        return task.Skips(task.QueuedDueMs)
            ? RunEnding.FinishTaskIfIdle(
                SkipQueuedIfDismissed(task, command), RunEnding.PhaseAfterSkip(task), command.ExpireAtMs)
            : task;
    }

    /// <summary>Adapts the ledger to an update that switches the option on or off.</summary>
    public static TaskRecord Switch(TaskRecord before, TaskRecord after)
    {
        if (after.Ledger is not { } ledger || before.IsInOrder == after.IsInOrder)
            return after;
        if (after.IsInOrder)
            return before.IsWatched ? ListOldest(after, ledger) : OweAll(after, ledger);

        // in_order is switched off. Times that were dismissed while it was on must still not be sent. Only with
        // in_order does a ledger count the times after its listed debts. So LaterCount is cleared, and NextOwedMs = 0
        // lets these times be named.
        var lastDismissed = ledger.Debts.LastOrDefault(static debt => debt.State == DebtState.Dismissed);
        var untilMs = Math.Max(ledger.DismissedUntilMs, lastDismissed.ScheduledMs);
        return after with { Ledger = ledger with { NextOwedMs = 0, LaterCount = 0, SkipUntilMs = untilMs } };
    }

    /// <summary>
    /// Whether the task would still send a time that its ledger counts as settled. in_order forbids that.
    /// </summary>
    public static bool SendsSettledTime(TaskRecord task)
    {
        if (task.Ledger is not { } ledger)
            return false;

        return IsSettledAndSent(task.QueuedDueMs)
            || IsSettledAndSent(task.NextDueMs)
            || ledger.Debts.Any(debt => debt.State == DebtState.Dismissed && !task.Skips(debt.ScheduledMs))
            || task.Runs.Any(static run => run.Flags.HasFlag(RunFlags.Dismissed));

        bool IsSettledAndSent(long timeMs) => timeMs != 0 && timeMs <= ledger.SettledUntilMs && !task.Skips(timeMs);
    }

    private static TaskRecord SkipQueuedIfDismissed(TaskRecord task, DismissRun command)
    {
        if (!task.Skips(task.QueuedDueMs))
            return task;
        var queued = new SkippedTimes { FirstMs = task.QueuedDueMs, LastMs = task.QueuedDueMs, Count = 1 };
        return RunEnding.Miss(task, queued, SkipReason.Dismissed, command.NowMs, RunEnding.NoNode) with
        {
            QueuedDueMs = 0,
        };
    }

    /// <summary>
    /// A task that gets done_within and in_order together also owes the times that are open or queued.
    /// </summary>
    private static TaskRecord OweAll(TaskRecord task, Ledger ledger)
    {
        var times = task.Runs.Where(static run => !run.IsByHand)
            .Select(static run => run.ScheduledMs).Append(task.QueuedDueMs).Where(static timeMs => timeMs != 0);
        var owed = new OwedTimes { Times = { times.Select(static timeMs => new EvenTimes { FirstMs = timeMs }) } };

        // Times up to FreeUntilMs owe nothing because they came before the task was watched. These times must be owed.
        return DebtRules.AddDebts(task with { Ledger = ledger with { FreeUntilMs = 0 } }, owed);
    }

    /// <summary>
    /// Without in_order, a full ledger lists its newest debts and only counts the oldest. With in_order, the oldest
    /// waiting times run first, so they must be listed. If some of them are only counted, this drops the later entries,
    /// so that the times from the next due time on are named again.
    /// For example, a task is paused since Monday, and its ledger counts Monday to Wednesday and lists Thursday. Only
    /// the entry of Monday stays. The other days are still owed, and become debts again when they are named.
    /// </summary>
    private static TaskRecord ListOldest(TaskRecord task, Ledger ledger)
    {
        if (task.NextDueMs == 0 || ledger.OlderUntilMs < task.NextDueMs)
            return task;

        // The first entry stands for all counted times. Those that the schedule has already passed stay counted.
        var countsPassedTimes = ledger.Debts[0].ScheduledMs < task.NextDueMs;
        return task with
        {
            Ledger = ledger with
            {
                Debts = ledger.Debts[..1],
                OlderCount = countsPassedTimes ? ledger.OlderCount : 0,
                OlderUntilMs = countsPassedTimes ? task.NextDueMs - 1 : 0,
                NextOwedMs = 0,
            },
        };
    }
}

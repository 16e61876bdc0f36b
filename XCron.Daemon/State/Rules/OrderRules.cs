using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>What in_order changes within one task. <c>Order</c> says what a time waits for. Pure functions.</summary>
internal static class OrderRules
{
    /// <summary>After any change: a pause holds the runs that go on for ever, and their failures count.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after) =>
        after is { Runs.IsEmpty: false, Ordering.HasEndlessRetries: true } ? CarryInOrder(before, after) : after;

    private static TaskRecord CarryInOrder(TaskRecord before, TaskRecord after)
    {
        // A run that a person has asked for during the pause gets one attempt.
        var wasHolding = before is { Phase: TaskPhase.Paused, Ordering.HasEndlessRetries: true };
        var failure = FindFailure(before, after);
        return after with
        {
            KeptFailure = failure is null ? after.KeptFailure : failure with { Message = "" },
            Runs = after.Runs.Map(run => !after.Ordering.RetriesUntilDone(run) ? run : run with
            {
                IsHeld = run.IsHeld
                    || (after.Phase == TaskPhase.Paused && (!wasHolding || run.State == RunState.Claimed)),
                Marks = run.Marks | (run.Sequence == failure?.Sequence ? RunMarks.HadFailed : RunMarks.None),
            }),
        };
    }

    /// <summary>The result that a run would just have ended with if it were not in order; otherwise null.</summary>
    public static FinishedRun? FindFailure(TaskRecord before, TaskRecord after) =>
        after.Run is { Failures: > 0, LastAttempt: { } attempt } run && after.Ordering.RetriesUntilDone(run)
        && run.Failures >= after.Definition.MaxAttempts
        && attempt != before.Runs.Find(run.Sequence)?.LastAttempt
            ? WorkRules.End(run, attempt)
            : null;

    /// <summary>Whether a run would send a body for ever that an update has replaced. retryRun mends that.</summary>
    public static bool HasFormerBody(TaskRecord task, OpenRun run) =>
        run.Body is { } kept && task.Ordering.RetriesUntilDone(run) && !task.Definition.Body.SequenceEqual(kept);

    /// <summary>Whether retryRun can bring the next attempt of an open run forward, or give it a new body.</summary>
    public static bool CanHasten(TaskRecord task, OpenRun run, ClusterVersion version) =>
        (task.Ordering.RetriesUntilDone(run) || task.RetriesForTime)
        && (run.IsHeldBy(task.Phase == TaskPhase.Paused) || run is { RetryAtMs: not 0, State: not RunState.NotBegun }
            || (task.RetriesForTime && run.IsRetrying)
            || (version.Has(Rule.RetriesTakeNewBodies) && HasFormerBody(task, run)));

    /// <summary>
    /// Whether a time can get a run although <see cref="OpenRuns.Most"/> are open. That holds for the oldest debt,
    /// because the others wait for it and would never make room.
    /// </summary>
    public static bool HasSpareRoom(TaskRecord task, long timeMs, ClusterVersion version) =>
        version.Has(Rule.SpareRoom) && task.Ordering.WaitsForEarlierTimes
        && task.Ledger?.Owes(timeMs) == true && new RecordAccount(task).FirstUnsettledMs == timeMs
        && task.Runs.Count < MostOfFollower(version)
        && task.Runs.Count(static run => run.AfterRun.Length == 0) < OpenRuns.MostInOrder;

    public static int MostOfFollower(ClusterVersion version) =>
        version.Has(Rule.SpareRoomOfFollowers) ? OpenRuns.MostOfFollowerInOrder : OpenRuns.MostOfFollower;

    public static TaskRecord Hasten(
        TaskRecord task, OpenRun run, long nowMs, ClusterVersion version) => task.WithRun(run with
    {
        Body = version.Has(Rule.RetriesTakeNewBodies) ? null : run.Body,
        IsHeld = false,
        RetryAtMs = Math.Min(run.RetryAtMs, nowMs),
        RetrySinceMs = 0,

        // A pause also holds the runs of a follower that nobody has asked for.
        IsByHand = run.IsByHand || run.State == RunState.NotBegun,
        IsReopened = run.IsReopened || run is { State: RunState.NotBegun, IsByHand: false },
    });

    /// <summary>Ends the dismissed runs and the dismissed queued time, so that nothing more is sent for them.</summary>
    public static TaskRecord EndDismissed(TaskRecord task, DismissRun command)
    {
        foreach (var run in task.Runs)
        {
            if (run.ScheduledMs < command.ScheduledMs
                || run.ScheduledMs > Math.Max(command.ScheduledMs, command.UntilMs))
                continue;

            var result = run.LastAttempt
                ?? WorkRules.AsCancelled(run, command.NowMs);
            task = RunEnding.Finish(task, result with { Attempt = run.Attempt, EndMs = command.NowMs });
        }

        if (task.Skips(task.QueuedDueMs))
        {
            var queued = new SkippedTimes { FirstMs = task.QueuedDueMs, LastMs = task.QueuedDueMs, Count = 1 };
            task = RunEnding.Miss(task, queued, SkipReason.Dismissed, command.NowMs, 0) with { QueuedDueMs = 0 };
        }

        return RunEnding.Settle(task, RunEnding.PhaseAfterSkip(task), command.ExpireAtMs);
    }

    /// <summary>Adapts the ledger to an update that switches the option on or off.</summary>
    public static TaskRecord Switch(TaskRecord before, TaskRecord after)
    {
        if (after.Ledger is not { } ledger || before.IsInOrder == after.IsInOrder)
            return after;
        if (after.IsInOrder)
            return before.IsWatched ? ListOldest(after, ledger) : OweAll(after, ledger);

        var last = ledger.Debts.LastOrDefault(static debt => debt.State == DebtState.Dismissed);
        var untilMs = Math.Max(ledger.DismissedUntilMs, last.ScheduledMs);
        return after with { Ledger = ledger with { NextOwedMs = 0, LaterCount = 0, SkipUntilMs = untilMs } };
    }

    /// <summary>Whether a time that the ledger takes for settled would still be sent, which in_order forbids.</summary>
    public static bool SendsSettledTime(TaskRecord task) => task.Ledger is { } ledger
        && (((long[])[task.QueuedDueMs, task.NextDueMs])
                .Any(timeMs => timeMs != 0 && timeMs <= ledger.SettledUntilMs && !task.Skips(timeMs))
            || ledger.Debts.Any(debt => debt.State == DebtState.Dismissed && !task.Skips(debt.ScheduledMs))
            || task.Runs.Any(static run => run.Marks.HasFlag(RunMarks.Dismissed)));

    /// <summary>A watch that begins in order also covers the times that are open or wait already.</summary>
    private static TaskRecord OweAll(TaskRecord task, Ledger ledger)
    {
        var times = task.Runs.Where(static run => !run.IsByHand)
            .Select(static run => run.ScheduledMs).Append(task.QueuedDueMs).Where(static timeMs => timeMs != 0);
        var owed = new OwedTimes { Times = { times.Select(static timeMs => new EvenTimes { FirstMs = timeMs }) } };
        return DebtRules.Name(task with { Ledger = ledger with { FreeUntilMs = 0 } }, owed);
    }

    /// <summary>If waiting times were only counted, they are named again from the oldest on.</summary>
    private static TaskRecord ListOldest(TaskRecord task, Ledger ledger)
    {
        if (task.NextDueMs == 0 || ledger.OlderUntilMs < task.NextDueMs)
            return task;

        var hasEnded = ledger.Debts[0].ScheduledMs < task.NextDueMs;
        return task with
        {
            Ledger = ledger with
            {
                Debts = ledger.Debts[..1],
                OlderCount = hasEnded ? ledger.OlderCount : 0,
                OlderUntilMs = hasEnded ? task.NextDueMs - 1 : 0,
                NextOwedMs = 0,
            },
        };
    }
}

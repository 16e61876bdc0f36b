using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// After a lost contact, the service may work until the timeout. Until then, the task is <i>busy</i>: its owner treats
/// it as if the call were still open, whether its run waits for a retry or has ended. The time is in the record, so
/// the next owner waits too. It is replaced by the result of each attempt, and a person's retry or run clears it. Pure
/// functions.
/// </summary>
internal static class LostContact
{
    /// <summary>Longer than any timeout. A wait that ends even later was planned by a clock that was ahead.</summary>
    public const long MaxBusyMs = 35 * 60_000;

    /// <summary>Whether a lost contact keeps the other runs of the task from starting.</summary>
    public static bool HoldsOtherRuns(TaskRecord task) =>
        task.Definition is { Type: TaskType.Periodic, Overlap: not Overlap.Allow };

    /// <summary>Whether the run gets another attempt before the task goes on with its next due time.</summary>
    public static bool GoesFirst(TaskRecord task, OpenRun run) => run.HasLostContact && HoldsOtherRuns(task);

    public static bool IsBusy(TaskRecord task, long nowMs) =>
        nowMs < task.BusyUntilMs && task.BusyUntilMs - nowMs <= MaxBusyMs && HoldsOtherRuns(task);

    /// <summary>When the call began for which a busy task waits.</summary>
    public static long BusySinceMs(TaskRecord task) => task.BusyUntilMs - task.Definition.TimeoutMs;

    /// <param name="untilMs">0 if the service has ended its work.</param>
    public static TaskRecord WithBusyUntil(TaskRecord task, long untilMs) =>
        untilMs != task.BusyUntilMs && HoldsOtherRuns(task) ? task with { BusyUntilMs = untilMs } : task;

    /// <summary>
    /// Postpones the time at which the owner would start something. A busy task wakes earlier only to queue or skip a
    /// due time, or to take over an attempt. 0 means never.
    /// </summary>
    public static long WakeAtMs(TaskRecord task, long wakeMs, OwnerSession owner, long nowMs)
    {
        if (wakeMs == 0 || !IsBusy(task, nowMs) || task.Runs.HasAttemptToTakeOver(owner))
            return wakeMs;
        var hasDueTime = task is { NextDueMs: not 0, Phase: TaskPhase.Scheduled, Ordering.WaitsForEarlierTimes: false };
        return Math.Max(wakeMs, hasDueTime ? Math.Min(task.NextRunMs, task.BusyUntilMs) : task.BusyUntilMs);
    }
}

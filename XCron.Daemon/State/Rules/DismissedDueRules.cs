using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Dismisses the due times that wait for a resume, in a task without a ledger. For example, Monday and Tuesday have
/// passed in a pause. A dismissal of Monday skips it at once, and Tuesday is due next. A dismissal of only Tuesday
/// leaves Monday due, so Tuesday is listed as dismissed until the schedule reaches it. Either is one log entry, so a
/// crash leaves all of it or nothing. Pure functions.
/// </summary>
internal static class DismissedDueRules
{
    /// <summary>Returns the task in a new revision, and how many times are dismissed. That can be 0.</summary>
    public static (TaskRecord Task, long Times) Skip(TaskRecord task, DismissRun command)
    {
        if (command.Due is not { } due)
            return (task, 0);

        var after = task with { Revision = task.Revision + 1 };
        var queuedMs = task.QueuedDueMs;
        var lastMs = Math.Max(command.ScheduledMs, command.UntilMs);
        if (queuedMs != 0 && command.ScheduledMs <= queuedMs && queuedMs <= lastMs)
            after = Miss(after, new() { FirstMs = queuedMs, LastMs = queuedMs, Count = 1 }) with { QueuedDueMs = 0 };
        if (due.Skipped is { } skipped)
        {
            after = Miss(after, skipped) with
            {
                NextDueMs = due.NextDueMs,
                NextDelayMs = (int)due.NextDelayMs,
                Plan = task.Plan is null ? null : due.Plan ?? task.Plan,
            };
        }

        if (due.IsLater)
            return (UnresolvedRules.Add(after, [new(command.ScheduledMs, command.NowMs) { IsDismissed = true }]), 1);

        // A one-time task has nothing left to resume.
        if (after is { Definition.Type: TaskType.OneShot, Runs.IsEmpty: true })
            after = after with { Phase = TaskPhase.Scheduled };
        after = RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(task), command.ExpireAtMs);
        return (after, after.MissedCount - task.MissedCount);

        TaskRecord Miss(TaskRecord record, SkippedTimes times) =>
            RunEnding.Miss(record, times, SkipReason.Dismissed, command.NowMs, RunEnding.NoNode, RunFlags.Dismissed);
    }
}

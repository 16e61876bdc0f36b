using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Names the skipped times that become <see cref="UnresolvedTimes"/>: those that no person has paused or told xcron to
/// skip. For example, xcron is down from Friday to Monday. Its claim sends Monday, and names Saturday and Sunday.
/// </summary>
internal static class MissedPlanner
{
    /// <summary>The missed times among those that a claim skips.</summary>
    public static IEnumerable<long> OfClaim(
        ClaimRun claim, TaskRecord task, ISchedule? schedule, ITaskReader tasks, long nowMs)
    {
        var skipsQueued = claim.Action == ClaimAction.SkipQueued;
        if ((claim.Missed == 0 && !skipsQueued) || !IsMissed(task, claim.Reason))
            return [];

        // A replan skips one time, which the calendar has moved into the past.
        IEnumerable<long> skipped = claim.Action switch
        {
            ClaimAction.SkipQueued => [task.QueuedDueMs],
            ClaimAction.Replan => [claim.ScheduledMs],
            _ => UpTo(claim.MissedUntilMs, task, DuePlanner.DueTimesOf(task, task.Definition.Spec, schedule)),
        };
        return skipped.Where(timeMs => !IsPastDeadline(task, timeMs, nowMs) && !WasQueuePaused(task, timeMs, tasks));
    }

    /// <summary>
    /// The missed times among those that a resume skips. There are some only if a restore or the service has paused
    /// the task.
    /// </summary>
    public static IEnumerable<long> OfResume(ResumeTask resume, TaskRecord task, DueTimes due)
    {
        if (task.IsPausedByPerson || !IsMissed(task, SkipReason.Misfire))
            return [];
        return UpTo(resume.Skipped.LastMs, task, due).Where(timeMs => !IsPastDeadline(task, timeMs, resume.NowMs));
    }

    /// <summary>A claim that starts a run has no reason. It skips the earlier times, which that run replaces.</summary>
    private static bool IsMissed(TaskRecord task, SkipReason reason)
    {
        var isUnwanted = reason switch
        {
            SkipReason.Unspecified or SkipReason.Superseded or SkipReason.Misfire =>
                task.Definition.Spec.Misfire != Misfire.Skip,
            SkipReason.Overlap => task.Definition.Overlap != Overlap.Skip,
            _ => reason == SkipReason.Calendar,
        };
        return isUnwanted && UnresolvedRules.AreNotedBy(task, first: task);
    }

    /// <summary>The due times from the task's next one to the last skipped one, as many as a task keeps.</summary>
    private static IEnumerable<long> UpTo(long lastMs, TaskRecord task, DueTimes due)
    {
        var timeMs = due.OldestKept(task.NextDueMs, lastMs, UnresolvedTimes.MaxTimes);
        for (; timeMs != 0 && timeMs <= lastMs; timeMs = due.NextAfter(timeMs))
            yield return timeMs;
    }

    private static bool IsPastDeadline(TaskRecord task, long timeMs, long nowMs) =>
        task.Definition.DeadlineMs != 0 && nowMs - timeMs > task.Definition.DeadlineMs;

    /// <summary>
    /// Only the journal knows when a queue was paused. It was paused at a time if its next change found it paused.
    /// </summary>
    private static bool WasQueuePaused(TaskRecord task, long timeMs, ITaskReader tasks)
    {
        if (task.Queue is not { } queue)
            return false;

        var wasPaused = false;
        var entries = tasks.Journal.Entries;
        for (var index = entries.Count - 1; index >= 0; index--)
        {
            var change = entries[index].Decode();
            if (change.TimeMs < timeMs)
                break;
            if (change is { Kind: ChangeKind.Queue, IsJson: false } && change.Name == queue.Name)
                wasPaused = QueueMessage.Parser.ParseFrom(change.Before).Paused;
        }

        return wasPaused;
    }
}

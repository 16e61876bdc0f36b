using XCron.Daemon.Planning;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>The due times that have come, and that wait for the resume of their task or its queue.</summary>
internal static class PausedTimes
{
    /// <summary>Those that are not dismissed, oldest first. There can be millions.</summary>
    public static IEnumerable<TimeView> Of(StateAccess state, TaskRunsView view) => AreHeld(state, view.Task)
        ? new ScheduledTimes(state, view).Waiting().Select(view.At).Where(static time => time.IsUnsettled)
        : [];

    /// <summary>
    /// Returns the part of a dismissal that takes such times out of the schedule, or null if it includes none. A
    /// watched task needs no such part, because its ledger keeps the dismissal.
    /// </summary>
    public static DismissedDue? Dismiss(StateAccess state, TaskRecord task, DismissRun command)
    {
        if (task.IsWatched || !AreHeld(state, task))
            return null;

        var firstMs = command.ScheduledMs;
        var lastMs = Math.Min(Math.Max(firstMs, command.UntilMs), command.NowMs);
        if (task.NextDueMs == 0 || lastMs < task.NextDueMs)
            return task.QueuedDueMs != 0 && firstMs <= task.QueuedDueMs && task.QueuedDueMs <= lastMs ? new() : null;

        var skipped = new SkippedTimes { FirstMs = task.NextDueMs, LastMs = task.NextDueMs, Count = 1 };
        var spec = task.Definition.Spec;
        if (spec.Type == TaskType.OneShot)
            return firstMs <= task.NextDueMs ? new() { Skipped = skipped } : null;

        var calendar = CalendarPlanner.Of(task, state.Tasks.Calendars);
        var schedule = calendar?.Schedule ?? new ScheduleCache().Find(spec, task.NextDueMs);
        var due = DuePlanner.DueTimesOf(task, spec, schedule);
        skipped.LastMs = due.Latest(task.NextDueMs, lastMs);
        if (firstMs > task.NextDueMs)
            return skipped.LastMs == firstMs && !task.SkipsDue(firstMs) ? new() { IsLater = true } : null;

        skipped.Count += due.Count(skipped.FirstMs, skipped.LastMs);
        var (nextMs, delayMs) = DuePlanner.NextRunAfter(task, due, skipped.LastMs);
        return new()
        {
            Skipped = skipped,
            NextDueMs = nextMs,
            NextDelayMs = delayMs,
            Plan = calendar?.Use(task.Plan!, skipped.LastMs),
        };
    }

    private static bool AreHeld(StateAccess state, TaskRecord task) =>
        task.Phase == TaskPhase.Paused || state.Tasks.Queues.Of(task.Definition) is { Limits.IsPaused: true };
}

using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>
/// Lists the times of a task that are due and that its schedule has yet to send, and names them in warnings. For
/// example, a daily task in order was paused on Sunday night. On Tuesday night, Monday and Tuesday are waiting.
/// </summary>
internal static class WaitingTimes
{
    public const int MaxListed = 10_000;
    private const int MaxNamed = 10;

    /// <summary>
    /// The waiting times, oldest first and at most <see cref="MaxListed"/>, as the owner would plan them with these
    /// calendars.
    /// </summary>
    public static List<long> Of(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        task = CalendarPlanner.AsReplanned(task, calendars, nowMs);
        List<long> times = task.QueuedDueMs == 0 ? [] : [task.QueuedDueMs];
        if (task.NextDueMs == 0 || task.NextDueMs > nowMs)
            return times;

        var due = new ScheduleCache().FindDueTimes(task, calendars);
        var maxRuns = task.Definition.Spec.MaxRuns;
        var limit = maxRuns == 0 ? MaxListed : Math.Min(MaxListed, maxRuns - task.CountedRuns);
        var timeMs = task.NextDueMs;
        var dismissedMs = new RecordRunsView(task).DismissedUntilMs;
        while (timeMs != 0 && timeMs <= nowMs && times.Count < limit)
        {
            if (!task.SkipsDue(timeMs))
                times.Add(timeMs);

            // The times up to dismissedMs are dismissed, so jump over all of them at once.
            timeMs = due?.NextAfter(Math.Max(timeMs, dismissedMs)) ?? 0;
        }

        return times;
    }

    /// <summary>Such as "2 runs (…, …)", in the zone of the task's chain.</summary>
    public static Wording Name(List<long> times, TaskRecord task, ITaskReader state, bool mayBeMore = false)
    {
        var zone = state.ZoneOf(task) ?? Zone.Utc;
        var named = string.Join(", ", times.Take(MaxNamed).Select(timeMs => DebtCauses.Format(timeMs, zone)));
        return ChangeWarnings.RunsAt(
            mayBeMore: mayBeMore || times.Count >= MaxListed, times.Count, isOne: times.Count == 1, named,
            isCut: times.Count > MaxNamed);
    }
}

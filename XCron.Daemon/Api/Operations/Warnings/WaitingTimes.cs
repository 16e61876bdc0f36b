using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>Lists and names the due times that have come, and that the schedule of a task has yet to send.</summary>
internal static class WaitingTimes
{
    public const int MaxListed = 10_000;
    private const int MaxNamed = 10;

    /// <summary>The oldest of them, as the owner plans them by these calendars.</summary>
    public static List<long> Of(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        task = CalendarPlanner.AsReplanned(task, calendars, nowMs);
        List<long> times = task.QueuedDueMs == 0 ? [] : [task.QueuedDueMs];
        if (task.NextDueMs == 0 || task.NextDueMs > nowMs)
            return times;

        var due = new ScheduleCache().FindDueTimes(task, calendars);
        var maxRuns = task.Definition.Terms.MaxRuns;
        var limit = maxRuns == 0 ? MaxListed : Math.Min(MaxListed, maxRuns - task.CountedRuns);
        var timeMs = task.NextDueMs;
        var dismissedMs = new RecordAccount(task).DismissedUntilMs;
        while (timeMs != 0 && timeMs <= nowMs && times.Count < limit)
        {
            if (!task.Skips(timeMs))
                times.Add(timeMs);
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
            mayBeMore || times.Count >= MaxListed, times.Count, times.Count == 1, named, times.Count > MaxNamed);
    }
}

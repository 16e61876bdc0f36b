using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Decides what a new schedule does with the times of the old one that are due and have not started, because of jitter,
/// a queue or a pause. Such a time keeps its run if the new schedule has it too. Otherwise it is recorded as skipped. A
/// past time that only the new schedule has was never due, and gets no run.
/// </summary>
internal static class PassedTimes
{
    /// <summary>As many as misfire = fire_all makes up for.</summary>
    private const int MaxKept = 1000;

    /// <param name="update">Has the first due time of the new schedule, and the current time.</param>
    /// <param name="task">The new definition.</param>
    /// <param name="record">The task as it is.</param>
    /// <param name="calendars">Those that exist now.</param>
    /// <param name="newCalendars">Those that will exist with the update.</param>
    public static void Settle(
        UpdateTask update, in TaskDraft task, TaskRecord record, CalendarTable calendars, CalendarTable newCalendars)
    {
        record = CalendarPlanner.AsReplanned(record, calendars, update.NowMs);
        var isDue = record.NextDueMs != 0 && record.NextDueMs <= update.NowMs;
        if (!isDue && record.QueuedDueMs == 0)
            return;

        var next = NewTimesOf(update, in task, record, newCalendars);
        var maxRuns = task.Number(TaskFields.MaxRuns);
        var mayQueue = update.DropsQueued && (maxRuns == 0 || record.CountedRuns + 1 < maxRuns);
        if (mayQueue && record.QueuedDueMs != 0 && Has(next, record.QueuedDueMs))
            update.QueuedDueMs = record.QueuedDueMs;
        if (!isDue)
            return;

        var old = new ScheduleCache().FindDueTimes(record, calendars);
        var firstMs = record.NextDueMs;

        // The times at the end on which both schedules agree stay due, and follow the misfire setting.
        var lastMs = old?.Latest(firstMs, update.NowMs) ?? firstMs;
        for (var kept = 0; kept < MaxKept && lastMs != 0 && Has(next, lastMs); kept++)
        {
            if (next!.NextAfter(lastMs) != update.NextDueMs)
                break;
            update.NextDueMs = lastMs;
            update.NextDelayMs = next.DelayMs(lastMs);
            lastMs = Before(lastMs);
        }

        // If the new schedule has another past time after the latest one, that one waits beside the schedule.
        if (update.NextDueMs > update.NowMs && mayQueue && update.QueuedDueMs == 0 && Has(next, lastMs))
        {
            update.QueuedDueMs = lastMs;
            lastMs = Before(lastMs);
        }

        var count = lastMs == 0 ? 0 : 1 + (old?.Count(firstMs, lastMs) ?? 0);
        update.Skipped = count == 0 ? null : new SkippedTimes { FirstMs = firstMs, LastMs = lastMs, Count = count };
        update.Owed = DebtPlanner.NamePassed(record, old, update.NowMs, lastMs);

        long Before(long timeMs) => timeMs == firstMs ? 0 : old!.Latest(firstMs, timeMs - 1);
    }

    private static bool Has(DueTimes? due, long timeMs) => due?.NextAfter(timeMs - 1) == timeMs;

    /// <summary>Null for @after, @manual and @delay, which have no times of their own.</summary>
    private static DueTimes? NewTimesOf(
        UpdateTask update, in TaskDraft task, TaskRecord record, CalendarTable calendars)
    {
        if (update.NextDueMs == 0 || ScheduleParser.ReadDelayMs(task.Text(TaskFields.Format)) != 0)
            return null;
        var after = record with
        {
            DefinitionBytes = update.Definition.ToByteArray(), NextDueMs = update.NextDueMs, Plan = task.Plan,
        };
        return new ScheduleCache().FindDueTimes(after, calendars);
    }
}

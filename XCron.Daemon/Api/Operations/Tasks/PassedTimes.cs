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
/// <remarks>
/// A daily task is paused, and Monday and Tuesday have passed. On Tuesday evening, it gets a schedule without Mondays.
/// Tuesday stays due, and Monday is recorded as skipped.
/// </remarks>
internal static class PassedTimes
{
    /// <summary>The most passed times that stay due. misfire = fire_all makes up for as many.</summary>
    private const int MaxKept = 1000;

    /// <param name="update">Has the first due time of the new schedule, and the current time.</param>
    /// <param name="draft">The new definition.</param>
    /// <param name="record">The task as it is.</param>
    /// <param name="calendars">The calendars that exist now.</param>
    /// <param name="newCalendars">The calendars that will exist after the update.</param>
    public static void Settle(
        UpdateTask update, in TaskDraft draft, TaskRecord record, CalendarTable calendars, CalendarTable newCalendars)
    {
        record = CalendarPlanner.AsReplanned(record, calendars, update.NowMs);
        var isDue = record.NextDueMs != 0 && record.NextDueMs <= update.NowMs;
        if (!isDue && record.QueuedDueMs == 0)
            return;

        var newTimes = NewTimesOf(update, in draft, record, newCalendars);
        var maxRuns = draft.Number(TaskFields.MaxRuns);

        // A task has room for one queued time, which an update to other times empties (DropsQueued). A passed time can
        // be put there, if max_runs leaves a run for it and one for the next due time.
        var mayQueue = update.DropsQueued && (maxRuns == 0 || record.CountedRuns + 1 < maxRuns);
        if (mayQueue && record.QueuedDueMs != 0 && Has(newTimes, record.QueuedDueMs))
            update.QueuedDueMs = record.QueuedDueMs;
        if (!isDue)
            return;

        var oldTimes = new ScheduleCache().FindDueTimes(record, calendars);
        var firstMs = record.NextDueMs;

        // Walk back from the latest passed time, and move the next due time back with it. These times stay due, and
        // follow the misfire setting. lastMs is the latest time that is not kept yet, or 0 if all are kept.
        var lastMs = oldTimes?.Latest(firstMs, update.NowMs) ?? firstMs;
        for (var kept = 0; kept < MaxKept && lastMs != 0 && Has(newTimes, lastMs); kept++)
        {
            // Stop if the new schedule has another time in between. It would become due, although it never was.
            if (newTimes!.NextAfter(lastMs) != update.NextDueMs)
                break;
            update.NextDueMs = lastMs;
            update.NextDelayMs = newTimes.DelayMs(lastMs);
            lastMs = Before(lastMs);
        }

        // For example, 06:00 has passed, and at noon the task becomes hourly. With 06:00 as the next due time, 07:00 to
        // noon would be due too, although they never were. So 06:00 is kept as the queued time.
        var hasKeptNone = update.NextDueMs > update.NowMs;
        if (hasKeptNone && mayQueue && update.QueuedDueMs == 0 && Has(newTimes, lastMs))
        {
            update.QueuedDueMs = lastMs;
            lastMs = Before(lastMs);
        }

        // All times from firstMs to lastMs are left over, and are skipped.
        var count = lastMs == 0 ? 0 : 1 + (oldTimes?.Count(firstMs, lastMs) ?? 0);
        update.Skipped = count == 0 ? null : new SkippedTimes { FirstMs = firstMs, LastMs = lastMs, Count = count };

        // A watched task owes its passed times, whether they are kept or skipped.
        update.Owed = DebtPlanner.RegisterPassed(record, oldTimes, update.NowMs, lastMs);

        long Before(long timeMs) => timeMs == firstMs ? 0 : oldTimes!.Latest(firstMs, timeMs - 1);
    }

    private static bool Has(DueTimes? due, long timeMs) => due?.NextAfter(timeMs - 1) == timeMs;

    /// <summary>Null for @after, @manual and @delay, which have no times of their own.</summary>
    private static DueTimes? NewTimesOf(
        UpdateTask update, in TaskDraft draft, TaskRecord record, CalendarTable calendars)
    {
        if (update.NextDueMs == 0 || ScheduleParser.ReadDelayMs(draft.Text(TaskFields.Format)) != 0)
            return null;
        var after = record with
        {
            DefinitionBytes = update.Definition.ToByteArray(), NextDueMs = update.NextDueMs, Plan = draft.Plan,
        };
        return new ScheduleCache().FindDueTimes(after, calendars);
    }
}

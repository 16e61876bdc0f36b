using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>
/// Warns if a calendar drops whole periods of a task that is due less often than daily. For example, "0 9 25 * *" has
/// no run in a month whose 25th is a Sunday. Due days in a row, such as the 1st to the 5th, are one period.
/// </summary>
internal static class DroppedPeriods
{
    private const int MaxNamed = 4;

    /// <summary>Holidays are loaded for this year and the next.</summary>
    private const int DaysAhead = 2 * 366;

    /// <summary>A schedule counts as daily if it is due on more than half of so many days in a row.</summary>
    private const int SampledDays = 14;

    private const long DayMs = 24 * 60 * 60 * 1000;

    /// <summary>Empty if the task has day_off.</summary>
    public static Wording[] Of(EncodedDefinition task, long nextDueMs, CalendarTable calendars, long nowMs) =>
        task.Calendar is { } spec && !task.HasChosenSkip && calendars.Find(spec.Name) is { } calendar
            ? Find(task, nextDueMs, calendar, before: null, nowMs)
            : [];

    /// <summary>For the preview of a schedule without day_off.</summary>
    public static Wording[] Of(
        ScheduleParse.Parsed parsed, CalendarSpec spec, StoredCalendar calendar, long fromMs) =>
        spec.MovesRuns ? [] : Find(parsed, spec, calendar, before: null, fromMs, endMs: long.MaxValue);

    /// <summary>For a change of the task's calendar. Periods that were dropped before it are not named.</summary>
    public static Wording[] OfChange(TaskRecord task, StoredCalendar before, StoredCalendar after, long nowMs) =>
        Array.ConvertAll(
            Find(task.Definition, task.NextDueMs, after, before, nowMs),
            warning => FieldRefusals.At(DebtWarnings.NameOf(task), warning));

    private static Wording[] Find(
        EncodedDefinition task, long nextDueMs, StoredCalendar calendar, StoredCalendar? before, long nowMs)
    {
        if (task.Calendar is not { MovesRuns: false } spec)
            return [];

        // An interval counts from the next due time.
        var fields = TaskDraft.Decode(task.Bytes.ToArray());
        var parse = ScheduleParser.Parse(task.Format, fields.Text(TaskFields.Timezone), nextDueMs);
        if (parse is not ScheduleParse.Parsed parsed)
            return [];

        var fromMs = Math.Max(nowMs, fields.Number(TaskFields.StartAt) - 1);
        var endMs = fields.IsSet(TaskFields.EndAt) ? fields.Number(TaskFields.EndAt) : long.MaxValue;
        return Find(parsed, spec, calendar, before, fromMs, endMs);
    }

    private static Wording[] Find(
        ScheduleParse.Parsed parsed, CalendarSpec spec, StoredCalendar calendar, StoredCalendar? before,
        long fromMs, long endMs)
    {
        string[] dropped =
        [
            .. from period in PeriodsOf(DueDays(parsed, fromMs))
               where period[^1].DueMs > fromMs && period[0].DueMs <= endMs
               where IsDropped(period, calendar) && (before is null || !IsDropped(period, before))
               select CalendarJson.TextOf(period[0].Date),
        ];
        if (dropped.Length == 0)
            return [];

        var canMove = TaskCalendar.Check(spec with { DayOff = DayOff.Next }, parsed.Schedule) is null;
        var howToMove = before is null ? PlanWarnings.ChooseDayOff : PlanWarnings.MoveWithDayOff;
        var advice = canMove ? howToMove : PlanWarnings.CannotMove;
        var dates = string.Join(", ", dropped.Take(MaxNamed));
        return [PlanWarnings.DropsPeriods(calendar.Name, dates, hasMore: dropped.Length > MaxNamed, advice)];
    }

    private static bool IsDropped(List<DueDay> period, StoredCalendar calendar) =>
        !period.Exists(day => calendar.Days.IsWorkingDay(day.Date));

    /// <summary>The days on which the expression alone is due. Empty for a daily schedule.</summary>
    private static List<DueDay> DueDays(ScheduleParse.Parsed parsed, long fromMs)
    {
        // The search begins earlier, because the present period may have had its run.
        List<DueDay> days = [];
        var dueMs = parsed.Schedule.NextAfter(fromMs - (SampledDays * DayMs));
        while (dueMs != 0 && dueMs <= fromMs + (DaysAhead * DayMs))
        {
            var date = parsed.Zone.DateOf(dueMs);
            if (date.Year > WorkCalendar.LastYear)
                break;
            var isDaily = days.Count >= SampledDays / 2 && date < days[^(SampledDays / 2)].Date.AddDays(SampledDays);
            if (isDaily)
                return [];
            days.Add(new(date, dueMs));
            dueMs = parsed.Schedule.NextAfter(Math.Max(dueMs, parsed.Zone.EndOf(date)));
        }

        return days;
    }

    private static List<List<DueDay>> PeriodsOf(List<DueDay> days)
    {
        List<List<DueDay>> periods = [];
        foreach (var day in days)
        {
            if (periods.Count == 0 || periods[^1][^1].Date.AddDays(1) != day.Date)
                periods.Add([]);
            periods[^1].Add(day);
        }

        return periods;
    }

    /// <param name="DueMs">The first due time of the day.</param>
    private readonly record struct DueDay(DateOnly Date, long DueMs);
}

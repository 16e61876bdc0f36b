using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// The periods in which two versions of a calendar can give a task different runs. Only these need to be compared, so
/// a date that is months away costs no more than tomorrow.
/// </summary>
internal sealed class ChangedDays
{
    /// <summary>Limits the changed dates. A change of the weekdays changes dates in every week, without end.</summary>
    private const int MaxDates = 366;

    /// <summary>How far back dates are compared. A change of a past day can still move a future run.</summary>
    private const int PastDays = 62;

    private const long DayMs = 86_400_000;

    private readonly Period[] _days;
    private readonly Period[] _withNeighbours;
    private readonly Period[] _months;

    public ChangedDays(StoredCalendar before, StoredCalendar after, long nowMs)
    {
        var first = DateOnly.FromDateTime(DateTime.UnixEpoch.AddMilliseconds(nowMs)).DayNumber - PastDays;
        var listed = before.Message.Off.Concat(before.Message.On).Concat(after.Message.Off).Concat(after.Message.On);

        // With the same weekdays, only a date that a version lists can differ. Otherwise any date can.
        var candidates = before.Message.Weekdays == after.Message.Weekdays
            ? listed.Where(day => day >= first).Distinct().Order()
            : Enumerable.Range(first, WorkCalendar.MaxYears * 366);
        DateOnly[] dates =
        [
            .. candidates.Select(DateOnly.FromDayNumber)
                .Where(date => before.Days.IsWorkingDay(date) != after.Days.IsWorkingDay(date)).Take(MaxDates),
        ];
        _days = Array.ConvertAll(dates, static date => PeriodOf(date, date));
        _withNeighbours = Array.ConvertAll(dates, date => PeriodOf(
            Neighbours(date, direction: -1).Min(), Neighbours(date, direction: 1).Max()));
        _months = [.. dates.Select(static date => date.AddDays(1 - date.Day)).Distinct()
            .Select(static month => PeriodOf(month, month.AddMonths(1).AddDays(-1)))];

        DateOnly[] Neighbours(DateOnly date, int direction) =>
        [
            before.Days.Nearest(date.AddDays(direction), direction) ?? date,
            after.Days.Nearest(date.AddDays(direction), direction) ?? date,
        ];
    }

    public IEnumerable<Period> For(CalendarSpec spec) => spec switch
    {
        // One changed day shifts the numbers of the working days in its whole month.
        { WorkingDays: not 0 } => _months,
        { DayOff: DayOff.Skip } => _days,

        // The run of a day off moves to the nearest working day before or after it.
        _ => _withNeighbours,
    };

    /// <summary>The period has an extra day on each side, so that it covers these dates in every time zone.</summary>
    private static Period PeriodOf(DateOnly first, DateOnly last)
    {
        var epoch = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;
        return new Period((first.DayNumber - epoch - 1) * DayMs, (last.DayNumber - epoch + 2) * DayMs);
    }

    /// <summary>A period that includes both of its ends.</summary>
    internal readonly record struct Period(long StartMs, long EndMs);
}

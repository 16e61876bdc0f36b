using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// The periods in which two versions of a calendar can give a task different runs. Only these need to be compared, so
/// a date that is months away costs no more than tomorrow.
/// </summary>
internal sealed class ChangedDays
{
    /// <summary>Other weekdays change dates without end.</summary>
    private const int MaxDates = 366;

    /// <summary>A day that has passed can move the runs of its month, or a run that has yet to come.</summary>
    private const int PastDays = 62;

    private const long DayMs = 86_400_000;

    private readonly Period[] _days;
    private readonly Period[] _withNeighbours;
    private readonly Period[] _months;

    public ChangedDays(StoredCalendar before, StoredCalendar after, long nowMs)
    {
        var first = DateOnly.FromDateTime(DateTime.UnixEpoch.AddMilliseconds(nowMs)).DayNumber - PastDays;
        var listed = before.Message.Off.Concat(before.Message.On).Concat(after.Message.Off).Concat(after.Message.On);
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
            Neighbours(date, -1).Min(), Neighbours(date, 1).Max()));
        _months = [.. dates.Select(static date => date.AddDays(1 - date.Day)).Distinct()
            .Select(static month => PeriodOf(month, month.AddMonths(1).AddDays(-1)))];

        DateOnly[] Neighbours(DateOnly date, int direction) =>
        [
            before.Days.Nearest(date.AddDays(direction), direction) ?? date,
            after.Days.Nearest(date.AddDays(direction), direction) ?? date,
        ];
    }

    public IEnumerable<Period> For(CalendarTerms terms) =>
        terms.WorkingDays != 0 ? _months : terms.DayOff == DayOff.Skip ? _days : _withNeighbours;

    /// <summary>With a day more on each side, it has these dates in every time zone.</summary>
    private static Period PeriodOf(DateOnly first, DateOnly last)
    {
        var epoch = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;
        return new Period((first.DayNumber - epoch - 1) * DayMs, (last.DayNumber - epoch + 2) * DayMs);
    }

    /// <summary>Both ends count.</summary>
    internal readonly record struct Period(long StartMs, long EndMs);
}

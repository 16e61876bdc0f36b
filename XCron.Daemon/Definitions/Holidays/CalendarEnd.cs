using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>
/// Decides the last date of a calendar (its field "through") when files are loaded into it. An alert asks for new
/// holidays before that date. An end that is too early only brings the alert forward. With an end that is too late,
/// tasks run on holidays without an alert.
/// </summary>
/// <remarks>
/// A table is a file that has every day, or every working day, of a span (<c>Covered</c>). A table states its end
/// (<c>Through</c>), and so does a published year of holiday-cn. Any other file has only its dates (<c>Listed</c>).
/// </remarks>
/// <param name="files">What is loaded.</param>
/// <param name="keptDates">The dates that the calendar keeps.</param>
/// <param name="keptEnd">Its end so far, or null.</param>
/// <param name="warn">Gets what may be wrong.</param>
internal sealed class CalendarEnd(DaysFile[] files, DateOnly[] keptDates, DateOnly? keptEnd, Action<string> warn)
{
    /// <summary>China's last holiday is in October. Dates that stop earlier may cover a fiscal year.</summary>
    private const int FirstMonthOfYearEnd = 10;

    /// <summary>Dates in fewer months are single days, and not the holidays of a year.</summary>
    private const int MinMonthsOfYear = 3;

    /// <summary>The latest end that the calendar or a file states.</summary>
    private readonly DateOnly? _stated = files.Select(static file => file.Through).Append(keptEnd).Max();

    /// <summary>After <see cref="Decide"/>: whether only the dates suggest the end, and nothing states it.</summary>
    public bool IsInferred { get; private set; }

    private IEnumerable<DateOnly> Loaded => files.SelectMany(static file => file.Days.Keys);

    /// <param name="given">The value of --through, or null.</param>
    public DateOnly? Decide(DateOnly? given)
    {
        WarnOfDaysBeforeTables();
        if (given is { } through)
        {
            WarnIfNotReached(through);
            return through;
        }

        // These dates can move the end. Only weekdays count after the end, so a calendar that gets its first end must
        // also reach the dates that it already has.
        DateOnly[] later =
            [.. Loaded.Concat(keptEnd is null ? keptDates : []).Where(date => _stated is null || date > _stated)];
        var end = later.Length > 0 ? Extend(later) : _stated;
        if (end is null)
            warn("the calendar has no end, so no alert asks for new holidays; give --through");
        IsInferred = end is not null && later.Length > 0;
        return end;
    }

    /// <summary>
    /// The end for dates after the stated end. Holidays up to 7 October give 31 December. A calendar that ends with
    /// 2026 is not extended by the single date 1 May 2027, because the holidays before that date would be missing.
    /// </summary>
    private DateOnly Extend(DateOnly[] later)
    {
        var first = later.Min();
        var last = later.Max();

        // Refuse if the files reach into a later year, begin more than a month after the end, and have only single days
        // there.
        if (_stated is { } end && last.Year > end.Year && first > end.AddMonths(1) && Loaded.Contains(last)
            && later.DistinctBy(static date => date.Month).Count() < MinMonthsOfYear)
        {
            throw new BadFileException(
                $"the calendar ends on {end:O}, and the files have no holidays between that and {first:O}; load these "
                + $"too, or give --through {last:O} if there are none");
        }

        return last.Month >= FirstMonthOfYearEnd ? new(last.Year, 12, 31) : last;
    }

    /// <summary>
    /// Warns if --through is later than the dates go, and holidays may be missing in between. That is assumed if it is
    /// in a later year, or if a table of all days ends earlier.
    /// </summary>
    private void WarnIfNotReached(DateOnly through)
    {
        var last = files.Select(static file => file.Through ?? file.Listed?.Last)
            .Concat(keptDates.Cast<DateOnly?>()).Max();
        if (last is not { } reached || reached >= through)
            return;

        // The file of 2026 often has 1 January 2027 too. That does not mean that the holidays of 2027 are there.
        var endsAtNewYear = reached.Month == 1 && Loaded.Concat(keptDates).Any(date => date.Year < reached.Year);
        if (through.Year > reached.Year || endsAtNewYear || files.Any(file => file.Covered?.Last == reached))
        {
            warn(
                $"--through is {through:O}, but the dates reach only {reached:O}; tasks will run on the holidays "
                + "between them, without an alert");
        }
    }

    /// <summary>
    /// Warns of a gap before a table. For example, a table of trading days begins on 2 January, so no file says that
    /// 1 January is a day off.
    /// </summary>
    private void WarnOfDaysBeforeTables()
    {
        foreach (var first in files.Select(static file => file.Covered?.First).OfType<DateOnly>())
        {
            // The day up to which something else covers the calendar: the latest end before the table. Without one, a
            // table that begins in January is expected to cover its whole year.
            var before = files.Select(static file => file.Through).Append(keptEnd).Where(end => end < first).Max()
                ?? (first is { Month: 1, Year: > 1 } ? first.AddDays(-first.Day) : null);
            if (before is not { } end)
                continue;

            // No gap arises if the calendar already reaches the table, or if the start of the table is not loaded.
            if (keptEnd >= first || !Loaded.Contains(first))
                continue;
            var gap = new DaySpan(end.AddDays(1), first.AddDays(-1));
            if (!gap.IsWeekend && gap.Dates.Except(Loaded).Any())
                warn($"no table covers {gap.First:O} to {gap.Last:O}; load the days off among them as a list");
        }
    }
}

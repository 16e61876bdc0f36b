using System.Globalization;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>The listed days and the end of a calendar, before or after files are loaded into it.</summary>
/// <param name="IsOff">For each listed date: true for a day off, and false for an extra working day.</param>
internal sealed record LoadedDays(IReadOnlyDictionary<DateOnly, bool> IsOff, DateOnly? Through)
{
    public static LoadedDays None { get; } = new(new Dictionary<DateOnly, bool>(), null);

    /// <inheritdoc cref="CalendarEnd.IsInferred"/>
    public bool IsEndInferred { get; private init; }

    public IEnumerable<string> Off => TextsOf(isOff: true);

    public IEnumerable<string> On => TextsOf(isOff: false);

    /// <summary>
    /// Adds the days of files, where a later file wins. The years of holiday-cn are sorted, because the file of 2027
    /// can change days of December 2026. Lists and tables come last.
    /// </summary>
    /// <param name="files">They are settled, and have no errors.</param>
    /// <param name="weekdays">The usual working days, such as mon.</param>
    /// <param name="through">The end that a person has given, or null.</param>
    /// <exception cref="BadFileException">The files do not fit together, or do not fit the calendar.</exception>
    public LoadedDays With(DaysFile[] files, IEnumerable<string> weekdays, DateOnly? through, Action<string> warn)
    {
        // Listed spans the dates of a file before --from and --through have cut them, and Days has those that are left.
        if (files.All(static file => file is { Days.Count: 0, Listed: not null }))
            throw new BadFileException("--from and --through leave no dates; nothing was changed");

        var isOff = IsOff.ToDictionary();
        var usual = weekdays.ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var file in files.OrderBy(static file =>
            (file.Format, file.Format == DaysFormat.HolidayCn ? file.Through : null)))
        {
            foreach (var (date, off) in file.Days)
            {
                // A calendar lists only exceptions, so a working Monday or a free Sunday of a table needs no entry.
                var isUsuallyOff = !usual.Contains(date.ToString("ddd", CultureInfo.InvariantCulture));
                if (file.HasUsualDays && off == isUsuallyOff)
                    isOff.Remove(date);
                else
                    isOff[date] = off;
            }
        }

        CheckYears([.. isOff.Keys.Order()], [.. IsOff.Keys]);
        var end = new CalendarEnd(files, [.. IsOff.Keys], Through, warn);
        var loaded = new LoadedDays(isOff, end.Decide(through)) { IsEndInferred = end.IsInferred };

        // A forgotten file would make every holiday of its year a working day.
        int[] years = [.. isOff.Where(static day => day.Value).Select(static day => day.Key.Year).Distinct().Order()];
        foreach (var (year, next) in years.Zip(years.Skip(1)).Where(static pair => pair.Second > pair.First + 1))
            warn($"the calendar has no days off between {year} and {next}; is a file missing?");
        return loaded;
    }

    /// <summary>setCalendar refuses this too, but it does not know the options that help.</summary>
    private static void CheckYears(DateOnly[] dates, DateOnly[] keptDates)
    {
        if (dates is not [var first, .., var last] || last.Year - first.Year < WorkCalendar.MaxYears)
            return;
        throw new BadFileException(
            $"the dates go from {first:O} to {last:O}; must be within {WorkCalendar.MaxYears} calendar years, so cut "
            + "the files with --from and --through"
            + (keptDates.Contains(first) || keptDates.Contains(last) ? ", or drop the old dates with --replace" : ""));
    }

    private IEnumerable<string> TextsOf(bool isOff) =>
        from day in IsOff where day.Value == isOff orderby day.Key select CalendarJson.TextOf(day.Key);
}

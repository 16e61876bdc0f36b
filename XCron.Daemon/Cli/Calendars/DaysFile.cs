using System.Text;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>The kinds of files for a calendar. A later kind wins over an earlier one.</summary>
internal enum DaysFormat
{
    HolidayCn,
    Ics,
    ListOrTable,
}

/// <summary>
/// The days of a file for a calendar. Every line is understood, or is refused by its number. The console reads plain
/// lists and holiday-cn, in calendar-files.js.
/// </summary>
internal sealed class DaysFile
{
    private const int MaxErrors = 50;

    /// <summary>The line number of a problem that has no line of its own.</summary>
    private const int WholeFile = 0;

    /// <summary>A file that spans at least this many days gets a warning if most of them are off.</summary>
    private const int MinDaysForWarning = 60;

    /// <summary>
    /// A list of trading days can be mistaken for a list of days off. If at least this many unmarked dates
    /// <see cref="LookLikeWorkingDays"/>, the file gets a warning. They can still be a closure.
    /// </summary>
    private const int MinWeekdaysForWarning = 11;

    /// <summary>From this many on, the file is refused.</summary>
    private const int MinWeekdaysForRefusal = 20;

    /// <summary>
    /// Each stretch of this many unmarked dates is also tested by itself, as the rest of the file can be holidays.
    /// </summary>
    private const int WeekdaysOfQuarter = 60;

    private readonly DateOnly? _firstWanted;

    // Single dates that are days off only because nothing says otherwise.
    private readonly SortedSet<DateOnly> _unmarked = [];

    /// <param name="text">The content, see <see cref="TextFile"/>.</param>
    /// <param name="firstWanted">Earlier dates are left out.</param>
    /// <param name="lastWanted">Later dates are left out.</param>
    public DaysFile(string text, DateOnly? firstWanted = null, DateOnly? lastWanted = null)
    {
        _firstWanted = firstWanted;
        LastWanted = lastWanted;
        Format = text.TrimStart().StartsWith('{') ? DaysFormat.HolidayCn
            : IcsComponent.Begins(text) ? DaysFormat.Ics
            : DaysFormat.ListOrTable;
        if (Format == DaysFormat.HolidayCn)
            ReadYear(text);
        else if (Format == DaysFormat.Ics)
            IcsFile.Read(text, this);
        else
            ReadLines(WrittenDates.Plain(text).Split('\n'));
        Listed = Days.Count > 0 ? new(Days.Keys.Min(), Days.Keys.Max()) : null;
        if (Errors.Count == 0 && Format != DaysFormat.HolidayCn)
            CheckWhole();

        // Only the whole file shows what its dates mean, so it is cut last.
        foreach (var date in Days.Keys.Where(date => !Wants(new(date))).ToArray())
            Days.Remove(date);
        if (Days.Count == 0 && Listed is { } all)
            Warn(WholeFile, $"has dates from {all.First:O} to {all.Last:O}, but none within --from and --through");
    }

    public DaysFormat Format { get; }

    public DateOnly? LastWanted { get; }

    /// <summary>Whether each date is a day off.</summary>
    public Dictionary<DateOnly, bool> Days { get; } = [];

    /// <summary>Whether the file also has ordinary weekdays and weekends, which a calendar need not list.</summary>
    public bool HasUsualDays { get; set; }

    /// <summary>From the first date to the last, wanted or not. Null if there are none.</summary>
    public DaySpan? Listed { get; }

    /// <summary>The days of a table that has every day, or every working day. Null for other files.</summary>
    public DaySpan? Covered { get; set; }

    /// <summary>The end of such a table, or of a published year of holiday-cn. Other files state no end.</summary>
    public DateOnly? Through { get => field ?? Covered?.Last; private set; }

    public List<FileProblem> Errors { get; } = [];

    public List<FileProblem> Warnings { get; } = [];

    public bool Wants(DaySpan days) => !(days.Last < _firstWanted || days.First > LastWanted);

    /// <summary>Returns false if the days are refused. Days without a mark are off.</summary>
    public bool Add(int line, DaySpan days, DayMark mark)
    {
        if (days.Count is < 1 or > DaySpan.MaxDays)
        {
            if (days.Count > 0 && !Wants(days))
                return true;
            Refuse(line, $"{days.First:O} to {days.Last:O} is no range of 1 to {DaySpan.MaxDays} days");
            return false;
        }

        var isOff = mark != DayMark.Working;
        if (mark == DayMark.None && days.Count == 1)
            _unmarked.Add(days.First);
        foreach (var date in days.Dates)
        {
            Days.TryAdd(date, isOff);
            if (Wants(new(date)) && WhyRefused(date, isOff) is { } why)
            {
                Refuse(line, why);
                return false;
            }
        }

        return true;
    }

    public void Refuse(int line, string message)
    {
        if (Errors.Count < MaxErrors)
            Errors.Add(new(line, message));
        else if (Errors.Count == MaxErrors)
            Errors.Add(new(WholeFile, $"has more than {MaxErrors} errors"));
    }

    public void Warn(int line, string message) => Warnings.Add(new(line, message));

    public void WarnOfFile(IEnumerable<string> messages) =>
        Warnings.AddRange(messages.Select(static message => new FileProblem(WholeFile, message)));

    /// <summary>Whether the first day is wanted, and is a day off.</summary>
    public bool IsWantedDayOff(DaySpan days) => Wants(days) && Days.GetValueOrDefault(days.First);

    /// <summary>Reads a yearly file of holiday-cn as the API would. Returns the error, or null.</summary>
    private static string? RefusalOf(string year, CalendarJson read) =>
        read.Read(Encoding.UTF8.GetBytes($$"""{"name": "file", "holiday_cn": [{{year}}]}"""))?.Message;

    /// <summary>
    /// The API's error names no line. So this reads each day as a yearly file of its own, and returns the line of the
    /// first day that is refused. If the year itself is wrong, or no single day is, it returns <see cref="WholeFile"/>.
    /// </summary>
    private static int LineOfRefusal(string text)
    {
        var root = JsonFile.Read(text, []);
        var year = JsonOf(root["year"]);
        var isYearValid = RefusalOf($$"""{"year": {{year}}, "days": []}""", new()) is null;
        if (!isYearValid || root["days"] is not FileValue.Array days)
            return WholeFile;
        return days.Items.Find(day => RefusalOf(Alone(day), new()) is not null)?.Line ?? WholeFile;

        string Alone(FileValue day)
        {
            var date = JsonOf((day as FileValue.Table)?["date"]);
            var isOff = (day as FileValue.Table)?["isOffDay"];
            return $$"""{"year": {{year}}, "days": [{"date": {{date}}, "isOffDay": {{JsonOf(isOff)}} }]}""";
        }

        static string JsonOf(FileValue? value) =>
            value is FileValue.Text text ? FileValue.Quote(text.Value) : (value as FileValue.Literal)?.Json ?? "null";
    }

    /// <summary>
    /// Whether sorted dates look like working days: they are most days from the first to the last, but one day of the
    /// week has at most a twentieth of them.
    /// </summary>
    private static bool LookLikeWorkingDays(DateOnly[] dates) =>
        dates.Length * 2 > new DaySpan(dates[0], dates[^1]).Count
        && Enum.GetValues<DayOfWeek>().Any(day => dates.Count(date => date.DayOfWeek == day) * 20 <= dates.Length);

    /// <summary>Returns the error of a date that is already in <see cref="Days"/>, or null.</summary>
    private string? WhyRefused(DateOnly date, bool isOff)
    {
        if (date.Year < WorkCalendar.FirstYear)
            return $"{date:O} must be from {WorkCalendar.FirstYear} on; --from leaves out earlier dates";
        if (date.Year > WorkCalendar.LastYear)
            return $"{date:O} must not be after {WorkCalendar.LastYear}; --through leaves out later dates";
        return Days[date] != isOff ? $"{date:O} is listed as a day off and as a working day" : null;
    }

    private void ReadLines(string[] lines)
    {
        if (DayTable.TryRead(lines, this))
            return;
        lines = Array.ConvertAll(lines, new DateOrder(lines.Select(static line => line.Split('#')[0])).Rewrite);
        if (!DayTable.TryReadWithoutHeader(lines, this))
            DayList.Read(lines, this);
    }

    private void ReadYear(string text)
    {
        var read = new CalendarJson();
        var problem = JsonFile.Check(text);
        if (problem is null && RefusalOf(text, read) is { } refusal)
            problem = new(LineOfRefusal(text), $"is not a yearly file of holiday-cn: {refusal}");
        if (problem is not null)
        {
            Errors.Add(problem);
            return;
        }

        Through = read.Through;
        foreach (var (date, isOff) in read.ListedDays)
            Add(WholeFile, new(date), isOff ? DayMark.Off : DayMark.Working);
        WarnOfFile(IgnoredColumns.WarningsOfYear(JsonFile.Read(text, [])));
        if (Through is null)
            Warn(WholeFile, "has no days, because the holidays of its year are not published yet");
    }

    /// <summary>All unmarked dates if they look like working days, or else the first stretch that does.</summary>
    private DateOnly[]? FindLikelyWorkingDays()
    {
        DateOnly[] dates = [.. _unmarked];
        var quarters = Enumerable.Range(0, Math.Max(0, dates.Length - WeekdaysOfQuarter + 1))
            .Select(start => dates[start..(start + WeekdaysOfQuarter)]);
        return quarters.Prepend(dates)
            .FirstOrDefault(static part => part.Length >= MinWeekdaysForWarning && LookLikeWorkingDays(part));
    }

    private void CheckWhole()
    {
        if (Listed is not { } all)
        {
            Refuse(
                WholeFile,
                "has no dates of days off or working days; must be a list of dates such as 2026-10-01, a table, "
                + "ICS, or a file of holiday-cn");
            return;
        }

        var weekdays = FindLikelyWorkingDays();
        var daysOff = Days.Count(static day => day.Value);
        if (weekdays is not null)
        {
            (weekdays.Length < MinWeekdaysForRefusal ? Warnings : Errors).Add(new(
                WholeFile,
                $"has most weekdays from {weekdays[0]:O} to {weekdays[^1]:O} as days off. If they are trading or "
                + "working days, list them under the header trade_date. If not, write a range, or mark each with off"));
        }
        else if (all.Count >= MinDaysForWarning && daysOff * 2 > all.Count && !HasUsualDays)
        {
            Warn(WholeFile, $"has {daysOff} days off in {all.Count} days; for trading days, add the header trade_date");
        }
    }
}

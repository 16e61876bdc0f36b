using System.Text;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Files;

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

    /// <summary>If most of so many days are off, the file may list something else.</summary>
    private const int MinDaysForWarning = 60;

    private readonly DateOnly? _firstWanted;

    /// <param name="text">The content, see <see cref="TextFile"/>.</param>
    /// <param name="firstWanted">Earlier dates are left out.</param>
    /// <param name="lastWanted">Where events that repeat are cut off.</param>
    public DaysFile(string text, DateOnly? firstWanted = null, DateOnly? lastWanted = null)
    {
        (_firstWanted, LastWanted) = (firstWanted, lastWanted);
        if (text.TrimStart().StartsWith('{'))
        {
            ReadYear(text);
            return;
        }

        Format = IcsComponent.Begins(text) ? DaysFormat.Ics : DaysFormat.ListOrTable;
        if (Format == DaysFormat.Ics)
            IcsFile.Read(text, this);
        else if (WrittenDates.Plain(text).Split('\n') is var lines && !DayTable.TryRead(lines, this))
            DayList.Read(lines, this);
        if (Errors.Count == 0)
            CheckWhole();
    }

    public DaysFormat Format { get; }

    public DateOnly? LastWanted { get; }

    /// <summary>Whether each date is a day off.</summary>
    public Dictionary<DateOnly, bool> Days { get; } = [];

    /// <summary>Whether the file also has ordinary weekdays and weekends, which a calendar need not list.</summary>
    public bool HasUsualDays { get; set; }

    /// <summary>The end of the year of a file of holiday-cn. Null for other files, and for an empty year.</summary>
    public DateOnly? Through { get; private set; }

    public List<FileProblem> Errors { get; } = [];

    public List<FileProblem> Warnings { get; } = [];

    /// <summary>Returns false if the days are refused.</summary>
    public bool Add(int line, DaySpan days, bool isOff)
    {
        if (days.Count is < 1 or > DaySpan.MaxDays)
        {
            Refuse(line, $"{days.First:O} to {days.Last:O} is no range of 1 to {DaySpan.MaxDays} days");
            return false;
        }

        foreach (var date in days.Dates.Where(date => !(date < _firstWanted)))
        {
            if (date.Year is < WorkCalendar.FirstYear or > WorkCalendar.LastYear)
                Refuse(line, $"{date:O} must be from {WorkCalendar.FirstYear} to {WorkCalendar.LastYear}");
            else if (!Days.TryAdd(date, isOff) && Days[date] != isOff)
                Refuse(line, $"{date:O} is listed as a day off and as a working day");
            else
                continue;
            return false;
        }

        return true;
    }

    public void Refuse(int line, string message)
    {
        if (Errors.Count <= MaxErrors)
            Errors.Add(Errors.Count < MaxErrors ? new(line, message) : new(0, $"has more than {MaxErrors} errors"));
    }

    public void Warn(int line, string message) => Warnings.Add(new(line, message));

    private static string? RefusalOf(string year, CalendarJson read) =>
        read.Read(Encoding.UTF8.GetBytes($$"""{"name": "file", "holiday_cn": [{{year}}]}"""))?.Message;

    /// <summary>The line of the first day that is refused by itself, or 0.</summary>
    private static int LineOfRefusal(string text)
    {
        var root = JsonFile.Read(text, []);
        var year = JsonOf(root["year"]);
        var days = RefusalOf($$"""{"year": {{year}}, "days": []}""", new()) is null ? root["days"] : null;
        return (days as FileValue.Array)?.Items.Find(day => RefusalOf(Alone(day), new()) is not null)?.Line ?? 0;

        string Alone(FileValue day)
        {
            var (date, isOff) = (JsonOf((day as FileValue.Table)?["date"]), (day as FileValue.Table)?["isOffDay"]);
            return $$"""{"year": {{year}}, "days": [{"date": {{date}}, "isOffDay": {{JsonOf(isOff)}} }]}""";
        }

        static string JsonOf(FileValue? value) =>
            value is FileValue.Text text ? FileValue.Quote(text.Value) : (value as FileValue.Literal)?.Json ?? "null";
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
        foreach (var day in read.Calendar.Off.Concat(read.Calendar.On))
            Add(0, new(DateOnly.FromDayNumber(day)), read.Calendar.Off.Contains(day));
        if (Through is null)
            Warn(0, "has no days, because the holidays of its year are not published yet");
    }

    private void CheckWhole()
    {
        if (Days.Count == 0)
        {
            Refuse(0, "has no dates of days off or working days; must be a list of dates such as 2026-10-01, a table, "
                + "ICS, or a file of holiday-cn");
            return;
        }

        var all = new DaySpan(Days.Keys.Min(), Days.Keys.Max());
        var daysOff = Days.Count(static day => day.Value);
        if (all.Count >= MinDaysForWarning && daysOff * 2 > all.Count && !HasUsualDays)
            Warn(0, $"has {daysOff} days off in {all.Count} days; for trading days, add the header trade_date");
    }
}

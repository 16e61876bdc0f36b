using System.Text.Unicode;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>The kinds of files for a calendar. A later kind wins over an earlier one.</summary>
internal enum DaysFormat
{
    HolidayCn,
    Ics,
    ListOrTable,
}

/// <summary>
/// The days of a file for a calendar. The constructor reads the form of the file into <see cref="Groups"/>. A person
/// then decides what the groups mean, and <see cref="Settle"/> turns them into <see cref="Days"/>.
/// </summary>
internal sealed class DaysFile
{
    // A feed of ten years has about 200 KB, and a table of every day since 1990 has 13,000 rows.
    public const int MaxBytes = 2 << 20;
    public const int MaxLines = 100_000;
    public const int MaxDays = 100_000;

    /// <summary>A rule is tried on each day from its start. This is enough for 100 rules that began in 1900.</summary>
    public const int MaxRuleDays = 5_000_000;

    private const int MaxProblems = 50;

    /// <summary>A file that begins so late would give a calendar without holidays, and without an alert.</summary>
    private const int FirstUnlikelyYear = 2100;

    /// <summary>The line number of a problem that has no line of its own.</summary>
    private const int WholeFile = 0;

    // So many unmarked dates can show that they are no holidays. A long file is tested quarter by quarter.
    private const int MinDatesForPattern = 20;
    private const int WeekdaysOfQuarter = 60;
    private const int MaxDaysOffInRow = 27;

    private readonly DateOnly? _firstWanted;
    private int _dayCount;
    private int _ruleDayCount;

    /// <param name="text">The content, see <see cref="FileText"/>.</param>
    /// <param name="firstWanted">Earlier dates are left out.</param>
    /// <param name="lastWanted">Later dates are left out.</param>
    public DaysFile(string text, DateOnly? firstWanted = null, DateOnly? lastWanted = null)
    {
        _firstWanted = firstWanted;
        LastWanted = lastWanted;
        Format = text.AsSpan().TrimStart().StartsWith('{') ? DaysFormat.HolidayCn
            : IcsComponent.Begins(text) ? DaysFormat.Ics
            : DaysFormat.ListOrTable;
        if (text.AsSpan().TrimEnd().Count('\n') >= MaxLines)
            Refuse(WholeFile, $"has too many lines; must have at most {MaxLines}");
        else
            NeedsConfirmation = Read(text);
        if (Errors.Count == 0 && Rows.Count == 0 && Format != DaysFormat.HolidayCn)
        {
            Refuse(
                WholeFile,
                "has no dates of days off or working days; must be a list of dates such as 2026-10-01, a table, "
                + "ICS, or a file of holiday-cn");
        }

        Groups = Errors.Count == 0 ? DayGroup.Of(Rows, Columns) : [];
        NeedsConfirmation |= Groups.Any(static group => group.Kinds.Length > 0);
    }

    public DaysFormat Format { get; }

    public DateOnly? LastWanted { get; }

    /// <summary>Whether a person must confirm what the groups become.</summary>
    public bool NeedsConfirmation { get; }

    public DayColumn[] Columns { get; set; } = [];

    /// <summary>Wanted or not, because only the whole file shows what its columns and dates mean.</summary>
    public List<DayRow> Rows { get; } = [];

    public DayGroup[] Groups { get; }

    /// <summary>Whether each wanted date is a day off.</summary>
    public Dictionary<DateOnly, bool> Days { get; } = [];

    /// <summary>Whether the file also has ordinary weekdays and weekends, which a calendar need not list.</summary>
    public bool HasUsualDays { get; set; }

    /// <summary>From the first date to the last, wanted or not. Null if there are none.</summary>
    public DaySpan? Listed { get; private set; }

    /// <summary>The days of a table that has every day, or every working day. Null for other files.</summary>
    public DaySpan? Covered { get; set; }

    /// <summary>The end of such a table, or of a published year of holiday-cn. Other files state no end.</summary>
    public DateOnly? Through { get => field ?? Covered?.Last; set; }

    public List<FileProblem> Errors { get; } = [];

    public List<FileProblem> Warnings { get; } = [];

    /// <summary>The groups that have a wanted date.</summary>
    public DayGroup[] WantedGroups => field ??= Array.FindAll(Groups, group => group.Rows.Any(row => Wants(row.Days)));

    /// <summary>Whether a person should see what the groups become.</summary>
    public bool NeedsReview => NeedsConfirmation || WantedGroups.Any(static group =>
        group is { Meaning: DayMeaning.Undecided } or { Mark: null, Text: not "" } or { Choice: not null });

    /// <summary>Reads a file as it was saved. The path is only for messages.</summary>
    /// <exception cref="BadFileException">It is too large, or is not text.</exception>
    public static DaysFile Of(
        string path, byte[] bytes, LegacyEncoding legacy, DateOnly? firstWanted, DateOnly? lastWanted)
    {
        if (bytes.Length > MaxBytes)
            throw new BadFileException($"{path}: is too large; must have at most {MaxBytes >> 20} MiB");
        byte[] mended = [.. bytes];
        IcsComponent.MendFolds(mended);
        return new(FileText.Decode(path, Utf8.IsValid(mended) ? mended : bytes, legacy), firstWanted, lastWanted);
    }

    public IEnumerable<string> ErrorsIn(string path) =>
        Errors.OrderBy(static error => error.Line).Select(error => error.In(path));

    public IEnumerable<string> WarningsIn(string path) =>
        Warnings.Select(warning => warning.Line == WholeFile ? $"{path} {warning.Message}" : warning.In(path));

    public DateOnly[] DatesOf(IEnumerable<DayGroup> groups) =>
        [.. groups.SelectMany(static one => one.Rows).SelectMany(WantedDates).Distinct().Order()];

    public bool Wants(DaySpan days) => !(days.Last < _firstWanted || days.First > LastWanted);

    public IEnumerable<DateOnly> WantedDates(DayRow row) => row.Days.Dates.Where(date => Wants(new(date)));

    /// <summary>Returns false if the row is refused.</summary>
    public bool Add(DayRow row)
    {
        var days = row.Days;
        if (days.Count > DaySpan.MaxDays && !Wants(days))
            return true;
        if (days.Count is < 1 or > DaySpan.MaxDays)
            return Refuse(row.Line, $"{days.First:O} to {days.Last:O} is no range of 1 to {DaySpan.MaxDays} days");
        _dayCount += days.Count;
        if (_dayCount > MaxDays)
            return RefuseOnce($"has too many days; must have at most {MaxDays}");
        Rows.Add(row);
        return true;
    }

    /// <summary>Returns false once the rules of the file have been tried on too many days.</summary>
    public bool CountRuleDays(int days)
    {
        _ruleDayCount += days;
        return _ruleDayCount <= MaxRuleDays
            || RefuseOnce($"has too many rules; together they must span at most {MaxRuleDays} days");
    }

    /// <returns>Always false.</returns>
    public bool Refuse(int line, string message)
    {
        Note(Errors, new(line, message), "errors");
        return false;
    }

    public void Warn(int line, string message) => Note(Warnings, new(line, message), "warnings");

    /// <summary>Fills <see cref="Days"/> by what each group means now. This can add errors.</summary>
    public void Settle()
    {
        (DayRow Row, DayMeaning Meaning)[] rows =
        [
            .. from one in Groups where one.Meaning != DayMeaning.Skip
            from row in one.Rows orderby row.Line select (row, one.Meaning),
        ];
        if (rows.Length == 0)
            return;
        Listed = new(rows.Min(static one => one.Row.Days.First), rows.Max(static one => one.Row.Days.Last));
        foreach (var (row, meaning) in rows.Where(static one => one.Meaning != DayMeaning.Undecided))
        {
            var isOff = meaning == DayMeaning.Off;
            if (WantedDates(row).Select(date => AddDay(date, isOff)).FirstOrDefault(why => why is not null) is { } why)
                Refuse(row.Line, why);
        }

        if (Errors.Count == 0 && Listed.Value.First.Year is >= FirstUnlikelyYear and var year)
            Refuse(WholeFile, $"begins in {year}; must have Gregorian years. From a Buddhist year, subtract 543");
        if (Errors.Count == 0)
            CheckYears();
        if (Errors.Count == 0)
            CheckUnmarkedDates();
        if (Listed is { } all && !rows.Any(one => Wants(one.Row.Days)))
            Warn(WholeFile, $"has dates from {all.First:O} to {all.Last:O}, but none within --from and --through");
    }

    private static void Note(List<FileProblem> problems, FileProblem problem, string noun)
    {
        if (problems.Count < MaxProblems)
            problems.Add(problem);
        else if (problems.Count == MaxProblems)
            problems.Add(new(WholeFile, $"has more than {MaxProblems} {noun}"));
    }

    /// <summary>
    /// Whether sorted dates are most days from the first to the last, but one weekday has at most a twentieth of them.
    /// </summary>
    private static bool LookLikeWorkingDays(DateOnly[] dates) =>
        dates.Length >= MinDatesForPattern && dates.Length * 2 > new DaySpan(dates[0], dates[^1]).Count
        && Enum.GetValues<DayOfWeek>().Any(day => dates.Count(date => date.DayOfWeek == day) * 20 <= dates.Length);

    private bool RefuseOnce(string message) =>
        !Errors.Contains(new(WholeFile, message)) && Refuse(WholeFile, message);

    /// <summary>Returns whether the file needs a confirmation.</summary>
    private bool Read(string text)
    {
        if (Format == DaysFormat.HolidayCn)
        {
            YearFile.Read(text, this);
            return false;
        }

        if (Format == DaysFormat.Ics)
        {
            IcsFile.Read(text, this);
            return true;
        }

        var lines = text.Split('\n');
        if (DayTable.TryRead(lines, this))
            return true;
        var plain = Array.ConvertAll(lines, WrittenDates.Plain);
        var order = new DateOrder(plain.Select(static line => line.Split('#')[0]));
        if (DayTable.TryReadWithoutHeader(Array.ConvertAll(lines, order.Rewrite), this))
            return true;

        // Words in a list are names, but not always. A weekend is free anyway, so its words may say "working day".
        // A number beside a single date may stand for more days. Words beside the first of two dates may join them.
        DayList.Read(Array.ConvertAll(plain, order.Rewrite), this);
        return Rows.Exists(static row => row is { Cells: [not "" and var words] }
            && (row is { Mark: null, Days.IsWeekend: true } || (row.Days.Count == 1 && words.Any(char.IsDigit))))
            || Rows.GroupBy(static row => row.Line).Any(static line =>
                line.Count() > 1 && line.Any(static row => row is { Mark: null, Cells: [not ""] }));
    }

    /// <summary>Returns the error, or null.</summary>
    private string? AddDay(DateOnly date, bool isOff)
    {
        if (date.Year < WorkCalendar.FirstYear)
            return $"{date:O} must be from {WorkCalendar.FirstYear} on; --from leaves out earlier dates";
        if (date.Year > WorkCalendar.LastYear)
            return $"{date:O} must not be after {WorkCalendar.LastYear}; --through leaves out later dates";
        Days.TryAdd(date, isOff);
        return Days[date] != isOff ? $"{date:O} is listed as a day off and as a working day" : null;
    }

    /// <summary>A year without a date shows a mistyped year, or a placeholder such as 1970-01-01.</summary>
    private void CheckYears()
    {
        if (_firstWanted is not null && LastWanted is not null)
            return;
        DateOnly[] dates = [.. Days.Keys.Order()];
        foreach (var (date, next) in dates.Zip(dates.Skip(1)).Where(static two => two.Second.Year > two.First.Year + 1))
        {
            Refuse(
                WholeFile,
                $"has no dates between {date:O} and {next:O}; correct the year, or give both --from and --through");
        }
    }

    /// <summary>A list of trading days, or of all days, must not pass for a list of days off.</summary>
    private void CheckUnmarkedDates()
    {
        DateOnly[] dates = [.. Groups.Where(static group => group is { Mark: null, Choice: null, Kinds: [] })
            .SelectMany(static group => group.Rows).Where(static row => row.Days.Count == 1)
            .Select(static row => row.Days.First).Distinct().Order()];
        var quarters = Enumerable.Range(0, Math.Max(1, dates.Length - WeekdaysOfQuarter + 1))
            .Select(start => dates[start..Math.Min(start + WeekdaysOfQuarter, dates.Length)]);
        if (quarters.FirstOrDefault(LookLikeWorkingDays) is { } weekdays)
        {
            Refuse(
                WholeFile,
                $"has most weekdays from {weekdays[0]:O} to {weekdays[^1]:O} as days off. If they are trading or "
                + "working days, list them under the header trade_date. If not, write a range, or give --off \"*\"");
        }
        else if (dates.Length > MaxDaysOffInRow && dates.Length == Listed?.Count)
        {
            Refuse(
                WholeFile, "has a row for every day, but no column such as is_open. If all are off, give --off \"*\"");
        }
    }
}

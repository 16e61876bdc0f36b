using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Reads the yearly files of the project holiday-cn, which lists the public holidays of China. Other people write them,
/// so fields that xcron does not need are ignored.
/// </summary>
internal sealed class HolidayFiles
{
    public static readonly Field Field = new("holiday_cn", FieldType.Array, FieldRefusals.HolidayFiles)
    {
        Doc = "Adds the holidays and extra working days of China, and extends through to the last published year.",
        ValueType = FieldType.Object,
    };

    private static readonly ObjectReader<YearFile> FileReader =
        new ObjectReader<YearFile>("holiday_cn.") { IsLenient = true }
            .Integer(
                new("year", FieldType.Integer, FieldRefusals.WholeNumber(WorkCalendar.FirstYear, WorkCalendar.LastYear))
                {
                    IsRequired = true,
                },
                WorkCalendar.FirstYear, WorkCalendar.LastYear, static (file, year) => file.Year = year)
            .Add(new("days", FieldType.Array, FieldRefusals.Holidays) { IsRequired = true }, ReadDays);

    private static readonly ObjectReader<Day> DayReader =
        new ObjectReader<Day>("holiday_cn.days.") { IsLenient = true }
            .Add(new("date", FieldType.Text, FieldRefusals.Holiday) { IsRequired = true }, ReadDate)
            .Add(new("isOffDay", FieldType.Boolean, FieldRefusals.Flag) { IsRequired = true }, ReadIsOff);

    private readonly SortedDictionary<int, Dictionary<DateOnly, bool>> _years = [];

    /// <summary>Whether each listed date is a day off. A later year can change the December before it.</summary>
    public Dictionary<DateOnly, bool> Days =>
        _years.Values.Reverse().SelectMany(static days => days).DistinctBy(static day => day.Key).ToDictionary();

    /// <summary>The end of the last published year, or null.</summary>
    public DateOnly? Through => Published is [.., var last] ? new DateOnly(last, 12, 31) : null;

    /// <summary>
    /// Warns if there are files but none is published, or names the first gap between the published years. For example,
    /// 2024 and 2027 give a warning about 2025.
    /// </summary>
    public IEnumerable<Wording> Warnings => (_years.Count, Published) switch
    {
        (0, _) => [],
        (_, [var first, .., var last] published) => Enumerable.Range(first, last - first).Except(published).Take(1)
            .Select(static year => ChangeWarnings.YearWithoutHolidays(year)),
        (_, []) => [ChangeWarnings.NoYearPublished],
        _ => [],
    };

    /// <summary>The file of a year exists before its holidays are announced, and then has no days.</summary>
    private int[] Published => [.. from year in _years where year.Value.Count > 0 select year.Key];

    public bool Read(ref StrictJson json, FieldTable table, int field)
    {
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && json.Object(table, field))
            ReadFile(ref json);
        return json.Error is null;
    }

    private static bool ReadDays(ref StrictJson json, FieldTable table, int field, YearFile file)
    {
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && json.Object(table, field))
        {
            var day = new Day();
            if (!DayReader.ReadObject(ref json, day) || day is not { Date: { } date, IsOff: { } isOff })
                continue;
            var isNew = file.Days.TryAdd(date, isOff);
            if (!isNew && file.Days[date] != isOff)
                json.Fail(ApiError.BadRequest(FieldRefusals.HolidayTwice(date)));
        }

        return json.Error is null;
    }

    private static bool ReadDate(ref StrictJson json, FieldTable table, int field, Day day)
    {
        if (day.Date is not null)
            return json.Fail(GivenTwice(table, field));
        var isDate = CalendarJson.ReadDate(ref json, table, field, WorkCalendar.LastYear, out var date);
        day.Date = date;
        return isDate;
    }

    private static bool ReadIsOff(ref StrictJson json, FieldTable table, int field, Day day)
    {
        if (day.IsOff is not null)
            return json.Fail(GivenTwice(table, field));
        var isBoolean = json.Boolean(table, field, out var isOff);
        day.IsOff = isOff;
        return isBoolean;
    }

    /// <summary>The second value would replace the first one in silence.</summary>
    private static ApiError GivenTwice(FieldTable table, int field) =>
        ApiError.BadRequest(FieldRefusals.TwiceInDay(table.Path(field)));

    private void ReadFile(ref StrictJson json)
    {
        var file = new YearFile();
        FileReader.ReadObject(ref json, file);
        var year = file.Year;
        var days = file.Days;
        if (days.Keys.Where(date => Math.Abs(date.Year - year) > 1).ToList() is [var stray, ..])
            json.Fail(ApiError.BadRequest(FieldRefusals.StrayHoliday(stray, year)));
        if (!_years.TryAdd(year, days))
            json.Fail(ApiError.BadRequest(FieldRefusals.YearTwice(year)));
    }

    private sealed class YearFile
    {
        public int Year { get; set; }

        public Dictionary<DateOnly, bool> Days { get; } = [];
    }

    private sealed class Day
    {
        public DateOnly? Date { get; set; }

        public bool? IsOff { get; set; }
    }
}

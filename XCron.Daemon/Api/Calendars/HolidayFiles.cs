using XCron.Daemon.Tasks;

namespace XCron.Daemon.Api.Calendars;

/// <summary>
/// Reads the yearly files of the project holiday-cn, which lists the public holidays of China. Other people write them,
/// so fields that xcron does not need are ignored.
/// </summary>
internal sealed class HolidayFiles
{
    private const int Year = 0;
    private const int DaysOfYear = 1;
    private const int Date = 0;
    private const int IsOffDay = 1;

    public static readonly Field Field = new(
        "holiday_cn", FieldType.Array, "an array of yearly files of holiday-cn, each an object with year and days")
    {
        Doc = "Adds the holidays and extra working days of China, and extends through to the last published year.",
        ValueType = FieldType.Object,
    };

    private static readonly FieldTable File = new(
        "holiday_cn.",
        [
            new("year", FieldType.Integer, $"an integer, {StoredCalendar.FirstYear} to {StoredCalendar.LastYear}")
            {
                IsRequired = true,
            },
            new("days", FieldType.Array, "an array of objects with date and isOffDay") { IsRequired = true },
        ]);

    private static readonly FieldTable Day = new(
        "holiday_cn.days.",
        [
            new("date", FieldType.Text, "a date such as \"2026-10-01\"") { IsRequired = true },
            new("isOffDay", FieldType.Boolean, "true or false") { IsRequired = true },
        ]);

    private readonly SortedDictionary<int, Dictionary<DateOnly, bool>> _years = [];

    /// <summary>Whether each listed date is a day off. A later year can change the December before it.</summary>
    public Dictionary<DateOnly, bool> Days =>
        _years.Values.Reverse().SelectMany(static days => days).DistinctBy(static day => day.Key).ToDictionary();

    /// <summary>The end of the last published year, or null.</summary>
    public DateOnly? Through => Published is [.., var last] ? new DateOnly(last, 12, 31) : null;

    public IEnumerable<string> Warnings => (_years.Count, Published) switch
    {
        (0, _) => [],
        (_, [var first, .., var last] published) => Enumerable.Range(first, last - first).Except(published).Take(1)
            .Select(static year => $"holiday_cn has no days for {year}, so that year has no holidays."),
        (_, []) => ["No year in holiday_cn is published yet, so the files add no holidays."],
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

    /// <summary>Like <see cref="StrictJson.NextField"/>, but skips unknown fields and checks required ones.</summary>
    private static int NextField(ref StrictJson json, FieldTable table, ref uint seen)
    {
        while (json.NextEntry(out var name))
        {
            if (table.Find(name) is >= 0 and var field)
            {
                // The second value would replace the first one in silence.
                if (table == Day && (seen & (1u << field)) != 0)
                    json.Fail(ApiError.BadRequest($"{table.Path(field)} is given twice in one day; remove one"));
                seen |= 1u << field;
                return field;
            }

            json.SkipValue();
        }

        if (table.FirstMissing(seen) is { } missing)
            json.Fail(missing);
        return StrictJson.End;
    }

    private static void ReadDay(ref StrictJson json, Dictionary<DateOnly, bool> days)
    {
        var (date, isOff, seen) = (default(DateOnly), false, 0u);
        while (NextField(ref json, Day, ref seen) is not StrictJson.End and var field)
        {
            if (field == Date)
                CalendarJson.ReadDate(ref json, Day, Date, StoredCalendar.LastYear, out date);
            else
                json.Boolean(Day, IsOffDay, out isOff);
        }

        if (!days.TryAdd(date, isOff) && days[date] != isOff)
            json.Fail(ApiError.BadRequest($"holiday_cn has {date:O} twice in one file; must be either off or not"));
    }

    private void ReadFile(ref StrictJson json)
    {
        var (year, seen) = (0, 0u);
        Dictionary<DateOnly, bool> days = [];
        while (NextField(ref json, File, ref seen) is not StrictJson.End and var field)
        {
            if (field == Year)
            {
                json.Integer(File, Year, StoredCalendar.FirstYear, StoredCalendar.LastYear, out year);
            }
            else if (json.Array(File, DaysOfYear))
            {
                while (json.NextElement() && json.Object(File, DaysOfYear))
                    ReadDay(ref json, days);
            }
        }

        if (days.Keys.Where(date => Math.Abs(date.Year - year) > 1).ToList() is [var stray, ..])
            json.Fail(ApiError.BadRequest($"holiday_cn has {stray:O} in the file of {year}; must be near that year"));
        if (!_years.TryAdd(year, days))
            json.Fail(ApiError.BadRequest($"holiday_cn has two files of {year}; must have one for each year"));
    }
}

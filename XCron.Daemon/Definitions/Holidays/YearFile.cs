using System.Text;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Reads a yearly file of holiday-cn.</summary>
internal static class YearFile
{
    /// <summary>A real file has about 5,000.</summary>
    private const int MaxChars = 200_000;

    public static void Read(string text, DaysFile file)
    {
        var read = new CalendarJson();
        var problem = text.Length > MaxChars
            ? new(0, $"is too large for a yearly file of holiday-cn; must have at most {MaxChars} characters")
            : JsonFile.Check(text);
        if (problem is null && RefusalOf(text, read) is { } refusal)
            problem = new(LineOfRefusal(text), $"is not a yearly file of holiday-cn: {refusal}");
        if (problem is not null)
        {
            file.Refuse(problem.Line, problem.Message);
            return;
        }

        file.Through = read.Through;
        foreach (var (date, isOff) in read.ListedDays)
            file.Add(new(0, new(date), isOff ? DayMeaning.Off : DayMeaning.On, []));
        foreach (var warning in IgnoredColumns.WarningsOfYear(JsonFile.Read(text, [])))
            file.Warn(0, warning);
        if (read.Through is null)
            file.Warn(0, "has no days, because the holidays of its year are not published yet");
    }

    /// <summary>Reads a yearly file of holiday-cn as the API would. Returns the error, or null.</summary>
    private static string? RefusalOf(string year, CalendarJson read) =>
        read.Read(Encoding.UTF8.GetBytes($$"""{"name": "file", "holiday_cn": [{{year}}]}"""))?.Message;

    /// <summary>
    /// The API's error names no line. So this reads each day as a yearly file of its own, and returns the line of the
    /// first day that is refused. If the year itself is wrong, or no single day is, it returns 0.
    /// </summary>
    private static int LineOfRefusal(string text)
    {
        var root = JsonFile.Read(text, []);
        var year = JsonOf(root["year"]);
        var isYearValid = RefusalOf($$"""{"year": {{year}}, "days": []}""", new()) is null;
        if (!isYearValid || root["days"] is not FileValue.Array days)
            return 0;
        return days.Items.Find(day => RefusalOf(Alone(day), new()) is not null)?.Line ?? 0;

        string Alone(FileValue day)
        {
            var date = JsonOf((day as FileValue.Table)?["date"]);
            var isOff = (day as FileValue.Table)?["isOffDay"];
            return $$"""{"year": {{year}}, "days": [{"date": {{date}}, "isOffDay": {{JsonOf(isOff)}} }]}""";
        }

        static string JsonOf(FileValue? value) =>
            value is FileValue.Text text ? FileValue.Quote(text.Value) : (value as FileValue.Literal)?.Json ?? "null";
    }
}

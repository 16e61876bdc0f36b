using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Client.Testing;

/// <summary>
/// Finds the commonest mistakes in a cron line: a wrong number of fields, a number or a step that its field cannot
/// have, and a weekday that Quartz counts differently. It refuses nothing that a server accepts for a new task. Macros
/// and other dialects pass unchecked.
/// </summary>
internal static partial class CronRanges
{
    private static readonly (string Name, int Min, int Max)[] Fields =
    [
        ("second", 0, 59), ("minute", 0, 59), ("hour", 0, 23), ("day of month", 1, 31), ("month", 1, 12),
        ("day of week", 0, 7), ("year", 1970, 2199),
    ];

    public static string? FindFault(string schedule) => schedule.AsSpan().ContainsAny('@', '(')
        ? null
        : Zone().Replace(schedule, "").Split(';').Select(FaultOf).FirstOrDefault(static fault => fault is not null);

    private static string? FaultOf(string line)
    {
        var texts = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (texts.Length is < 5 or > 7)
            return $"format has {texts.Length} fields; must have 5, 6 or 7";
        if (texts is [_, _, _, "?", _, var weekday] && DiffersInQuartz(weekday))
            return "format has ? and a weekday by number; name the weekday, or write quartz(...) or spring(...)";
        var fields = texts.Zip(Fields[(texts.Length == 5 ? 1 : 0)..]).ToList();
        var longSteps =
            from one in fields.TakeWhile(static one => one.Second.Name != "month")
            from Match step in Step().Matches(one.First)
            let size = one.Second.Max - one.Second.Min + 1
            where int.Parse(step.Value, CultureInfo.InvariantCulture) > size
            select $"format: {one.Second.Name} field has the step {step.Value}; must be at most {size}";
        return (
            from one in fields
            from Match number in Number().Matches(one.First)
            let value = int.Parse(number.Value, CultureInfo.InvariantCulture)
            where value < one.Second.Min || value > one.Second.Max
            select $"format: {one.Second.Name} field has '{value}'; must be {one.Second.Min} to {one.Second.Max}")
            .Concat(longSteps).FirstOrDefault();
    }

    /// <summary>Quartz counts from 1, which is Sunday. So it has no 0, and 1-7 is every day in both.</summary>
    private static bool DiffersInQuartz(string weekday) =>
        weekday != "1-7" && Number().IsMatch(weekday) && Number().Matches(weekday).All(static one => one.Value != "0");

    [GeneratedRegex(@"^\s*(CRON_)?TZ=\S+", RegexOptions.IgnoreCase)]
    private static partial Regex Zone();

    /// <summary>A value or an end of a range, but not a step or the distance after an L.</summary>
    [GeneratedRegex(@"(?<=^|,|[0-9]-)[0-9]{1,9}(?![0-9])")]
    private static partial Regex Number();

    [GeneratedRegex("(?<=/)[0-9]{1,9}")]
    private static partial Regex Step();
}

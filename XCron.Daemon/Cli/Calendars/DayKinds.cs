using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>
/// What a publisher calls a day. If a day has several labels, the kind that is later in this list wins.
/// </summary>
internal enum DayKind
{
    Unknown,

    /// <summary>Only some employers close, such as the government.</summary>
    Sector,
    Regional,

    /// <summary>"Common local holiday" stands for one region as well as for all of them.</summary>
    CommonRegional,
    Public,
    Optional,
    Observance,
    Working,
}

/// <summary>Reads the labels of holiday feeds, such as "Local Observance".</summary>
internal static partial class DayKinds
{
    private const string Regional = "(local|state|regional|provincial|district|municipal|cantonal|autonomous"
        + "|(federal )?territor(y|ial))( [a-z]+){0,2} holidays?";

    public static DayKind Of(IEnumerable<string> labels) => labels.Select(Of).DefaultIfEmpty().Max();

    public static DayKind Of(string label) => Label().Match(label.Trim(' ', '.')) is { Success: true } known
        ? Array.Find(Enum.GetValues<DayKind>(), kind => known.Groups[kind.ToString()].Success)
        : DayKind.Unknown;

    /// <summary>Each group has the name of a kind.</summary>
    [GeneratedRegex(
        "^((?<Observance>(.* )?observances?|season|节气|纪念日|clock change.*|sporting event|not a public holiday)"
        + $"|(?<CommonRegional>common {Regional})|(?<Regional>{Regional})"
        + "|(?<Public>(public|bank|national|federal) holiday)|(?<Optional>(optional|restricted) holiday)"
        + "|(?<Sector>(bank/)?(public|private) sector( holiday)?|holiday for public servants"
        + "|(government|federal employees|school|de facto|bank / working) holidays?)"
        + "|(?<Working>working day on (a )?weekend))$",
        WrittenDates.AnyCase)]
    private static partial Regex Label();
}

using System.Text.RegularExpressions;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Output;

/// <summary>Reads TZ as the C library does. .NET knows only files, and silently takes UTC for all else.</summary>
internal static partial class LocalZone
{
    public const string Variable = "TZ";

    /// <summary>When summer begins and ends if a rule has a name for it, but no dates.</summary>
    private const string DefaultSummer = ",M3.2.0,M11.1.0";

    /// <summary>Returns null if the value has no meaning. The C library would take UTC then.</summary>
    /// <param name="tz">The variable, or null if it is not set.</param>
    /// <param name="time">Has the zone of the machine.</param>
    public static ZoneClock? Find(string? tz, TimeProvider time)
    {
        if (tz is null)
        {
            return new ZoneClock(seconds =>
                (int)time.LocalTimeZone.GetUtcOffset(DateTimeOffset.FromUnixTimeSeconds(seconds)).TotalSeconds);
        }

        // A file wins over a rule of the same name, such as EST5EDT.
        var value = tz.StartsWith(':') ? tz[1..] : tz;
        var zone = value.Length == 0 ? Zone.Utc
            : Path.IsPathRooted(value) ? Zone.Open(value, directory: "")
            : ZoneCatalog.FindConfigured(value);
        if (zone is not null)
            return zone.Clock;
        var rule = OutOfRange().IsMatch(value) ? null : ZoneRule.Parse(value) ?? ZoneRule.Parse(value + DefaultSummer);
        return rule is null ? null : new ZoneClock(rule.OffsetAt);
    }

    /// <summary>Minutes and seconds above 59, and days that no year has. C libraries disagree about them.</summary>
    [GeneratedRegex(@":[6-9][0-9]|,J0+\b|,J?(?:36[6-9]|3[7-9][0-9]|[4-9][0-9]{2})")]
    private static partial Regex OutOfRange();
}

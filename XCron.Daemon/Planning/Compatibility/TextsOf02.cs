using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>
/// The texts of a task that xcron 0.2 can read. Each function gets a text that is valid today, or an empty one. The
/// forms of 0.2 are listed, so a form that is added later counts as new without a change here.
/// </summary>
internal static partial class TextsOf02
{
    private const int FirstYear = 2002;
    private const int LastYear = 2285;

    private static readonly string[] DateFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK"];

    public static bool IsNewFormat(string format)
    {
        if (format.Length == 0 || TimestampOrDelay().IsMatch(format) || IsDate(format))
            return false;
        return TextsOf04.IsNewFormat(format) || ScheduleParser.HasNewSyntax(format);
    }

    /// <summary>0.2 has no built-in zones. It asks .NET, which knows only the files of this machine.</summary>
    public static bool IsNewTimezone(string timezone) =>
        timezone.Length > 0 && !TimeZoneInfo.TryFindSystemTimeZoneById(timezone, out _);

    /// <summary>0.2 sends only JSON objects.</summary>
    public static bool IsNewBody(string body) => body.AsSpan().TrimStart() is not ([] or ['{', ..]);

    private static bool IsDate(string format) =>
        DateTimeOffset.TryParseExact(
            NanosecondDigits().Replace(format, ""),
            DateFormats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var date)
        && date.Year is >= FirstYear and <= LastYear;

    [GeneratedRegex(
        @"^([1-9][0-9]{9}|\+([0-9]{1,10}d)?([0-9]{1,10}h)?([0-9]{1,10}m)?([0-9]{1,10}s)?)\z",
        RegexOptions.ExplicitCapture)]
    private static partial Regex TimestampOrDelay();

    [GeneratedRegex(@"(?<=\.[0-9]{7})[0-9]{1,2}")]
    private static partial Regex NanosecondDigits();
}

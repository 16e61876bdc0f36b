using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Contract.Times;

/// <summary>Translates a schedule in plain words, for the advice of its refusal.</summary>
internal static partial class FormatSuggestions
{
    private const int MaxChars = 64;

    private const string Length =
        @"(?<count>[1-9][0-9]{0,3}) ?(?<unit>s|secs?|seconds?|m|mins?|minutes?|h|hours?|d|days?)";

    private const RegexOptions Options = RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant;

    /// <summary>The format that the words surely mean, or null.</summary>
    public static string? Meant(string format)
    {
        if (format.Length > MaxChars)
            return null;
        var words = format.Trim().ToLowerInvariant();
        if (Delay().Match(words) is { Success: true } delay)
            return $"+{LengthOf(delay)}";
        if (Interval().Match(words) is { Success: true } interval)
            return $"@every {LengthOf(interval)}";
        if (Daily().Match(words) is { Success: true } daily)
            return $"{NumberOf(daily, "minute")} {NumberOf(daily, "hour")} * * *";
        return words switch
        {
            "now" or "@now" or "immediately" => "+0s",
            "hourly" or "daily" or "weekly" or "monthly" or "yearly" => $"@{words}",
            "@minutely" or "every minute" => "* * * * *",
            "every hour" => "@hourly",
            _ => null,
        };
    }

    private static string LengthOf(Match match) => $"{match.Groups["count"]}{match.Groups["unit"].Value[0]}";

    private static int NumberOf(Match match, string group) =>
        int.Parse(match.Groups[group].ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex($@"^(in |after |now ?\+ ?|\+){Length}\z", Options)]
    private static partial Regex Delay();

    [GeneratedRegex($@"^every {Length}\z", Options)]
    private static partial Regex Interval();

    [GeneratedRegex(@"^(@?daily|@?every day) (at )?(?<hour>[01]?[0-9]|2[0-3]):(?<minute>[0-5][0-9])\z", Options)]
    private static partial Regex Daily();
}

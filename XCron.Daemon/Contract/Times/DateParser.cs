using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Times;

/// <summary>
/// Reads a date and time as programs print it. DateTimeOffset.Parse cannot do this: it guesses the order of day and
/// month, completes missing parts from the clock, and knows no time zones.
/// </summary>
internal static partial class DateParser
{
    private const int MaxOffsetHours = 14;

    private const string Pattern = """
        ^(
          (?<year>[0-9]{4}) [-/.] (?<month>[0-9]{1,2}) [-/.] (?<day>[0-9]{1,2})       # 2030-12-24
          | (?<day>[0-9]{1,2}) \. (?<month>[0-9]{1,2}) \. (?<year>[0-9]{4})           # 24.12.2030
          | (?<either>[0-9]{1,2}) / (?<other>[0-9]{1,2}) / (?<year>[0-9]{4})          # 12/24/2030 or 24/12/2030
          | ([a-z]{3},?\s)? (?<name>[a-z]{3}) \s+ (?<day>[0-9]{1,2}) (\s (?<year>[0-9]{4}))?     # Tue Dec 24 2030
          | ([a-z]{3},?\s)? (?<day>[0-9]{1,2}) \s (?<name>[a-z]{3}) \s (?<year>[0-9]{4})         # Tue, 24 Dec 2030
        )(
          (T | ,?\s+) (?<hour>[0-9]{1,2}) : (?<minute>[0-9]{2}) (: (?<second>[0-9]{2} ([.,][0-9]{1,18})?))?
          (\s? (?<half>AM|PM))?
          (\s? (?<utc>Z|UTC|GMT))?
          (\s? (?<sign>[+-]) (?<hours>[0-9]{1,2}) (:? (?<minutes>[0-9]{2}))?)?
          (
            \s? \[ !? (?<zone>[^\]]+) \]
            | \s (?<zone>[a-z_]+ (/[a-z0-9_+-]+)+)
            | \s (?<label>[a-z]{2,5} | [+-][0-9]{2,4} | \(.*\))                       # CST or (China Standard Time)
          )?
          (\s m=[+-][0-9.]+)?                                                         # Go's monotonic clock
          (\s (?<year>[0-9]{4}))?                                                     # Java's Date
        )?\z
        """;

    /// <summary>Returns the default value if the text has none of the forms of the pattern.</summary>
    public static ParsedTime Parse(string text)
    {
        var parts = Date().Match(text).Groups;

        // The text does not match, or it has no year or two: the pattern allows one in the date and one at the end.
        if (parts["year"].Captures.Count != 1)
            return default;
        if (!parts["hour"].Success)
            return ParsedTime.Wrong(FieldRefusals.NoTimeOfDay);

        // In 12/24/2030 or 24/12/2030, the larger number is the day. 03/04/2030 is ambiguous, and is refused.
        // 03/03/2030 is not. In all other forms of a date, both numbers are 0.
        var either = Number(parts["either"]);
        var other = Number(parts["other"]);
        if (either != other && Math.Max(either, other) <= 12)
            return ParsedTime.Wrong(FieldRefusals.DayOrMonthFirst);
        var (month, day) = parts["either"].Success
            ? (Math.Min(either, other), Math.Max(either, other))
            : (MonthOf(parts), Number(parts["day"]));
        return WallMs(parts, month, day) is { } wallMs
            ? WithZone(parts, wallMs)
            : ParsedTime.Wrong(FieldRefusals.NoSuchTime);
    }

    private static int Number(Group digits) =>
        digits.Success ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture) : 0;

    private static int MonthOf(GroupCollection parts) => parts["name"] is { Success: true, Value: var name }
        ? 1 + Array.FindIndex(
            DateTimeFormatInfo.InvariantInfo.AbbreviatedMonthNames,
            month => month.Equals(name, StringComparison.OrdinalIgnoreCase))
        : Number(parts["month"]);

    /// <summary>The time as if its zone were UTC, or null if no clock shows it.</summary>
    private static decimal? WallMs(GroupCollection parts, int month, int day)
    {
        var year = Number(parts["year"]);
        var hour = Number(parts["hour"]);
        var minute = Number(parts["minute"]);
        var seconds = parts["second"] is { Success: true, Value: var second }
            ? decimal.Parse(second.Replace(',', '.'), CultureInfo.InvariantCulture)
            : 0;
        if (parts["half"] is { Success: true, Value: [var half, _] })
        {
            if (hour is < 1 or > 12)
                return null;
            hour = (hour % 12) + (half is 'P' or 'p' ? 12 : 0);
        }
        var exists = year >= 1 && month is >= 1 and <= 12 && day >= 1 && day <= DateTime.DaysInMonth(year, month)
            && hour < 24 && minute < 60 && seconds < 60;
        return exists
            ? new DateTimeOffset(year, month, day, hour, minute, 0, TimeSpan.Zero).ToUnixTimeMilliseconds()
                + (seconds * 1000)
            : null;
    }

    private static ParsedTime WithZone(GroupCollection parts, decimal wallMs)
    {
        var zone = parts["zone"].Success ? parts["zone"].Value : null;
        if (!parts["sign"].Success && !parts["utc"].Success)
        {
            if (parts["label"] is { Success: true, Value: var label })
                return ParsedTime.Wrong(FieldRefusals.AmbiguousZone(label));
            var local = ParsedTime.Of(TimeForm.LocalDate, wallMs);
            return zone is null ? local : local.InZone(zone);
        }

        var hours = Number(parts["hours"]);
        var minutes = Number(parts["minutes"]);
        if (hours > MaxOffsetHours || minutes >= 60)
            return ParsedTime.Wrong(FieldRefusals.ImpossibleOffset(MaxOffsetHours));
        var offset = new TimeSpan(hours, minutes, 0) * (parts["sign"].ValueSpan is "-" ? -1 : 1);
        var time = ParsedTime.Of(TimeForm.Date, wallMs - (long)offset.TotalMilliseconds) with { Offset = offset };

        // RFC 9557: an offset must agree with the zone, but Z says nothing about the local time.
        return parts["sign"].Success && zone is not null && time.HasOffsetOf(zone) == false
            ? ParsedTime.Wrong(FieldRefusals.OtherOffset(zone))
            : time;
    }

    [GeneratedRegex(
        Pattern,
        RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
            | RegexOptions.CultureInvariant)]
    private static partial Regex Date();
}

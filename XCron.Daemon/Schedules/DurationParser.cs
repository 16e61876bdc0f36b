using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>Reads durations: "1h30m" as Go writes them, also with days and weeks, and "PT1H30M" by ISO 8601.</summary>
internal static partial class DurationParser
{
    /// <summary>With more digits, a sum of all units could overflow.</summary>
    private const decimal MaxCount = 9_999_999_999;

    private const int MaxIntervalDigits = 12;

    /// <summary>An interval has none of the units below milliseconds.</summary>
    private const int IntervalUnits = 6;

    private const string Count = @"[0-9]{1,10}([.,][0-9]{1,9})?";

    /// <summary>From long to short, the order in which they must be written.</summary>
    private static readonly (byte[] Name, decimal Ms)[] Units =
    [
        ([.. "w"u8], 604_800_000), ([.. "d"u8], 86_400_000), ([.. "h"u8], 3_600_000), ([.. "m"u8], 60_000),
        ([.. "s"u8], 1000), ([.. "ms"u8], 1), ([.. "µs"u8], 0.001m), ([.. "ns"u8], 0.000_001m),
    ];

    private static readonly SearchValues<byte> NumberSigns = SearchValues.Create("0123456789."u8);

    /// <summary>Reads a duration with an optional sign.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out decimal milliseconds)
    {
        var unsigned = text is [(byte)'+' or (byte)'-', ..] ? text[1..] : text;
        var isRead = unsigned is [(byte)'P' or (byte)'p', ..]
            ? TryParseIso(Encoding.UTF8.GetString(unsigned), out milliseconds)
            : TryParseUnits(unsigned, isInterval: false, out milliseconds);
        if (text is [(byte)'-', ..])
            milliseconds = -milliseconds;
        return isRead;
    }

    /// <summary>Reads what follows @every or @delay. Stored schedules have their units in any order.</summary>
    public static bool TryParseInterval(ReadOnlySpan<char> text, out decimal milliseconds)
    {
        const int UsualBytes = 64;
        var ascii = text.Length <= UsualBytes ? stackalloc byte[UsualBytes] : new byte[text.Length];
        milliseconds = 0;
        return Ascii.FromUtf16(text, ascii, out var length) == OperationStatus.Done
            && TryParseUnits(ascii[..length], isInterval: true, out milliseconds);
    }

    /// <summary>Why a text that resembles a duration is ambiguous, as a text after "which". Otherwise null.</summary>
    public static Wording? WhyNot(string text)
    {
        if (MonthsOrYears().IsMatch(text))
            return FieldRefusals.MonthsOrYears;
        return ClockOnly().IsMatch(text) ? FieldRefusals.ClockOrDelay : null;
    }

    private static bool TryParseUnits(ReadOnlySpan<byte> text, bool isInterval, out decimal milliseconds)
    {
        milliseconds = 0;
        var units = isInterval ? IntervalUnits : Units.Length;
        var unit = 0;
        do
        {
            var digits = text.IndexOfAnyExcept(NumberSigns);
            if (digits < 1)
                return false;
            var number = text[..digits];
            text = text[digits..];
            var name = text.IndexOfAny(NumberSigns) is >= 0 and var next ? text[..next] : text;
            text = text[name.Length..];

            // Comparing the first letter is faster, and mostly decides.
            while (unit < units && !(name.StartsWith(Units[unit].Name[0]) && name.SequenceEqual(Units[unit].Name)))
                unit++;
            if (unit == units || !TryParseCount(number, out var count))
                return false;
            var isAllowed = isInterval ? digits <= MaxIntervalDigits : number[0] != '.' && count <= MaxCount;
            if (!isAllowed)
                return false;
            milliseconds += count * Units[unit].Ms;
            unit = isInterval ? 0 : unit + 1;
        }
        while (!text.IsEmpty);
        return true;
    }

    /// <summary>Most counts are whole, and skip the slow parser of decimals.</summary>
    private static bool TryParseCount(ReadOnlySpan<byte> number, out decimal count)
    {
        var isWhole = Utf8Parser.TryParse(number, out long whole, out var read) && read == number.Length;
        count = whole;
        return isWhole || (Utf8Parser.TryParse(number, out count, out read) && read == number.Length);
    }

    private static bool TryParseIso(string text, out decimal milliseconds)
    {
        milliseconds = 0;
        var match = Iso().Match(text);
        foreach (var (name, unitMs) in Units)
        {
            if (match.Groups[Encoding.UTF8.GetString(name)] is { Success: true, Value: var count })
                milliseconds += decimal.Parse(count.Replace(',', '.'), CultureInfo.InvariantCulture) * unitMs;
        }

        return match.Success;
    }

    /// <summary>The groups have the names of <see cref="Units"/>.</summary>
    [GeneratedRegex(
        $@"^P(?=.)((?<w>{Count})W)?((?<d>{Count})D)?(T(?=.)((?<h>{Count})H)?((?<m>{Count})M)?((?<s>{Count})S)?)?\z",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant)]
    private static partial Regex Iso();

    [GeneratedRegex("^[+-]?P[0-9]+[YM]")]
    private static partial Regex MonthsOrYears();

    /// <summary>How .NET writes a TimeSpan, and Python a timedelta.</summary>
    [GeneratedRegex(@"^[+-]?([0-9]+(\.| days?, ))?[0-9]{1,2}:[0-9]{2}(:[0-9.]+)?\z")]
    private static partial Regex ClockOnly();
}

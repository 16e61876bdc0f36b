using System.Buffers.Text;
using System.Text;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Times;

/// <summary>Reads every time in a request: Unix seconds, a date and time, or a delay from now.</summary>
internal static class TimeParser
{
    /// <summary>The allowed values, as a text after "must be".</summary>
    public static readonly Wording Expected = FieldRefusals.Time;

    private const int MaxBytes = 128;
    private const long MsPerSecond = 1000;

    /// <summary>The units in which a time of this century has 13, 16 and 19 digits.</summary>
    private static readonly (string Name, decimal PerSecond)[] SmallerUnits =
        [("milliseconds", 1e3m), ("microseconds", 1e6m), ("nanoseconds", 1e9m)];

    /// <summary>Does not check the range. Allocates nothing for Unix seconds and for delays such as "+30m".</summary>
    public static ParsedTime Parse(ReadOnlySpan<byte> text, long nowMs)
    {
        text = text[Ascii.Trim(text)];
        if (text.Length is 0 or > MaxBytes)
            return default;
        if (char.IsAsciiDigit((char)text[0]) && char.IsAsciiDigit((char)text[^1]))
        {
            // Decimal numbers are slow. Most times have whole seconds, or the three decimals that xcron writes.
            if (Utf8Parser.TryParse(text, out long whole, out var consumed) && whole < UnixTime.LastDueMs / MsPerSecond
                && MillisecondsOf(text[consumed..]) is { } milliseconds)
                return ParsedTime.Of(TimeForm.Unix, (whole * MsPerSecond) + milliseconds);
            if (Utf8Parser.TryParse(text, out decimal seconds, out consumed) && consumed == text.Length)
                return OfUnix(seconds);
        }

        if (DurationParser.TryParse(text, out var delayMs))
            return ParsedTime.Of(TimeForm.Delay, nowMs + delayMs);
        var written = Encoding.UTF8.GetString(text);
        return DurationParser.WhyNot(written) is { } problem ? ParsedTime.Wrong(problem) : DateParser.Parse(written);
    }

    /// <summary>Reads a time from 1970 to <see cref="UnixTime.LastMs"/>. Returns the error, or null.</summary>
    /// <param name="path">The name of the field in messages.</param>
    /// <param name="text">The value in UTF-8.</param>
    /// <param name="nowMs">The time from which a delay counts.</param>
    /// <param name="timezone">The zone of a date and time without an offset, or null if there is none.</param>
    /// <param name="unixMs">The time, rounded down.</param>
    public static ApiError? Read(string path, ReadOnlySpan<byte> text, long nowMs, string? timezone, out long unixMs)
    {
        var time = Parse(text, nowMs).InZone(timezone);
        unixMs = time.UnixMs;
        if (time.Form != TimeForm.None && unixMs is < 0 or > UnixTime.LastMs)
            time = ParsedTime.Wrong(FieldRefusals.TimeOutOfRange);
        return time.Form == TimeForm.None ? time.Refusal(path, Shown.Text(text), Expected, ApiCode.BadRequest) : null;
    }

    /// <summary>0 for no text, 250 for ".250", and null for any other form.</summary>
    private static int? MillisecondsOf(ReadOnlySpan<byte> fraction) => fraction switch
    {
        [] => 0,
        [(byte)'.', _, _, _] when !fraction[1..].ContainsAnyExceptInRange((byte)'0', (byte)'9') =>
            (100 * (fraction[1] - '0')) + (10 * (fraction[2] - '0')) + (fraction[3] - '0'),
        _ => null,
    };

    /// <summary>
    /// Reads Unix seconds. A number that is too large may be in a smaller unit, such as the milliseconds 1800000000000.
    /// Its error then names that unit, and the seconds to send instead.
    /// </summary>
    private static ParsedTime OfUnix(decimal seconds)
    {
        const decimal MinWithTenDigits = 1e9m;
        if (seconds <= UnixTime.LastDueMs / MsPerSecond)
            return ParsedTime.Of(TimeForm.Unix, seconds * MsPerSecond);
        foreach (var (name, perSecond) in SmallerUnits)
        {
            if (seconds / perSecond is >= MinWithTenDigits and < 10 * MinWithTenDigits)
            {
                var meant = UnixTime.Format((long)(seconds * MsPerSecond / perSecond));
                return ParsedTime.Wrong(FieldRefusals.NotSeconds(name, meant));
            }
        }

        return default;
    }
}

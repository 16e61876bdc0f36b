using System.Buffers;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>The format of a one-time task: any form of <see cref="TimeParser"/> that is not in the past.</summary>
internal static class OneShotTime
{
    /// <summary>How far a time can be in the past. The task then runs immediately.</summary>
    private const long PastToleranceSeconds = 5;

    private const int TimestampDigits = 10;
    private const long MsPerSecond = 1000;

    /// <summary>A smaller number is more likely a delay than a timestamp.</summary>
    private const long FirstTimestampMs = 1_000_000_000_000;

    private static readonly SearchValues<byte> NumberBytes = SearchValues.Create("0123456789.eE+"u8);

    /// <summary>Whether the format is a number that can only be meant as a timestamp, also in a wrong unit.</summary>
    public static bool IsTimestamp(ReadOnlySpan<byte> format) =>
        format is [>= (byte)'1' and <= (byte)'9', ..] && !format.ContainsAnyExcept(NumberBytes)
        && (format.Length >= TimestampDigits || format.ContainsAny("eE"u8));

    /// <summary>
    /// Writes a timestamp that has a point or an exponent as xcron does, so 1.8E9 becomes 1800000000. Returns null for
    /// any other format.
    /// </summary>
    public static byte[]? Rewritten(ReadOnlySpan<byte> format) =>
        format.ContainsAny(".eE"u8) && Parse(format) is { Form: TimeForm.Unix, UnixMs: >= FirstTimestampMs } time
            ? Encoding.UTF8.GetBytes(UnixTime.Format(DueMs(time)))
            : null;

    /// <summary>Whether the format is a date and time that needs the time zone of the task.</summary>
    public static bool IsLocal(ReadOnlySpan<byte> format) => Parse(format).Form == TimeForm.LocalDate;

    public static bool IsDelay(ReadOnlySpan<byte> format) => Parse(format).Form == TimeForm.Delay;

    /// <summary>Whether the format has the offset that the zone has at that time.</summary>
    public static bool HasOffsetOf(ReadOnlySpan<byte> format, string timezone) =>
        Parse(format).HasOffsetOf(timezone) == true;

    /// <summary>The time that a format stands for, also if it has passed. A delay counts from nowMs.</summary>
    /// <param name="timezone">Empty for none.</param>
    public static long DueMs(ReadOnlySpan<byte> format, string timezone, long nowMs) =>
        DueMs(TimeParser.Parse(format, nowMs).InZone(timezone.Length == 0 ? null : timezone));

    /// <summary>Reads a format. Returns the error, or null.</summary>
    /// <param name="timezone">Empty for none.</param>
    /// <param name="retention">
    /// With if_past = run, how far the time may be in the past; otherwise null. It is completed_retention: a task that
    /// ran earlier may have been removed, so a repeated create would not find it, and would run it a second time.
    /// </param>
    public static ApiError? Read(
        ReadOnlySpan<byte> format, ReadOnlySpan<byte> timezone, long nowMs, out long dueMs, TimeSpan? retention = null)
    {
        var time = TimeParser.Parse(format, nowMs).InZone(timezone.IsEmpty ? null : Encoding.UTF8.GetString(timezone));
        dueMs = DueMs(time);
        if (time.Form == TimeForm.None
            || (time.Form == TimeForm.Unix && dueMs is < FirstTimestampMs or > UnixTime.LastMs))
        {
            return time.Refusal(
                TaskFields.Format.Path, Shown.Text(format), ScheduleRefusals.OneTime, ApiCode.BadTimestamp);
        }

        if (dueMs > UnixTime.LastMs)
        {
            return ParsedTime.Wrong(ScheduleRefusals.TooFarAway)
                .Refusal(TaskFields.Format.Path, Shown.Text(format), ScheduleRefusals.OneTime, ApiCode.BadTimestamp);
        }

        // Most timestamps have no fraction, so compare them with the current time in whole seconds.
        var pastSeconds = (nowMs / MsPerSecond) - (dueMs / MsPerSecond);
        var isWithinRetention = retention is { } limit && nowMs - dueMs < limit.TotalMilliseconds;
        if (pastSeconds <= PastToleranceSeconds || isWithinRetention)
            return null;
        var rule = retention is { } kept
            ? ScheduleRefusals.WithinRetention((long)kept.TotalSeconds)
            : ScheduleRefusals.NotInThePast(PastToleranceSeconds);
        return new ApiError(
            ApiCode.PastTimestamp,
            ScheduleRefusals.Past(Encoding.UTF8.GetString(format), pastSeconds, rule, nowMs / MsPerSecond))
        {
            MayBeRepeatedCreate = true,
        };
    }

    private static ParsedTime Parse(ReadOnlySpan<byte> format) => TimeParser.Parse(format, nowMs: 0);

    /// <summary>Rounds up, so that the run is not early.</summary>
    private static long DueMs(ParsedTime time) => time.UnixMs + (time.IsRounded ? 1 : 0);
}

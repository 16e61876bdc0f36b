namespace XCron.Daemon.Text.Errors;

/// <summary>Durations as people read them.</summary>
internal static class Lengths
{
    private static readonly (long Seconds, string English, string Chinese)[] Units =
    [
        (31_536_000, "year", "年"), (86_400, "day", "天"), (3600, "hour", "小时"), (60, "minute", "分钟"),
    ];

    /// <summary>Such as "30 days", rounded down. 36 hours stay "36 hours", because "1 day" is too coarse.</summary>
    public static Wording Of(decimal seconds)
    {
        var unit = Array.Find(Units, unit => seconds == unit.Seconds || seconds >= 2 * unit.Seconds);
        var (count, english, chinese) = unit.Seconds == 0
            ? (seconds, "second", "秒")
            : (decimal.Floor(seconds / unit.Seconds), unit.English, unit.Chinese);
        return new("{0} {1}", "{0} {2}", count, count == 1 ? english : $"{english}s", chinese);
    }
}

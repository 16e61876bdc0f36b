using System.Globalization;
using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>"@every 1h30m": whole intervals from the start of the task, whatever the local time is.</summary>
internal sealed class IntervalSchedule(long startUnixMs, long intervalMs) : ISchedule
{
    public const long ShortestMs = 1000;

    /// <summary>A hundred years of 365 days.</summary>
    public const long LongestMs = 100L * 365 * 86_400_000;

    public long IntervalMs => intervalMs;

    public long NextAfter(long afterUnixMs)
    {
        if (afterUnixMs < startUnixMs)
            return startUnixMs + intervalMs;
        if (afterUnixMs > long.MaxValue - intervalMs)
            return 0;
        return afterUnixMs - (afterUnixMs - startUnixMs) % intervalMs + intervalMs;
    }

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs)
    {
        if (atUnixMs < startUnixMs + intervalMs)
            return 0;
        var latest = atUnixMs - (atUnixMs - startUnixMs) % intervalMs;
        return latest > notBeforeUnixMs ? latest : 0;
    }

    public long Count(long afterUnixMs, long upToUnixMs) => Math.Max(0, CountUpTo(upToUnixMs) - CountUpTo(afterUnixMs));

    /// <summary>Returns a schedule with the same phase that is also due before the start.</summary>
    public IntervalSchedule Backdate() => new((startUnixMs % intervalMs) - intervalMs, intervalMs);

    public string Describe(Language language) =>
        language == Language.Chinese ? $"{Every(language)}，从任务开始时算起" : $"{Every(language)} from the task's start.";

    /// <summary>Describes the schedule of a task with a start_at, which is the start of this schedule.</summary>
    /// <param name="zone">The zone in which to show the time.</param>
    /// <param name="createdUnixMs">When the task was created. It has no runs before that.</param>
    public string DescribeFromStart(Language language, Zone zone, long createdUnixMs)
    {
        var first = zone.ToLocal(NextAfter(createdUnixMs));
        var time = first.ToString(
            first.Second == 0 ? "yyyy-MM-dd HH:mm" : "yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        var isOneLater = createdUnixMs < startUnixMs + intervalMs;
        return language == Language.Chinese
            ? $"{Every(language)}，首次执行于 {time}{(isOneLater ? "（开始时间之后一个间隔）" : "")}"
            : $"{Every(language)}. The first run is at {time}{(isOneLater ? ", one interval after the start" : "")}.";
    }

    /// <summary>Returns a duration in words, such as "1 hour and 30 minutes".</summary>
    public static string InWords(long durationMs, Language language)
    {
        // Less than two days is said in hours. "Every day" would promise the same time of day, which an interval of 24
        // hours does not keep when summer time begins.
        const long DayMs = 86_400_000;
        var weeks = durationMs % (7 * DayMs) == 0 ? durationMs / (7 * DayMs) : 0;
        var days = durationMs >= 2 * DayMs ? durationMs / DayMs : 0;
        (long Count, string English, string Chinese)[] units =
        [
            (weeks, "week", "周"),
            (days - 7 * weeks, "day", "天"),
            ((durationMs - days * DayMs) / 3_600_000, "hour", "小时"),
            (durationMs / 60_000 % 60, "minute", "分钟"),
            (durationMs / 1000 % 60, "second", "秒"),
            (durationMs % 1000, "millisecond", "毫秒"),
        ];
        var given = units.Where(static unit => unit.Count > 0);
        return language == Language.Chinese
            ? string.Join(' ', given.Select(static unit => $"{unit.Count} {unit.Chinese}"))
            : EnglishWords.Join(given.Select(static unit => EnglishWords.Counted(unit.Count, unit.English)));
    }

    private string Every(Language language) => InWords(intervalMs, language) switch
    {
        var words when language == Language.Chinese => $"每 {words}",
        var words and ("1 week" or "1 hour" or "1 minute" or "1 second") => $"Every {words[2..]}",
        var words => $"Every {words}",
    };

    private long CountUpTo(long atUnixMs) => Math.Max(0, (atUnixMs - startUnixMs) / intervalMs);
}

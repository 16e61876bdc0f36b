using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// "@delay 10s": the next run is due this long after the previous one has ended. These are the due times if runs took
/// no time, which is right for the first one and an estimate for the others.
/// </summary>
internal sealed class DelaySchedule(long startUnixMs, long delayMs) : ISchedule
{
    private readonly IntervalSchedule _times = new(startUnixMs, delayMs);

    public long DelayMs => delayMs;

    public long NextAfter(long afterUnixMs) => _times.NextAfter(afterUnixMs);

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs) =>
        _times.LatestAtOrBefore(atUnixMs, notBeforeUnixMs);

    public long Count(long afterUnixMs, long upToUnixMs) => _times.Count(afterUnixMs, upToUnixMs);

    public string Describe(Language language) => language == Language.Chinese
        ? $"上一次执行结束 {IntervalSchedule.InWords(delayMs, language)}之后"
        : $"{IntervalSchedule.InWords(delayMs, language)} after the previous run has ended.";
}

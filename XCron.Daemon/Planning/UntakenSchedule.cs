using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text;

namespace XCron.Daemon.Planning;

/// <summary>
/// A schedule without the <see cref="TakenTimes"/> of its task. These are the times that another task had already run
/// when a restore replaced it by this task. Like any schedule, it returns 0 if there is no such time.
/// </summary>
internal sealed class UntakenSchedule(ISchedule inner, TakenTimes taken) : IDerivedSchedule
{
    public ISchedule Source => inner;

    public long NextAfter(long afterUnixMs)
    {
        var nextMs = inner.NextAfter(afterUnixMs);
        while (taken.Find(nextMs) is { } range)
            nextMs = inner.NextAfter(range.LastMs);
        return nextMs;
    }

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs)
    {
        var latestMs = inner.LatestAtOrBefore(atUnixMs, notBeforeUnixMs);
        while (taken.Find(latestMs) is { FirstMs: var firstMs })
            latestMs = firstMs - 1 <= notBeforeUnixMs ? 0 : inner.LatestAtOrBefore(firstMs - 1, notBeforeUnixMs);
        return latestMs;
    }

    public long Count(long afterUnixMs, long upToUnixMs)
    {
        var allCount = inner.Count(afterUnixMs, upToUnixMs);
        var takenCount = taken.Ranges
            .Where(range => range.LastMs > afterUnixMs && range.FirstMs <= upToUnixMs)
            .Sum(range => inner.Count(Math.Max(afterUnixMs, range.FirstMs - 1), Math.Min(upToUnixMs, range.LastMs)));
        return allCount - takenCount;
    }

    public string Describe(Language language) => inner.Describe(language);
}

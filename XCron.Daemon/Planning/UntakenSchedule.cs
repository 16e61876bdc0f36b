using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text;

namespace XCron.Daemon.Planning;

/// <summary>A schedule without the <see cref="TakenTimes"/> of its task.</summary>
internal sealed class UntakenSchedule(ISchedule inner, TakenTimes taken) : ISchedule
{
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

    public long Count(long afterUnixMs, long upToUnixMs) => inner.Count(afterUnixMs, upToUnixMs) - taken.Ranges
        .Where(range => range.LastMs > afterUnixMs && range.FirstMs <= upToUnixMs)
        .Sum(range => inner.Count(Math.Max(afterUnixMs, range.FirstMs - 1), Math.Min(upToUnixMs, range.LastMs)));

    public string Describe(Language language) => inner.Describe(language);
}

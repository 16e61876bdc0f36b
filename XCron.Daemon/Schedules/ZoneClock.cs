using System.Collections.Concurrent;

namespace XCron.Daemon.Schedules;

/// <summary>
/// One version of a time zone's rules, as a sequence of segments that each have one offset. It searches for the changes
/// of the offset once, in blocks of about a year, and caches them. Thread-safe.
/// </summary>
/// <param name="offsetAt">Returns how many seconds local time is ahead of UTC at a time in Unix seconds.</param>
internal sealed class ZoneClock(Func<long, int> offsetAt)
{
    /// <summary>Larger than any offset from UTC that a zone has ever had.</summary>
    public const int LargestOffset = 16 * 3600;

    private const int BlockBits = 25;
    private const int SecondsPerProbe = 86_400;

    // Bounded, because a block covers 388 days and the range of DateTime is limited.
    private readonly ConcurrentDictionary<int, ZoneSegment[]> _blocks = new();

    /// <summary>Returns whether a zone can be so many seconds ahead of UTC.</summary>
    public static bool IsOffset(int seconds) => seconds is > -LargestOffset and < LargestOffset;

    /// <summary>Returns the segment at the given time, or the part of the segment that is in the same block.</summary>
    /// <param name="unixSeconds">A time in the years 1 to 9998.</param>
    public ZoneSegment At(long unixSeconds)
    {
        var number = (int)(unixSeconds >> BlockBits);
        if (!_blocks.TryGetValue(number, out var segments))
            segments = _blocks.GetOrAdd(number, SegmentsOf(number));

        var last = segments.Length - 1;
        while (segments[last].Start > unixSeconds)
            last--;
        return segments[last];
    }

    /// <summary>
    /// Returns when the local clock first shows the given time, or a later time if the clock skips it.
    /// </summary>
    public long FirstReached(long wallSeconds)
    {
        var segment = At(wallSeconds - LargestOffset);
        while (wallSeconds >= segment.WallEnd)
            segment = At(segment.End);
        return Math.Max(wallSeconds - segment.Offset, segment.Start);
    }

    /// <summary>Returns the latest local time that the clock has shown until the given time (inclusive).</summary>
    public long LatestShown(long unixSeconds)
    {
        var segment = At(unixSeconds);
        var latest = unixSeconds + segment.Offset;

        // If the clock was set back recently, an earlier segment has shown a later time. No change is larger than
        // twice the largest offset, so older segments cannot have.
        while (segment.Start > unixSeconds - 2 * LargestOffset)
        {
            segment = At(segment.Start - 1);
            latest = Math.Max(latest, segment.WallEnd - 1);
        }

        return latest;
    }

    /// <summary>Probes the offset once a day, and finds the exact second of each change by bisection.</summary>
    private ZoneSegment[] SegmentsOf(int block)
    {
        List<ZoneSegment> segments = [];
        var start = (long)block << BlockBits;
        var end = start + (1L << BlockBits);
        var offset = offsetAt(start);
        for (var probed = start; probed < end;)
        {
            var probe = Math.Min(probed + SecondsPerProbe, end - 1);
            if (offsetAt(probe) != offset)
            {
                var change = FindChange(probed, probe, offset);
                segments.Add(new ZoneSegment(start, change, offset));
                start = change;
                probe = change;
                offset = offsetAt(change);
            }

            probed = probe == end - 1 ? end : probe;
        }

        segments.Add(new ZoneSegment(start, end, offset));
        return [.. segments];
    }

    /// <summary>Returns the first second after <paramref name="before"/> with a different offset.</summary>
    private long FindChange(long before, long after, int offset)
    {
        while (after - before > 1)
        {
            var middle = before + (after - before) / 2;
            if (offsetAt(middle) == offset)
                before = middle;
            else
                after = middle;
        }

        return after;
    }
}

/// <summary>A period with one offset from UTC.</summary>
/// <param name="Start">Its first second, in Unix seconds.</param>
/// <param name="End">The second after its last one. The next segment may have the same offset.</param>
/// <param name="Offset">How many seconds local time is ahead of UTC.</param>
internal readonly record struct ZoneSegment(long Start, long End, int Offset)
{
    /// <summary>The local time when the segment begins.</summary>
    public long WallStart => Start + Offset;

    /// <summary>The local time at the end of the segment, if the offset did not change there.</summary>
    public long WallEnd => End + Offset;
}

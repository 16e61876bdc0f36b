using System.Diagnostics;
using System.Numerics;
using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Crontab lines in a time zone. The rules of cron(8) for daylight saving time apply to every change of a zone's
/// offset. A line that follows the clock is due whenever the clock shows one of its times. Any other line is due once
/// for each of its times: when the clock shows that time for the first time, or a later time if the clock skips it.
/// A moment at which several lines are due is one due time. For example, if the clock goes back from 03:00 to 02:00,
/// "30 * * * *" follows the clock and is due at 02:30 twice, but "30 2 * * *" is due only at the first 02:30.
/// </summary>
/// <remarks>
/// Times are in seconds unless their name ends in Ms. <c>moment</c> is a Unix time. <c>wall</c> is a local time as the
/// clock shows it: the Unix time plus the zone's offset. A segment is a period with one offset.
/// </remarks>
internal sealed class CrontabSchedule(CrontabUnion times, Zone zone) : ISchedule
{
    private const long None = CrontabCalendar.None;

    // The third day of 1970, so that the local time is never before 1970 in any time zone.
    private const long Earliest = 2 * 86_400;

    // The first day of the year 9000, so that a date 400 years later is still valid.
    private const long Latest = 221_845_392_000;

    // The first day of 2100, when every zone follows the last rules that it has.
    private const long LastRules = 4_102_444_800;

    // Four centuries and a week. After that, both the calendar and the last rules of a time zone repeat.
    private const long Horizon = (146_097 + 7) * 86_400L;

    public IReadOnlyList<CrontabFields> Lines => times.Lines;

    /// <summary>False if it is due in every hour of every day, like "*/5 * * * *".</summary>
    public bool DependsOnZone => !Lines.All(static line => line.HasEveryHour);

    public long NextAfter(long afterUnixMs)
    {
        var after = Math.Max(Earliest, ToSeconds(afterUnixMs));
        if (after >= Latest)
            return 0;

        var clock = zone.Clock;
        var next = None;
        foreach (var line in times.Calendars)
        {
            next = CrontabUnion.Earlier(
                next, line.Fields.FollowsClock ? NextOnClock(line, clock, after) : NextOnce(line, clock, after));
        }

        if (next == None)
            return 0;

        var nextUnixMs = next * 1000;
        if (nextUnixMs <= afterUnixMs)
            throw new UnreachableException($"The occurrence after {afterUnixMs} came out as {nextUnixMs}.");
        return nextUnixMs;
    }

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs)
    {
        var at = Math.Min(Latest, ToSeconds(atUnixMs));
        var notBefore = Math.Max(Earliest, ToSeconds(notBeforeUnixMs));
        if (at <= notBefore)
            return 0;

        var clock = zone.Clock;
        var latest = None;
        foreach (var line in times.Calendars)
        {
            latest = Math.Max(
                latest,
                line.Fields.FollowsClock ? LatestOnClock(line, clock, at, notBefore) : LatestOnce(line, clock, at));
        }

        return latest == None || latest <= notBefore ? 0 : latest * 1000;
    }

    public long Count(long afterUnixMs, long upToUnixMs)
    {
        var moment = Math.Max(Earliest, ToSeconds(afterUnixMs)) + 1;
        var last = Math.Min(Latest, ToSeconds(upToUnixMs));
        var clock = zone.Clock;

        // These are sets of lines, with one bit for each line.
        var all = times.All;
        var onClock = times.OnClock;
        var dueOnce = all & ~onClock;

        var shown = clock.LatestShown(moment - 1);
        var count = 0L;

        // Each pass counts one segment. first, end and unseen are local times, and shown is the latest local time that
        // the clock has shown before the segment.
        while (moment <= last)
        {
            var segment = clock.At(moment);
            var first = moment + segment.Offset;
            var end = Math.Min(segment.End, last + 1) + segment.Offset;

            // If the clock has jumped from 02:00 to 03:00, the times in that gap are due once together, at 03:00. That
            // adds a due time unless 03:00 is due anyway.
            if (times.Count(dueOnce, shown + 1, first) > 0 && times.Count(all, first, first + 1) == 0)
                count++;

            // If the clock was set back, it repeats the times before unseen. They count again only for lines that
            // follow the clock.
            var unseen = Math.Clamp(shown + 1, first, end);
            count += times.Count(onClock, first, unseen) + times.Count(all, unseen, end);
            shown = Math.Max(shown, end - 1);
            moment = segment.End;
        }

        return count;
    }

    public string Describe(Language language)
    {
        var words = times.Describe(language);
        if (!Lines.Any(CouldBeMistaken))
            return words;
        return language == Language.Chinese
            ? $"{words}；夏令时切换时，每个时刻仍只执行一次"
            : $"{words} When the clocks change, each of these times still runs once.";
    }

    /// <summary>
    /// Whether the line reads like one that follows the clock, but runs differently in this zone. For example,
    /// "0,30 0-23 * * *" reads like "*/30 * * * *", but does not run again in a repeated hour.
    /// </summary>
    private bool CouldBeMistaken(CrontabFields line)
    {
        if (line.FollowsClock || BitOperations.PopCount(line.Hours) * BitOperations.PopCount(line.Minutes) == 1)
            return false;
        var clock = zone.Clock;
        for (var before = clock.At(LastRules); before.End < LastRules + (366 * 86_400); before = clock.At(before.End))
        {
            var offset = clock.At(before.End).Offset;
            var changedHour = (int)((before.End + Math.Min(offset, before.Offset)) / 3600 % 24);
            if (offset != before.Offset && (line.Hours >> changedHour & 1) != 0)
                return true;
        }

        return false;
    }

    private static long ToSeconds(long unixMs) => Math.DivRem(unixMs, 1000, out var ms) - (ms < 0 ? 1 : 0);

    private static long NextOnce(CrontabCalendar line, ZoneClock clock, long after)
    {
        var wall = line.AtOrAfter(clock.LatestShown(after) + 1);
        return wall == None ? None : clock.FirstReached(wall);
    }

    private static long LatestOnce(CrontabCalendar line, ZoneClock clock, long at)
    {
        var wall = line.AtOrBefore(clock.LatestShown(at));
        return wall == None ? None : clock.FirstReached(wall);
    }

    private static long NextOnClock(CrontabCalendar line, ZoneClock clock, long after)
    {
        var moment = after + 1;
        while (moment <= after + Horizon)
        {
            var segment = clock.At(moment);
            var from = moment + segment.Offset;
            var wall = line.AtOrAfter(from);
            if (wall == None)
                return None;
            if (wall < segment.WallEnd)
                return wall - segment.Offset;

            // The next match is beyond this segment, so go on with the next one. If no change of the offset can set the
            // clock back to before from, no match can come earlier than wall. The search then jumps to the earliest
            // moment at which any clock can show wall.
            moment = segment.End;
            if (moment - ZoneClock.LargestOffset >= from)
                moment = Math.Max(moment, wall - ZoneClock.LargestOffset);
        }

        return None;
    }

    private static long LatestOnClock(CrontabCalendar line, ZoneClock clock, long at, long notBefore)
    {
        var moment = at;
        while (moment > notBefore)
        {
            var segment = clock.At(moment);
            var upTo = moment + segment.Offset;
            var wall = line.AtOrBefore(upTo);
            if (wall == None)
                return None;
            if (wall >= segment.WallStart)
                return wall - segment.Offset;

            // As above, but backwards: there is no match between that local time and here.
            moment = segment.Start - 1;
            if (moment + ZoneClock.LargestOffset <= upTo)
                moment = Math.Min(moment, wall + ZoneClock.LargestOffset);
        }

        return None;
    }
}

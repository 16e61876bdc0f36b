using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The due times of a task with a calendar, after skipping and moving. When the calendar changes, a run can get another
/// time. So a task remembers the mark of its last due time: a number that names the run whatever the calendar is. For
/// example, Monday is a day off, and the run of a weekly task moves to Tuesday. Its mark still stands for Monday. If
/// Monday later turns out to be a working day, the mark shows that the task has had this run.
/// </summary>
internal interface IWorkSchedule : IDerivedSchedule
{
    /// <summary>
    /// Returns the mark of a due time. It stands for the time before the calendar moved it, or for the last such time
    /// if several move to the same one. With working_days, it stands for the month and the position: a number in that
    /// option, such as -1 for the last working day. Marks are positive and rise with the due times. They hold only for
    /// the same expression, zone, day_off and working_days.
    /// </summary>
    long MarkOf(long dueUnixMs);

    /// <summary>Returns the first due time that a task has not used yet, which may have passed; 0 for none.</summary>
    /// <param name="mark">The mark of the last due time that was run or skipped, by the calendar of that time.</param>
    /// <param name="lastDueUnixMs">That due time. A run that now moves to the same time counts as used too.</param>
    long FirstUnused(long mark, long lastDueUnixMs);
}

/// <summary>Crontab lines on working days: the same times of day as without a calendar, on other days.</summary>
/// <remarks>A "wall" value is a time on the local clock, in seconds since 1970.</remarks>
internal sealed class WorkCrontabSchedule : IWorkSchedule
{
    private const int SecondsPerDay = 86_400;

    // More than the number of positions that a rule can have.
    private const int MarksPerMonth = 64;

    private static readonly int EpochDay = new DateOnly(1970, 1, 1).DayNumber;

    private readonly Zone _zone;
    private readonly WorkRule _rule;
    private readonly CrontabUnion _times;
    private readonly CrontabSchedule _schedule;

    public WorkCrontabSchedule(IReadOnlyList<CrontabFields> lines, Zone zone, WorkRule rule)
    {
        _zone = zone;
        _rule = rule;
        _times = new CrontabUnion(lines, rule);
        _schedule = new CrontabSchedule(_times, zone);
    }

    public ISchedule Source => _schedule;

    public long NextAfter(long afterUnixMs) => _schedule.NextAfter(afterUnixMs);

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs) =>
        _schedule.LatestAtOrBefore(atUnixMs, notBeforeUnixMs);

    public long Count(long afterUnixMs, long upToUnixMs) => _schedule.Count(afterUnixMs, upToUnixMs);

    public string Describe(Language language) => _schedule.Describe(language);

    public long MarkOf(long dueUnixMs)
    {
        const long LowestMark = 1;

        // The mark is made from the local time in the expression, which is the last match at or before the due time.
        // The two differ if the clock skips that local time: 02:30 is then due at 03:00.
        var wall = _times.AtOrBefore(_zone.Clock.LatestShown(dueUnixMs / 1000));
        return wall >= 0 ? MarkOfWall(wall) : LowestMark;
    }

    public long FirstUnused(long mark, long lastDueUnixMs)
    {
        // Walk through the local times until one has a higher mark. MarkOfWall explains the two parts of a mark. The
        // walk begins at the midnight of a day with runs that is not after the marked day.
        var markedDay = Math.DivRem(mark, SecondsPerDay, out var markedSecond);
        var startDay = _rule.Positions.Count == 0
            ? markedDay
            : new DateOnly(1970, 1, 1).AddMonths((int)(markedDay / MarksPerMonth)).DayNumber - EpochDay;
        var earlierWall = Math.Max(0, _times.AtOrBefore(startDay * SecondsPerDay));
        var wall = _times.AtOrAfter(earlierWall - earlierWall % SecondsPerDay);
        while (wall != CrontabCalendar.None)
        {
            var found = MarkOfWall(wall);
            if (found > mark)
                break;

            // This time is used. On the marked day, go on after the marked second. Skip an earlier day as a whole.
            var midnight = wall - wall % SecondsPerDay;
            var isMarkedDay = found / SecondsPerDay == markedDay;
            wall = _times.AtOrAfter(midnight + (isMarkedDay ? markedSecond + 1 : SecondsPerDay));
        }

        var dueMs = wall == CrontabCalendar.None ? 0 : NextAfter(_zone.FirstReached(wall) * 1000 - 1);
        return dueMs != 0 && dueMs == lastDueUnixMs ? NextAfter(dueMs) : dueMs;
    }

    /// <summary>
    /// A mark is day * SecondsPerDay + the second of the day. The day is the unmoved date, counted from 1970. With
    /// working_days, the day is month * MarksPerMonth + the number of positions that the month has reached.
    /// </summary>
    private long MarkOfWall(long wall)
    {
        var date = DateOnly.FromDayNumber(EpochDay + (int)Math.DivRem(wall, SecondsPerDay, out var second));
        long day = _rule.Positions.Count == 0
            ? (_rule.LastDueDayOf(date, _times.DueDaysOf) ?? date).DayNumber - EpochDay
            : ((date.Year - 1970) * 12 + date.Month - 1) * MarksPerMonth + _rule.PositionsUpTo(date);
        return day * SecondsPerDay + second;
    }
}

/// <summary>An interval without its due times on days off. No time moves, so each one is its own mark.</summary>
internal sealed class WorkIntervalSchedule(IntervalSchedule interval, Zone zone, WorkCalendar calendar) : IWorkSchedule
{
    // An interval of whole weeks can fall on days off for ever. This gets past all dates that a calendar lists.
    private const int MaxDaysOff = (WorkCalendar.MaxYears + 1) * 366;

    // The year 9000.
    private const long LatestMs = 221_845_392_000_000;

    public ISchedule Source => interval;

    public long NextAfter(long afterUnixMs)
    {
        var dueMs = interval.NextAfter(afterUnixMs);
        for (var skipped = 0; skipped < MaxDaysOff && dueMs is > 0 and < LatestMs; skipped++)
        {
            if (IsWorking(dueMs, out _, out var endMs))
                return dueMs;
            dueMs = interval.NextAfter(endMs - 1);
        }

        return 0;
    }

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs)
    {
        var dueMs = interval.LatestAtOrBefore(Math.Min(atUnixMs, LatestMs), notBeforeUnixMs);
        while (dueMs != 0 && !IsWorking(dueMs, out var startMs, out _))
            dueMs = interval.LatestAtOrBefore(startMs - 1, notBeforeUnixMs);
        return dueMs;
    }

    public long Count(long afterUnixMs, long upToUnixMs)
    {
        var count = 0L;
        for (var dueMs = interval.NextAfter(afterUnixMs); dueMs > 0 && dueMs <= Math.Min(upToUnixMs, LatestMs);)
        {
            if (IsWorking(dueMs, out _, out var endMs))
                count += interval.Count(dueMs - 1, Math.Min(upToUnixMs, endMs - 1));
            dueMs = interval.NextAfter(endMs - 1);
        }

        return count;
    }

    public string Describe(Language language) => language == Language.Chinese
        ? interval.Describe(language) + ChineseWords.OnDaysOff(DayOff.Skip)
        : $"{interval.Describe(language)} {EnglishWords.OnDaysOff(DayOff.Skip)}";

    public long MarkOf(long dueUnixMs) => dueUnixMs;

    public long FirstUnused(long mark, long lastDueUnixMs) => NextAfter(mark);

    /// <summary>Whether the time is on a working day. All times from start to before end have the same date.</summary>
    private bool IsWorking(long unixMs, out long startMs, out long endMs)
    {
        const int SecondsPerDay = 86_400;
        var segment = zone.Clock.At(unixMs / 1000);
        var wall = DateTime.UnixEpoch.AddSeconds(unixMs / 1000 + segment.Offset);
        var midnight = unixMs / 1000 - (long)wall.TimeOfDay.TotalSeconds;
        startMs = Math.Max(midnight, segment.Start) * 1000;
        endMs = Math.Min(midnight + SecondsPerDay, segment.End) * 1000;
        return calendar.IsWorkingDay(DateOnly.FromDateTime(wall));
    }
}

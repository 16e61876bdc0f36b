using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The due times of one task, and how much jitter delays each run. The delay is a fixed part of the jitter for each
/// task and due time, so every node computes the same. A run is never delayed beyond the next due time or the end of
/// the schedule, so the runs keep their order and none is lost.
/// </summary>
internal sealed class DueTimes
{
    private readonly ISchedule _schedule;
    private readonly long _taskId;
    private readonly long _jitterMs;
    private readonly long _endMs;

    /// <param name="schedule">The schedule of the task's expression, without bounds.</param>
    /// <param name="startMs">The earliest due time; 0 for no bound.</param>
    /// <param name="endMs">The latest due time; 0 for no bound.</param>
    /// <param name="jitterMs">The longest delay; 0 for none.</param>
    public DueTimes(ISchedule schedule, long taskId, long startMs, long endMs, long jitterMs)
    {
        _schedule = startMs == 0 && endMs == 0 ? schedule : new WindowedSchedule(schedule, startMs, endMs);
        _taskId = taskId;
        _jitterMs = jitterMs;
        _endMs = endMs;
    }

    /// <summary>Returns the first due time after the given time; 0 for none.</summary>
    /// <exception cref="InvalidDataException">The schedule returned a time that is not later. The task would run
    /// endlessly.</exception>
    public long NextAfter(long afterMs)
    {
        var nextMs = _schedule.NextAfter(afterMs);
        return nextMs == 0 || nextMs > afterMs
            ? nextMs
            : throw new InvalidDataException($"The schedule gave {nextMs} as its next time after {afterMs}.");
    }

    /// <summary>Returns the first due time after the given time, or 0 for none, and the delay of its run.</summary>
    public (long DueMs, long DelayMs) NextRunAfter(long afterMs)
    {
        var dueMs = NextAfter(afterMs);
        return (dueMs, DelayMs(dueMs));
    }

    /// <summary>Returns the delay of the run at a due time.</summary>
    public long DelayMs(long dueMs) =>
        dueMs == 0 || _jitterMs == 0 ? 0 : Jitter.DelayMs(_taskId, dueMs, MostDelayMs(dueMs));

    /// <summary>Returns the longest possible delay of the run at a due time.</summary>
    public long MostDelayMs(long dueMs)
    {
        if (_jitterMs == 0)
            return 0;
        var nextMs = NextAfter(dueMs);
        var mostMs = nextMs == 0 ? _jitterMs : Math.Min(_jitterMs, nextMs - dueMs - 1);
        return _endMs == 0 ? mostMs : Math.Clamp(_endMs - dueMs, 0, mostMs);
    }

    /// <summary>
    /// Returns the latest due time whose run should have started by now, with its jitter. The result is never before
    /// <paramref name="firstMs"/>, whose run the caller knows to be due.
    /// </summary>
    public long LatestBegun(long firstMs, long nowMs)
    {
        var latestMs = _schedule.LatestAtOrBefore(nowMs, firstMs);
        if (latestMs <= firstMs || latestMs + DelayMs(latestMs) <= nowMs)
            return Math.Max(firstMs, latestMs);
        return Math.Max(firstMs, _schedule.LatestAtOrBefore(latestMs - 1, firstMs));
    }

    /// <summary>Returns the latest due time up to a given time, or the first one if there is no later one.</summary>
    public long Latest(long firstMs, long untilMs) => Math.Max(firstMs, _schedule.LatestAtOrBefore(untilMs, firstMs));

    /// <summary>
    /// Returns how many due times are after <paramref name="fromMs"/> and not after <paramref name="toMs"/>.
    /// </summary>
    public long Count(long fromMs, long toMs) => _schedule.Count(fromMs, toMs);

    /// <inheritdoc cref="MissedTimes.OldestKept"/>
    public long OldestKept(long firstMs, long nowMs, int kept) =>
        MissedTimes.OldestKept(_schedule, firstMs, nowMs, kept);
}

/// <summary>Determines which missed runs are made up after a long outage.</summary>
internal static class MissedTimes
{
    /// <summary>
    /// Returns the oldest of the last <paramref name="kept"/> due times up to now, but none before the first.
    /// </summary>
    public static long OldestKept(ISchedule schedule, long firstMs, long nowMs, int kept)
    {
        // Schedules have at most one due time per second.
        if (nowMs - firstMs < kept * 1000L)
            return firstMs;
        var oldestMs = nowMs + 1;
        for (var i = 0; i < kept; i++)
        {
            var earlierMs = schedule.LatestAtOrBefore(oldestMs - 1, firstMs);
            if (earlierMs < firstMs || earlierMs >= oldestMs)
                return firstMs;
            oldestMs = earlierMs;
        }

        return oldestMs;
    }
}

/// <summary>Limits a schedule to the time from start_at to end_at, both inclusive; 0 for no bound.</summary>
internal sealed class WindowedSchedule(ISchedule inner, long startMs, long endMs) : IDerivedSchedule
{
    public ISchedule Source => inner;

    public long NextAfter(long afterUnixMs)
    {
        var nextMs = inner.NextAfter(Math.Max(afterUnixMs, startMs - 1));
        return endMs != 0 && nextMs > endMs ? 0 : nextMs;
    }

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs)
    {
        var atMs = endMs == 0 ? atUnixMs : Math.Min(atUnixMs, endMs);
        var notBeforeMs = Math.Max(notBeforeUnixMs, startMs - 1);
        return atMs <= notBeforeMs ? 0 : inner.LatestAtOrBefore(atMs, notBeforeMs);
    }

    public long Count(long afterUnixMs, long upToUnixMs) =>
        inner.Count(Math.Max(afterUnixMs, startMs - 1), endMs == 0 ? upToUnixMs : Math.Min(upToUnixMs, endMs));

    public string Describe(Language language) => inner.Describe(language);
}

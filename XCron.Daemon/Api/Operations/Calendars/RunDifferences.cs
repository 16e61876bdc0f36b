using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using Period = XCron.Daemon.Api.Operations.Calendars.ChangedDays.Period;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// Compares the future runs of one task by two versions of its calendar, day by day, for
/// <see cref="CalendarForecast"/>. In this file, a time of 0 means that there is no such time.
/// </summary>
/// <param name="before">The times by the stored calendar.</param>
/// <param name="after">The times by the new calendar.</param>
/// <param name="changedDays">The periods in which the two versions can differ.</param>
internal sealed class RunDifferences(
    UpcomingTimes before, UpcomingTimes after, Zone zone, IEnumerable<Period> changedDays)
{
    /// <summary>The runs that only one version has, by time. Each is found when it is asked for.</summary>
    public IEnumerable<RunChange> DroppedAndAdded()
    {
        // A new calendar can drop a queued time, but never adds one.
        if (before.Task.QueuedDueMs != after.Task.QueuedDueMs)
            yield return new RunChange { Before = new Moment(before.Task.QueuedDueMs), Runs = 1 };

        foreach (var day in Days())
        {
            foreach (var (dueMs, runs) in Extra(before, after, day))
                yield return new RunChange { Before = new Moment(dueMs), Runs = runs };
            foreach (var (dueMs, runs) in Extra(after, before, day))
                yield return new RunChange { After = new Moment(dueMs), Runs = runs };
        }
    }

    /// <summary>
    /// Returns the first changes. A dropped run and an added run are one change, a move, if they have the same mark. A
    /// mark names a run whatever the calendar is. For example, Monday becomes a day off, and its run moves to Tuesday.
    /// </summary>
    public List<RunChange> First(int count)
    {
        // A move is made of two differences, and other differences can lie between them. So read more than count.
        List<RunChange> changes = [.. DroppedAndAdded().Take(4 * count)];
        for (var index = 0; index < changes.Count; index++)
        {
            var one = changes[index];
            var otherIndex = changes.FindIndex(index + 1, other => IsMove(one, other) || IsMove(other, one));
            if (otherIndex < 0)
                continue;
            var other = changes[otherIndex];
            changes[index] = one with { Before = one.Before ?? other.Before, After = one.After ?? other.After };
            changes.RemoveAt(otherIndex);
        }

        return [.. changes.Take(count)];
    }

    /// <summary>Returns the first due time and the number of the runs of a day that only the own version has.</summary>
    private static IEnumerable<(long DueMs, long Runs)> Extra(UpcomingTimes own, UpcomingTimes other, Period day)
    {
        foreach (var (startMs, endMs) in PartsWithoutRuns(other, day))
        {
            var dueMs = own.NextFrom(startMs);
            if (dueMs != 0 && dueMs <= endMs)
                yield return (dueMs, own.Count(dueMs, endMs));
        }
    }

    /// <summary>
    /// Both versions have the same times of day. So a version can only lack the whole day, its beginning or its end.
    /// </summary>
    private static Period[] PartsWithoutRuns(UpcomingTimes times, Period day)
    {
        var firstMs = times.NextFrom(day.StartMs);
        if (firstMs == 0 || firstMs > day.EndMs)
            return [day];

        var beforeFirstRun = day with { EndMs = firstMs - 1 };
        if (times.LastMs == 0)
            return [beforeFirstRun];

        // LastMs ends the whole schedule. If it is on a later day, this part ends before it begins, and so is empty.
        var afterLastRun = day with { StartMs = times.LastMs + 1 };
        return [beforeFirstRun, afterLastRun];
    }

    /// <summary>
    /// The period between two times. 0 means never, so with one 0 the period begins at the other time and has no end.
    /// </summary>
    private static Period Between(long oneMs, long otherMs) => oneMs == 0 || otherMs == 0
        ? new Period(Math.Max(oneMs, otherMs), long.MaxValue)
        : new Period(Math.Min(oneMs, otherMs), Math.Max(oneMs, otherMs));

    /// <summary>The earlier of two times. If one is 0, it is the other.</summary>
    private static long Earlier(long oneMs, long otherMs) => Between(oneMs, otherMs).StartMs;

    private bool IsMove(RunChange dropped, RunChange added) =>
        dropped.Before is { } from && added.After is { } to && dropped.Runs == added.Runs
        && before.Schedule.MarkOf(from.UnixMs) == after.Schedule.MarkOf(to.UnixMs);

    /// <summary>The local days on which a version has runs, and the other may not have the same.</summary>
    private IEnumerable<Period> Days()
    {
        var dueMs = NextFrom(0);
        foreach (var (startMs, endMs) in changedDays.Concat(DifferentEnds()).OrderBy(static period => period.StartMs))
        {
            if (dueMs != 0 && dueMs < startMs)
                dueMs = NextFrom(startMs);
            while (dueMs != 0 && dueMs <= endMs)
            {
                var date = zone.DateOf(dueMs);
                var day = new Period(zone.EndOf(date.AddDays(-1)) + 1, zone.EndOf(date));
                yield return day;
                dueMs = NextFrom(Math.Max(day.EndMs, dueMs) + 1);
            }
        }
    }

    /// <summary>
    /// Outside the changed days, runs also differ where the two versions begin, resume or end differently. For example,
    /// with max_runs, a new day off adds a run at the end.
    /// </summary>
    private IEnumerable<Period> DifferentEnds()
    {
        if (before.FirstMs != after.FirstMs)
            yield return Between(before.FirstMs, after.FirstMs);
        if (before.ResumeMs != after.ResumeMs)
            yield return new Period(0, Math.Max(before.ResumeMs, after.ResumeMs));
        if (before.LastMs != after.LastMs)
            yield return Between(before.LastMs, after.LastMs);
    }

    /// <summary>Returns the first time at or after fromMs at which either version is due.</summary>
    private long NextFrom(long fromMs) => Earlier(before.NextFrom(fromMs), after.NextFrom(fromMs));
}

using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using Period = XCron.Daemon.Api.Operations.Calendars.ChangedDays.Period;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>Compares the coming runs of one task by two versions of its calendar, day by day.</summary>
/// <param name="before">By the stored calendar.</param>
/// <param name="after">By the new one.</param>
/// <param name="zone">That of the task.</param>
/// <param name="changedDays">Where the two schedules can differ.</param>
internal sealed class RunDifferences(ComingTimes before, ComingTimes after, Zone zone, IEnumerable<Period> changedDays)
{
    /// <summary>The runs that only one version has, by time. Each is found when it is asked for.</summary>
    public IEnumerable<RunChange> DroppedAndAdded()
    {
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

    /// <summary>The first changes. Dropped and added runs that have the same mark are one change: they move.</summary>
    public List<RunChange> First(int count)
    {
        // A move takes two, and other runs can be between them.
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

    /// <summary>
    /// The first due time and the number of those runs of a day that the other version lacks. Both have the same times
    /// of day, so these runs are the whole day, its beginning or its end.
    /// </summary>
    private static IEnumerable<(long DueMs, long Runs)> Extra(ComingTimes own, ComingTimes other, Period day)
    {
        var otherMs = other.NextFrom(day.StartMs);
        Period[] lacking = otherMs == 0 || otherMs > day.EndMs ? [day]
            : other.LastMs == 0 ? [day with { EndMs = otherMs - 1 }]
            : [day with { EndMs = otherMs - 1 }, day with { StartMs = other.LastMs + 1 }];
        foreach (var (startMs, endMs) in lacking)
        {
            if (own.NextFrom(startMs) is not 0 and var dueMs && dueMs <= endMs)
                yield return (dueMs, own.Count(dueMs, endMs));
        }
    }

    /// <summary>The period between two times, where 0 means never.</summary>
    private static Period Between(long oneMs, long otherMs) => oneMs == 0 || otherMs == 0
        ? new Period(Math.Max(oneMs, otherMs), long.MaxValue)
        : new Period(Math.Min(oneMs, otherMs), Math.Max(oneMs, otherMs));

    private bool IsMove(RunChange dropped, RunChange added) =>
        dropped.Before is { } from && added.After is { } to && dropped.Runs == added.Runs
        && before.Schedule.MarkOf(from.UnixMs) == after.Schedule.MarkOf(to.UnixMs);

    /// <summary>The local days on which a version has runs, and the other may not have the same.</summary>
    private IEnumerable<Period> Days()
    {
        var dueMs = NextFrom(0);
        foreach (var (startMs, endMs) in changedDays.Concat(Ends()).OrderBy(static period => period.StartMs))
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

    /// <summary>Runs also differ where the two versions begin or end differently.</summary>
    private IEnumerable<Period> Ends()
    {
        if (before.FirstMs != after.FirstMs)
            yield return Between(before.FirstMs, after.FirstMs);
        if (before.ResumeMs != after.ResumeMs)
            yield return new Period(0, Math.Max(before.ResumeMs, after.ResumeMs));
        if (before.LastMs != after.LastMs)
            yield return Between(before.LastMs, after.LastMs);
    }

    private long NextFrom(long fromMs) => Between(before.NextFrom(fromMs), after.NextFrom(fromMs)).StartMs;
}

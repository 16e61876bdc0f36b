using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>The next due times of a task as a request would leave it, for dry runs.</summary>
internal static class NextRuns
{
    private const int MaxTimes = 5;

    /// <summary>A follower has none. A task with @delay has one, because the next depends on its end.</summary>
    public static List<Moment> Of(StateAccess state, TaskRecord? task)
    {
        if (task is null)
            return [];
        var nowMs = state.NowMs;
        if (new Timetables(static _ => null, state.Tasks.Calendars, new(nowMs)).Of(task) is not { } timetable)
            return task.NextDueMs == 0 ? [] : [new Moment(task.NextDueMs)];

        var count = Math.Min(MaxTimes, RunsLeftAfter(timetable, nowMs));
        List<Moment> times = [];
        for (var dueMs = timetable.ComingAfter(nowMs); dueMs != 0 && times.Count < count;)
        {
            times.Add(new Moment(dueMs));
            dueMs = timetable.ComingAfter(dueMs);
        }

        return times;
    }

    /// <summary>What max_runs leaves for the times after now. Overdue times get one run, or one each.</summary>
    private static long RunsLeftAfter(Timetable timetable, long nowMs)
    {
        var task = timetable.First;
        var spec = task.Definition.Spec;
        if (spec.MaxRuns == 0)
            return long.MaxValue;

        var overdue = timetable.CountComing(task.NextDueMs, nowMs);
        var sendsEach = task.Ordering.SendsEveryTime || spec.Misfire == Misfire.FireAll;
        var queued = task.QueuedDueMs != 0 ? 1 : 0;
        return spec.MaxRuns - task.CountedRuns - queued - (sendsEach ? overdue : Math.Min(1, overdue));
    }
}

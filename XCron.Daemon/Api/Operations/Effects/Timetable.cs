using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>When the runs of a chain are due, before or after a change.</summary>
/// <param name="First">The first task of the chain, planned by its calendar.</param>
/// <param name="Schedule">Its expression and calendar, without start_at and end_at. Equal ones are one object.</param>
/// <param name="Due">Its due times.</param>
/// <param name="Zone">Its zone.</param>
internal sealed record Timetable(TaskRecord First, ISchedule Schedule, DueTimes Due, Zone Zone)
{
    /// <summary>The first due time after this one that the schedule has yet to use, or 0.</summary>
    public long ComingAfter(long timeMs) =>
        First.NextDueMs == 0 || First.NextDueMs > timeMs ? First.NextDueMs : Due.NextAfter(timeMs);

    /// <summary>How many of those are within these times, which are both included.</summary>
    public long CountComing(long firstMs, long lastMs) =>
        ComingAfter(firstMs - 1) is not 0 and var dueMs && dueMs <= lastMs ? 1 + Due.Count(dueMs, lastMs) : 0;
}

using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>When the runs of a chain are due, before or after a change. A single task counts as a chain.</summary>
/// <param name="First">The first task of the chain, planned by its calendar.</param>
/// <param name="Schedule">Its expression and calendar, without start_at and end_at. Equal schedules are the same
/// object.</param>
/// <param name="Due">Its due times, which also respect start_at and end_at.</param>
internal sealed record Timetable(TaskRecord First, ISchedule Schedule, DueTimes Due, Zone Zone)
{
    /// <summary>
    /// Returns the first due time after a time that the task has not used yet, or 0 if there is none.
    /// </summary>
    public long ComingAfter(long timeMs)
    {
        if (First.NextDueMs == 0)
            return 0;
        return First.NextDueMs > timeMs ? First.NextDueMs : Due.NextAfter(timeMs);
    }

    /// <summary>Counts the due times that the task has not used yet, from firstMs up to and including lastMs.</summary>
    public long CountComing(long firstMs, long lastMs)
    {
        var dueMs = ComingAfter(firstMs - 1);
        return dueMs != 0 && dueMs <= lastMs ? 1 + Due.Count(dueMs, lastMs) : 0;
    }
}

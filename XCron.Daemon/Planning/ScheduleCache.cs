using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Planning;

/// <summary>
/// A cache of parsed schedules, because many tasks share few expressions. Not thread-safe, so each loop has its own.
/// </summary>
internal sealed class ScheduleCache
{
    private const int MaxSchedules = 4096;
    private readonly Dictionary<(string Format, string Timezone), ISchedule> _schedules = [];
    private readonly Dictionary<(string, string, CalendarSpec?, long? Hash), CalendarPlanner> _planners = [];

    /// <summary>
    /// Returns the schedule, or null if this node cannot parse it. An interval counts from the task's next due time, so
    /// that an update does not shift its times.
    /// </summary>
    public ISchedule? Find(in ScheduleSpec spec, long nextDueMs)
    {
        // All schedules except intervals are the same for every task.
        if (ScheduleParser.CountsFromStart(spec.Format))
            return Parse(spec, nextDueMs);
        var key = (spec.Format, spec.Timezone);
        if (_schedules.TryGetValue(key, out var schedule))
            return schedule;
        if (_schedules.Count >= MaxSchedules)
            _schedules.Clear();

        // A missing time zone can be installed at any time, so failures are not kept.
        schedule = Parse(spec, nextDueMs);
        if (schedule is not null)
            _schedules.Add(key, schedule);
        return schedule;
    }

    /// <summary>Like <see cref="CalendarPlanner.Of"/>.</summary>
    public CalendarPlanner? FindPlanner(TaskRecord task, in ScheduleSpec spec, CalendarTable calendars)
    {
        var calendarSpec = task.Definition.Calendar;
        var key = (spec.Format, spec.Timezone, calendarSpec, calendars.Of(task)?.Hash);
        if (_planners.TryGetValue(key, out var planner))
            return planner;
        if (_planners.Count >= MaxSchedules)
            _planners.Clear();

        // The calendar can have changed since the key was made. The planner is then not cached under that key.
        // Nor is the planner of an interval, which counts from a due time of this one task.
        planner = CalendarPlanner.Of(task, calendars);
        if (planner is not null && planner.Hash == key.Hash && !ScheduleParser.CountsFromStart(spec.Format))
            _planners.Add(key, planner);
        return planner;
    }

    /// <summary>Like <see cref="Find"/>, by the task's calendar as it is now.</summary>
    public ISchedule? FindWithCalendar(TaskRecord task, CalendarTable calendars, long nextDueMs) => task.Plan is null
        ? Find(task.Definition.Spec, nextDueMs)
        : FindPlanner(task, task.Definition.Spec, calendars)?.Schedule;

    /// <summary>
    /// The due times of a periodic task by its calendar as it is now, also those before its next one. Null if this node
    /// cannot compute them.
    /// </summary>
    public DueTimes? FindDueTimes(TaskRecord task, CalendarTable calendars)
    {
        var spec = task.Definition.Spec;
        var schedule = FindWithCalendar(task, calendars, task.NextDueMs != 0 ? task.NextDueMs : task.QueuedDueMs);
        return schedule is null
            ? null
            : DuePlanner.DueTimesOf(task, spec, schedule is IntervalSchedule every ? every.Backdate() : schedule);
    }

    private static ISchedule? Parse(in ScheduleSpec spec, long startMs) =>
        (ScheduleParser.Parse(spec.Format, spec.Timezone, startMs) as ScheduleParse.Parsed)?.Schedule switch
        {
            // With @delay, the time after the next due time (startMs) depends on when that run ends. So the schedule is
            // cut off there. The end is at least 1, because 0 would mean no end.
            DelaySchedule delay => new WindowedSchedule(delay, 0, Math.Max(1, startMs)),
            var other => other,
        };
}

using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>A calendar, and the data of setCalendar.</summary>
internal sealed record CalendarResponse : ResponseWithWarnings
{
    [Description("The calendar's name.")]
    public required string Name { get; init; }

    [Description("The usual working days, such as mon.")]
    public required IEnumerable<string> Weekdays { get; init; }

    [Description("The days off, in order.")]
    public required IEnumerable<string> Off { get; init; }

    [Description("The extra working days, in order.")]
    public required IEnumerable<string> On { get; init; }

    [Description("The date after which only weekdays count; null for none.")]
    public required string? Through { get; init; }

    [Description("The number of tasks that use it, including finished ones.")]
    public required int Tasks { get; init; }

    [Description("The oldest 20 of these tasks. listTasks with calendar returns all.")]
    public required IEnumerable<CalendarUser> UsedBy { get; init; }

    [Description("Only from setCalendar, if the calendar existed: what the change does to the runs of its tasks.")]
    public CalendarEffect? Effect { get; init; }
}

/// <summary>What a change of a calendar does to the coming runs of its tasks.</summary>
internal sealed record CalendarEffect
{
    [Description("The number of tasks of which a coming run is dropped, added or moved.")]
    public required int Affected { get; init; }

    [Description("How many of them start a run at once, because its new time has passed.")]
    public int RunsNow { get; init; }

    [Description("The number of tasks that were not compared, because the time for that ran out.")]
    public int NotChecked { get; init; }

    [Description("Up to 20 of the affected tasks: those that start a run at once, and then the oldest.")]
    public required IReadOnlyList<AffectedTask> Tasks { get; init; }
}

internal sealed record AffectedTask
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("Whether the task is paused, so that it has these runs only if it is resumed.")]
    public bool Paused { get; init; }

    [Description("The scheduled time of a run that starts at once.")]
    public Moment? RunsNow { get; init; }

    [Description("The first 5 changes of its runs.")]
    public required IReadOnlyList<RunChange> Changes { get; init; }

    [Description("Whether later runs change too.")]
    public bool More { get; init; }
}

/// <summary>Runs of one day that are dropped, added or moved.</summary>
internal sealed record RunChange
{
    [Description("The scheduled time of the first run so far. Left out if the runs are added.")]
    public Moment? Before { get; init; }

    [Description("Its new scheduled time. Left out if the runs are dropped.")]
    public Moment? After { get; init; }

    [Description("How many runs of that day change in this way.")]
    public required long Runs { get; init; }
}

internal sealed record CalendarUser
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name; null if it has none.")]
    public required string? Name { get; init; }
}

/// <summary>The data of listCalendars.</summary>
internal sealed record CalendarListResponse
{
    [Description("All calendars, by name.")]
    public required IEnumerable<CalendarResponse> Calendars { get; init; }
}

internal sealed record DeleteCalendarResponse
{
    [Description("The calendar's name.")]
    public required string Name { get; init; }
}

/// <summary>A day off in a preview.</summary>
internal sealed record DayOffResponse
{
    [Description("The local date on which the expression is due.")]
    public required string Date { get; init; }

    [Description("The date to which its runs move; null if they are skipped.")]
    public required string? MovedTo { get; init; }
}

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

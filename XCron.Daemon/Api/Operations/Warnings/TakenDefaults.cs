using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>
/// What the request for a periodic task leaves to a default. A stored task does not tell a default from a choice.
/// </summary>
/// <param name="DayOff">The request has a calendar, but no day_off.</param>
/// <param name="Timezone">It names no zone, so the task gets default_timezone.</param>
internal readonly record struct TakenDefaults(bool DayOff, bool Timezone)
{
    /// <summary>For a request that has the whole task.</summary>
    public static TakenDefaults Of(in TaskDraft task) => task.IsOneShot ? default : new(
        DayOff: task.IsSet(TaskFields.Calendar) && !task.Has(TaskFields.DayOff),
        Timezone: !task.Has(TaskFields.Timezone) && !ScheduleParser.NamesTimezone(task.Text(TaskFields.Format)));

    /// <summary>An update keeps the zone. It leaves day_off open only if it changes the days of the task.</summary>
    public static TakenDefaults OfUpdate(ReadOnlyMemory<byte> body)
    {
        var task = new TaskDraft { IsUpdate = true };
        TaskJson.Read(body, ref task);
        var changesDays = task.Has(TaskFields.Format) || task.Has(TaskFields.Calendar)
            || task.IsReset(TaskFields.DayOff) || task.IsReset(TaskFields.WorkingDays);
        return new(DayOff: changesDays && !task.Has(TaskFields.DayOff), Timezone: false);
    }
}

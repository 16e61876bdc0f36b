using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds out whether a calendar has run out. Its incident stores only the last date, because a node with 0.9 ends an
/// incident that has any other detail.
/// </summary>
internal static class EndingCalendars
{
    /// <summary>The tasks of one calendar rarely have different zones, so only this many are read.</summary>
    private const int MaxTasks = 1000;

    /// <summary>No zone is further ahead of UTC.</summary>
    private const long MaxZoneAheadMs = 14 * 3_600_000;

    public static string DetailOf(DateOnly last) => last.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Whether the last date was over at this time, in the zone of any task that uses the calendar.</summary>
    public static bool HasRunOut(ITaskReader tasks, string calendar, DateOnly last, long atMs)
    {
        if (Zone.Utc.DateOf(atMs + MaxZoneAheadMs) <= last)
            return false;
        return tasks.Calendars.TasksOf(calendar).Take(MaxTasks).Select(tasks.Find).OfType<TaskRecord>()
            .Any(task => (tasks.ZoneOf(task) ?? Zone.Utc).DateOf(atMs) > last);
    }

    /// <summary>Adds what is true now to a finding about a calendar. Returns any other finding as it is.</summary>
    public static Finding Describe(Finding found, ITaskReader tasks, long nowMs)
    {
        if (found.Kind != FindingKinds.CalendarEnding || tasks.Calendars.Find(found.Name!) is not { } calendar)
            return found;
        if (calendar.LastDate is not { } last || DetailOf(last) != found.Detail)
            return found;
        return found with
        {
            Expired = HasRunOut(tasks, calendar.Name, last, nowMs), StopsTasks = calendar.Message.Weekdays == 0,
        };
    }
}

using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>Finds the calendars that tasks use, and whose dates run out soon or have run out.</summary>
internal static class CalendarFinder
{
    private const int DaysAhead = 21;

    /// <summary>The tasks of one calendar rarely have different zones, so only this many are read.</summary>
    private const int MaxTasks = 1000;

    /// <summary>No zone is further ahead of UTC.</summary>
    private const long MaxZoneAheadMs = 14 * 3_600_000;

    public static IEnumerable<Finding> Find(ProblemScope scope) =>
        from calendar in scope.Tasks.Calendars.All
        where calendar.LastDate <= scope.Zone.DateOf(scope.NowMs).AddDays(DaysAhead)
        where scope.Tasks.Calendars.CountTasks(calendar.Name) > 0
        let last = calendar.LastDate!.Value
        let endMs = FindEndMs(scope, calendar.Name, last)
        select TaskProblems.CalendarEnding.About(calendar.Name, last.ToString("O", CultureInfo.InvariantCulture)) with
        {
            Expired = endMs is not null,
            Since = Moment.OrNull(endMs ?? 0),
            StopsTasks = calendar.Message.Weekdays == 0,
        };

    /// <summary>When the last date was first over in the zone of any task of the calendar. Null if not yet.</summary>
    private static long? FindEndMs(ProblemScope scope, string calendar, DateOnly last)
    {
        var nowMs = scope.NowMs;
        if (Zone.Utc.DateOf(nowMs + MaxZoneAheadMs) <= last)
            return null;
        var endMs = scope.Find(scope.Tasks.Calendars.TasksOf(calendar).Take(MaxTasks))
            .Select(task => scope.Tasks.ZoneOf(task) ?? Zone.Utc).Distinct().Min(zone => (long?)zone.EndOf(last) + 1);
        return endMs <= nowMs ? endMs : null;
    }
}

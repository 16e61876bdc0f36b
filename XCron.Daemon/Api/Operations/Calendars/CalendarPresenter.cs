using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>Turns a calendar into a response, and warns of dates in it that have passed.</summary>
internal static class CalendarPresenter
{
    private const int MaxShownTasks = 20;

    /// <summary>
    /// For how many past days a change gets a warning. A monthly task has usually run since any older day.
    /// </summary>
    private const int RecentDays = 31;

    public static CalendarResponse Of(CalendarMessage calendar, StateAccess state)
    {
        var tasks = state.Tasks;
        var ids = Array.FindAll(tasks.Calendars.TasksOf(calendar.Name), state.Shows);
        return new CalendarResponse
        {
            Name = calendar.Name,
            Weekdays = CalendarJson.WeekdaysOf(calendar),
            Off = CalendarJson.TextsOf(calendar.Off),
            On = CalendarJson.TextsOf(calendar.On),
            Through = StoredCalendar.ThroughOf(calendar) is { } through ? CalendarJson.TextOf(through) : null,
            Tasks = ids.Length,
            UsedBy = ids.OrderBy(static id => id.Value).Take(MaxShownTasks).Select(tasks.Find).OfType<TaskRecord>()
                .Select(static task => new CalendarUser
                {
                    TaskId = task.Id.ToString(),
                    Name = ResponseValue.OrNull(task.Definition.Name),
                }),
        };
    }

    /// <summary>About a calendar that replaces another, or is new.</summary>
    public static IEnumerable<Wording> WarningsOf(StoredCalendar calendar, StoredCalendar? before, StateAccess state)
    {
        // The day of 36 hours ago has ended in every time zone: a day has 24 hours, and no zone is more than 12 hours
        // behind UTC.
        var past = DateOnly.FromDateTime(state.Time.GetUtcNow().UtcDateTime.AddHours(-36));
        if (calendar.Through <= past)
            yield return ChangeWarnings.CalendarEnded(calendar.Through);
        if (before is null || state.Tasks.Calendars.CountTasks(calendar.Name) == 0)
            yield break;

        var changed = Enumerable.Range(0, RecentDays).Select(days => past.AddDays(-days))
            .Where(date => calendar.Days.IsWorkingDay(date) != before.Days.IsWorkingDay(date));
        foreach (var date in changed.Take(1))
        {
            yield return ChangeWarnings.ChangesPastDay(date);
        }
    }
}

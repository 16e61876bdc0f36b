using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations;

/// <summary>Compares old schedules with new ones, for one request. Not thread-safe.</summary>
internal sealed class ScheduleWarnings(long nowMs)
{
    private const int Years = 4;
    private const long PeriodMs = ((Years * 365) + 1) * 86_400_000L;

    // Many tasks share few schedules, and counting is the expensive part.
    private readonly Dictionary<Key, ScheduleParse.Parsed?> _parsed = [];
    private readonly Dictionary<ISchedule, long> _counts = [];

    public IEnumerable<string> Of(
        TaskRecord task, ChainStart before, CalendarTable oldCalendars, ChainStart after, CalendarTable calendars)
    {
        if (KeyOf(before, oldCalendars) is not { } oldKey || KeyOf(after, calendars) is not { } key || key == oldKey
            || Parse(oldKey) is not { } old || Parse(key) is not { } next)
            yield break;
        if (task.IsWatched && after.Watch.WithinMs != 0 && OfRarer(task, old.Schedule, next.Schedule) is { } rarer)
            yield return rarer;

        var today = old.Zone.DateOf(nowMs);
        var (startMs, endMs) = (old.Zone.EndOf(today.AddDays(-1)), old.Zone.EndOf(today));
        if (IsToday(after.NextDueMs) && !IsToday(before.NextDueMs) && old.Schedule.Count(startMs, endMs) <= 1
            && new TaskAccount(task).Runs.Find(run => IsToday(run.ScheduledMs)) is { } earlier)
        {
            yield return $"The task has had its run for {DebtCauses.Format(earlier.ScheduledMs, old.Zone)}. With the "
                + $"new schedule it runs a second time today, for {DebtCauses.Format(after.NextDueMs, old.Zone)}. "
                + "To avoid that, set start_at to tomorrow.";
        }

        bool IsToday(long timeMs) => startMs < timeMs && timeMs <= endMs;
    }

    /// <summary>The warning if a watched task will run less than half as often, or null.</summary>
    public string? OfRarer(TaskRecord task, ISchedule before, ISchedule after)
    {
        // Rounding and daylight saving time must not make exactly half look like less.
        const double Tolerance = 0.99;
        var (old, next) = (Count(before), Count(after));
        return (2 * next) + 1 >= old * Tolerance
            ? null
            : $"After this change, {DebtWarnings.NameOf(task)} runs less than half as often. Its runs in a year fall "
                + $"from about {old / Years} to {next / Years}, and done_within reports only times that are due.";
    }

    private static Key? KeyOf(ChainStart start, CalendarTable calendars)
    {
        var terms = start.Definition.View.Terms;
        var work = start.Definition.View.Calendar;
        return terms.Type == TaskType.Periodic
            ? new Key(terms.Format, terms.Timezone, work, work is null ? null : calendars.Find(work.Value.Name))
            : null;
    }

    /// <summary>Null for @delay, whose times are not known in advance.</summary>
    private ScheduleParse.Parsed? Parse(Key key)
    {
        if (_parsed.TryGetValue(key, out var known))
            return known;
        return _parsed[key] = ScheduleParser.Parse(key.Format, key.Timezone, nowMs) switch
        {
            ScheduleParse.Parsed { Schedule: DelaySchedule } => null,
            ScheduleParse.Parsed parsed when key is { Work: { } work, Calendar: { } calendar } =>
                parsed with { Schedule = new CalendarPlanner(parsed, work, calendar).Schedule },
            ScheduleParse.Parsed { Schedule: IntervalSchedule every } parsed =>
                parsed with { Schedule = every.Backdate() },
            var other => other as ScheduleParse.Parsed,
        };
    }

    private long Count(ISchedule schedule) => _counts.TryGetValue(schedule, out var count)
        ? count
        : _counts[schedule] = schedule.Count(nowMs, nowMs + PeriodMs);

    private sealed record Key(string Format, string Timezone, CalendarTerms? Work, StoredCalendar? Calendar);
}

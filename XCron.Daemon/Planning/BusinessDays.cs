using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// For a task that runs once a day: finds the run of a day, whatever hour the task had on that day. It needs time
/// zones, so the applier does not use it. Not thread-safe.
/// </summary>
/// <remarks>
/// A task ran on Monday at 02:00, and was moved to 04:00 on Tuesday. Asked for Monday at 04:00, this class finds the
/// run of 02:00, so that Monday's work is not done again.
/// </remarks>
/// <param name="view">The view of a task that has its settled times.</param>
/// <param name="zone">The result of <see cref="ZoneOf"/>. If it is null, times are not grouped by day.</param>
internal sealed class BusinessDays(TaskRunsView view, Zone? zone)
{
    /// <summary>
    /// If this many runs in a row are on different days, the schedule is taken to run at most once a day.
    /// </summary>
    private const int ComparedRuns = 400;

    /// <summary>A task that runs more often than hourly does not count its runs by the day.</summary>
    private const int MaxRunsOfDay = 25;

    public TaskRunsView View => view;

    private SettledTimes Settled => view.Task.Settled!;

    /// <summary>
    /// The times that have a run or a debt, by the start of their day. Those with an own body are left out.
    /// </summary>
    private ILookup<long, TimeView> KnownByDay => field ??= view.Times.Select(view.At)
        .Where(static time => time is { HasOwnBody: false } && HasRunOrDebt(time))
        .ToLookup(time => DayOf(time.ScheduledMs).FirstMs);

    /// <summary>The time zone of a chain that runs at most once a day. Null for any other chain.</summary>
    /// <param name="first">The first task of the chain.</param>
    public static Zone? ZoneOf(TaskRecord first)
    {
        var spec = first.Definition.Spec;
        if (spec.Type != TaskType.Periodic || ScheduleParser.CountsFromStart(spec.Format))
            return null;
        if (ScheduleParser.Parse(spec.Format, spec.Timezone, first.CreateTimeMs) is not ScheduleParse.Parsed parsed)
            return null;

        var timeMs = first.CreateTimeMs;
        var days = new HashSet<DateOnly>();
        while (days.Count < ComparedRuns)
        {
            timeMs = parsed.Schedule.NextAfter(timeMs);
            if (timeMs is 0 or > UnixTime.LastDueMs)
                break;

            var isNewDay = days.Add(parsed.Zone.DateOf(timeMs));
            if (!isNewDay)
                return null;
        }

        return days.Count > 0 ? parsed.Zone : null;
    }

    /// <summary>
    /// Works for any task. If the task stores no settled times, they are computed from the runs that it remembers.
    /// </summary>
    public static BusinessDays Of(TaskRecord task, IEnumerable<TaskRecord> chain, IFailedRuns failures, Zone? zone) =>
        new(new TaskRunsView(task with { Settled = SettledRules.Of(task, chain) }, failures), zone);

    /// <summary>The due times of a day. Empty if there are more than <see cref="MaxRunsOfDay"/>.</summary>
    public static List<long> TimesOf(DateOnly day, DueTimes due, Zone zone)
    {
        List<long> times = [];
        var timeMs = due.NextAfter(zone.StartOf(day) - 1);
        for (; timeMs != 0 && timeMs <= zone.EndOf(day); timeMs = due.NextAfter(timeMs))
        {
            if (times.Count == MaxRunsOfDay)
                return [];
            times.Add(timeMs);
        }

        return times;
    }

    /// <summary>
    /// The time of the run that this time's day has had, is owed or has next. Null if there is none. If the task knows
    /// the given time itself, that time is the result.
    /// </summary>
    public long? FindRun(long timeMs)
    {
        if (HasRunOrDebt(view.At(timeMs)) || Settled.IsDone(timeMs) || Settled.IsDismissed(timeMs))
            return timeMs;
        if (zone is null)
            return null;

        // Look for another time on that day. Prefer a settled one, then one with a run or a debt, and last one to come.
        var (firstMs, lastMs) = DayOf(timeMs);
        return UsedTimesOfDay(timeMs)
            .Concat(view.Debts.Select(static debt => debt.ScheduledMs))
            .Append(view.Task.QueuedDueMs).Append(view.Task.NextDueMs)
            .Where(otherMs => firstMs <= otherMs && otherMs <= lastMs && IsOfCron(otherMs))
            .Select(static otherMs => (long?)otherMs).FirstOrDefault();
    }

    /// <summary>
    /// Whether the task has already had this run at another hour of the same day. For example, it ran on Monday at
    /// 06:00 and then moved to 18:00. With several runs a day, the first old run counts for the first new one, and so
    /// on.
    /// </summary>
    public bool HasRunAtFormerHour(long dueMs, DueTimes due)
    {
        if (zone is null || view.At(dueMs) is not { Debt: null, Skip: null })
            return false;

        var times = TimesOf(zone.DateOf(dueMs), due, zone);
        var used = UsedTimesOfDay(dueMs).Count(timeMs => timeMs < dueMs || !times.Contains(timeMs));
        return times.Contains(dueMs) && used > times.IndexOf(dueMs);
    }

    /// <summary>Whether the day may have had a run that the task no longer knows.</summary>
    public bool IsForgotten(long timeMs)
    {
        if (FindRun(timeMs) is not null)
            return false;

        var (firstMs, lastMs) = DayOf(timeMs);
        return Settled.HasForgotten(firstMs, lastMs);
    }

    /// <summary>Whether somebody has started a run on that day, for a time that was not in the schedule.</summary>
    public bool HasExtraRun(long timeMs)
    {
        if (zone is null)
            return false;

        var (firstMs, lastMs) = DayOf(timeMs);
        return Settled.ExtraBetween(firstMs, lastMs)
            .Concat(KnownByDay[firstMs].Where(IsExtra).Select(static time => time.ScheduledMs))
            .Any(otherMs => otherMs != timeMs);
    }

    /// <summary>
    /// Whether the time is that of a run by hand outside the schedule. Before 0.7, such a run had no mark. It is then
    /// recognised by its time, which has milliseconds.
    /// </summary>
    public static bool IsExtra(TimeView time)
    {
        // Only the times of a schedule become debts.
        if (time.Debt is not null)
            return false;
        return time.Latest?.Flags.HasFlag(RunFlags.OffSchedule) == true || !IsOfCron(time.ScheduledMs);
    }

    /// <summary>Whether a cron expression can have given this time. Its times are whole seconds.</summary>
    public static bool IsOfCron(long timeMs) => timeMs % 1000 == 0;

    private static bool HasRunOrDebt(TimeView time) => time is not { Latest: null, Debt: null };

    /// <summary>The times of a day: first the settled ones, then those that have a run or a debt.</summary>
    private IEnumerable<long> UsedTimesOfDay(long timeMs)
    {
        var (firstMs, lastMs) = DayOf(timeMs);
        return Settled.Between(firstMs, lastMs)
            .Union(KnownByDay[firstMs].Where(static time => !IsExtra(time)).Select(static time => time.ScheduledMs));
    }

    private (long FirstMs, long LastMs) DayOf(long timeMs) =>
        zone?.DateOf(timeMs) is { } day ? (zone.StartOf(day), zone.EndOf(day)) : (timeMs, timeMs);
}

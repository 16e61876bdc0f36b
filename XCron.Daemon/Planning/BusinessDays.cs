using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Finds the run of a day, whatever hour the task had then. It needs time zones, so it is not for the applier. Not
/// thread-safe.
/// </summary>
/// <param name="account">Of a task with its settled times.</param>
/// <param name="zone">From <see cref="ZoneOf"/>. If it is null, each time stands for itself.</param>
internal sealed class BusinessDays(TaskAccount account, Zone? zone)
{
    /// <summary>A schedule whose next runs are on so many different days is taken to have one time of day.</summary>
    private const int ComparedRuns = 400;

    public TaskAccount Account => account;

    private SettledTimes Settled => account.Task.Settled!;

    /// <summary>The times that have a run or a debt, by their day.</summary>
    private ILookup<long, TimeAccount> Known => field ??= account.Times.Select(account.At)
        .Where(static time => time is { HasOwnBody: false } and not { Latest: null, Debt: null })
        .ToLookup(time => DayOf(time.ScheduledMs).FirstMs);

    /// <summary>The zone of a chain that has one time of day. Otherwise null.</summary>
    /// <param name="first">The first task of the chain.</param>
    public static Zone? ZoneOf(TaskRecord first)
    {
        var terms = first.Definition.Terms;
        if (terms.Type != TaskType.Periodic || ScheduleParser.CountsFromStart(terms.Format)
            || ScheduleParser.Parse(terms.Format, terms.Timezone, first.CreateTimeMs)
                is not ScheduleParse.Parsed parsed)
            return null;

        var timeMs = first.CreateTimeMs;
        var days = new HashSet<DateOnly>();
        while (days.Count < ComparedRuns
            && (timeMs = parsed.Schedule.NextAfter(timeMs)) is not 0 and <= UnixTime.LastDueMs)
        {
            if (!days.Add(parsed.Zone.DateOf(timeMs)))
                return null;
        }

        return days.Count > 0 ? parsed.Zone : null;
    }

    /// <summary>For any task. One that stores no settled times gets those of the runs that it remembers.</summary>
    public static BusinessDays Of(TaskRecord task, IEnumerable<TaskRecord> chain, IFailedRuns failures, Zone? zone) =>
        new(new TaskAccount(task with { Settled = SettledRules.Of(task, chain) }, failures), zone);

    /// <summary>
    /// The time of the run that this time's day has had or is owed, or null. That is the time itself if it is known.
    /// </summary>
    public long? FindRun(long timeMs)
    {
        if (account.At(timeMs) is not { Latest: null, Debt: null } || Settled.IsDone(timeMs)
            || Settled.IsDismissed(timeMs))
            return timeMs;
        if (zone is null)
            return null;

        var (firstMs, lastMs) = DayOf(timeMs);
        return Settled.Between(firstMs, lastMs)
            .Concat(Known[firstMs].Where(static time => !IsExtra(time)).Select(static time => time.ScheduledMs))
            .Concat(account.Debts.Select(static debt => debt.ScheduledMs))
            .Append(account.Task.QueuedDueMs).Append(account.Task.NextDueMs)
            .Where(otherMs => firstMs <= otherMs && otherMs <= lastMs && IsOfCron(otherMs))
            .Select(static otherMs => (long?)otherMs).FirstOrDefault();
    }

    /// <summary>Whether the day may have had a run that the task no longer knows.</summary>
    public bool IsForgotten(long timeMs) =>
        FindRun(timeMs) is null && DayOf(timeMs) is var (firstMs, lastMs) && Settled.HasForgotten(firstMs, lastMs);

    /// <summary>Whether somebody has started a run on that day, for a time that was not in the schedule.</summary>
    public bool HasExtraRun(long timeMs) => zone is not null && DayOf(timeMs) is var (firstMs, lastMs)
        && Settled.ExtraBetween(firstMs, lastMs)
            .Concat(Known[firstMs].Where(IsExtra).Select(static one => one.ScheduledMs))
            .Any(otherMs => otherMs != timeMs);

    /// <summary>Before 0.7, no run had the mark. But a run by hand for the present has milliseconds.</summary>
    public static bool IsExtra(TimeAccount time) =>
        time.Debt is null && (time.Latest?.Marks.HasFlag(RunMarks.OffSchedule) == true || !IsOfCron(time.ScheduledMs));

    public static bool IsOfCron(long timeMs) => timeMs % 1000 == 0;

    private (long FirstMs, long LastMs) DayOf(long timeMs) =>
        zone?.DateOf(timeMs) is { } day ? (zone.StartOf(day), zone.EndOf(day)) : (timeMs, timeMs);
}

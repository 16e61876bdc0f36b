using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// Finds other times of a task that do the same work as one time, or may do it, because the schedule has changed or
/// a person has acted. It needs time zones, so the applier does not use it. Not thread-safe.
/// </summary>
internal sealed class NearbyRuns(ITaskReader tasks, TaskAccount account, long nowMs)
{
    private const long HourMs = 3_600_000;

    /// <summary>A day has 23 hours when summer time begins.</summary>
    private const long DailyMs = 23 * HourMs;

    /// <summary>With shorter gaps between its runs, a task is taken to do the work of one day in each.</summary>
    private const long WeeklyMs = 6 * 24 * HourMs;

    private TaskRecord Head => field ??= tasks.Order.FirstOf(account.Task);

    private bool HasCron => Head is { IsFollower: false, Definition: { Type: TaskType.Periodic, DelayMs: 0 } first }
        && !first.IsManual && !ScheduleParser.CountsFromStart(first.Format);

    private Zone Zone => field ??= ZoneCatalog.TryFind(Head.Definition.Terms.Timezone, out var zone) ? zone : Zone.Utc;

    private Lazy<bool> RunsOnceADay => field ??= new(() => BusinessDays.ZoneOf(Head) is not null);

    /// <summary>Returns the next time of today's schedule and calendar, or 0.</summary>
    private Func<long, long> NextAfter => field ??=
        new ScheduleCache().FindWithCalendar(Head, tasks.Calendars, nowMs) is { } schedule
            ? schedule.NextAfter
            : static _ => 0;

    private long[] Named => field ??= [.. account.Times.Append(account.Task.NextDueMs)];

    /// <summary>When the chain last got another zone, as far as the journal knows. 0 if it never has.</summary>
    private Lazy<long> NewZoneMs => field ??= new(() => tasks.Journal.Entries
        .Where(entry => entry.TaskId == Head.Id.Value).Select(static entry => entry.Decode()).Where(ChangesZone)
        .Select(static change => change.TimeMs).DefaultIfEmpty().Max());

    /// <summary>
    /// The run at another hour that stands for the day of this time, or null. That is one that has succeeded, or else
    /// one that xcron is still to send, or else the last one of the day.
    /// </summary>
    public TimeAccount? OfSameDay(TimeAccount time)
    {
        if (!SettledRules.AreKeptBy(account.Task) || !IsOfSomeSchedule(time) || !HasCron)
            return null;

        var day = Zone.DateOf(time.ScheduledMs);
        var firstMs = Zone.StartOf(day);
        var lastMs = Zone.EndOf(day);
        var others = Between(firstMs, lastMs).Concat(ComingFromEarlierSteps(time, lastMs))
            .Where(other => other.ScheduledMs != time.ScheduledMs && !HasNewZoneSince(time, other));
        if (!others.Any() || !RunsOnceADay.Value)
            return null;

        return others.FirstOrDefault(static other => other.Standing == Standing.Succeeded)
            ?? others.FirstOrDefault(static other => other.Standing is Standing.Open or Standing.Coming)
            ?? others.Where(other => other.ScheduledMs > time.ScheduledMs).MaxBy(static other => other.ScheduledMs);
    }

    /// <summary>
    /// The times next to this one that are of another schedule. xcron cannot know whether they are for the same week
    /// or month, or after a new zone for the same day.
    /// </summary>
    public IEnumerable<long> Unmatched(TimeAccount time)
    {
        if (!IsOfSomeSchedule(time) || !HasCron || NextAfter(time.ScheduledMs) is not (not 0 and var nextMs))
            return [];

        var gapMs = Math.Max(nextMs - time.ScheduledMs, NextAfter(nextMs) - nextMs);
        if (gapMs < DailyMs)
            return [];

        var wasScheduled = time is not { Latest: null, Debt: null, Skip: null };
        return Between(time.ScheduledMs - (2 * gapMs), nextMs, withDismissed: !wasScheduled)
            .Where(other => AreNeighbours(time.ScheduledMs, other.ScheduledMs))
            .Where(other => wasScheduled ? MayReplace(other, time, gapMs) : HasNoMatch(other, time))
            .Concat(wasScheduled ? MayShareFormerDay(time) : [])
            .Select(static other => other.ScheduledMs).Distinct().Order();
    }

    /// <summary>The time of an extra run with the task's body that has succeeded before the next scheduled time.
    /// </summary>
    public long? FindSuccessByHand(TimeAccount time)
    {
        if (time.HasOwnBody || Head.Definition is { Type: TaskType.OneShot } or { IsManual: true })
            return null;

        var firstMs = account.Rows.Where(IsSuccessByHand).Select(static run => run.ScheduledMs)
            .Concat(account.Task.Settled?.ExtraBetween(time.ScheduledMs, nowMs) ?? [])
            .Where(timeMs => timeMs > time.ScheduledMs).Min(static timeMs => (long?)timeMs);
        if (firstMs is not { } byHandMs)
            return null;

        var isAfterNextTime = HasCron
            ? NextAfter(time.ScheduledMs) is not 0 and var nextMs && nextMs < byHandMs
            : Array.Exists(Named, timeMs => time.ScheduledMs < timeMs && timeMs < byHandMs && !IsByHand(timeMs));
        return isAfterNextTime ? null : byHandMs;

        bool IsByHand(long timeMs) => account.At(timeMs).Latest?.Marks.HasFlag(RunMarks.OffSchedule) == true;
    }

    /// <summary>Another time of the same day that a person has dismissed, if the task runs at most daily.</summary>
    public long? FindDismissedOfSameDay(TimeAccount time)
    {
        if (time.HasOwnBody || !HasCron)
            return null;

        var day = Zone.DateOf(time.ScheduledMs);
        var firstMs = Zone.StartOf(day);
        var lastMs = Zone.EndOf(day);
        var others = (account.Task.Settled?.Between(firstMs, lastMs) ?? []).Concat(Named)
            .Where(timeMs => timeMs != time.ScheduledMs && firstMs <= timeMs && timeMs <= lastMs);
        return !others.Any() || !RunsOnceADay.Value ? null : others.Select(account.At)
            .FirstOrDefault(static other => other is { Standing: Standing.Dismissed, HasOwnBody: false })?.ScheduledMs;
    }

    /// <summary>Only a task that stores its settled times marks such a run. No cron time has milliseconds.</summary>
    private bool IsSuccessByHand(FinishedRun run) => run is { Status: RunStatus.Ok, HasOwnBody: false }
        && (run.Marks.HasFlag(RunMarks.OffSchedule) || (HasCron && !BusinessDays.IsOfCron(run.ScheduledMs)));

    /// <summary>Today's zone and schedule do not say which runs were on the same day in a former zone.</summary>
    private IEnumerable<TimeAccount> MayShareFormerDay(TimeAccount time) =>
        Between(time.ScheduledMs - DailyMs + 1, time.ScheduledMs + DailyMs - 1)
            .Where(other => other.ScheduledMs != time.ScheduledMs && HasNewZoneSince(time, other));

    private static bool IsOfSomeSchedule(TimeAccount time) => !time.HasOwnBody && !BusinessDays.IsExtra(time);

    private static bool ChangesZone(ChangeEntry change) => change.Action == ChangeAction.Update && (change.IsJson
        ? change.After.Span.IndexOf("\"timezone\""u8) >= 0
        : TaskDefinition.Parser.ParseFrom(change.After).Timezone.Length > 0);

    /// <summary>The times of a span that have succeeded, or still need to. A dismissed one may be done by hand.
    /// </summary>
    private IEnumerable<TimeAccount> Between(long firstMs, long lastMs, bool withDismissed = false) =>
        (account.Task.Settled?.Between(firstMs, lastMs) ?? [])
            .Concat(Named.Where(timeMs => timeMs != 0 && firstMs <= timeMs && timeMs <= lastMs)).Distinct()
            .Select(account.At)
            .Where(IsOfSomeSchedule)
            .Where(time => time.IsUnsettled || time.Standing == Standing.Succeeded
                || (withDismissed && time.Standing == Standing.Dismissed));

    /// <summary>A follower can owe a time for which it has had no run, while a later one is on its way to it.</summary>
    private IEnumerable<TimeAccount> ComingFromEarlierSteps(TimeAccount time, long lastMs) =>
        from step in time.Latest is null ? tasks.Order.Up(account.Task).Skip(1) : []
        from timeMs in new RecordAccount(step).Debts.Where(static debt => debt.State != DebtState.Dismissed)
            .Select(static debt => debt.ScheduledMs).Append(step.NextDueMs)
        where time.ScheduledMs < timeMs && timeMs <= lastMs
        select new TimeAccount(timeMs) { Standing = Standing.Coming };

    private bool HasNewZoneSince(TimeAccount one, TimeAccount other) =>
        NewZoneMs.Value > Math.Min(one.ScheduledMs, other.ScheduledMs);

    private bool IsOfSchedule(long timeMs) => NextAfter(timeMs - 1) == timeMs;

    /// <summary>Whether today's schedule has no time between the two.</summary>
    private bool AreNeighbours(long oneMs, long otherMs) =>
        oneMs != otherMs && NextAfter(Math.Min(oneMs, otherMs)) >= Math.Max(oneMs, otherMs);

    /// <summary>Whether another run may be for the period of a time that an earlier schedule has had.</summary>
    private bool MayReplace(TimeAccount other, TimeAccount time, long gapMs)
    {
        if (IsOfSchedule(time.ScheduledMs))
            return false;

        // A backfill can have given today's schedule a run before that time.
        if (other.ScheduledMs < time.ScheduledMs)
            return gapMs >= WeeklyMs && IsOfSchedule(other.ScheduledMs);

        var isSameDay = Zone.DateOf(other.ScheduledMs) == Zone.DateOf(time.ScheduledMs);
        return isSameDay || gapMs >= WeeklyMs || HasNewZoneSince(time, other);
    }

    /// <summary>Whether today's schedule has no time that is known to stand for a stored run.</summary>
    private bool HasNoMatch(TimeAccount stored, TimeAccount time)
    {
        if (IsOfSchedule(stored.ScheduledMs))
            return false;

        var day = Zone.DateOf(stored.ScheduledMs);
        var isOnlyOtherHour = NextAfter(Zone.StartOf(day) - 1) <= Zone.EndOf(day);
        return !isOnlyOtherHour || HasNewZoneSince(time, stored);
    }
}

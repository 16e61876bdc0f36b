using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// Finds other times of a task that do the same work as a given time, or may do it. That happens after the schedule has
/// changed, or after a person has acted. <see cref="RepairCheck"/> asks before it allows a repair, so that the work is
/// not done twice. It needs time zones, so the applier does not use it. Not thread-safe.
/// </summary>
internal sealed class NearbyRuns(ITaskReader tasks, TaskRunsView view, long nowMs)
{
    private const long HourMs = 3_600_000;

    /// <summary>The shortest gap between daily runs. A day has 23 hours when summer time begins.</summary>
    private const long MinDailyGapMs = 23 * HourMs;

    /// <summary>
    /// If runs are at least this far apart, each run is taken to do the work of a week or a month, and not of a day.
    /// </summary>
    private const long MinWeeklyGapMs = 6 * 24 * HourMs;

    /// <summary>The first task of the chain. Its schedule and time zone hold for all steps.</summary>
    private TaskRecord FirstStep => field ??= tasks.Order.FirstOf(view.Task);

    /// <summary>Whether the chain runs at fixed times of day, and not by an interval, a delay or by hand.</summary>
    private bool HasCron =>
        FirstStep is { IsFollower: false, Definition: { Type: TaskType.Periodic, DelayMs: 0 } definition }
        && !definition.IsManual
        && !ScheduleParser.CountsFromStart(definition.Format);

    private Zone Zone =>
        field ??= ZoneCatalog.TryFind(FirstStep.Definition.Spec.Timezone, out var zone) ? zone : Zone.Utc;

    private Lazy<bool> RunsOnceADay => field ??= new(() => BusinessDays.ZoneOf(FirstStep) is not null);

    /// <summary>Returns the next time by the current schedule and calendar, or 0 if there is none.</summary>
    private Func<long, long> NextAfter => field ??=
        new ScheduleCache().FindWithCalendar(FirstStep, tasks.Calendars, nowMs) is { } schedule
            ? schedule.NextAfter
            : static _ => 0;

    /// <summary>The times that the view lists, and the next due time, which can be 0.</summary>
    private long[] KnownTimes => field ??= [.. view.Times.Append(view.Task.NextDueMs)];

    /// <summary>When the chain last got another zone, as far as the journal knows. 0 if it never has.</summary>
    private Lazy<long> ZoneChangedMs => field ??= new(() => tasks.Journal.Entries
        .Where(entry => entry.TaskId == FirstStep.Id.Value)
        .Select(static entry => entry.Decode())
        .Where(ChangesZone)
        .Select(static change => change.TimeMs)
        .DefaultIfEmpty()
        .Max());

    /// <summary>
    /// For a task that runs once a day: the run at another hour that does the work of this time's day, or null. A run
    /// that has succeeded comes first, then a run that xcron is still to send, then the last later run of the day.
    /// </summary>
    /// <remarks>
    /// Monday's run at 02:00 fails, and a person moves the task to 04:00. That run succeeds on the same Monday. It is
    /// the result for 02:00, because a retry of 02:00 would do Monday's work again.
    /// </remarks>
    public TimeView? OfSameDay(TimeView time)
    {
        if (!SettledRules.AreKeptBy(view.Task) || !IsScheduledWork(time) || !HasCron)
            return null;

        var day = Zone.DateOf(time.ScheduledMs);
        var firstMs = Zone.StartOf(day);
        var lastMs = Zone.EndOf(day);
        var others = TimesBetween(firstMs, lastMs).Concat(ComingFromEarlierSteps(time, lastMs))
            .Where(other => other.ScheduledMs != time.ScheduledMs && !HasZoneChangedSince(time, other));
        if (!others.Any() || !RunsOnceADay.Value)
            return null;

        return others.FirstOrDefault(static other => other.Status == TimeStatus.Succeeded)
            ?? others.FirstOrDefault(static other => other.Status is TimeStatus.Open or TimeStatus.Coming)
            ?? others.Where(other => other.ScheduledMs > time.ScheduledMs).MaxBy(static other => other.ScheduledMs);
    }

    /// <summary>
    /// The neighbouring times that may be for the same period as this time, because the schedule has changed. xcron
    /// cannot know whether they are for the same week or month, or after a change of the zone for the same day.
    /// </summary>
    /// <remarks>
    /// A weekly run fails on Monday, and a person moves the task to Tuesdays. Tuesday's run may be for the same week,
    /// so the result for Monday is Tuesday.
    /// </remarks>
    public IEnumerable<long> FindOfOtherSchedule(TimeView time)
    {
        if (!IsScheduledWork(time) || !HasCron)
            return [];

        var nextMs = NextAfter(time.ScheduledMs);
        if (nextMs == 0)
            return [];

        // The gap estimates the period of the schedule. Nothing is compared if the period is less than a day.
        var gapMs = Math.Max(nextMs - time.ScheduledMs, NextAfter(nextMs) - nextMs);
        if (gapMs < MinDailyGapMs)
            return [];

        // There are two cases. A run, a debt or a skip shows that the time was once in the schedule: then a run of a
        // newer schedule may have replaced it. Otherwise somebody asks for a time that the task never had: then a run
        // of a former schedule may have done its work.
        var wasScheduled = time is { Latest: not null } or { Debt: not null } or { Skip: not null };
        var neighbours = TimesBetween(time.ScheduledMs - (2 * gapMs), nextMs, withDismissed: !wasScheduled)
            .Where(other => AreNeighbours(time.ScheduledMs, other.ScheduledMs));
        var unmatched = wasScheduled
            ? neighbours.Where(other => MayReplace(other, time, gapMs)).Concat(MayShareFormerDay(time))
            : neighbours.Where(other => LacksCounterpart(other, time));
        return unmatched.Select(static other => other.ScheduledMs).Distinct().Order();
    }

    /// <summary>
    /// The time of a run by hand that may have done this time's work, or null. Such a run sent the task's body, came
    /// after this time and before the next scheduled time, and succeeded.
    /// </summary>
    /// <remarks>
    /// Monday's run at 02:00 fails. A run by hand on Monday at 09:00 counts, but not a run after Tuesday's 02:00.
    /// </remarks>
    public long? FindSuccessByHand(TimeView time)
    {
        if (time.HasOwnBody || FirstStep.Definition is { Type: TaskType.OneShot } or { IsManual: true })
            return null;

        var firstByHandMs = view.Rows.Where(IsSuccessByHand).Select(static run => run.ScheduledMs)
            .Concat(view.Task.Settled?.ExtraBetween(time.ScheduledMs, nowMs) ?? [])
            .Where(timeMs => timeMs > time.ScheduledMs)
            .Min(static timeMs => (long?)timeMs);
        if (firstByHandMs is not { } byHandMs)
            return null;

        return HasScheduledTimeBetween(time.ScheduledMs, byHandMs) ? null : byHandMs;
    }

    /// <summary>Another time of the same day that a person has dismissed, if the task runs at most daily.</summary>
    public long? FindDismissedOfSameDay(TimeView time)
    {
        if (time.HasOwnBody || !HasCron)
            return null;

        var day = Zone.DateOf(time.ScheduledMs);
        var firstMs = Zone.StartOf(day);
        var lastMs = Zone.EndOf(day);
        var others = (view.Task.Settled?.Between(firstMs, lastMs) ?? []).Concat(KnownTimes)
            .Where(timeMs => timeMs != time.ScheduledMs && firstMs <= timeMs && timeMs <= lastMs);
        if (!others.Any() || !RunsOnceADay.Value)
            return null;

        return others.Select(view.At)
            .FirstOrDefault(static other => other is { Status: TimeStatus.Dismissed, HasOwnBody: false })?.ScheduledMs;
    }

    /// <summary>
    /// A task without a cron expression has no fixed past times, so its known times are used instead.
    /// </summary>
    private bool HasScheduledTimeBetween(long afterMs, long beforeMs)
    {
        if (!HasCron)
            return Array.Exists(KnownTimes, timeMs => afterMs < timeMs && timeMs < beforeMs && !IsByHand(timeMs));

        var nextMs = NextAfter(afterMs);
        return nextMs != 0 && nextMs < beforeMs;
    }

    private bool IsByHand(long timeMs) => view.At(timeMs).Latest?.Flags.HasFlag(RunFlags.OffSchedule) == true;

    /// <summary>
    /// Only a task that stores its settled times marks a run as off the schedule. For other tasks, the time shows it:
    /// cron times are whole seconds, and the time of a run by hand has milliseconds.
    /// </summary>
    private bool IsSuccessByHand(FinishedRun run) => run is { Status: RunStatus.Ok, HasOwnBody: false }
        && (run.Flags.HasFlag(RunFlags.OffSchedule) || (HasCron && !BusinessDays.IsOfCron(run.ScheduledMs)));

    /// <summary>
    /// The times less than a day away, if the zone has changed since. The current zone does not say whether they were
    /// on the same day in the former zone.
    /// </summary>
    private IEnumerable<TimeView> MayShareFormerDay(TimeView time) =>
        TimesBetween(time.ScheduledMs - MinDailyGapMs + 1, time.ScheduledMs + MinDailyGapMs - 1)
            .Where(other => other.ScheduledMs != time.ScheduledMs && HasZoneChangedSince(time, other));

    /// <summary>
    /// Whether the time comes from the current or a former schedule, and is not that of a run by hand outside it.
    /// </summary>
    private static bool IsScheduledWork(TimeView time) => !time.HasOwnBody && !BusinessDays.IsExtra(time);

    private static bool ChangesZone(ChangeEntry change)
    {
        if (change.Action != ChangeAction.Update)
            return false;

        // An entry of the journal has only the fields that have changed. It is JSON if it comes from a backup.
        return change.IsJson
            ? change.After.Span.IndexOf("\"timezone\""u8) >= 0
            : TaskDefinition.Parser.ParseFrom(change.After).Timezone.Length > 0;
    }

    /// <summary>
    /// The scheduled times in a span that have succeeded, or still need to. A caller can also ask for dismissed times,
    /// because a person may have done their work by hand.
    /// </summary>
    private IEnumerable<TimeView> TimesBetween(long firstMs, long lastMs, bool withDismissed = false) =>
        (view.Task.Settled?.Between(firstMs, lastMs) ?? [])
            .Concat(KnownTimes.Where(timeMs => timeMs != 0 && firstMs <= timeMs && timeMs <= lastMs)).Distinct()
            .Select(view.At)
            .Where(IsScheduledWork)
            .Where(time => time.IsUnsettled || time.Status == TimeStatus.Succeeded
                || (withDismissed && time.Status == TimeStatus.Dismissed));

    /// <summary>
    /// For a follower's time that has had no run: the later times, up to the given end, that earlier steps of the chain
    /// still owe or have next. These times are on their way to the follower.
    /// </summary>
    private IEnumerable<TimeView> ComingFromEarlierSteps(TimeView time, long lastMs) =>
        from step in time.Latest is null ? tasks.Order.WithPredecessors(view.Task).Skip(1) : []
        from timeMs in new RecordRunsView(step).Debts.Where(static debt => debt.State != DebtState.Dismissed)
            .Select(static debt => debt.ScheduledMs).Append(step.NextDueMs)
        where time.ScheduledMs < timeMs && timeMs <= lastMs
        select new TimeView(timeMs) { Status = TimeStatus.Coming };

    /// <summary>Whether the zone was changed after the earlier of the two times.</summary>
    private bool HasZoneChangedSince(TimeView one, TimeView other) =>
        ZoneChangedMs.Value > Math.Min(one.ScheduledMs, other.ScheduledMs);

    private bool IsInCurrentSchedule(long timeMs) => NextAfter(timeMs - 1) == timeMs;

    /// <summary>Whether the times differ, and the current schedule has no time between them.</summary>
    private bool AreNeighbours(long oneMs, long otherMs) =>
        oneMs != otherMs && NextAfter(Math.Min(oneMs, otherMs)) >= Math.Max(oneMs, otherMs);

    /// <summary>
    /// Whether the other run may be for the same period as a time that only a former schedule had. gapMs is the period
    /// of the current schedule.
    /// </summary>
    private bool MayReplace(TimeView other, TimeView time, long gapMs)
    {
        if (IsInCurrentSchedule(time.ScheduledMs))
            return false;

        // A backfill can have added a run of the current schedule before the time.
        if (other.ScheduledMs < time.ScheduledMs)
            return gapMs >= MinWeeklyGapMs && IsInCurrentSchedule(other.ScheduledMs);

        var isSameDay = Zone.DateOf(other.ScheduledMs) == Zone.DateOf(time.ScheduledMs);
        return isSameDay || gapMs >= MinWeeklyGapMs || HasZoneChangedSince(time, other);
    }

    /// <summary>
    /// Whether a stored run is of a former schedule, and the current schedule has no time that is known to be for the
    /// same day. A run on Monday at 02:00 has a counterpart if the task now runs on Mondays at 04:00. It has none if
    /// the task now runs only on Tuesdays.
    /// </summary>
    private bool LacksCounterpart(TimeView stored, TimeView time)
    {
        if (IsInCurrentSchedule(stored.ScheduledMs))
            return false;

        var day = Zone.DateOf(stored.ScheduledMs);
        var isStillDueThatDay = NextAfter(Zone.StartOf(day) - 1) <= Zone.EndOf(day);
        return !isStillDueThatDay || HasZoneChangedSince(time, stored);
    }
}

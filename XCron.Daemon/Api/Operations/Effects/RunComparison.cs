using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>
/// Warns if a new schedule makes a task lose a run, run twice, or run much more or less often. It counts the runs in
/// the current day, week, month or year, before and after the change. For example, a daily task has run on Monday at
/// 02:00, and at noon its time is changed to 23:00. It would then run a second time on Monday.
/// </summary>
/// <remarks>
/// A due time is <i>used</i> if it has had a run or was skipped, and <i>coming</i> if the task has yet to use it.
/// </remarks>
/// <param name="task">The task as it is.</param>
/// <param name="changed">The task as the change leaves it.</param>
/// <param name="old">The timetable before the change.</param>
/// <param name="next">The timetable after the change.</param>
internal sealed class RunComparison(
    TaskRecord task, TaskRecord changed, Timetable old, Timetable next, Timetables.Shared schedules,
    StateAccess state)
{
    private const long MaxZoneDifferenceMs = 26 * 3_600_000L;

    /// <summary>
    /// The longest period comes first. A task is judged by the first period in which it has at most about one run.
    /// </summary>
    private static readonly Period[] Periods =
    [
        new(MaxRunsInYear: 1, static day => new(day.Year, 1, 1), static day => day.AddYears(1), ChangeWarnings.InYear),
        new(
            MaxRunsInYear: 12, static day => new(day.Year, day.Month, 1), static day => day.AddMonths(1),
            ChangeWarnings.InMonth),
        new(MaxRunsInYear: 53, MondayOf, static day => day.AddDays(7), ChangeWarnings.InWeek),
        new(MaxRunsInYear: 366, static day => day, static day => day.AddDays(1), ChangeWarnings.OnDay),
    ];

    private static Period Day => Periods[^1];

    private string Name => DebtWarnings.NameOf(task);

    /// <param name="isWatched">Whether the task has done_within before and after the change.</param>
    public IEnumerable<Wording> Warnings(bool isWatched)
    {
        // Timetables gives equal schedules the same object.
        var isSameSchedule = ReferenceEquals(old.Schedule, next.Schedule);
        if (isSameSchedule)
            return [];

        // The runs of the next four years by each schedule. A task with up to 12 runs a year is judged by months, one
        // with up to 53 by weeks, and so on. One run more than that is tolerated.
        var before = schedules.Count(old.Schedule);
        var after = schedules.Count(next.Schedule);
        var period = Array.Find(
            Periods, one => Math.Max(before, after) <= (one.MaxRunsInYear * Timetables.Shared.CountedYears) + 1);
        IEnumerable<Wording?> all =
        [
            isWatched ? OfRarer(before, after) : null,
            OfMoreOften(before, after),
            .. OfCurrentPeriods(period),
            OfDismissals(),
        ];
        return all.OfType<Wording>();
    }

    private static DateOnly MondayOf(DateOnly day) => day.AddDays(-(((int)day.DayOfWeek + 6) % 7));

    private static string Format(long timeMs, Timetable table) => DebtCauses.Format(timeMs, table.Zone);

    /// <summary>
    /// Whether the zone changes, but the next runs stay at the same instants. They can get other dates in the new zone,
    /// but no run is lost or added.
    /// </summary>
    private bool IsOnlyNewZone()
    {
        const int ComparedRuns = 3;

        // ComingAfter(0) is the task's next due time.
        var timeMs = 0L;
        var isSame = old.Zone.Timezone != next.Zone.Timezone;
        for (var run = 0; run < ComparedRuns && isSame; run++)
        {
            isSame = old.ComingAfter(timeMs) == next.ComingAfter(timeMs);
            timeMs = old.ComingAfter(timeMs);
        }

        return isSame;
    }

    /// <summary>
    /// Judges the period that contains today. There are two if the old and the new zone disagree about it.
    /// </summary>
    /// <param name="period">Null if the task runs more often than daily.</param>
    private IEnumerable<Wording?> OfCurrentPeriods(Period? period)
    {
        if (period is null || IsOnlyNewZone())
            yield break;

        DateOnly[] todays = [old.Zone.DateOf(schedules.NowMs), next.Zone.DateOf(schedules.NowMs)];
        for (var first = period.FirstDayOf(todays.Min()); first <= todays.Max(); first = period.After(first))
            yield return OfPeriod(period, first);
    }

    /// <summary>Warns if the period that begins on a day gets no run at all, or one run too many.</summary>
    private Wording? OfPeriod(Period period, DateOnly first)
    {
        var oldStartMs = old.Zone.StartOf(first);
        var oldEndMs = old.Zone.StartOf(period.After(first)) - 1;
        var startMs = next.Zone.StartOf(first);
        var endMs = next.Zone.StartOf(period.After(first)) - 1;
        var usedBefore = UsedTimes(task, old, first, period);
        var used = UsedTimes(changed, next, first, period);

        // A waiting run that this change skips has done nothing. Only a watched task still owes it.
        if (!changed.IsWatched)
            used = [.. used.Intersect(usedBefore)];
        var coming = next.CountComing(startMs, endMs);
        var runsWithChange = used.Count + coming;
        var runsWithoutChange = usedBefore.Count + old.CountComing(oldStartMs, oldEndMs);

        // All due times that the new schedule has in the period, even those that have passed.
        var usualRuns = next.Schedule.Count(startMs - 1, endMs);
        var when = period.Words(first);

        // A day on which the new schedule is never due, such as a Sunday, lacks no run.
        var expectsRun = usualRuns > 0 || period != Day;
        if (runsWithChange == 0 && expectsRun)
        {
            var gap = ChangeWarnings.Gap(Name, when);
            if (runsWithoutChange > 0)
                return ChangeWarnings.GapAtOldTime(gap, Format(old.ComingAfter(oldStartMs - 1), old));

            // For example, the task is due at 02:00, and at noon a new calendar makes this day a working day.
            var newTimeMs = next.Schedule.NextAfter(startMs - 1);
            var hasNewTimePassed = usualRuns > 0 && newTimeMs <= schedules.NowMs;
            var hadBegunByThen = Math.Max(task.CreateTimeMs, changed.Definition.Spec.StartAtMs) < newTimeMs;
            if (hasNewTimePassed && hadBegunByThen && old.Schedule.Count(oldStartMs - 1, oldEndMs) == 0)
                return ChangeWarnings.GapAtPastTime(gap, Format(newTimeMs, next));
        }

        // The task may already run twice in this period, because of an earlier change. That gets no new warning, unless
        // this change moves the second run to another day. The person may then have meant to take that run back, and
        // must learn that it still comes.
        var hasMoved =
            old.Zone.DateOf(old.ComingAfter(oldStartMs - 1)) != next.Zone.DateOf(next.ComingAfter(startMs - 1));
        var acceptedRuns = hasMoved
            ? Math.Min(runsWithoutChange, old.Schedule.Count(oldStartMs - 1, oldEndMs))
            : runsWithoutChange;
        var runsAgain = used.Count != 0 && coming != 0;
        if (!runsAgain || runsWithChange <= Math.Max(acceptedRuns, usualRuns))
            return null;
        return ChangeWarnings.SecondRun(
            Name, when, Format(next.ComingAfter(startMs - 1), next), Format(used[^1], old), period.After(first));
    }

    /// <summary>Returns the due times of a period that have had a run or were skipped, oldest first.</summary>
    private List<long> UsedTimes(TaskRecord record, Timetable table, DateOnly first, Period period)
    {
        var view = state.ViewOf(record);
        var startMs = old.Zone.StartOf(first);
        var end = period.After(first);
        var endMs = old.Zone.StartOf(end) - 1;

        // All times before the next due time of the chain's first task are used. If it has none, all times are.
        var usedUntilMs = table.First.NextDueMs == 0 ? long.MaxValue : table.First.NextDueMs - 1;

        // In a former zone, the period may have begun earlier or ended later.
        var earliestMs = startMs - MaxZoneDifferenceMs;
        var zones = FormerZones(earliestMs);
        var settled = record.Settled?.Between(earliestMs, endMs + MaxZoneDifferenceMs) ?? [];
        List<long> times =
        [
            .. from timeMs in view.Times.Union(settled).Order()
               where earliestMs <= timeMs && IsUsed(timeMs) && MayBeDueTime(timeMs)
               let day = ZoneAt(timeMs).DateOf(timeMs)
               where first <= day && day < end
               select timeMs,
        ];
        if (times.Count > 0)
            return times;

        // The task may have forgotten its run of this period. That run was due by the old schedule.
        var oldDueMs = old.Due.NextAfter(Math.Max(startMs - 1, record.CreateTimeMs));
        var isUsedInPeriod = oldDueMs != 0 && oldDueMs <= Math.Min(endMs, usedUntilMs);
        return isUsedInPeriod && IsForgotten(oldDueMs) ? [oldDueMs] : [];

        bool IsUsed(long timeMs)
        {
            if (timeMs <= schedules.NowMs)
                return timeMs <= usedUntilMs;

            // If this clock is behind, or another clock was ahead, a future time may already have run.
            var isStillComing = table.ComingAfter(timeMs - 1) == timeMs;
            return !isStillComing && view.At(timeMs) is { Latest: not null } or { Status: TimeStatus.Succeeded };
        }

        // Due times are usually whole seconds. A run that a person starts for the present moment has milliseconds.
        bool MayBeDueTime(long timeMs) => timeMs % 1000 == 0 || old.Due.NextAfter(timeMs - 1) == timeMs;

        bool IsForgotten(long timeMs) => timeMs <= view.ForgottenUntilMs
            && (record.Settled is null || record.Settled.HasForgotten(timeMs, timeMs));

        Zone ZoneAt(long timeMs) => zones.FindLast(former => former.UntilMs >= timeMs).Zone ?? old.Zone;
    }

    /// <summary>
    /// Reads from the journal which zones the chain has had since a time, latest first. A run belongs to its day in the
    /// zone that the chain had then.
    /// </summary>
    private List<(long UntilMs, Zone Zone)> FormerZones(long sinceMs)
    {
        List<(long, Zone)> zones = [];
        var journal = state.Tasks.Journal.Entries;

        // The order of an entry is at least its time in microseconds.
        var firstOrder = sinceMs * 1000;
        for (var index = journal.Count - 1; index >= 0 && journal[index].Order >= firstOrder; index--)
        {
            var entry = journal[index];
            if (entry.TaskId != old.First.Id.Value)
                continue;

            // An entry that a restore has kept as JSON has no definition to decode.
            if (entry.Decode() is not { Action: ChangeAction.Update, IsJson: false } change)
                continue;

            var name = TaskDefinition.Parser.ParseFrom(change.Before).Timezone;
            if (name.Length > 0 && ZoneCatalog.TryFind(name, out var zone))
                zones.Add((change.TimeMs, zone));
        }

        return zones;
    }

    /// <summary>Warns if the task will run less than half as often. The counts are for several years.</summary>
    private Wording? OfRarer(long before, long after)
    {
        // Rounding and daylight saving time must not make exactly half look like less.
        const double Tolerance = 0.99;
        const int Years = Timetables.Shared.CountedYears;
        return (2 * after) + 1 >= before * Tolerance ? null : ChangeWarnings.Rarer(Name, before / Years, after / Years);
    }

    /// <summary>A slip such as "* 1 * * *" for "0 1 * * *" gives a daily job sixty runs a day.</summary>
    private Wording? OfMoreOften(long before, long after)
    {
        const int Factor = 10;
        const int Years = Timetables.Shared.CountedYears;
        var daily = Day.MaxRunsInYear * Years;
        var wasAtMostDaily = before != 0 && before <= daily + 1;
        var isMuchMoreOften = after > Math.Max(daily + 1, Factor * before);
        return wasAtMostDaily && isMuchMoreOften ? ChangeWarnings.MoreOften(Name, before / Years, after / Years) : null;
    }

    /// <summary>
    /// A dismissal names one time, and does not move with the schedule. If Tuesday's run at 02:00 is dismissed in
    /// advance and the task then moves to 03:00, the task runs on Tuesday after all.
    /// </summary>
    private Wording? OfDismissals()
    {
        var dismissedMs = new RecordRunsView(changed).Debts.FirstOrDefault(IsLostDismissal).ScheduledMs;
        return dismissedMs == 0 ? null : ChangeWarnings.DismissalLost(Format(dismissedMs, old), Name);
    }

    private bool IsLostDismissal(Debt debt)
    {
        var timeMs = debt.ScheduledMs;
        var isFutureDismissal = debt.State == DebtState.Dismissed && timeMs > schedules.NowMs;
        if (!isFutureDismissal || old.ComingAfter(timeMs - 1) != timeMs)
            return false;

        var newTimeMs = next.ComingAfter(timeMs - 1);
        return newTimeMs != 0 && newTimeMs != timeMs;
    }

    /// <summary>A kind of period, such as a week.</summary>
    /// <param name="After">Returns the first day of the next period, given the first day of a period.</param>
    /// <param name="Words">Names a period in a warning, given its first day.</param>
    private sealed record Period(
        int MaxRunsInYear, Func<DateOnly, DateOnly> FirstDayOf, Func<DateOnly, DateOnly> After,
        Func<DateOnly, Wording> Words);
}

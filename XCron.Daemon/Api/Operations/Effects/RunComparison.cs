using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>Counts the runs of a task in each day, week, month or year, before and after a change.</summary>
/// <param name="task">As it is.</param>
/// <param name="changed">As the change leaves it.</param>
/// <param name="old">Its timetable.</param>
/// <param name="next">Its new one.</param>
/// <param name="schedules">Counts.</param>
/// <param name="state">Its journal tells of former zones.</param>
internal sealed class RunComparison(
    TaskRecord task, TaskRecord changed, Timetable old, Timetable next, Timetables.Shared schedules,
    StateAccess state)
{
    private const long MaxZoneDifferenceMs = 26 * 3_600_000L;

    /// <summary>
    /// The longest comes first. A task is judged by the first in which it has about one run, or fewer.
    /// </summary>
    private static readonly Period[] Periods =
    [
        new(1, static day => new(day.Year, 1, 1), static day => day.AddYears(1), ChangeWarnings.InYear),
        new(12, static day => new(day.Year, day.Month, 1), static day => day.AddMonths(1), ChangeWarnings.InMonth),
        new(
            53, static day => day.AddDays(-(((int)day.DayOfWeek + 6) % 7)), static day => day.AddDays(7),
            ChangeWarnings.InWeek),
        new(366, static day => day, static day => day.AddDays(1), ChangeWarnings.OnDay),
    ];

    private string Name => DebtWarnings.NameOf(task);

    /// <param name="isWatched">Whether the task has done_within before and after the change.</param>
    public IEnumerable<Wording> Warnings(bool isWatched)
    {
        if (ReferenceEquals(old.Schedule, next.Schedule))
            return [];
        var before = schedules.Count(old.Schedule);
        var after = schedules.Count(next.Schedule);
        var period = Array.Find(
            Periods, one => Math.Max(before, after) <= (one.MaxRunsInYear * Timetables.Shared.CountedYears) + 1);
        IEnumerable<Wording?> all =
        [
            isWatched ? OfRarer(before, after) : null,
            OfMoreOften(before, after),
            .. period is null || IsOnlyNewZone() ? [] : Around(period).Select(first => Of(period, first, isWatched)),
            OfDismissals(),
        ];
        return all.OfType<Wording>();
    }

    private static string Format(long timeMs, Timetable table) => DebtCauses.Format(timeMs, table.Zone);

    /// <summary>The same times can get other dates in a new zone. No run is then lost or added.</summary>
    private bool IsOnlyNewZone()
    {
        const int ComparedRuns = 3;
        var timeMs = 0L;
        var isSame = old.Zone.Timezone != next.Zone.Timezone;
        for (var run = 0; run < ComparedRuns && isSame; run++)
        {
            isSame = old.ComingAfter(timeMs) == next.ComingAfter(timeMs);
            timeMs = old.ComingAfter(timeMs);
        }

        return isSame;
    }

    /// <summary>In another zone, it can be yesterday or tomorrow.</summary>
    private IEnumerable<DateOnly> Around(Period period)
    {
        DateOnly[] todays = [old.Zone.DateOf(schedules.NowMs), next.Zone.DateOf(schedules.NowMs)];
        for (var first = period.FirstDayOf(todays.Min()); first <= todays.Max(); first = period.After(first))
            yield return first;
    }

    private Wording? Of(Period period, DateOnly first, bool isWatched)
    {
        var oldStartMs = old.Zone.StartOf(first);
        var oldEndMs = old.Zone.StartOf(period.After(first)) - 1;
        var startMs = next.Zone.StartOf(first);
        var endMs = next.Zone.StartOf(period.After(first)) - 1;
        var had = Used(changed, next, first, period);
        var coming = next.CountComing(startMs, endMs);
        var before = Used(task, old, first, period).Count + old.CountComing(oldStartMs, oldEndMs);
        var usual = next.Schedule.Count(startMs - 1, endMs);
        var when = period.Words(first);
        if (had.Count + coming == 0 && isWatched && (usual > 0 || period != Periods[^1]))
        {
            var gap = ChangeWarnings.Gap(Name, when);
            if (before > 0)
                return ChangeWarnings.GapAtOldTime(gap, Format(old.ComingAfter(oldStartMs - 1), old));

            // For example, a day off has become a working day after its hour.
            if (next.Schedule.NextAfter(startMs - 1) is var passedMs && usual > 0 && passedMs <= schedules.NowMs
                && old.Schedule.Count(oldStartMs - 1, oldEndMs) == 0
                && Math.Max(task.CreateTimeMs, changed.Definition.Terms.StartAtMs) < passedMs)
                return ChangeWarnings.GapAtPastTime(gap, Format(passedMs, next));
        }

        // Warn again if a second run moves to another day. The person may have tried to take it back.
        var hasMoved =
            old.Zone.DateOf(old.ComingAfter(oldStartMs - 1)) != next.Zone.DateOf(next.ComingAfter(startMs - 1));
        var accepted = hasMoved ? Math.Min(before, old.Schedule.Count(oldStartMs - 1, oldEndMs)) : before;
        return had.Count == 0 || coming == 0 || had.Count + coming <= Math.Max(accepted, usual)
            ? null
            : ChangeWarnings.SecondRun(
                Name, when, Format(next.ComingAfter(startMs - 1), next), Format(had[^1], old), period.After(first));
    }

    /// <summary>
    /// The times that have had a run or were skipped. A run by hand for the present has milliseconds.
    /// </summary>
    private List<long> Used(TaskRecord record, Timetable table, DateOnly first, Period period)
    {
        var account = state.AccountOf(record);
        var startMs = old.Zone.StartOf(first);
        var end = period.After(first);
        var usedMs = table.First.NextDueMs == 0 ? long.MaxValue : table.First.NextDueMs - 1;
        var endMs = old.Zone.StartOf(end) - 1;
        var untilMs = Math.Min(endMs, usedMs);
        var zones = FormerZones(startMs - MaxZoneDifferenceMs);
        var settled = record.Settled?.Between(startMs - MaxZoneDifferenceMs, endMs + MaxZoneDifferenceMs) ?? [];
        List<long> times =
        [
            .. from timeMs in account.Times.Union(settled).Order()
               where startMs - MaxZoneDifferenceMs <= timeMs && IsUsed(timeMs)
                   && (timeMs % 1000 == 0 || old.Due.NextAfter(timeMs - 1) == timeMs)
               let day = (zones.FindLast(one => one.UntilMs >= timeMs).Zone ?? old.Zone).DateOf(timeMs)
               where first <= day && day < end
               select timeMs,
        ];

        // What the task has forgotten was due by its old schedule.
        var forgottenMs = old.Due.NextAfter(Math.Max(startMs - 1, record.CreateTimeMs));
        return times.Count == 0 && forgottenMs != 0 && forgottenMs <= Math.Min(untilMs, account.ForgottenUntilMs)
            && record.Settled?.HasForgotten(forgottenMs, forgottenMs) != false
            ? [forgottenMs]
            : times;

        // If this clock is behind, or another one was ahead, a future time may already have run.
        bool IsUsed(long timeMs) => timeMs <= schedules.NowMs
            ? timeMs <= usedMs
            : table.ComingAfter(timeMs - 1) != timeMs
                && account.At(timeMs) is { Latest: not null } or { Standing: Standing.Succeeded };
    }

    /// <summary>A run belongs to its day in the zone that the chain had then. The latest change comes first.</summary>
    private List<(long UntilMs, Zone Zone)> FormerZones(long sinceMs)
    {
        List<(long, Zone)> zones = [];
        var journal = state.Tasks.Journal.Entries;
        for (var index = journal.Count - 1; index >= 0 && journal[index].Order >= sinceMs * 1000; index--)
        {
            if (journal[index].TaskId == old.First.Id.Value
                && journal[index].Decode() is { Action: ChangeAction.Update, IsJson: false } change
                && TaskDefinition.Parser.ParseFrom(change.Before).Timezone is not "" and var name
                && ZoneCatalog.TryFind(name, out var zone))
                zones.Add((change.TimeMs, zone));
        }

        return zones;
    }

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
        var daily = Periods[^1].MaxRunsInYear * Years;
        return before is 0 || before > daily + 1 || after <= Math.Max(daily + 1, Factor * before)
            ? null
            : ChangeWarnings.MoreOften(Name, before / Years, after / Years);
    }

    /// <summary>A dismissal names one time, and does not move with the schedule.</summary>
    private Wording? OfDismissals() => new RecordAccount(changed).Debts.FirstOrDefault(debt =>
            debt.State == DebtState.Dismissed && debt.ScheduledMs > schedules.NowMs
            && old.ComingAfter(debt.ScheduledMs - 1) == debt.ScheduledMs
            && next.ComingAfter(debt.ScheduledMs - 1) is not 0 and var dueMs && dueMs != debt.ScheduledMs)
        is { ScheduledMs: not 0 and var dismissedMs }
        ? ChangeWarnings.DismissalLost(Format(dismissedMs, old), Name)
        : null;

    private sealed record Period(
        int MaxRunsInYear, Func<DateOnly, DateOnly> FirstDayOf, Func<DateOnly, DateOnly> After,
        Func<DateOnly, Wording> Words);
}

using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations;

/// <summary>Says what a change does to the unsettled times of a task in order.</summary>
internal static class BacklogWarnings
{
    public static IEnumerable<string> OfResume(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (EndedTimes(task) is [_, ..] ended)
        {
            yield return $"The resume does not retry {WaitingTimes.Name(ended, task, state.Tasks)} of "
                + $"{DebtWarnings.NameOf(task)}, which xcron has given up. Retry or dismiss "
                + $"{(ended.Count == 1 ? "it" : "them")}{(task.IsInOrder ? ", or later runs keep waiting" : "")}.";
        }

        if (!task.Ordering.SendsEveryTime)
            yield break;
        var open = task.Runs.Where(static run => !run.IsUnderWay)
            .Select(static run => run.ScheduledMs);
        List<long> times = [.. open.Union(WaitingTimes.Of(task, calendars, state.NowMs)).Order()];
        if (times.Count == 0)
            yield break;
        yield return $"After the resume, {DebtWarnings.NameOf(task)} sends "
            + $"{WaitingTimes.Name(times, task, state.Tasks)}, oldest first."
            + (state.Tasks.Order.HoldOf(task, times[0]) is null ? "" : " It first waits for another run.");
    }

    /// <summary>For a task that has just got in_order.</summary>
    public static IEnumerable<string> OfSwitchOn(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (EndedTimes(task) is [_, ..] ended)
        {
            yield return "With in_order, later runs wait until a person retries or dismisses "
                + $"{WaitingTimes.Name(ended, task, state.Tasks, new RecordAccount(task).OlderDebts.Count > 0)} that "
                + "did not succeed.";
        }

        if (WaitingTimes.Of(task, calendars, state.NowMs) is [_, ..] waiting)
            yield return $"With in_order, the task also sends {WaitingTimes.Name(waiting, task, state.Tasks)}.";
    }

    /// <summary>For a task that has just lost in_order.</summary>
    public static IEnumerable<string> OfSwitchOff(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (WaitingTimes.Of(task, calendars, state.NowMs) is not [_, ..] waiting)
            yield break;
        var terms = task.Definition.Terms;
        var effect = terms.Misfire switch
        {
            _ when terms.EndAtMs != 0 && terms.EndAtMs < state.NowMs => "late runs are skipped after end_at",
            Misfire.Skip => "\"skip\" sends none of them",
            Misfire.FireAll => "\"fire_all\" sends up to the latest 1000, even if an earlier one fails",
            _ => "\"fire_once\" sends only the latest, and skips the others",
        };
        yield return $"Without in_order, misfire decides about {WaitingTimes.Name(waiting, task, state.Tasks)}: "
            + $"{effect}.";
    }

    /// <summary>Names the waiting times that end, and the past ones that become due, as by another calendar.</summary>
    public static IEnumerable<string> OfNewDays(
        StateAccess state, TaskRecord before, TaskRecord after, CalendarTable calendars)
    {
        var nowMs = state.NowMs;
        var old = WaitingTimes.Of(before, state.Tasks.Calendars, nowMs);
        var next = WaitingTimes.Of(after, calendars, nowMs);
        if (Lacking(old, next) is { } ended)
            yield return $"This change ends {ended} that {DebtWarnings.NameOf(after)} has not sent and will not send.";
        if (Lacking(next, old) is { } added)
            yield return $"After this change, {DebtWarnings.NameOf(after)} also sends {added}.";

        static bool IsCut(List<long> times) => times.Count == WaitingTimes.MaxListed;

        string? Lacking(List<long> times, List<long> others) =>
            times.Except(others).Where(timeMs => !IsCut(others) || timeMs < others[^1]).ToList() is [_, ..] lacking
                ? WaitingTimes.Name(lacking, before, state.Tasks, IsCut(times) || IsCut(others))
                : null;
    }

    /// <summary>The times that are not done, and that xcron will not send by itself.</summary>
    private static List<long> EndedTimes(TaskRecord task) =>
    [
        .. new RecordAccount(task).Debts.Where(static debt => debt.State != DebtState.Dismissed)
            .Select(static debt => debt.ScheduledMs)
            .Where(timeMs => !task.IsStillDue(timeMs) && task.Runs.FindAt(timeMs) is null),
    ];
}

using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>Says what a change does to the unsettled times of a task in order, or of a follower.</summary>
internal static class BacklogWarnings
{
    public static IEnumerable<Wording> OfResume(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (EndedTimes(task) is [_, ..] ended)
        {
            yield return ChangeWarnings.ResumeDoesNotRetry(
                WaitingTimes.Name(ended, task, state.Tasks), DebtWarnings.NameOf(task),
                ended.Count == 1, task.IsInOrder);
        }

        if (!task.Ordering.SendsEveryTime && !task.IsFollower)
            yield break;
        var open = task.Runs.Where(static run => !run.IsUnderWay)
            .Select(static run => run.ScheduledMs);
        List<long> times = [.. open.Union(WaitingTimes.Of(task, calendars, state.NowMs)).Order()];
        if (times.Count == 0)
            yield break;
        yield return ChangeWarnings.ResumeSends(
            DebtWarnings.NameOf(task), WaitingTimes.Name(times, task, state.Tasks),
            state.Tasks.Order.HoldOf(task, times[0]) is null ? "" : ChangeWarnings.WaitsFirst);
    }

    /// <summary>For a task that has just got in_order.</summary>
    public static IEnumerable<Wording> OfSwitchOn(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (EndedTimes(task) is [_, ..] ended)
        {
            yield return ChangeWarnings.OrderWaits(
                WaitingTimes.Name(ended, task, state.Tasks, new RecordAccount(task).OlderDebts.Count > 0));
        }

        if (WaitingTimes.Of(task, calendars, state.NowMs) is [_, ..] waiting)
            yield return ChangeWarnings.OrderSends(WaitingTimes.Name(waiting, task, state.Tasks));
    }

    /// <summary>For a task that has just lost in_order.</summary>
    public static IEnumerable<Wording> OfSwitchOff(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (WaitingTimes.Of(task, calendars, state.NowMs) is not [_, ..] waiting)
            yield break;
        var terms = task.Definition.Terms;
        var effect = terms.Misfire switch
        {
            _ when terms.EndAtMs != 0 && terms.EndAtMs < state.NowMs => ChangeWarnings.SkipsAfterEnd,
            Misfire.Skip => ChangeWarnings.SendsNone,
            Misfire.FireAll => ChangeWarnings.SendsAll,
            _ => ChangeWarnings.SendsLatest,
        };
        yield return ChangeWarnings.MisfireDecides(WaitingTimes.Name(waiting, task, state.Tasks), effect);
    }

    /// <summary>Names the waiting times that end, and the past ones that become due, as by another calendar.</summary>
    public static IEnumerable<Wording> OfNewDays(
        StateAccess state, TaskRecord before, TaskRecord after, CalendarTable calendars)
    {
        var nowMs = state.NowMs;
        var old = WaitingTimes.Of(before, state.Tasks.Calendars, nowMs);
        var next = WaitingTimes.Of(after, calendars, nowMs);
        if (Lacking(old, next) is { } ended)
            yield return ChangeWarnings.EndsUnsent(ended, DebtWarnings.NameOf(after));
        if (Lacking(next, old) is { } added)
            yield return ChangeWarnings.AlsoSends(DebtWarnings.NameOf(after), added);

        static bool IsCut(List<long> times) => times.Count == WaitingTimes.MaxListed;

        Wording? Lacking(List<long> times, List<long> others) =>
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

using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>
/// Makes the warnings that say what a change does to the backlog of a task in order, or of a follower. The backlog has
/// ended times, which are unsettled and which xcron does not send again by itself, and <see cref="WaitingTimes"/>,
/// which are due and not sent yet. For example, Monday was cancelled and Tuesday waits for it.
/// </summary>
internal static class BacklogWarnings
{
    /// <summary>For a task that is resumed: which times the resume does not retry, and which times it sends.</summary>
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
        var openTimes = task.Runs.Where(static run => !run.IsUnderWay).Select(static run => run.ScheduledMs);
        List<long> times = [.. openTimes.Union(WaitingTimes.Of(task, calendars, state.NowMs)).Order()];
        if (times.Count == 0)
            yield break;
        var named = WaitingTimes.Name(times, task, state.Tasks);
        var isFirstHeld = state.Tasks.Order.BlockingTimeOf(task, times[0]) is not null;
        yield return ChangeWarnings.ResumeSends(
            DebtWarnings.NameOf(task), named, isFirstHeld ? ChangeWarnings.WaitsFirst : Wording.None);
    }

    /// <summary>For a task that has just got in_order.</summary>
    public static IEnumerable<Wording> OfSwitchOn(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (EndedTimes(task) is [_, ..] ended)
        {
            var mayBeMore = new RecordRunsView(task).OlderDebts.Count > 0;
            yield return ChangeWarnings.OrderWaits(WaitingTimes.Name(ended, task, state.Tasks, mayBeMore));
        }

        if (WaitingTimes.Of(task, calendars, state.NowMs) is [_, ..] waiting)
            yield return ChangeWarnings.OrderSends(WaitingTimes.Name(waiting, task, state.Tasks));
    }

    /// <summary>For a task that has just lost in_order.</summary>
    public static IEnumerable<Wording> OfSwitchOff(StateAccess state, TaskRecord task, CalendarTable calendars)
    {
        if (WaitingTimes.Of(task, calendars, state.NowMs) is not [_, ..] waiting)
            yield break;
        var spec = task.Definition.Spec;
        var effect = spec.Misfire switch
        {
            _ when spec.EndAtMs != 0 && spec.EndAtMs < state.NowMs => ChangeWarnings.SkipsAfterEnd,
            Misfire.Skip => ChangeWarnings.SendsNone,
            Misfire.FireAll => ChangeWarnings.SendsAll,
            _ => ChangeWarnings.SendsLatest,
        };
        yield return ChangeWarnings.MisfireDecides(WaitingTimes.Name(waiting, task, state.Tasks), effect);
    }

    /// <summary>
    /// For a change of the due days, such as by another calendar: which waiting times are dropped without being sent,
    /// and which past times become due.
    /// </summary>
    public static IEnumerable<Wording> OfNewDays(
        StateAccess state, TaskRecord before, TaskRecord after, CalendarTable calendars)
    {
        var nowMs = state.NowMs;
        var timesBefore = WaitingTimes.Of(before, state.Tasks.Calendars, nowMs);
        var timesAfter = WaitingTimes.Of(after, calendars, nowMs);
        if (NameMissing(timesBefore, missingIn: timesAfter) is { } ended)
            yield return ChangeWarnings.EndsUnsent(ended, DebtWarnings.NameOf(after));
        if (NameMissing(timesAfter, missingIn: timesBefore) is { } added)
            yield return ChangeWarnings.AlsoSends(DebtWarnings.NameOf(after), added);

        static bool IsTruncated(List<long> times) => times.Count == WaitingTimes.MaxListed;

        // Names the times that the other list lacks. A truncated list says nothing about the times after its end.
        Wording? NameMissing(List<long> times, List<long> missingIn)
        {
            var missing = times.Except(missingIn)
                .Where(timeMs => !IsTruncated(missingIn) || timeMs < missingIn[^1]).ToList();
            var mayBeMore = IsTruncated(times) || IsTruncated(missingIn);
            return missing.Count == 0 ? null : WaitingTimes.Name(missing, before, state.Tasks, mayBeMore);
        }
    }

    /// <summary>The times that are not done, and that xcron will not send by itself.</summary>
    private static List<long> EndedTimes(TaskRecord task) =>
    [
        .. new RecordRunsView(task).Debts.Where(static debt => debt.State != DebtState.Dismissed)
            .Select(static debt => debt.ScheduledMs)
            .Where(timeMs => !task.IsStillDue(timeMs) && task.Runs.FindAt(timeMs) is null),
    ];
}

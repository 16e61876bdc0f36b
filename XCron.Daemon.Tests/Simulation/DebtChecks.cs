using static XCron.Daemon.Tests.Simulation.WatchedTask;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// xcron is silent about no run: every due time is done, dismissed, or listed as outstanding soon after its deadline.
/// A listed time stays listed until it is done or dismissed, whatever fails.
/// </summary>
internal sealed class DebtChecks(WatchedTask task, History history, QuietTimes quiet, DebtVerdict verdict)
{
    public const string Debts = "debts";
    public const string DebtsOfFollowers = "debts of followers";
    public const string LeftOpen = "left open";

    private readonly Dictionary<long, Audit> _listed = [];
    private readonly HashSet<long> _judged = [];

    public void Check()
    {
        long[] times = [.. task.Times];
        foreach (var audit in task.Audits)
        {
            foreach (var timeMs in times)
                Check(timeMs, audit);
            foreach (var run in audit.Runs.Where(run => run.Count > 1 && task.Predecessor is null))
                CheckCount(run, audit);
        }

        var open = times.Except(_judged).Where(timeMs => MayBeOwed(task, timeMs)).ToLookup(history.IsWrongTime);
        verdict.Count(task.Predecessor is null ? Debts : DebtsOfFollowers, _judged.Count);
        verdict.Count(LeftOpen, open[false].Count());
        verdict.Count("left open by wrong clocks", open[true].Count());
        verdict.Count("outstanding", _listed.Count);
        verdict.Count("paid late", task.Confirmed.Count(run => _listed.ContainsKey(run.TimeMs)));
    }

    private void Check(long timeMs, Audit audit)
    {
        var debt = FindDebt(task, timeMs, audit.AskedMs, audit.AnsweredMs);
        if (debt is not null)
            _judged.Add(timeMs);
        if (audit.Lists(timeMs))
            _listed[timeMs] = audit;
        else if (debt is { } owed && IsOverdue(timeMs, owed, audit) && !MayBeSettled(timeMs, owed.SinceMs, audit))
            Wrong($"has missed the deadline of {DueTime.Show(timeMs)}, which is not outstanding");
        else if (_listed.TryGetValue(timeMs, out var former) && MustStay(timeMs, former, audit)
            && !MayBeSettled(timeMs, former.AskedMs, audit))
            Wrong($"has lost the outstanding time {DueTime.Show(timeMs)}");

        void Wrong(string what) => verdict.Wrong(task.View, what, audit.AskedMs);
    }

    private void CheckCount(ListedRun run, Audit audit)
    {
        var times = task.Between(run.TimeMs, run.LastMs).ToList();
        var least = times.Count(time => FindDebt(task, time.Ms, audit.AskedMs, audit.AnsweredMs) is not null
            && !MayBeSettled(time.Ms, time.Ms, audit));
        if (run.Count < least || run.Count > times.Count)
            verdict.Wrong(task.View, $"counts {run.Count} times; must be {least} to {times.Count}", audit.AskedMs);
        verdict.Count("only counted");
    }

    /// <summary>Null unless a step certainly owes this time from one moment to the other, or has settled it.</summary>
    private Owed? FindDebt(WatchedTask step, long timeMs, long fromMs, long toMs)
    {
        if (timeMs > toMs + MarginMs || step.WatchAt(toMs) is not { } watch || timeMs <= watch.LatestMs)
            return null;
        var definitions =
            step.DefinitionsIn(history.IsWrongTime(timeMs) ? watch.AtMs : timeMs - MarginMs, toMs + MarginMs);
        var withinMs = definitions.Max(static one => one.DoneWithinMs);
        if (step.Predecessor is not { } before)
        {
            return !step.DueTimes.TryGetValue(timeMs, out var time) ? null
                : time.IsSure(fromMs, toMs) ? new(Math.Max(timeMs, time.Sure.FromMs), timeMs + withinMs)
                : time.IsInSchedule && time.UsedMs < fromMs ? new(Math.Max(timeMs, time.UsedMs), timeMs + withinMs)
                : null;
        }

        // A follower owes what its predecessor has paid. With only_latest, that is each success newer than all others.
        if (before.Confirmed.Find(run => run.TimeMs == timeMs && run.HeardMs < toMs) is not { } success)
            return null;
        var saidMs = before.Successes.Where(one => one.TimeMs == timeMs).Min(static one => one.SaidMs);
        var latest = definitions.Count(static one => one.OnlyLatest);
        var hasPaid = latest == definitions.Count
            ? !before.Successes.Exists(one => one.TimeMs > timeMs && one.SaidMs <= success.HeardMs)
            : latest == 0 && FindDebt(before, timeMs, saidMs, success.HeardMs) is { } paid
                && (paid.SinceMs <= saidMs || before.Predecessor is null);
        if (!hasPaid || saidMs <= Math.Max(step.CreatedMs, watch.AtMs)
            || MayBeDismissed(before, timeMs, success.HeardMs, latest > 0))
            return null;

        // After a late success, the follower gets the whole time again.
        var endMs = success.EndMs + MarginMs;
        var wasInTime = latest == 0 && endMs < timeMs + definitions.Min(static one => one.DoneWithinMs)
            && !history.IsWrongTime(success.EndMs);
        var deadlineMs = (wasInTime ? timeMs : Math.Max(timeMs, endMs)) + withinMs;
        return new(saidMs, Math.Max(deadlineMs, success.HeardMs - quiet.GraceMs));
    }

    /// <summary>Whether the schedule and the calendar in force made it due while the chain was watched.</summary>
    private static bool MayBeOwed(WatchedTask step, long timeMs) =>
        step.CreatedMs < timeMs && timeMs < step.Audits.LastOrDefault()?.AskedMs && step.WatchAt(timeMs) is not null
        && (step.Predecessor is { } before
            ? MayBeOwed(before, timeMs)
            : step.DueTimes.GetValueOrDefault(timeMs)?.Calendars.Contains(step.CalendarAt(timeMs).Number) == true);

    /// <summary>A clock that goes back behind a time takes it off the list, until that time comes again.</summary>
    private bool IsOverdue(long timeMs, Owed debt, Audit audit)
    {
        var editedMs = task.Edits.FindLast(edit => edit.AtMs <= audit.AnsweredMs)!.AtMs;
        var correction = task.Corrections.FindLast(step =>
            step.AtMs <= audit.AnsweredMs && step.Command.Update.CorrectedMs < timeMs);
        var changedMs = Math.Max(editedMs, correction?.AtMs ?? 0);
        return quiet.HadTime(task, Math.Max(Math.Max(debt.SinceMs, debt.DeadlineMs), changedMs), audit);
    }

    /// <summary>A calendar can take a time away that has had no run, and so can the correction of a clock.</summary>
    private bool MustStay(long timeMs, Audit former, Audit audit) =>
        former.AnsweredMs < audit.AskedMs && task.WatchAt(audit.AnsweredMs)?.AtMs < former.AskedMs
        && !history.IsWrongTime(timeMs)
        && (task.Predecessor is not null || task.DueTimes[timeMs].UsedMs < former.AskedMs
            || (task.CalendarAt(audit.AnsweredMs) is var (number, sinceMs) && sinceMs < former.AskedMs
                && task.DueTimes[timeMs] is { IsInSchedule: true } time && time.Calendars.Contains(number)));

    private bool MayBeSettled(long timeMs, long sinceMs, Audit audit)
    {
        var fromMs = history.IsWrongTime(timeMs) ? 0 : Math.Min(timeMs, sinceMs) - MarginMs;
        var hadLatest = task.DefinitionsIn(fromMs, audit.AnsweredMs).Exists(static one => one.OnlyLatest);
        var successes = task.Successes.Where(one => one.SaidMs <= audit.AnsweredMs);
        if (successes.Any(one => one.TimeMs == timeMs) || MayBeDismissed(task, timeMs, audit.AnsweredMs, hadLatest))
            return true;

        // With only_latest, one listed time stands for all, and the others are not kept. Each success begins the wait
        // again.
        var owedMs = task.Predecessor is null ? timeMs : sinceMs;
        return hadLatest && (audit.Runs.Length > 0
            || task.DefinitionsIn(audit.AskedMs, audit.AnsweredMs).Exists(static one => !one.OnlyLatest)
            || successes.Any(one =>
                one.AnsweredMs + MarginMs >= owedMs || (one.TimeMs > timeMs && task.Predecessor is not null)));
    }

    /// <summary>
    /// A later until takes back what an earlier one has said about the future. With only_latest, a dismissal stands for
    /// all times that have come.
    /// </summary>
    private bool MayBeDismissed(WatchedTask step, long timeMs, long atMs, bool isLatest)
    {
        var asked = step.Dismissals.FindAll(one => one.AtMs <= atMs);
        var plannedMs = history.IsWrongTime(timeMs) || step.RestoredMs <= atMs
            ? 0
            : asked.FindLast(one => one.Command.Dismiss.UntilMs != 0 && one.AtMs < timeMs - MarginMs)?.AtMs ?? 0;
        return asked.Exists(one => one.Command.Dismiss is var dismissal && (dismissal.ScheduledMs == timeMs
            || (timeMs <= dismissal.UntilMs && one.AtMs >= plannedMs)
            || (isLatest && one.Dismissed > 0
                && timeMs <= Math.Max(one.AtMs, Math.Max(dismissal.NowMs, dismissal.ScheduledMs)) + MarginMs)));
    }

    /// <summary>Since when a time is owed, and its latest possible deadline.</summary>
    private readonly record struct Owed(long SinceMs, long DeadlineMs);
}

/// <summary>The times without a fault, in which "within seconds" holds.</summary>
internal sealed record QuietTimes(FreeTimes Free, long GraceMs)
{
    /// <summary>Whether xcron has had a quiet moment for the task between a time and an audit.</summary>
    public bool HadTime(WatchedTask task, long sinceMs, Audit audit) =>
        Free.HasRoom(Math.Max(sinceMs, task.RestoredMs < audit.AskedMs ? task.RestoredMs : 0), audit.AskedMs, GraceMs);
}

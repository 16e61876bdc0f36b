using static XCron.Daemon.Tests.Simulation.WatchedTask;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>xcron lists no time as outstanding that is not due, has time left, or is done or dismissed.</summary>
internal sealed class FalseDebtChecks(WatchedTask task, History history, QuietTimes quiet, DebtVerdict verdict)
{
    public void Check()
    {
        foreach (var (audit, run) in task.Audits.SelectMany(static audit => audit.Runs.Select(run => (audit, run))))
        {
            if ((WhyNotOwed(run, audit) ?? WhySettled(run, audit)) is { } why)
                verdict.Wrong(task.View, $"lists {DueTime.Show(run.TimeMs)} falsely: {why}", audit.AskedMs);
        }
    }

    private string? WhyNotOwed(ListedRun run, Audit audit)
    {
        if (!task.IsWatchable || (task.WatchAt(audit.AskedMs) ?? task.WatchAt(audit.AnsweredMs)) is not { } watch)
            return "the task is not watched";
        if (run.DeadlineMs > audit.AnsweredMs + MarginMs && !history.IsWrongTime(run.DeadlineMs))
            return "its deadline has not come";
        if (task.Predecessor is { } before)
        {
            var isDone = before.Successes.Exists(one => one.TimeMs == run.TimeMs && one.SaidMs <= audit.AnsweredMs);
            return isDone || MayHaveDismissed(before, run.TimeMs, audit) ? null : "its predecessor has not done it";
        }

        if (!task.DueTimes.TryGetValue(run.TimeMs, out var time))
            return "it is no due time";
        var (calendar, changedMs) = task.CalendarAt(audit.AnsweredMs);
        if (!time.Calendars.Contains(calendar) && time.ShownMs > audit.AnsweredMs
            && quiet.HadTime(task, changedMs, audit))
            return "it is a day off";
        var isWrong = history.IsWrongTime(time.Ms) || history.IsWrongTime(run.DeadlineMs);
        if (time.Ms <= watch.EarliestMs && watch != task.Edits[0] && !isWrong)
            return "it was not watched";

        // A new done_within applies to all times that are not outstanding yet.
        var definitions =
            task.DefinitionsIn(isWrong ? 0 : run.DeadlineMs - MarginMs, audit.AnsweredMs + MarginMs);
        return definitions.Exists(one => time.Ms + one.DoneWithinMs == run.DeadlineMs)
            ? null
            : $"its deadline is {run.DeadlineMs}";
    }

    /// <summary>The next step owes a dismissed time. With only_latest, a dismissal stands for all times.</summary>
    private static bool MayHaveDismissed(WatchedTask step, long timeMs, Audit audit) =>
        step.Dismissals.Exists(one => one.AtMs <= audit.AnsweredMs && one.Command.Dismiss is var dismissal
            && (dismissal.ScheduledMs == timeMs || timeMs <= dismissal.UntilMs
                || step.DefinitionsIn(one.AtMs, one.AtMs).Exists(static then => then.OnlyLatest)));

    /// <summary>
    /// A task that has forgotten a time owes it again after a wrong clock, or if its predecessor repeats the time.
    /// </summary>
    private string? WhySettled(ListedRun run, Audit audit) =>
        history.IsWrongTime(run.TimeMs) || run.Count > 1
        || task.Predecessor?.Successes.Count(one => one.TimeMs == run.TimeMs) > 1 ? null
        : HasSucceeded(run.TimeMs, audit) ? "it has succeeded"
        : task.Dismissals.Exists(step => Ends(step, run.TimeMs, audit)) ? "it was dismissed"
        : null;

    private bool HasSucceeded(long timeMs, Audit audit) => task.Confirmed.Exists(done =>
        done.HeardMs < audit.AskedMs && (done.TimeMs == timeMs
            || (done.TimeMs > timeMs && !history.IsWrongTime(done.TimeMs) && !history.IsWrongTime(done.EndMs)
                && task.DefinitionsIn(done.EndMs - MarginMs, audit.AnsweredMs).All(static one => one.OnlyLatest))));

    private bool Ends(DebtStep step, long timeMs, Audit audit)
    {
        var dismissal = step.Command.Dismiss;
        if (step.AtMs >= audit.AskedMs || task.WatchAt(audit.AnsweredMs)?.AtMs > step.AtMs
            || !Array.Exists(step.Tasks, one => one.Id == task.View.Id))
            return false;

        // A later until takes back the future. That begins with its request, which can reach the log much later.
        if (dismissal.UntilMs != 0)
        {
            return timeMs <= dismissal.UntilMs && !task.Dismissals.SkipWhile(other => other != step).Skip(1)
                .Any(later => later.Command.Dismiss.UntilMs != 0
                    && Math.Min(later.AtMs, later.Command.Dismiss.NowMs) < timeMs + MarginMs);
        }

        // The dismissal of a follower's extra run does not cover the run that its predecessor starts later.
        if (task.Predecessor?.Confirmed.Exists(run => run.TimeMs == timeMs && run.HeardMs < step.AtMs) == false)
            return false;

        return dismissal.ScheduledMs == timeMs && !MayBeForgotten(timeMs, step.AtMs, audit);
    }

    /// <summary>With only_latest, a task knows nothing about the times after its oldest open one.</summary>
    private bool MayBeForgotten(long timeMs, long dismissedMs, Audit audit)
    {
        if (!task.DefinitionsIn(dismissedMs, audit.AnsweredMs).Exists(static one => one.OnlyLatest))
            return false;
        var switchedMs = task.Edits.Find(edit => edit.AtMs >= dismissedMs && edit.Definition.OnlyLatest)?.AtMs;
        var then = new Audit(switchedMs + 1 ?? dismissedMs, switchedMs + 1 ?? dismissedMs, []);
        return task.Times.Any(earlierMs => task.WatchAt(dismissedMs)?.EarliestMs < earlierMs && earlierMs < timeMs
            && !HasSucceeded(earlierMs, then) && !task.Dismissals.Exists(step => step.AtMs < then.AskedMs
                && (step.Command.Dismiss.ScheduledMs == earlierMs || earlierMs <= step.Command.Dismiss.UntilMs)));
    }
}

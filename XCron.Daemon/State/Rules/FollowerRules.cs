using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>What a task with the format @after does when a run of its predecessor has ended. Pure functions.</summary>
internal static class FollowerRules
{
    /// <returns>The follower with a new run or a skip, or null if the run does not concern it.</returns>
    public static TaskRecord? Follow(TaskRecord follower, AfterSchedule after, FinishedRun run, ClusterVersion version)
    {
        if (!Takes(follower, run.ScheduledMs))
            return null;

        return run.Status switch
        {
            RunStatus.Ok => after.When == AfterWhen.Fails ? null : Open(follower, after, run, version),
            RunStatus.Failed => after.When == AfterWhen.Succeeds ? null : Open(follower, after, run, version),
            RunStatus.Skipped => Skip(follower, run, $"{after.Name} was skipped"),
            RunStatus.Cancelled => Skip(follower, run, $"{after.Name} was cancelled"),
        };
    }

    /// <summary>
    /// A watched follower owes a time if it has a run for it: the one that has just opened, or an earlier one by hand.
    /// </summary>
    /// <param name="follower">As it is stored.</param>
    /// <param name="followed">What <see cref="Follow"/> has returned.</param>
    /// <param name="run">The success of its predecessor.</param>
    /// <param name="deadlineMs">That of the debt which the success has paid.</param>
    public static TaskRecord? Owe(TaskRecord follower, TaskRecord? followed, FinishedRun run, long deadlineMs) =>
        followed is null && !new RecordAccount(follower).Remembers(run.ScheduledMs)
            ? null
            : (followed ?? follower) with
            {
                Revision = follower.Revision + 1,
                Ledger = DebtRules.PassOn(follower with { Ledger = (followed ?? follower).Ledger }, run, deadlineMs),
            };

    /// <summary>Whether a time is within its start_at, end_at and max_runs. In order, it may come late.</summary>
    public static bool Takes(TaskRecord follower, long timeMs)
    {
        var terms = follower.Definition.Terms;
        return (!follower.IsFinished || follower.Ordering.SendsEveryTime) && timeMs >= terms.StartAtMs
            && follower.FollowerEndMs(terms) is var endMs && (endMs == 0 || timeMs <= endMs);
    }

    /// <summary>Finishes a follower whose end has come. Returns null if it has not.</summary>
    public static TaskRecord? Finish(TaskRecord follower, long nowMs, long expireAtMs) =>
        follower is { IsFollower: true, Runs.IsEmpty: true, Phase: TaskPhase.Scheduled }
        && follower.FollowerEndMs(follower.Definition.Terms) is not 0 and var endMs
        && endMs <= nowMs
            ? follower with
            {
                Revision = follower.Revision + 1,
                Phase = RunEnding.PhaseAfterSkip(follower),
                ExpireAtMs = expireAtMs,
            }
            : null;

    private static TaskRecord? Open(TaskRecord follower, AfterSchedule after, FinishedRun ended, ClusterVersion version)
    {
        var account = TaskAccount.WithoutFailureLog(follower);
        var hasRun = account.Remembers(ended.ScheduledMs) || follower.IsTaken(ended.ScheduledMs)
            || follower.Settled?.IsDone(ended.ScheduledMs) == true;
        var repeats = after.When == AfterWhen.Succeeds && ended.Marks.HasFlag(RunMarks.RepeatsSteps)
            && BackfillRules.MustRepeat(account, ended.Sequence, ended.ScheduledMs)
            && account.FindRun(ended.Sequence) is null && follower.Runs.FindAt(ended.ScheduledMs) is null;
        if (hasRun && after.When == AfterWhen.Succeeds && !repeats)
            return null;

        if (follower.Skips(ended.ScheduledMs))
            return Skip(follower, ended, RunEnding.WhySkipped(SkipReason.Dismissed, 1));
        if (follower.IsFinished)
            follower = follower with { Phase = TaskPhase.Scheduled, ExpireAtMs = 0 };

        // If a follower of successes has forgotten its run, it sends the same id again, and the receiver knows it.
        var isRepetition = hasRun || (after.When != AfterWhen.Succeeds
            && ended.Sequence > RunSequences.FirstRepetition && account.ForgottenUntilMs >= ended.ScheduledMs);
        var scheduledMs = ended.ScheduledMs;
        var nowMs = Math.Max(ended.EndMs, ended.ScheduledMs);
        var sequence = repeats ? ended.Sequence
            : isRepetition ? RunSequences.OfRepetition(follower, scheduledMs, nowMs, Rule.IdsOfTimes.Since)
            : scheduledMs;
        var run = OpenRun.New(sequence, scheduledMs, nowMs - scheduledMs, nowMs, version);
        run = WorkRules.Begin(account, run) with { AfterRun = RunId.Format(follower.Predecessor, ended.Sequence) };
        if (version.Has(Rule.SettledTimes))
        {
            var isDone = isRepetition && account.At(scheduledMs).Standing == Standing.Succeeded;
            run = run with
            {
                Marks = (ended.Marks & RunMarks.OffSchedule) | (repeats ? RunMarks.RepeatsSteps : RunMarks.None)
                    | (isDone ? RunMarks.RepeatsSuccess : RunMarks.None),
            };
        }

        var others = follower.Runs.Without(follower.Runs.OfBackfill?.Sequence ?? 0);
        var hasRoom = others.CountNotBegun() < OpenRuns.MaxWaiting && others.Count < OpenRuns.MostOfFollower;
        var opened = DueRules.Open(follower, run, OwnerSession.None, nowMs) with { Revision = follower.Revision + 1 };
        opened = repeats ? DebtRules.OweAgain(opened, scheduledMs, nowMs) : opened;
        if (hasRoom)
            return opened;

        var error =
            $"not started: {OpenRuns.MaxWaiting} earlier runs are still waiting, because the task is paused or busy";
        return RunEnding.Finish(opened, run.EndedAs(RunStatus.Failed, ended.EndMs) with { Error = error });
    }

    private static TaskRecord Skip(TaskRecord follower, FinishedRun ended, string why)
    {
        var skipped = new FinishedRun
        {
            Sequence = 0,
            ScheduledMs = ended.ScheduledMs,
            Attempt = 0,
            Status = RunStatus.Skipped,
            Error = RunEnding.Cut(why, RunEnding.MostErrorCharacters),
            EndMs = ended.EndMs,
            Missed = ended.Missed,
            MissedUntilMs = ended.MissedUntilMs,
        };
        return follower.WithEnded(skipped) with
        {
            Revision = follower.Revision + 1,
            MissedCount = follower.MissedCount + Math.Max(1, ended.Missed),
        };
    }
}

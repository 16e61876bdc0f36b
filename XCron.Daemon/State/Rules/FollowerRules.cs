using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// What a follower does when a run of its predecessor has ended. A follower is a task with the format @after. For
/// example, "book" follows "fetch". When Monday's run of "fetch" succeeds, "book" gets a run for Monday too. If "fetch"
/// skips Monday, so does "book". <c>Chains</c> calls these pure functions.
/// </summary>
internal static class FollowerRules
{
    /// <summary>Which run a follower gets for the time of its predecessor's run.</summary>
    private enum RunKind
    {
        None,

        /// <summary>The run has its scheduled time as its number.</summary>
        First,

        /// <summary>The follower has or may have had the time before, so the run gets a new number.</summary>
        Repetition,

        /// <summary>The run continues a backfill's repetition, and has the number of the predecessor's run.</summary>
        RepetitionOfBackfill,
    }

    /// <summary>
    /// Returns the follower with a new run or a skip, or null if the predecessor's run does not concern it.
    /// </summary>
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
    /// Makes a watched follower owe the time of its predecessor's success. Returns null if the follower has no run
    /// for that time: neither a run that has just opened, nor an earlier manual run.
    /// </summary>
    /// <param name="follower">The follower as it is stored.</param>
    /// <param name="followed">What <see cref="Follow"/> has returned.</param>
    /// <param name="run">The success of the predecessor.</param>
    /// <param name="deadlineMs">The deadline of the debt that the success has paid.</param>
    public static TaskRecord? Owe(TaskRecord follower, TaskRecord? followed, FinishedRun run, long deadlineMs)
    {
        if (followed is null && !new RecordRunsView(follower).Remembers(run.ScheduledMs))
            return null;

        var latest = followed ?? follower;
        var ledger = DebtRules.PassOn(follower with { Ledger = latest.Ledger }, run, deadlineMs);
        return latest with { Revision = follower.Revision + 1, Ledger = ledger };
    }

    /// <summary>Whether a time is within the follower's start_at, end_at and max_runs.</summary>
    public static bool Takes(TaskRecord follower, long timeMs)
    {
        // With in_order, even a finished follower takes a time: its end_at was Tuesday, and the predecessor's Monday
        // succeeds only on Wednesday.
        if (follower.IsFinished && !follower.Ordering.SendsEveryTime)
            return false;

        var spec = follower.Definition.Spec;
        var endMs = follower.FollowerEndMs(spec);
        return timeMs >= spec.StartAtMs && (endMs == 0 || timeMs <= endMs);
    }

    /// <summary>Whether a follower of successes needs no run for a time, because it has had or dismissed it.</summary>
    public static bool IsDoneWith(RecordRunsView follower, long timeMs, ClusterVersion version) =>
        HasHad(follower, timeMs) || HasDismissed(follower.Task, timeMs, version);

    /// <summary>Finishes a follower that has reached its end_at or max_runs. Otherwise returns null.</summary>
    public static TaskRecord? Finish(TaskRecord follower, long nowMs, long expireAtMs)
    {
        if (follower is not { IsFollower: true, Runs.IsEmpty: true, Phase: TaskPhase.Scheduled })
            return null;

        var endMs = follower.FollowerEndMs(follower.Definition.Spec);
        if (endMs == 0 || endMs > nowMs)
            return null;

        return follower with
        {
            Revision = follower.Revision + 1,
            Phase = RunEnding.PhaseAfterSkip(follower),
            ExpireAtMs = expireAtMs,
        };
    }

    private static TaskRecord? Open(TaskRecord follower, AfterSchedule after, FinishedRun ended, ClusterVersion version)
    {
        var view = TaskRunsView.WithoutFailureLog(follower);
        var kind = KindOfRun(view, after, ended, version);
        if (kind == RunKind.None)
            return null;
        if (follower.Skips(ended.ScheduledMs))
            return Skip(follower, ended, RunEnding.WhySkipped(SkipReason.Dismissed, count: 1));

        if (follower.IsFinished)
            follower = follower with { Phase = TaskPhase.Scheduled, ExpireAtMs = 0 };
        var nowMs = Math.Max(ended.EndMs, ended.ScheduledMs);
        var run = NewRun(view, kind, ended, nowMs, version);
        if (version.Has(Rule.SettledTimes))
            run = run with { Flags = FlagsOf(view, kind, ended) };
        var opened = DueRules.Open(follower, run, OwnerSession.None, nowMs) with { Revision = follower.Revision + 1 };
        if (kind == RunKind.RepetitionOfBackfill)
            opened = DebtRules.OweAgain(opened, ended.ScheduledMs, nowMs);
        if (HasRoom(follower))
            return opened;

        // The follower is full. The run fails at once, so that it is not lost and a person can retry it.
        var error =
            $"not started: {OpenRuns.MaxWaiting} earlier runs are still waiting, because the task is paused or busy";
        return RunEnding.MoveToHistory(opened, run.EndedAs(RunStatus.Failed, ended.EndMs) with { Error = error });
    }

    /// <summary>
    /// For example, Monday's run of the predecessor ends a second time, after a retry. A follower of successes that has
    /// had Monday does not run again. A follower that also follows failures runs again, under a new number.
    /// </summary>
    private static RunKind KindOfRun(
        TaskRunsView follower, AfterSchedule after, FinishedRun ended, ClusterVersion version)
    {
        if (after.When == AfterWhen.Succeeds)
        {
            if (ContinuesBackfill(follower, ended))
                return RunKind.RepetitionOfBackfill;

            // If the follower has forgotten its run, it sends the same id again, and the receiver recognises it.
            return IsDoneWith(follower, ended.ScheduledMs, version) ? RunKind.None : RunKind.First;
        }

        if (HasHad(follower, ended.ScheduledMs))
            return RunKind.Repetition;

        // The predecessor has repeated the time, so its earlier run may have started the follower too. If the
        // follower's history no longer reaches back that far, assume that it has.
        var mayHaveForgottenRun =
            ended.Sequence > RunSequences.FirstRepetition && follower.ForgottenUntilMs >= ended.ScheduledMs;
        return mayHaveForgottenRun ? RunKind.Repetition : RunKind.First;
    }

    /// <summary>
    /// Whether the follower, or a task that it has replaced in a restore, is known to have run a time.
    /// </summary>
    private static bool HasHad(RecordRunsView follower, long timeMs) =>
        follower.Remembers(timeMs) || follower.Task.IsTaken(timeMs) || follower.Task.Settled?.IsDone(timeMs) == true;

    /// <summary>
    /// Whether a person has dismissed a time after it reached the follower. That person may have done its work by hand.
    /// A time that was dismissed before it reached the follower is still in the ledger, and does not count.
    /// </summary>
    private static bool HasDismissed(TaskRecord follower, long timeMs, ClusterVersion version) =>
        version.Has(Rule.DismissedStepsStayUnsent)
        && follower.Settled?.IsDismissed(timeMs) == true && follower.Ledger?.Dismisses(timeMs) != true;

    /// <summary>
    /// Whether the predecessor has repeated a time for a backfill, and the follower has yet to do so.
    /// </summary>
    private static bool ContinuesBackfill(TaskRunsView follower, FinishedRun ended) =>
        ended.Flags.HasFlag(RunFlags.RepeatsSteps)
        && BackfillRules.MustRepeat(follower, ended.Sequence, ended.ScheduledMs)
        && follower.FindRun(ended.Sequence) is null
        && follower.Task.Runs.FindAt(ended.ScheduledMs) is null;

    private static OpenRun NewRun(
        TaskRunsView follower, RunKind kind, FinishedRun ended, long nowMs, ClusterVersion version)
    {
        var timeMs = ended.ScheduledMs;
        var sequence = kind switch
        {
            RunKind.RepetitionOfBackfill => ended.Sequence,

            // A repetition is always numbered by the rule IdsOfTimes, whatever version the cluster has.
            RunKind.Repetition => RunSequences.OfRepetition(follower.Task, timeMs, nowMs, Rule.IdsOfTimes.Since),
            _ => timeMs,
        };
        var run = OpenRun.New(sequence, timeMs, delayMs: nowMs - timeMs, nowMs, version);
        var afterRun = RunId.Format(follower.Task.Predecessor, ended.Sequence);
        return WorkRules.Begin(follower, run) with { AfterRun = afterRun };
    }

    private static RunFlags FlagsOf(TaskRunsView follower, RunKind kind, FinishedRun ended)
    {
        var flags = ended.Flags & RunFlags.OffSchedule;
        if (kind == RunKind.RepetitionOfBackfill)
            flags |= RunFlags.RepeatsSteps;

        var isRepetition = kind == RunKind.Repetition || HasHad(follower, ended.ScheduledMs);
        if (isRepetition && follower.At(ended.ScheduledMs).Status == TimeStatus.Succeeded)
            flags |= RunFlags.RepeatsSuccess;
        return flags;
    }

    /// <summary>Whether the follower can take another run. The run of a backfill does not count.</summary>
    private static bool HasRoom(TaskRecord follower)
    {
        var runs = follower.Runs.Without(follower.Runs.OfBackfill?.Sequence ?? 0);
        return runs.CountNotBegun() < OpenRuns.MaxWaiting && runs.Count < OpenRuns.MaxOfFollower;
    }

    private static TaskRecord Skip(TaskRecord follower, FinishedRun ended, string why)
    {
        var skipped = new FinishedRun
        {
            Sequence = 0,
            ScheduledMs = ended.ScheduledMs,
            Attempt = 0,
            Status = RunStatus.Skipped,
            Error = RunEnding.Cut(why, RunEnding.MaxErrorCharacters),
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

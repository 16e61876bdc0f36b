using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// What a backfill changes within one task. A backfill sends past times through a chain, one run at a time. Each task
/// that takes part is a step. For example, a backfill of Monday and Tuesday runs "fetch" and then "book" for Monday,
/// and then both for Tuesday. With the option <c>again</c>, it also repeats times that have succeeded, under new run
/// numbers. <c>Backfills</c> decides which step has its turn, and calls these pure functions.
/// </summary>
internal static class BackfillRules
{
    public const string NotRepeated = "not started: its backfill was cancelled after the step before it was repeated";

    /// <summary>
    /// The number of the runs for the backfill's current time. Usually that is the time itself. A backfill with
    /// <c>again</c> numbers its times one by one, from FirstSequence on.
    /// </summary>
    public static long SequenceOf(Backfill backfill) =>
        RepeatsRuns(backfill) ? backfill.FirstSequence + backfill.Done : CurrentTimeMs(backfill);

    /// <summary>The run of a step for the backfill's current time, or null if the step has no such run yet.</summary>
    public static RunView? FindRun(TaskRunsView step, Backfill backfill)
    {
        if (RepeatsRuns(backfill))
            return step.FindRun(SequenceOf(backfill));

        // Any run for that time counts. An open run is preferred, and then the latest.
        return step.RunsAt(CurrentTimeMs(backfill))
            .Where(static run => !run.HasOwnBody)
            .OrderByDescending(static run => run.IsOpen)
            .FirstOrDefault();
    }

    /// <summary>Gives a step its run for the current time. It waits for its turn like a manual run.</summary>
    public static TaskRecord Open(TaskRunsView step, long sequence, long timeMs, long nowMs, ClusterVersion version)
    {
        var task = step.Task;
        var delayMs = Math.Max(0, nowMs - timeMs);
        var startMs = Math.Max(1, nowMs); // 0 would mean that the run has no time to start.
        var run = OpenRun.New(sequence, timeMs, delayMs, startMs, version);
        run = WorkRules.Begin(step, run) with { IsByHand = true, Flags = RunFlags.Backfill };
        return DueRules.Open(task, run, OwnerSession.None, nowMs) with
        {
            Revision = task.Revision + 1,
            Phase = task.IsFinished ? TaskPhase.Scheduled : task.Phase,
            ExpireAtMs = 0,
            History = RunHistory.AddByHand(task.History, 1),
        };
    }

    /// <summary>Whether a backfill has opened the run to repeat its time under a new number.</summary>
    public static bool IsRepetition(FinishedRun run) => run.IsOfBackfill && run.Sequence > RunSequences.FirstRepetition;

    /// <summary>
    /// Whether a follower must repeat a time that a backfill has repeated in its predecessor, in the run with this
    /// number. That is so if the follower took part in the backfill, and has not dismissed the time. When a backfill
    /// begins, it raises the RunSequence of each step to the last number that it will use. So the follower took part if
    /// its RunSequence has reached this number.
    /// </summary>
    public static bool MustRepeat(TaskRunsView follower, long sequence, long timeMs) =>
        follower.Task.RunSequence >= sequence && follower.At(timeMs).Status != TimeStatus.Dismissed;

    /// <summary>
    /// Makes a step owe a time that a cancelled backfill did not get to. For example, the backfill has repeated Monday
    /// in "fetch", and is cancelled before "book". Then "book" owes Monday. If it has no run yet, it gets a failed run,
    /// so that a retry has the right id even after the history has forgotten that run.
    /// </summary>
    public static TaskRecord OweAfterCancel(
        TaskRunsView step, long sequence, long timeMs, long nowMs, ClusterVersion version)
    {
        var task = step.Task;
        if (step.FindRun(sequence) is not { } run)
        {
            task = Open(step, sequence, timeMs, nowMs, version);
            var failed = task.Runs.Find(sequence)!.EndedAs(RunStatus.Failed, nowMs);
            task = RunEnding.End(task, failed with { Error = NotRepeated, Work = Work.NotStarted }, expireAtMs: 0);
        }
        else if (run.Ended?.Status == RunStatus.Ok)
        {
            return task;
        }

        return DebtRules.OweAgain(task, timeMs, nowMs) with { Revision = step.Task.Revision + 1 };
    }

    /// <summary>Removes the run of a backfill if it has not begun. It can be opened again, with the same id.</summary>
    public static TaskRecord Withdraw(TaskRecord task)
    {
        if (task.Runs.OfBackfill is not { State: RunState.NotBegun, IsReopened: false } run)
            return task;

        var without = task with
        {
            Runs = task.Runs.Without(run.Sequence),
            History = RunHistory.AddByHand(task.History, -1),
        };
        return RunEnding.FinishTaskIfIdle(without, RunEnding.PhaseAfterSkip(task), expireAtMs: 0);
    }

    /// <summary>Ends the run of a backfill, unless it has an attempt under way.</summary>
    public static TaskRecord EndWaiting(TaskRecord task, long nowMs) =>
        task.Runs.OfBackfill is { IsUnderWay: false } run
            ? RunEnding.End(task, run.LastAttempt ?? run.EndedAs(RunStatus.Cancelled, nowMs), expireAtMs: 0)
            : task;

    /// <summary>
    /// Stops the task's active backfill. StoppedBy is empty while it goes on, and a backfill that is already stopped
    /// keeps its first cause.
    /// </summary>
    public static TaskRecord Stop(TaskRecord task, string cause) => task.Backfill is { Active.StoppedBy: "" } state
        ? task with { Backfill = state.WithLast(backfill => backfill.StoppedBy = cause) }
        : task;

    /// <summary>
    /// Runs after every change. When an attempt of a backfill ends, this notes that the times which came meanwhile had
    /// to wait. For example, Tuesday is due while the backfill sends Monday. Tuesday is then not skipped for being
    /// late.
    /// </summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (before.Runs.OfBackfill is not { IsUnderWay: true } attempt)
            return after;
        if (after.Runs.OfBackfill is { IsUnderWay: true } || after.Phase != TaskPhase.Scheduled)
            return after;

        var result = after.Runs.OfBackfill?.LastAttempt ?? after.JustEnded.LastOrDefault();
        var endMs = result?.EndMs ?? 0;
        if (!HasTimeWaited(after, attempt.ClaimedMs, endMs))
            return after;

        var state = after.Backfill ?? BackfillState.None;
        return after with { Backfill = state with { DelayedUntilMs = Math.Max(state.DelayedUntilMs, endMs) } };
    }

    /// <summary>Whether the backfill has the option <c>again</c>. Only then does it need numbers of its own.</summary>
    private static bool RepeatsRuns(Backfill backfill) => backfill.FirstSequence != 0;

    /// <summary>The time that is going through the steps. Times has those that are not done, oldest first.</summary>
    private static long CurrentTimeMs(Backfill backfill) => backfill.Times[0];

    /// <summary>Whether a time of the task had to wait for the backfill's attempt with this start and end.</summary>
    private static bool HasTimeWaited(TaskRecord task, long startMs, long endMs)
    {
        // If the next due time has not come by the end of the attempt, only a queued time can have waited, or a run
        // that the predecessor has opened.
        var hasNextTimeCome = task.NextDueMs != 0 && task.NextDueMs <= endMs;
        if (!hasNextTimeCome)
            return task.QueuedDueMs != 0 || task.Runs.FindWaitingOfChain() is not null;

        // NextRunMs is the due time plus its jitter. Say the attempt lasts from 06:00 to 06:10. A run that should start
        // at 06:05 has waited for it. A run that should start at 05:00 is late for another reason, such as an outage,
        // unless it has waited for an earlier attempt of the backfill.
        return task.NextRunMs >= startMs || task.IsDelayedByBackfill(task.NextDueMs);
    }
}

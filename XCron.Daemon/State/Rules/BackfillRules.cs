using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// What a backfill changes within one task. <c>Backfills</c> moves it from step to step. Pure functions.
/// </summary>
internal static class BackfillRules
{
    public const string NotRepeated = "not started: its backfill was cancelled after the step before it was repeated";

    /// <summary>The number of the runs for its current time. Without again, that is the time itself.</summary>
    public static long SequenceOf(Backfill backfill) =>
        backfill.FirstSequence == 0 ? backfill.Times[0] : backfill.FirstSequence + backfill.Done;

    /// <summary>The run of a step that does the work of the current time, or null if it has none yet.</summary>
    public static RunAccount? FindRun(TaskAccount step, Backfill backfill) => backfill.FirstSequence != 0
        ? step.FindRun(SequenceOf(backfill))
        : step.RunsAt(backfill.Times[0]).Where(static run => !run.HasOwnBody)
            .OrderByDescending(static run => run.IsOpen).FirstOrDefault();

    /// <summary>Gives a step its run for the current time. It waits for its turn like a manual run.</summary>
    public static TaskRecord Open(TaskAccount step, long sequence, long timeMs, long nowMs, ClusterVersion version)
    {
        var task = step.Task;
        var run = OpenRun.New(sequence, timeMs, Math.Max(0, nowMs - timeMs), Math.Max(1, nowMs), version);
        run = WorkRules.Begin(step, run) with { IsByHand = true, Marks = RunMarks.Backfill };
        return DueRules.Open(task, run, OwnerSession.None, nowMs) with
        {
            Revision = task.Revision + 1,
            Phase = task.IsFinished ? TaskPhase.Scheduled : task.Phase,
            ExpireAtMs = 0,
            History = RunHistory.AddByHand(task.History, 1),
        };
    }

    public static bool IsRepetition(FinishedRun run) => run.IsOfBackfill && run.Sequence > RunSequences.FirstRepetition;

    /// <summary>Whether a follower was a step of the backfill with this run, and its time is not dismissed.</summary>
    public static bool MustRepeat(TaskAccount follower, long sequence, long timeMs) =>
        follower.Task.RunSequence >= sequence && follower.At(timeMs).Standing != Standing.Dismissed;

    /// <summary>
    /// The step before it has been repeated, and the backfill is cancelled. So the step owes the time. If it has no run
    /// yet, it gets one that has failed: a retry then has the right id, even after the history has forgotten it.
    /// </summary>
    public static TaskRecord Leave(TaskAccount step, long sequence, long timeMs, long nowMs, ClusterVersion version)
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

    /// <summary>
    /// Takes back the run of a backfill if it has not begun. It can be opened again, with the same id.
    /// </summary>
    public static TaskRecord Withdraw(TaskRecord task) =>
        task.Runs.OfBackfill is not { State: RunState.NotBegun, IsReopened: false } run
            ? task
            : RunEnding.Settle(
                task with
                {
                    Runs = task.Runs.Without(run.Sequence), History = RunHistory.AddByHand(task.History, -1),
                },
                RunEnding.PhaseAfterSkip(task),
                expireAtMs: 0);

    /// <summary>Ends the run of a backfill, unless it has an attempt under way.</summary>
    public static TaskRecord EndWaiting(TaskRecord task, long nowMs) =>
        task.Runs.OfBackfill is { IsUnderWay: false } run
            ? RunEnding.End(task, run.LastAttempt ?? run.EndedAs(RunStatus.Cancelled, nowMs), expireAtMs: 0)
            : task;

    /// <summary>Returns the task with its active backfill stopped. An earlier cause stays.</summary>
    public static TaskRecord Stop(TaskRecord task, string cause) => task.Backfill is { Active.StoppedBy: "" } state
        ? task with { Backfill = state.WithLast(backfill => backfill.StoppedBy = cause) }
        : task;

    /// <summary>
    /// When an attempt of a backfill ends, this notes that the times which came meanwhile had to wait.
    /// </summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (before.Runs.OfBackfill is not { IsUnderWay: true } attempt
            || after.Runs.OfBackfill is { IsUnderWay: true } || after.Phase != TaskPhase.Scheduled)
            return after;

        // A time that was late before the attempt began is late for another reason, such as an outage.
        var endMs = (after.Runs.OfBackfill?.LastAttempt ?? after.JustEnded.LastOrDefault())?.EndMs ?? 0;
        var dueMs = after.NextDueMs;
        var hasWaited = dueMs != 0 && dueMs <= endMs
            ? after.NextRunMs >= attempt.ClaimedMs || after.IsDelayedByBackfill(dueMs)
            : after.QueuedDueMs != 0 || after.Runs.FindWaitingOfChain() is not null;
        var state = after.Backfill ?? BackfillState.None;
        return hasWaited
            ? after with { Backfill = state with { DelayedUntilMs = Math.Max(state.DelayedUntilMs, endMs) } }
            : after;
    }
}

using XCron.Daemon.Contract;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// The state of a task that comes from another cluster. Its runs keep their numbers, because receivers identify a run
/// by its id. Pure functions.
/// </summary>
internal static class RestoredTask
{
    /// <summary>Whether the task has a due time or an open run.</summary>
    public static bool HasWork(TaskRecordMessage task) =>
        task is not { NextDueMs: 0, QueuedDueMs: 0, OpenRun: null };

    /// <summary>Whether the task has an open run, or a due time that has come.</summary>
    public static bool StartsAtOnce(TaskRecordMessage task, long nowMs) => task.OpenRun is not null
        || (task.Phase == (int)TaskPhase.Scheduled && HasWork(task)
            && (task.QueuedDueMs != 0 || task.NextDueMs <= nowMs));

    /// <summary>The queues in which workers hold slots for its runs.</summary>
    public static IEnumerable<string> QueuesOfJobs(TaskRecordMessage task) => OpenRunsOf(task)
        .Where(static run => run.Job is { AcceptedMs: not 0, Queue: not "" }).Select(static run => run.Job.Queue);

    public static OpenRunMessage[] OpenRunsOf(TaskRecordMessage task) =>
        task.OpenRun is null ? [] : [task.OpenRun, .. task.MoreRuns];

    public static void SetOpenRuns(TaskRecordMessage task, IReadOnlyList<OpenRunMessage> runs)
    {
        if (runs.Count == 0)
            return;
        task.OpenRun = runs[0];
        task.MoreRuns.AddRange(runs.Skip(1));
    }

    /// <summary>
    /// Keeps an unfinished task from sending anything until it is resumed. An earlier pause stays, but loses its end.
    /// </summary>
    public static void Hold(TaskRecordMessage task, PauseMessage pause)
    {
        if (task.Phase == (int)TaskPhase.Scheduled)
        {
            task.Phase = (int)TaskPhase.Paused;
            task.Pause = pause;
        }

        task.Pause?.UntilMs = 0;
        foreach (var run in OpenRunsOf(task))
            run.Held = true;
    }

    /// <summary>
    /// Takes out what does not apply to the state of a task, and says what that was. Nothing depends on these values,
    /// so they must not keep a backup from being restored.
    /// </summary>
    public static string? DropUnused(TaskRecordMessage task)
    {
        if (task.KeptUntilMs != 0 && task.Phase != (int)TaskPhase.Failed)
        {
            task.KeptUntilMs = 0;
            return "kept_until is ignored for tasks whose state is not failed.";
        }

        if (task.Phase != (int)TaskPhase.Paused && Array.Exists(OpenRunsOf(task), static run => run.Held))
        {
            Array.ForEach(OpenRunsOf(task), static run => run.Held = false);
            return "held is ignored for the open runs of tasks whose state is not paused.";
        }

        return null;
    }

    /// <summary>Says in the words of a line why no task can have this state, or returns null.</summary>
    public static string? Refusal(TaskRecordMessage task, ClusterVersion version)
    {
        if (task.NextDueMs < 0 || task.QueuedDueMs < 0 || task.NextDelayMs is < 0 or > int.MaxValue)
            return "the task has a time that no task has";
        if (task.RunsByHand < 0 || task.RunsByHand > task.RunSequence)
            return $"runs_by_hand must be at most run_sequence ({task.RunSequence})";
        if ((TaskPhase)task.Phase is not (TaskPhase.Scheduled or TaskPhase.Paused) && HasWork(task))
            return "the task is finished; must have no due_time, queued_time or open_runs";
        if (task.Phase != (int)TaskPhase.Paused && Array.Exists(OpenRunsOf(task), static run => run.Held))
            return "open_runs has a run that is held; state must be paused";
        if (task.KeptUntilMs != 0 && task.Phase != (int)TaskPhase.Failed)
            return "kept_until is given; state must be failed";
        if (task.OpenFailure is { Status: not (int)RunStatus.Failed })
            return "open_failure.status must be failed";
        if (task.TakenTimes.Count > 0 && !TakenTimes.AreValid(task.TakenTimes))
            return $"taken_times must be sorted, must not overlap, and must be at most {TakenTimes.MaxRanges}";
        return (task.Ledger is null ? null : RefuseDebts(task.Ledger)) ?? RefuseOwnBodies(task)
            ?? (task.SettledTimes is null ? null : SettledTimes.Refusal(task.SettledTimes))
            ?? (task.Backfill is null ? null : BackfillState.Refusal(task.Backfill))
            ?? (task.OpenRun is null ? null : RefuseRuns(task, OpenRunsOf(task), version));
    }

    /// <summary>No process of this cluster has its attempts, so the task's owner claims them again.</summary>
    /// <exception cref="InvalidDataException">The task has a value that this version does not know.</exception>
    public static TaskRecord RecordOf(TaskRecordMessage task, TaskQueue? queue, QueueTable queues)
    {
        var record = SnapshotFormat.RecordOf(task, queue);
        record.History?.Require();

        // An export has no queues, so the one that a long job's task has left may not exist here.
        var runs = record.Runs.Map(WithoutSession).Map(run =>
            run.Job is { Queue: not "" } job && queues.Find(job.Queue) is null
                ? run with { Job = job with { Queue = "" } }
                : run);

        // Somebody may have changed the state in the line.
        var pause = record.Phase == TaskPhase.Paused ? record.Pause : null;
        record = record with { Revision = 1, Runs = runs, Pause = pause };

        // The service may have had further runs of a backfill since the backup, so a person decides.
        return BackfillRules.Withdraw(BackfillRules.Stop(record, TaskWords.PausedByRestore));
    }

    /// <summary>A run that waits for no time and for no worker had an attempt under way.</summary>
    private static OpenRun WithoutSession(OpenRun run) =>
        run is { RetryAtMs: 0, IsWithWorker: false }
            ? run with { State = RunState.GivenBack, ClaimedBy = OwnerSession.None }
            : run;

    private static string? RefuseDebts(LedgerMessage ledger)
    {
        var debts = LedgerFormat.DebtsOf(ledger);
        var hasOlder = ledger.OlderCount != 0;
        if (debts.Length > Ledger.MaxDebts + (hasOlder ? 1 : 0))
            return $"debts has {debts.Length} times; must be at most {Ledger.MaxDebts}";
        if (debts.Zip(debts.Skip(1)).Any(static pair => pair.First.ScheduledMs >= pair.Second.ScheduledMs))
            return "debts must be sorted by scheduled_time, and have each time once";
        return hasOlder == (ledger.OlderUntilMs != 0)
            && (!hasOlder || debts is [{ State: not DebtState.Dismissed }, ..])
            ? null
            : "ledger.older_count needs ledger.older_until and a first debt that is not dismissed";
    }

    private static string? RefuseOwnBodies(TaskRecordMessage task)
    {
        if (task is { OwnBodies.Count: 0, OpenRun: null })
            return null;
        var times = task.OwnBodies.Select(static own => own.ScheduledMs).ToHashSet();
        if (times.Count != task.OwnBodies.Count || times.Count > OwnBodies.MaxKept)
            return $"own_bodies must have each scheduled_time once, and at most {OwnBodies.MaxKept}";
        foreach (var own in task.OwnBodies)
        {
            if (own.Body.Length is 0 or > OwnBodies.MaxBodyBytes)
                return $"own_bodies.body_text has {own.Body.Length} bytes; must have 1 to {OwnBodies.MaxBodyBytes}";
            if (own.Failure is { } failure && (failure.Status != (int)RunStatus.Failed
                || failure.ScheduledMs != own.ScheduledMs || !HasOwnBody(failure.Marks)))
                return "own_bodies.failure must be a failed run with own_body and the same scheduled_time";
        }

        return Array.Find(OpenRunsOf(task), run => HasOwnBody(run.Marks) && !times.Contains(run.ScheduledMs)) is { } bad
            ? $"run {bad.Sequence} has own_body; own_bodies must have its scheduled_time"
            : null;

        static bool HasOwnBody(int marks) => ((RunMarks)marks).HasFlag(RunMarks.OwnBody);
    }

    private static string? RefuseRuns(TaskRecordMessage task, OpenRunMessage[] runs, ClusterVersion version)
    {
        var most = Array.Exists(runs, static run => run.AfterRun.Length > 0) ? OrderRules.MostOfFollower(version)
            : version.Has(Rule.SpareRoom) ? OpenRuns.MostInOrder
            : OpenRuns.Most;
        var ofBackfill = runs.Count(static run => ((RunMarks)run.Marks).HasFlag(RunMarks.Backfill));

        // Before this rule, a backfill went on beside the open run of a step that was done by hand.
        if (ofBackfill > 1 && !version.Has(Rule.StepsDoneByHand))
            return $"open_runs has {ofBackfill} runs of a backfill; must be at most 1";
        if (runs.Length - Math.Min(ofBackfill, 1) > most)
            return $"open_runs has {runs.Length} runs; must be at most {most}";

        var known = new HashSet<long>();
        var byHand = 0;
        foreach (var run in runs)
        {
            if (run.Sequence <= 0 || run.Sequence > task.RunSequence)
                return $"open_runs has run {run.Sequence}; must be from 1 to run_sequence ({task.RunSequence})";
            if (!known.Add(run.Sequence))
                return $"open_runs has run {run.Sequence} twice";
            var isNew = run is { Attempt: 0, RetryAtMs: > 0 } and ({ ByHand: true } or { AfterRun: not "" });
            if (run.ScheduledMs <= 0 || (run.Attempt <= 0 && !isNew) || run.DelayMs < 0 || run.RetryAtMs < 0)
                return $"open_runs has run {run.Sequence} with a time or an attempt that no run has";
            if (run.Failures < 0 || run.Failures > run.Attempt)
                return $"failures of run {run.Sequence} is {run.Failures}; must be at most attempt ({run.Attempt})";
            if (run.Job is { AcceptedMs: not 0 } && (run.Job.Revoked || (run.Job.Stopping && run.RetryAtMs != 0)))
                return $"the job of run {run.Sequence} has an accept_time; must not be revoked, or stop and be retried";
            byHand += run is { ByHand: true, Reopened: false } ? 1 : 0;
        }

        return byHand <= task.RunsByHand
            ? null
            : $"open_runs has {byHand} runs by hand; must be at most runs_by_hand ({task.RunsByHand})";
    }
}

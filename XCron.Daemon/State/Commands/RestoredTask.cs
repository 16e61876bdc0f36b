using XCron.Daemon.Contract;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Checks and adapts a task as a backup or an export has it, and converts it into a record.
/// <see cref="RestoreHandler"/> and the code that reads backups use these functions. People can edit a backup, so
/// nothing in it is trusted. Runs keep their numbers, because receivers identify a run by its id.
/// </summary>
internal static class RestoredTask
{
    /// <summary>Whether the task has a due time or an open run.</summary>
    public static bool HasWork(TaskRecordMessage task) =>
        task is not { NextDueMs: 0, QueuedDueMs: 0, OpenRun: null };

    /// <summary>Whether the task has an open run, or a due time that has come.</summary>
    public static bool IsDue(TaskRecordMessage task, long nowMs) =>
        task.OpenRun is not null || task.QueuedDueMs != 0 || (task.NextDueMs != 0 && task.NextDueMs <= nowMs);

    /// <summary>Whether the task has an open run, or is due and not paused.</summary>
    public static bool StartsAtOnce(TaskRecordMessage task, long nowMs) =>
        task.OpenRun is not null || (task.Phase == (int)TaskPhase.Scheduled && IsDue(task, nowMs));

    /// <summary>The queues in which workers hold slots for the long jobs of the task.</summary>
    public static IEnumerable<string> QueuesOfJobs(TaskRecordMessage task) => OpenRunsOf(task)
        .Where(static run => run.Job is { AcceptedMs: not 0, Queue: not "" }).Select(static run => run.Job.Queue);

    /// <summary>The message has the first open run in one field, and the others in a second field.</summary>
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
    /// Keeps an unfinished task from sending anything until it is resumed. An earlier pause stays, and so does its end.
    /// If that end has passed, the earlier pause is over, and the restore's pause takes its place.
    /// </summary>
    public static void Pause(TaskRecordMessage task, PauseMessage pause)
    {
        var isPauseOver = task is { Phase: (int)TaskPhase.Paused, Pause.UntilMs: not 0 }
            && task.Pause.UntilMs <= pause.TimeMs;
        if (task.Phase == (int)TaskPhase.Scheduled || isPauseOver)
        {
            task.Phase = (int)TaskPhase.Paused;
            task.Pause = pause;
        }

        foreach (var run in OpenRunsOf(task))
            run.Held = true;
    }

    /// <summary>
    /// Clears a value that has no meaning in the task's phase, and returns a warning about it, or null. Nothing depends
    /// on such a value, so it must not keep a backup from being restored.
    /// </summary>
    public static Wording? DropUnused(TaskRecordMessage task)
    {
        if (task.KeptUntilMs != 0 && task.Phase != (int)TaskPhase.Failed)
        {
            task.KeptUntilMs = 0;
            return ImportRefusals.KeptUntilIgnored;
        }

        if (task.Phase != (int)TaskPhase.Paused && Array.Exists(OpenRunsOf(task), static run => run.Held))
        {
            Array.ForEach(OpenRunsOf(task), static run => run.Held = false);
            return ImportRefusals.HeldIgnored;
        }

        return null;
    }

    /// <summary>Returns why no task can have this state, or null. The text names the fields as a backup does.</summary>
    public static Wording? Refusal(TaskRecordMessage task, ClusterVersion version)
    {
        if (task.NextDueMs < 0 || task.QueuedDueMs < 0 || task.NextDelayMs is < 0 or > int.MaxValue)
            return ImportRefusals.ImpossibleTime;
        if (task.RunsByHand < 0 || task.RunsByHand > task.RunSequence)
            return ImportRefusals.TooManyByHand(task.RunSequence);
        if ((TaskPhase)task.Phase is not (TaskPhase.Scheduled or TaskPhase.Paused) && HasWork(task))
            return ImportRefusals.FinishedWithWork;
        if (task.Phase != (int)TaskPhase.Paused && Array.Exists(OpenRunsOf(task), static run => run.Held))
            return ImportRefusals.HeldWithoutPause;
        if (task.KeptUntilMs != 0 && task.Phase != (int)TaskPhase.Failed)
            return ImportRefusals.KeptWithoutFailure;
        if (task.OpenFailure is { Status: not (int)RunStatus.Failed })
            return ImportRefusals.NotFailed("open_failure");
        if (task.TakenTimes.Count > 0 && !TakenTimes.AreValid(task.TakenTimes))
            return ImportRefusals.BadTakenTimes(TakenTimes.MaxRanges);
        if (task.Ledger is not null && RefuseDebts(task.Ledger) is { } ofDebts)
            return ofDebts;
        if (RefuseOwnBodies(task) is { } ofBodies)
            return ofBodies;
        if (task.SettledTimes is not null && SettledTimes.Refusal(task.SettledTimes) is { } ofSettledTimes)
            return ofSettledTimes;
        if (task.UnresolvedTimes is not null && !version.Has(Rule.UnresolvedTimes))
            return ImportRefusals.UnresolvedTooEarly(Rule.UnresolvedTimes.Since.Name());
        if (task.Backfill is not null && BackfillState.Refusal(task.Backfill) is { } ofBackfill)
            return ofBackfill;
        return task.OpenRun is null ? null : RefuseRuns(task, OpenRunsOf(task), version);
    }

    /// <summary>Converts a task of a backup into a record for this cluster.</summary>
    /// <exception cref="InvalidDataException">The task has a value that this version does not know.</exception>
    public static TaskRecord RecordOf(TaskRecordMessage task, TaskQueue? queue, QueueTable queues)
    {
        var record = SnapshotFormat.RecordOf(task, queue);
        record.History?.RequireValid();

        var runs = record.Runs.Map(WithoutSession).Map(run => WithoutMissingQueue(run, queues));

        // Somebody may have edited the state in the backup, and left the details of a pause in it.
        var pause = record.Phase == TaskPhase.Paused ? record.Pause : null;
        record = record with { Revision = 1, Runs = runs, Pause = pause };

        // A backfill may have sent further times after the backup was taken, and would send them again. So it is
        // stopped until a person resumes it, and its run is removed if it has not begun.
        return BackfillRules.Withdraw(BackfillRules.Stop(record, TaskWords.PausedByRestore));
    }

    /// <summary>
    /// A run that waits neither for a time nor for a worker had an attempt in progress. No session of this cluster has
    /// that attempt, so it is requeued, and the task's owner claims it again.
    /// </summary>
    private static OpenRun WithoutSession(OpenRun run) =>
        run is { RetryAtMs: 0, IsWithWorker: false }
            ? run with { State = RunState.Requeued, ClaimedBy = OwnerSession.None }
            : run;

    /// <summary>
    /// A long job can hold a slot in a queue that its task has left. An export has no queues, so that queue may not
    /// exist here.
    /// </summary>
    private static OpenRun WithoutMissingQueue(OpenRun run, QueueTable queues) =>
        run.Job is { Queue: not "" } job && queues.Find(job.Queue) is null
            ? run with { Job = job with { Queue = "" } }
            : run;

    private static Wording? RefuseDebts(LedgerMessage ledger)
    {
        var debts = DebtFormat.DebtsOf(ledger);
        var hasOlder = ledger.OlderCount != 0;
        if (debts.Length > Ledger.MaxDebts + (hasOlder ? 1 : 0))
            return ImportRefusals.TooManyTimes(debts.Length, Ledger.MaxDebts);
        if (debts.Zip(debts.Skip(1)).Any(static pair => pair.First.ScheduledMs >= pair.Second.ScheduledMs))
            return ImportRefusals.UnsortedDebts;

        // A full ledger only counts its oldest times. Its first debt then stands for all of them, and must be owed.
        var areOlderFieldsValid = hasOlder
            ? ledger.OlderUntilMs != 0 && debts is [{ State: not DebtState.Dismissed }, ..]
            : ledger.OlderUntilMs == 0;
        return areOlderFieldsValid
            ? null
            : ImportRefusals.BadOlderDebts;
    }

    private static Wording? RefuseOwnBodies(TaskRecordMessage task)
    {
        if (task is { OwnBodies.Count: 0, OpenRun: null })
            return null;
        var times = task.OwnBodies.Select(static own => own.ScheduledMs).ToHashSet();
        if (times.Count != task.OwnBodies.Count || times.Count > OwnBodies.MaxKept)
            return ImportRefusals.BadOwnBodies(OwnBodies.MaxKept);
        foreach (var own in task.OwnBodies)
        {
            if (own.Body.Length is 0 or > OwnBodies.MaxBodyBytes)
                return ImportRefusals.BadOwnBody(own.Body.Length, OwnBodies.MaxBodyBytes);
            if (own.Failure is { } failure && !IsFailureOfOwnBody(failure, own.ScheduledMs))
                return ImportRefusals.BadOwnFailure;
        }

        var bodiless = Array.Find(OpenRunsOf(task), run => HasOwnBody(run.Marks) && !times.Contains(run.ScheduledMs));
        return bodiless is null
            ? null
            : ImportRefusals.OwnBodyMissing(bodiless.Sequence);
    }

    private static bool IsFailureOfOwnBody(FinishedRunMessage run, long scheduledMs) =>
        run.Status == (int)RunStatus.Failed && run.ScheduledMs == scheduledMs && HasOwnBody(run.Marks);

    private static bool HasOwnBody(int flags) => ((RunFlags)flags).HasFlag(RunFlags.OwnBody);

    private static int MaxOpenRuns(OpenRunMessage[] runs, ClusterVersion version)
    {
        var isFollower = Array.Exists(runs, static run => run.AfterRun.Length > 0);
        if (isFollower)
            return OrderRules.MaxRunsOfFollower(version);
        return version.Has(Rule.SpareRoom) ? OpenRuns.MaxInOrder : OpenRuns.MaxCount;
    }

    private static Wording? RefuseRuns(TaskRecordMessage task, OpenRunMessage[] runs, ClusterVersion version)
    {
        var most = MaxOpenRuns(runs, version);
        var ofBackfill = runs.Count(static run => ((RunFlags)run.Marks).HasFlag(RunFlags.Backfill));

        // Before StepsDoneByHand, a backfill went on beside the open run of a step that was done by hand. So an older
        // backup can have several runs of a backfill. Only a cluster with that rule accepts them.
        if (ofBackfill > 1 && !version.Has(Rule.StepsDoneByHand))
            return ImportRefusals.TooManyOfBackfill(ofBackfill);

        // One run of a backfill does not count towards the limit.
        if (runs.Length - Math.Min(ofBackfill, 1) > most)
            return ImportRefusals.TooManyRuns(runs.Length, most);

        var known = new HashSet<long>();
        var byHand = 0;
        foreach (var run in runs)
        {
            if (run.Sequence <= 0 || run.Sequence > task.RunSequence)
                return ImportRefusals.BadSequence(run.Sequence, task.RunSequence);
            if (!known.Add(run.Sequence))
                return ImportRefusals.RunTwice(run.Sequence);
            if (RefuseRun(run) is { } refusal)
                return refusal;
            if (run is { ByHand: true, Reopened: false })
                byHand++;
        }

        return byHand <= task.RunsByHand
            ? null
            : ImportRefusals.TooManyOpenByHand(byHand, task.RunsByHand);
    }

    private static Wording? RefuseRun(OpenRunMessage run)
    {
        // A due time opens its run with the first attempt. Only other runs can still wait for that attempt.
        var isFromSchedule = !run.ByHand && run.AfterRun.Length == 0;
        var waitsForFirstAttempt = !isFromSchedule && run is { Attempt: 0, RetryAtMs: > 0 };
        var hasValidAttempt = run.Attempt > 0 || waitsForFirstAttempt;
        var hasValidTimes = run is { ScheduledMs: > 0, DelayMs: >= 0, RetryAtMs: >= 0 };
        if (!hasValidAttempt || !hasValidTimes)
            return ImportRefusals.ImpossibleRun(run.Sequence);
        if (run.Failures < 0 || run.Failures > run.Attempt)
            return ImportRefusals.TooManyFailures(run.Sequence, run.Failures, run.Attempt);
        if (run.Job is { AcceptedMs: not 0 } job && (job.Revoked || (job.Stopping && run.RetryAtMs != 0)))
            return ImportRefusals.ImpossibleJob(run.Sequence);
        return null;
    }
}

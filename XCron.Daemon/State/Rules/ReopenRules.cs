using Google.Protobuf;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Moves a failed or cancelled run from the history back to the open runs, for retryRun or a resumed backfill. For
/// example, Monday's run has failed, and a person retries it on Tuesday. The run keeps its id, so the service
/// recognises it, and it will again have a single row in the history. Pure functions.
/// </summary>
internal static class ReopenRules
{
    public static TaskRecord Reopen(TaskRecord record, FinishedRun ended, long nowMs, ClusterVersion version)
    {
        var hasStoppedBackfill = HasStoppedBackfill(record, ended);
        var reopened = record with
        {
            Revision = record.Revision + 1,
            Phase = record.IsFinished ? TaskPhase.Scheduled : record.Phase,
            ExpireAtMs = 0,
            Runs = record.Runs.With(OpenRunOf(record, ended, nowMs, version)),
            History = record.History?.Without(ended),
            Backfill = hasStoppedBackfill ? record.Backfill! with { StoppedRun = null } : record.Backfill,
            KeptFailure = KeptFailureDuringRetry(record, ended, version),

            // The log of failures can have a run that is newer than the backup from which its task was restored.
            RunSequence = Math.Max(record.RunSequence, ended.Sequence),
            RunCount = Math.Max(0, record.RunCount - 1),
            FailCount = Math.Max(0, record.FailCount - (ended.IsFailure ? 1 : 0)),
        };
        return version.Has(Rule.KeptCounts) ? CountRemembered(reopened) : reopened;
    }

    private static OpenRun OpenRunOf(TaskRecord record, FinishedRun ended, long nowMs, ClusterVersion version)
    {
        var delayMs = Math.Max(0, nowMs - ended.ScheduledMs);
        return OpenRun.New(ended.Sequence, ended.ScheduledMs, delayMs, nowMs, version) with
        {
            Attempt = ended.Attempt,
            IsByHand = true,
            IsReopened = true,
            IsUrlChanged = ended.IsUrlChanged,
            AfterRun = ended.AfterRun,
            LastAttempt = ended.Attempt == 0 ? null : LastAttemptOf(ended),
            Work = ended.Work,
            Flags = FlagsOf(record, ended, version),
            DecidingAttempt = ended.DecidingAttempt,

            // Workers can still report success with the earlier tokens. The next claim adds a new token.
            Job = ended.Secrets.IsEmpty ? null : new() { Secrets = ended.Secrets, IsRevoked = true, TimeoutMs = 0 },
        };
    }

    private static RunFlags FlagsOf(TaskRecord record, FinishedRun ended, ClusterVersion version)
    {
        var flags = StaysFailed(ended, version) ? ended.Flags | RunFlags.HadFailed : ended.Flags;
        if (HasStoppedBackfill(record, ended))
            return flags | RunFlags.Backfill;

        // No backfill waits for the run, so its success starts the followers like any other success.
        flags &= ~RunFlags.Backfill;

        // If a backfill opened the run to repeat its time, the followers must still repeat that time after the success.
        var mustFollowersRepeat = BackfillRules.IsRepetition(ended) && version.Has(Rule.OwedRepetitions);
        return mustFollowersRepeat ? flags | RunFlags.RepeatsSteps : flags;
    }

    /// <summary>
    /// The run leaves the history. If it is the task's open failure (the failed run that makes the task count as
    /// failing), the record must keep it instead.
    /// </summary>
    private static FinishedRun? KeptFailureDuringRetry(TaskRecord record, FinishedRun ended, ClusterVersion version)
    {
        if (StaysFailed(ended, version) && record.ScheduledFailure is { } failure && failure.Sequence == ended.Sequence)
            return failure;
        return record.KeptFailure?.Sequence == ended.Sequence ? null : record.KeptFailure;
    }

    /// <summary>Whether the run still counts as failed while it is retried.</summary>
    private static bool StaysFailed(FinishedRun ended, ClusterVersion version) =>
        ended.IsFailure && version.Has(Rule.FailuresOutlastRetries);

    /// <summary>Whether a backfill has stopped at this run, and waits for its success.</summary>
    private static bool HasStoppedBackfill(TaskRecord record, FinishedRun ended) =>
        record.Backfill?.StoppedRun?.Sequence == ended.Sequence;

    /// <summary>
    /// Raises the counts to the runs that the task still remembers. For example, Monday's backup has one failure, and
    /// after a restore a person retries Tuesday's failure, which the restored task never counted. The retry subtracts
    /// 1, so FailCount would fall to 0. Monday's failure would then be hidden, because nothing searches for failures in
    /// a task that counts none.
    /// </summary>
    private static TaskRecord CountRemembered(TaskRecord task)
    {
        var remembered = new RecordRunsView(task).Rows.Append(task.KeptFailure).OfType<FinishedRun>()
            .Where(run => run.Status != RunStatus.Skipped && task.Runs.Find(run.Sequence) is null)
            .DistinctBy(static run => run.Sequence).ToList();
        return task with
        {
            RunCount = Math.Max(task.RunCount, remembered.Count),
            FailCount = Math.Max(task.FailCount, remembered.Count(static run => run.IsFailure)),
        };
    }

    /// <summary>
    /// Rebuilds the last attempt from the row of a run. If the row's <see cref="Work"/> comes from an earlier attempt,
    /// the work of the last attempt is not known.
    /// </summary>
    private static FinishedRun LastAttemptOf(FinishedRun ended) =>
        (ended.DecidingAttempt is null ? ended : WorkRules.WithoutWork(ended)) with
        {
            Secrets = ByteString.Empty,
            IsUrlChanged = false,
            Flags = RunFlags.None,
        };
}

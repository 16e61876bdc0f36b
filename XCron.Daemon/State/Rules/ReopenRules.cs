using Google.Protobuf;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Moves a failed or cancelled run from the history back to the open runs. It keeps its id, so the service recognises
/// it, and it will have one row in the history again. Pure functions.
/// </summary>
internal static class ReopenRules
{
    public static TaskRecord Reopen(TaskRecord record, FinishedRun ended, long nowMs, ClusterVersion version)
    {
        var staysFailed = ended.IsFailure && version.Has(Rule.FailuresOutlastRetries);

        // Unless a backfill waits for the run, its success starts the followers like that of any other.
        var isAwaited = record.Backfill?.StoppedRun?.Sequence == ended.Sequence;
        var marks = isAwaited ? ended.Marks | RunMarks.Backfill : ended.Marks & ~RunMarks.Backfill;
        if (!isAwaited && BackfillRules.IsRepetition(ended) && version.Has(Rule.OwedRepetitions))
            marks |= RunMarks.RepeatsSteps;
        var delayMs = Math.Max(0, nowMs - ended.ScheduledMs);
        var run = OpenRun.New(ended.Sequence, ended.ScheduledMs, delayMs, nowMs, version) with
        {
            Attempt = ended.Attempt,
            IsByHand = true,
            IsReopened = true,
            IsUrlChanged = ended.IsUrlChanged,
            AfterRun = ended.AfterRun,
            LastAttempt = ended.Attempt == 0 ? null : LastAttemptOf(ended),
            Work = ended.Work,
            Marks = marks | (staysFailed ? RunMarks.HadFailed : RunMarks.None),
            DecidingAttempt = ended.DecidingAttempt,

            // The earlier tokens still count for ok, and the next claim adds a new one.
            Job = ended.Secrets.IsEmpty ? null : new() { Secrets = ended.Secrets, IsRevoked = true, TimeoutMs = 0 },
        };
        var reopened = record with
        {
            Revision = record.Revision + 1,
            Phase = record.IsFinished ? TaskPhase.Scheduled : record.Phase,
            ExpireAtMs = 0,
            Runs = record.Runs.With(run),
            History = record.History?.Without(ended),
            Backfill = isAwaited ? record.Backfill! with { StoppedRun = null } : record.Backfill,
            KeptFailure = staysFailed && record.ScheduledFailure is { } open && open.Sequence == ended.Sequence ? open
                : record.KeptFailure?.Sequence == ended.Sequence ? null
                : record.KeptFailure,

            // The log of failures can have a run that is newer than the backup from which its task was restored.
            RunSequence = Math.Max(record.RunSequence, ended.Sequence),
            RunCount = Math.Max(0, record.RunCount - 1),
            FailCount = Math.Max(0, record.FailCount - (ended.IsFailure ? 1 : 0)),
        };
        return version.Has(Rule.KeptCounts) ? CountRemembered(reopened) : reopened;
    }

    /// <summary>
    /// A restored task has never counted a run that is newer than its backup. Taking that run off must not take off
    /// another one, because nothing looks for failures in a task that counts none.
    /// </summary>
    private static TaskRecord CountRemembered(TaskRecord task)
    {
        var ended = new RecordAccount(task).Rows.Append(task.KeptFailure).OfType<FinishedRun>()
            .Where(run => run.Status != RunStatus.Skipped && task.Runs.Find(run.Sequence) is null)
            .DistinctBy(static run => run.Sequence).ToList();
        return task with
        {
            RunCount = Math.Max(task.RunCount, ended.Count),
            FailCount = Math.Max(task.FailCount, ended.Count(static run => run.IsFailure)),
        };
    }

    /// <summary>If an earlier attempt has decided the work of the run, that of the last one is not stored.</summary>
    private static FinishedRun LastAttemptOf(FinishedRun ended) =>
        (ended.DecidingAttempt is null ? ended : WorkRules.WithoutWork(ended)) with
        {
            Secrets = ByteString.Empty,
            IsUrlChanged = false,
            Marks = RunMarks.None,
        };
}

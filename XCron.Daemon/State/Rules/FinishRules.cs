using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Decides what the result of an attempt does to its run: the run ends, waits for a retry, waits for the worker of a
/// long job, or goes back to the owner unsent. <c>FinishHandler</c> calls <see cref="Record"/>. Pure functions.
/// </summary>
internal static class FinishRules
{
    /// <summary>The HTTP status of an attempt that got no response.</summary>
    private const int NoResponse = 0;

    /// <summary>With it, the success still fits into the bytes that <see cref="TaskGrowth"/> reserves.</summary>
    private const int MaxOneTimeAnswerBytes = 128;

    public static void RequireKnown(AttemptOutcome outcome)
    {
        if (outcome is < AttemptOutcome.Succeeded or > AttemptOutcome.Accepted)
            throw new InvalidDataException($"This version does not know the outcome {(int)outcome} of an attempt.");
    }

    /// <summary>Returns the record after the result, or null if the result is outdated.</summary>
    public static TaskRecord? Record(
        TaskRecord record, FinishAttempt attempt, OwnerSession session, ClusterVersion version)
    {
        if (record.Runs.Find(attempt.RunSequence) is not { } run || run.Attempt != attempt.Attempt)
            return null;

        // A worker's report can reach the log before the 202 response does. The session then no longer has the attempt,
        // and its result adds only the IP address that the request went to.
        var addsAddress = attempt.Address.Length > 0 && run.Job is { Address: "" };
        if (addsAddress)
            run = JobRules.WithAddress(run, attempt.Address);

        // A node that was only cut off can come back with the success of an attempt that its new owner is waiting out.
        var isLateSuccess = attempt.Outcome == AttemptOutcome.Succeeded && WorkRules.WaitsOutLostNode(run)
            && version.Has(Rule.LostContact);
        if (!run.IsAttempt(attempt.Attempt, session) && !isLateSuccess)
            return addsAddress ? record.WithRun(run) : null;

        return attempt.Outcome switch
        {
            // A run that a person has retried already had a result. A skip would replace that result, so the attempt is
            // only requeued.
            AttemptOutcome.Skipped when run.IsReopened => Requeue(record, run),
            AttemptOutcome.Skipped => Skip(record, run, attempt, session),

            // Sending is no result yet. It notes that the request is about to go out, so it may reach the service.
            AttemptOutcome.Sending => record.WithRun(run.Announce()),
            AttemptOutcome.Returned => Requeue(record, run),

            // A 202 counts only for a long job whose attempt is not yet known to have failed.
            AttemptOutcome.Accepted when run.Job is { IsRevoked: false } => JobRules.Accept(record, run, attempt.EndMs),
            AttemptOutcome.Accepted => null,
            _ => RecordSuccessOrFailure(record, run, attempt, session, version),
        };
    }

    private static TaskRecord Requeue(TaskRecord record, OpenRun run) =>
        record.WithRun(run.Requeue(record.Definition.IsSentAtMostOnce));

    private static TaskRecord RecordSuccessOrFailure(
        TaskRecord record, OpenRun run, FinishAttempt attempt, OwnerSession session, ClusterVersion version)
    {
        var result = ResultOf(record, run, attempt, session, version);
        var asksForRetry = attempt is { Outcome: AttemptOutcome.Failed, Pause: false, RetryAtMs: not 0 };
        var hasLostContact = attempt.BusyUntilMs != 0;
        record = LostContact.WithBusyUntil(record, attempt.BusyUntilMs);

        // A run gets no retry if a later due time has come during its attempt, unless that time waits for it.
        var nextRunWaits = hasLostContact && LostContact.HoldsOtherRuns(record);
        var isRetried = asksForRetry && (nextRunWaits || !RunEnding.HasNextCome(record, run, version));

        // With must_report, a bare 2xx proves nothing. It may come from a login page, or a report may be on its way.
        var isUnreported = version.Has(Rule.ManualTasks)
            && attempt is { HttpStatus: >= 200 and < 300, Work: (int)Work.Unknown };

        if (MayWorkerHaveJob(run, attempt, isUnreported, version))
            return AwaitWorker(record, run, result, attempt, isRetried);
        if (!isRetried)
            return End(record, result, attempt, version);

        // Without a clear response, a worker may have the long job, so its token must stay valid.
        var mayBeAccepted = attempt.HttpStatus == NoResponse || isUnreported;
        var waiting = WorkRules.Fail(run, result).AwaitRetry(attempt.RetryAtMs, mayBeAccepted);
        return record.WithRun(
            waiting with { EarliestRetryMs = attempt.EarliestRetryMs, HasLostContact = hasLostContact });
    }

    private static FinishedRun ResultOf(
        TaskRecord record, OpenRun run, FinishAttempt attempt, OwnerSession session, ClusterVersion version) => new()
    {
        Sequence = run.Sequence,
        ScheduledMs = run.ScheduledMs,
        Attempt = run.Attempt,
        Status = attempt.Outcome == AttemptOutcome.Succeeded ? RunStatus.Ok : RunStatus.Failed,
        HttpStatus = attempt.HttpStatus,
        Error = RunEnding.Cut(attempt.Error, RunEnding.MaxErrorCharacters),
        Address = attempt.Address,
        Answer = AnswerOf(record, attempt, version),
        StartMs = attempt.StartMs,
        EndMs = attempt.EndMs,
        NodeId = session.Node.Value,
        HasHungUp = attempt.HungUp,
        Work = WorkOf(attempt),
    };

    private static Work WorkOf(FinishAttempt attempt) => attempt switch
    {
        { Work: not (int)Work.None } => WorkWords.Read(attempt.Work),
        { Outcome: AttemptOutcome.Succeeded } => Work.None,
        _ => Work.Unknown,
    };

    /// <summary>
    /// Whether a worker may have the long job although the attempt has failed. For example, the first attempt of
    /// Monday's run times out, and a gateway answers the second with 502. The first may still have started a worker.
    /// </summary>
    private static bool MayWorkerHaveJob(OpenRun run, FinishAttempt attempt, bool isUnreported, ClusterVersion version)
    {
        if (run.Job is not { IsRevoked: false } job)
            return false;
        if (attempt.InDoubt)
            return true;

        var lacksVerdict = AttemptFailure.LacksVerdict(attempt.HttpStatus)
            && (attempt.HttpStatus <= 504 || version.Has(Rule.MoreGatewayErrors));
        return job.IsInDoubt && (isUnreported || lacksVerdict);
    }

    /// <summary>Treats the long job as accepted, so that it keeps its slot and no other run starts beside it.</summary>
    private static TaskRecord AwaitWorker(
        TaskRecord record, OpenRun run, FinishedRun result, FinishAttempt attempt, bool isRetried)
    {
        // With a retry time, the run is sent again and keeps its slot meanwhile. With in_order, that could go on for
        // ever. So after max_attempts, it gets no retry time, and waits until a worker reports or the job expires.
        var isLeftToExpire =
            record.Ordering.HasEndlessRetries && run.Failures + 1 >= RetryTime.AttemptsUntilFailing(record);
        var accepted = WorkRules.Fail(run, result).Accept(attempt.EndMs, record.Queue?.Name ?? "");
        return record.WithRun(accepted with { RetryAtMs = isRetried && !isLeftToExpire ? attempt.RetryAtMs : 0 });
    }

    /// <summary>There are millions of one-time tasks, so their successes store little of the response body.</summary>
    private static string AnswerOf(TaskRecord record, FinishAttempt attempt, ClusterVersion version)
    {
        var isSuccessWithBody = attempt is { Outcome: AttemptOutcome.Succeeded, Answer: not "" };
        if (!isSuccessWithBody || !version.Has(Rule.RunDetails) || record.Definition.Type == TaskType.Periodic)
            return RunEnding.Cut(attempt.Answer, RunEnding.MaxAnswerCharacters);
        return version.Has(Rule.OneTimeAnswers) ? Utf8Text.Cut(attempt.Answer, MaxOneTimeAnswerBytes) : "";
    }

    private static TaskRecord End(TaskRecord record, FinishedRun result, FinishAttempt attempt, ClusterVersion version)
    {
        if (PausesTask(record, result, attempt))
        {
            var pause = version.Has(Rule.Journal)
                ? new PauseMessage { By = TaskWords.PausedBy410, TimeMs = result.EndMs }
                : null;
            record = record with { Phase = TaskPhase.Paused, Pause = pause };
        }

        return RunEnding.End(record, result, attempt.ExpireAtMs);
    }

    /// <summary>A service can pause a periodic task by responding with 410 (Gone).</summary>
    private static bool PausesTask(TaskRecord record, FinishedRun result, FinishAttempt attempt)
    {
        if (result.Status != RunStatus.Failed || !attempt.Pause)
            return false;

        var canBePaused = record is { Phase: TaskPhase.Scheduled, HasFuture: true, Definition.Type: TaskType.Periodic };

        // For a run with its own body, 410 is about the thing that this body names, and not about the task.
        return canBePaused && !record.Runs.Find(result.Sequence)!.HasOwnBody;
    }

    /// <summary>
    /// Skips a run that was claimed, but not sent before its deadline. It does not count towards max_runs. If it was
    /// the last run that max_runs allows, a later due time replaces it.
    /// </summary>
    private static TaskRecord Skip(TaskRecord record, OpenRun run, FinishAttempt attempt, OwnerSession session)
    {
        var after = RunEnding.Skip(record, run, SkipReason.Deadline, attempt.EndMs, session.Node.Value);
        if (!run.IsByHand)
        {
            // If runs can overlap, later ones may have started in parallel.
            var lastMs = new RecordRunsView(record).LastDueMs;
            after = RunEnding.MakeUp(after, lastMs, attempt.NextDueMs, attempt.NextDelayMs);
        }

        return RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(record), attempt.ExpireAtMs);
    }
}

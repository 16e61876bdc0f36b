using XCron.Daemon.Contract;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Computes the record after the result of an attempt, or null if the result is outdated. Pure functions.
/// </summary>
internal static class FinishRules
{
    public static void RequireKnown(AttemptOutcome outcome)
    {
        if (outcome is < AttemptOutcome.Succeeded or > AttemptOutcome.Accepted)
            throw new InvalidDataException($"This version does not know the outcome {(int)outcome} of an attempt.");
    }

    public static TaskRecord? Record(
        TaskRecord record, FinishAttempt attempt, OwnerSession session, ClusterVersion version)
    {
        if (record.Runs.Find(attempt.RunSequence) is not { } run || run.Attempt != attempt.Attempt)
            return null;

        // If a report has overtaken the 202, the address is all that is new.
        var addsAddress = attempt.Address.Length > 0 && run.Job is { Address: "" };
        if (addsAddress)
            run = JobRules.WithAddress(run, attempt.Address);
        if (!run.IsAttempt(attempt.Attempt, session))
            return addsAddress ? record.WithRun(run) : null;

        // A run that has ended once cannot count as skipped, so it is only given back.
        if (attempt.Outcome == AttemptOutcome.Skipped && !run.IsReopened)
            return Skip(record, run, attempt, session);
        if (attempt.Outcome == AttemptOutcome.Sending)
            return record.WithRun(run.Announce());
        if (attempt.Outcome is AttemptOutcome.Returned or AttemptOutcome.Skipped)
            return record.WithRun(run.GiveBack(record.Definition.IsSentAtMostOnce));
        if (attempt.Outcome == AttemptOutcome.Accepted)
            return run.Job is { IsRevoked: false } ? JobRules.Accept(record, run, attempt.EndMs) : null;

        var report = new FinishedRun
        {
            Sequence = run.Sequence,
            ScheduledMs = run.ScheduledMs,
            Attempt = run.Attempt,
            Status = attempt.Outcome == AttemptOutcome.Succeeded ? RunStatus.Ok : RunStatus.Failed,
            HttpStatus = attempt.HttpStatus,
            Error = RunEnding.Cut(attempt.Error, RunEnding.MostErrorCharacters),
            Address = attempt.Address,
            Answer = KeepsAnswer(record, attempt, version)
                ? RunEnding.Cut(attempt.Answer, RunEnding.MostAnswerCharacters)
                : "",
            StartMs = attempt.StartMs,
            EndMs = attempt.EndMs,
            NodeId = session.Node.Value,
            HasHungUp = attempt.HungUp,
            Work = attempt.Work != 0 ? WorkWords.Read(attempt.Work)
                : attempt.Outcome == AttemptOutcome.Succeeded ? Work.None
                : Work.Unknown,
        };

        var isRetried = attempt is { Outcome: AttemptOutcome.Failed, Pause: false } && attempt.RetryAtMs != 0
            && !RunEnding.HasNextCome(record, run, version);

        // With must_report, a 2xx is no word of a worker: it may be from a login filter, or a report may be on its way.
        var isUnreported = version.Has(Rule.ManualTasks)
            && attempt is { HttpStatus: >= 200 and < 300, Work: (int)Work.Unknown };

        // A worker may have the job, so it keeps its slot and no other run starts beside it.
        if (run.Job is { IsRevoked: false } job
            && (attempt.InDoubt || (job.IsInDoubt && (isUnreported || !IsFromService(attempt)))))
        {
            // After max_attempts it is left to expire, so that a run in order does not keep its slot for ever.
            isRetried &= !record.Ordering.HasEndlessRetries || run.Failures + 1 < record.Definition.MaxAttempts;
            var presumed = WorkRules.Fail(run, report).Accept(attempt.EndMs, record.Queue?.Name ?? "");
            return record.WithRun(presumed with { RetryAtMs = isRetried ? attempt.RetryAtMs : 0 });
        }

        var mayBeAccepted = attempt.HttpStatus == 0 || isUnreported;
        return isRetried
            ? record.WithRun(WorkRules.Fail(run, report).AwaitRetry(attempt.RetryAtMs, mayBeAccepted))
            : End(record, report, attempt, version);
    }

    /// <summary>There are millions of one-time tasks, so their successes keep none.</summary>
    private static bool KeepsAnswer(TaskRecord record, FinishAttempt attempt, ClusterVersion version) =>
        attempt is not { Outcome: AttemptOutcome.Succeeded, Answer: not "" } || !version.Has(Rule.RunDetails)
        || record.Definition.Type == TaskType.Periodic;

    /// <summary>Without a status, or with that of a gateway, a failure says nothing about an earlier attempt.</summary>
    private static bool IsFromService(FinishAttempt attempt) => attempt.HttpStatus is not (0 or 502 or 503 or 504);

    private static TaskRecord End(TaskRecord record, FinishedRun report, FinishAttempt attempt, ClusterVersion version)
    {
        // For a run with its own body, 410 is about what that body names.
        var isPaused = report.Status == RunStatus.Failed && attempt.Pause && record.Phase == TaskPhase.Scheduled
            && record.HasFuture && record.Definition.Type == TaskType.Periodic
            && !record.Runs.Find(report.Sequence)!.HasOwnBody;
        if (isPaused)
        {
            record = record with
            {
                Phase = TaskPhase.Paused,
                Pause = !version.Has(Rule.Journal)
                    ? null
                    : new PauseMessage { By = TaskWords.PausedBy410, TimeMs = report.EndMs },
            };
        }

        return RunEnding.End(record, report, attempt.ExpireAtMs);
    }

    /// <summary>
    /// A run that never started does not count. If it was the last of max_runs, a later due time replaces it.
    /// </summary>
    private static TaskRecord Skip(TaskRecord record, OpenRun run, FinishAttempt attempt, OwnerSession session)
    {
        var after = RunEnding.Skip(record, run, SkipReason.Deadline, attempt.EndMs, session.Node.Value);
        if (!run.IsByHand)
        {
            // If runs can overlap, later ones may have started in parallel.
            var lastMs = new RecordAccount(record).LastDueMs;
            after = RunEnding.MakeUp(after, lastMs, attempt.NextDueMs, attempt.NextDelayMs);
        }

        return RunEnding.Settle(after, RunEnding.PhaseAfterSkip(record), attempt.ExpireAtMs);
    }
}

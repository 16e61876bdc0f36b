using XCron.Proto.Tasks;
using XCron.Proto.Version01;

namespace XCron.Daemon.State.Compatibility.Version01;

/// <summary>
/// How version 0.1 applied claims and results, for <see cref="OldState"/>. Each rule returns whether it has changed the
/// task. The rules repeat what the nodes of 0.1 have done, so they are never corrected or improved. A queued time is a
/// due time that waits for the end of a run in progress.
/// </summary>
internal static class OldRunRules
{
    private const int MaxErrorCharacters = 256;

    public static bool Claim(OldTask task, ClaimRun claim, Session session, long nowMs) => claim.Action switch
    {
        ClaimAction.Start => task.ClaimedRuns == 0 && Start(task, claim, session, nowMs),
        ClaimAction.StartBeside =>
            task.ClaimedRuns is > 0 and < OldTask.MaxOpenRuns && task.MayOverlap && Start(task, claim, session, nowMs),
        ClaimAction.Retry or ClaimAction.Reclaim => NextAttempt(task, claim, session, nowMs),
        ClaimAction.Queue => Queue(task, claim, nowMs),
        ClaimAction.SkipDue => SkipDue(task, claim, session, nowMs),
        ClaimAction.StartQueued or ClaimAction.SkipQueued => UseQueued(task, claim, session, nowMs),
        _ => throw new InvalidDataException($"Version 0.1 has no claim action {(int)claim.Action}."),
    };

    public static bool Finish(OldTask task, OldFinishAttempt attempt, Session session)
    {
        if (task.Find(attempt.RunSequence) is not { } run || !session.Equals(run.ClaimedBy)
            || run.Attempt != attempt.Attempt)
            return false;

        var result = ResultOf(run, attempt.EndMs, session.NodeId);
        if (attempt.Outcome == AttemptOutcome.Skipped)
        {
            SkipRun(task, run, result, attempt);
            return true;
        }

        result.Status = attempt.Outcome == AttemptOutcome.Succeeded ? OldTask.RunOk : OldTask.RunFailed;
        result.HttpStatus = attempt.HttpStatus;
        result.Error = Cut(attempt.Error);
        result.StartMs = attempt.StartMs;
        var asksForRetry = attempt is { Outcome: AttemptOutcome.Failed, Pause: false, RetryAtMs: not 0 };
        if (asksForRetry && !IsOvertaken(task, run))
        {
            run.ClaimedBy = null;
            run.RetryAtMs = attempt.RetryAtMs;
            run.LastAttempt = result;
            run.Failures++;
            task.PutFirst(run);
        }
        else
        {
            EndRun(task, run, result, attempt);
        }

        return true;
    }

    private static bool Start(OldTask task, ClaimRun claim, Session session, long nowMs)
    {
        if (!IsDue(task.Record, claim, nowMs) || task.Record.QueuedDueMs != 0)
            return false;

        EndRetries(task, nowMs, session.NodeId);
        task.Open(claim.ScheduledMs, DelayOf(task.Record, claim), session, nowMs);
        Advance(task, claim);
        return true;
    }

    private static bool Queue(OldTask task, ClaimRun claim, long nowMs)
    {
        if (!IsDue(task.Record, claim, nowMs) || task.Record.QueuedDueMs != 0 || task.ClaimedRuns == 0)
            return false;

        EndRetries(task, nowMs, node: 0);
        Advance(task, claim);
        task.Record.QueuedDueMs = claim.ScheduledMs;
        return true;
    }

    private static bool SkipDue(OldTask task, ClaimRun claim, Session session, long nowMs)
    {
        if (!IsDue(task.Record, claim, nowMs))
            return false;

        var phase = task.PhaseAfterSkip();
        Advance(task, claim);
        task.RememberSkip(claim.ScheduledMs, claim.Reason, claim.Missed, nowMs, session.NodeId);
        task.Settle(phase, claim.ExpireAtMs);
        return true;
    }

    private static bool UseQueued(OldTask task, ClaimRun claim, Session session, long nowMs)
    {
        var dueMs = task.Record.QueuedDueMs;
        if (dueMs == 0 || task.Runs.Count > 0 || task.Record.Phase != OldTask.Scheduled)
            return false;

        task.Record.QueuedDueMs = 0;
        if (claim.Action == ClaimAction.StartQueued)
        {
            task.Open(dueMs, Math.Max(0, claim.DelayMs), session, nowMs);
            return true;
        }

        var phase = task.PhaseAfterSkip();
        task.Record.MissedCount++;
        task.RememberSkip(dueMs, claim.Reason, count: 1, nowMs, session.NodeId);
        task.MakeUp(dueMs, claim.NextDueMs, claim.NextDelayMs);
        task.Settle(phase, claim.ExpireAtMs);
        return true;
    }

    private static bool NextAttempt(OldTask task, ClaimRun claim, Session session, long nowMs)
    {
        // The sequence 0 means the run that was claimed or changed last.
        var run = claim.RunSequence == 0 ? task.Runs.FirstOrDefault() : task.Find(claim.RunSequence);
        if (run is null)
            return false;

        var isGranted = claim.Action == ClaimAction.Retry ? MayRetry(task, run, nowMs) : IsOfOtherSession(run, session);
        if (!isGranted)
            return false;

        run.ClaimedBy = session;
        run.ClaimedMs = nowMs;
        run.RetryAtMs = 0;
        run.Attempt++;
        task.PutFirst(run);
        return true;
    }

    private static bool MayRetry(OldTask task, OpenRunMessage run, long nowMs)
    {
        var isRetryDue = run.ClaimedBy is null && run.RetryAtMs <= nowMs;
        return isRetryDue && (task.ClaimedRuns == 0 || task.MayOverlap);
    }

    private static bool IsOfOtherSession(OpenRunMessage run, Session session) =>
        run.ClaimedBy is not null && !run.ClaimedBy.Equals(session);

    private static void EndRun(OldTask task, OpenRunMessage run, FinishedRunMessage result, OldFinishAttempt attempt)
    {
        var record = task.Record;
        var hasFailed = result.Status == OldTask.RunFailed;
        task.Finish(run, result);
        record.ExpireAtMs = 0;
        var asksForPause = hasFailed && attempt.Pause;
        var hasDueTime = record.NextDueMs != 0 || record.QueuedDueMs != 0;
        var canPause = record.Phase == OldTask.Scheduled && hasDueTime;
        if (asksForPause && canPause && task.Definition.Type == TaskType.Periodic)
        {
            record.Phase = OldTask.Paused;
            if (!attempt.KeepDue)
            {
                record.NextDueMs = 0;
                record.NextDelayMs = 0;
                record.QueuedDueMs = 0;
            }
        }

        task.Settle(hasFailed ? OldTask.Failed : OldTask.Completed, attempt.ExpireAtMs);
    }

    /// <summary>Ends a run that was claimed, but could not start before its deadline.</summary>
    private static void SkipRun(OldTask task, OpenRunMessage run, FinishedRunMessage result, OldFinishAttempt attempt)
    {
        var record = task.Record;
        var phase = task.PhaseAfterSkip();
        if (!run.ByHand)
        {
            // A skipped run does not count towards max_runs, so the task may get one more due time. That time must be
            // later than every time that the task has used.
            var usedTimes = task.Runs.Where(static open => !open.ByHand).Select(static open => open.ScheduledMs)
                .Concat(RunHistoryMessage.Parser.ParseFrom(record.EarlierRuns).Runs.Select(old => old.ScheduledMs))
                .Append(record.LastRun?.ScheduledMs ?? 0).Append(record.QueuedDueMs);
            task.MakeUp(usedTimes.Max(), attempt.NextDueMs, attempt.NextDelayMs);

            // In 0.1, this counter has all opened runs that do not count towards max_runs.
            record.RunsByHand++;
        }

        result.Status = OldTask.RunSkipped;
        result.Error = OldTask.WhySkipped(SkipReason.Deadline, count: 1);
        task.Runs.Remove(run);
        task.Remember(result);
        record.MissedCount++;
        task.Settle(phase, attempt.ExpireAtMs);
    }

    /// <summary>The next run is due, so runs that wait for a retry have failed.</summary>
    private static void EndRetries(OldTask task, long nowMs, ulong node)
    {
        foreach (var run in task.Runs.Where(static run => run.ClaimedBy is null).ToArray())
            task.Finish(run, run.LastAttempt ?? ResultOf(run, nowMs, node));
    }

    /// <summary>
    /// Whether a later due time has come, so that the run gets no retry. Monday's run is overtaken when Tuesday is
    /// queued, has started or was skipped. A manual run is overtaken only by a queued time.
    /// </summary>
    private static bool IsOvertaken(OldTask task, OpenRunMessage run)
    {
        if (task.Record.QueuedDueMs != 0)
            return true;
        if (run.ByHand)
            return false;
        var hasLaterRun = task.Runs.Any(other => !other.ByHand && other.Sequence > run.Sequence);
        var hasLaterSkip = task.Record.LastRun is { Status: OldTask.RunSkipped } last
            && last.ScheduledMs > run.ScheduledMs;
        return hasLaterRun || hasLaterSkip;
    }

    /// <summary>
    /// Whether the claim may use its due time. That time is later than the task's if times were missed.
    /// </summary>
    private static bool IsDue(TaskRecordMessage record, ClaimRun claim, long nowMs)
    {
        if (record.NextDueMs == 0 || record.Phase != OldTask.Scheduled)
            return false;
        var isTaskDue = record.NextDueMs + record.NextDelayMs <= nowMs;
        var isClaimedTimeDue = claim.ScheduledMs + DelayOf(record, claim) <= nowMs;
        var isClaimedTimeUnused = claim.ScheduledMs >= record.NextDueMs;
        var movesForward = claim.NextDueMs == 0 || claim.NextDueMs > claim.ScheduledMs;
        return isTaskDue && isClaimedTimeDue && isClaimedTimeUnused && movesForward;
    }

    private static long DelayOf(TaskRecordMessage record, ClaimRun claim) =>
        claim.ScheduledMs == record.NextDueMs ? record.NextDelayMs : Math.Max(0, claim.DelayMs);

    private static void Advance(OldTask task, ClaimRun claim)
    {
        task.SetDue(claim.NextDueMs, claim.NextDelayMs);
        task.Record.MissedCount += claim.Missed;
    }

    private static FinishedRunMessage ResultOf(OpenRunMessage run, long endMs, ulong node) => new()
    {
        Sequence = run.Sequence,
        ScheduledMs = run.ScheduledMs,
        Attempt = run.Attempt,
        Status = OldTask.RunFailed,
        EndMs = endMs,
        NodeId = node,
    };

    private static string Cut(string error)
    {
        if (error.Length <= MaxErrorCharacters)
            return error;
        var wouldSplitCharacter = char.IsHighSurrogate(error[MaxErrorCharacters - 1]);
        return error[..(wouldSplitCharacter ? MaxErrorCharacters - 1 : MaxErrorCharacters)];
    }
}

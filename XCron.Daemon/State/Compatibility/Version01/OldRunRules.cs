using XCron.Proto.Tasks;
using XCron.Proto.Version01;

namespace XCron.Daemon.State.Compatibility.Version01;

/// <summary>
/// How version 0.1 applied claims and results. Each rule returns whether it has changed the task. They repeat what the
/// nodes of 0.1 have done, so they are never corrected or improved.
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
        if (attempt is { Outcome: AttemptOutcome.Failed, Pause: false, RetryAtMs: not 0 } && !HasNextCome(task, run))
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
        if (task.Runs.Count > 0 || task.Record is not { QueuedDueMs: not 0 and var dueMs, Phase: OldTask.Scheduled })
            return false;

        task.Record.QueuedDueMs = 0;
        if (claim.Action == ClaimAction.StartQueued)
        {
            task.Open(dueMs, Math.Max(0, claim.DelayMs), session, nowMs);
            return true;
        }

        var phase = task.PhaseAfterSkip();
        task.Record.MissedCount++;
        task.RememberSkip(dueMs, claim.Reason, 1, nowMs, session.NodeId);
        task.MakeUp(dueMs, claim.NextDueMs, claim.NextDelayMs);
        task.Settle(phase, claim.ExpireAtMs);
        return true;
    }

    private static bool NextAttempt(OldTask task, ClaimRun claim, Session session, long nowMs)
    {
        if ((claim.RunSequence == 0 ? task.Runs.FirstOrDefault() : task.Find(claim.RunSequence)) is not { } run)
            return false;

        var isGranted = claim.Action == ClaimAction.Retry
            ? run.ClaimedBy is null && run.RetryAtMs <= nowMs && (task.ClaimedRuns == 0 || task.MayOverlap)
            : run.ClaimedBy is not null && !run.ClaimedBy.Equals(session);
        if (!isGranted)
            return false;

        run.ClaimedBy = session;
        run.ClaimedMs = nowMs;
        run.RetryAtMs = 0;
        run.Attempt++;
        task.PutFirst(run);
        return true;
    }

    private static void EndRun(OldTask task, OpenRunMessage run, FinishedRunMessage result, OldFinishAttempt attempt)
    {
        var record = task.Record;
        var hasFailed = result.Status == OldTask.RunFailed;
        task.Finish(run, result);
        record.ExpireAtMs = 0;
        if (hasFailed && attempt.Pause && record.Phase == OldTask.Scheduled
            && (record.NextDueMs != 0 || record.QueuedDueMs != 0) && task.Definition.Type == TaskType.Periodic)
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

    private static void SkipRun(OldTask task, OpenRunMessage run, FinishedRunMessage result, OldFinishAttempt attempt)
    {
        var record = task.Record;
        var phase = task.PhaseAfterSkip();
        if (!run.ByHand)
        {
            var usedTimes = task.Runs.Where(static open => !open.ByHand).Select(static open => open.ScheduledMs)
                .Concat(RunHistoryMessage.Parser.ParseFrom(record.EarlierRuns).Runs.Select(old => old.ScheduledMs))
                .Append(record.LastRun?.ScheduledMs ?? 0).Append(record.QueuedDueMs);
            task.MakeUp(usedTimes.Max(), attempt.NextDueMs, attempt.NextDelayMs);
            record.RunsByHand++;
        }

        result.Status = OldTask.RunSkipped;
        result.Error = OldTask.WhySkipped(SkipReason.Deadline, 1);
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

    private static bool HasNextCome(OldTask task, OpenRunMessage run) =>
        task.Record.QueuedDueMs != 0
        || (!run.ByHand && task.Runs.Any(other => !other.ByHand && other.Sequence > run.Sequence))
        || (!run.ByHand && task.Record.LastRun is { Status: OldTask.RunSkipped } last
            && last.ScheduledMs > run.ScheduledMs);

    private static bool IsDue(TaskRecordMessage record, ClaimRun claim, long nowMs) =>
        record is { NextDueMs: not 0, Phase: OldTask.Scheduled }
        && record.NextDueMs <= claim.ScheduledMs && record.NextDueMs + record.NextDelayMs <= nowMs
        && claim.ScheduledMs + DelayOf(record, claim) <= nowMs
        && (claim.NextDueMs == 0 || claim.NextDueMs > claim.ScheduledMs);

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

    private static string Cut(string error) => error.Length <= MaxErrorCharacters
        ? error
        : error[..(MaxErrorCharacters - (char.IsHighSurrogate(error[MaxErrorCharacters - 1]) ? 1 : 0))];
}

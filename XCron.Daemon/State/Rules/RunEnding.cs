using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>Computes the record after the end of a run, or after a due time was skipped. Pure functions.</summary>
internal static class RunEnding
{
    /// <summary>Longer texts are cut, so that targets cannot make the history grow.</summary>
    public const int MostErrorCharacters = 256;

    public const int MostAnswerCharacters = 1024;

    private static readonly string Expiry = RunErrors.Deadline.English;

    /// <summary>A run has ended.</summary>
    public static TaskRecord Finish(TaskRecord record, FinishedRun run)
    {
        var open = record.Runs.Find(run.Sequence);
        if (open is not null)
            run = WorkRules.End(open, run);
        if (open is { Job: not null } or { AfterRun: not "" })
            run = run with { Secrets = open.Job?.Secrets ?? run.Secrets, AfterRun = open.AfterRun };
        if (open is { IsUrlChanged: true })
            run = run with { IsUrlChanged = true };
        if (open is { Marks: not RunMarks.None } && run.Status != RunStatus.Ok)
            run = WithMarks(run, open);
        else if (open is not null && (open.Marks & StoredMarks.KeptBySuccess) != 0)
            run = run with { Marks = open.Marks & StoredMarks.KeptBySuccess };
        return record.WithEnded(run) with
        {
            Runs = record.Runs.Without(run.Sequence),
            RunCount = record.RunCount + 1,
            FailCount = record.FailCount + (run.IsFailure ? 1 : 0),
        };
    }

    /// <summary>Ends a run in a new revision, and finishes the task if it has nothing left to do.</summary>
    public static TaskRecord End(TaskRecord record, FinishedRun run, long expireAtMs) => Settle(
        Finish(record, run) with { Revision = record.Revision + 1, ExpireAtMs = 0 },
        run.Status == RunStatus.Ok ? TaskPhase.Completed : TaskPhase.Failed,
        expireAtMs);

    /// <summary>The row of a run that ends now without a result, as if it were cancelled.</summary>
    public static FinishedRun Abandon(TaskRecord record, OpenRun run, long nowMs)
    {
        // Not every command has a time.
        var endMs = Math.Max(nowMs, run.LastAttempt?.EndMs ?? run.ScheduledMs);
        var cancelled = WorkRules.AsCancelled(run, endMs);
        return Finish(record, cancelled).JustEnded[^1];
    }

    /// <summary>Ends a run that was never sent, in a new revision. It counts as a skipped due time.</summary>
    public static TaskRecord Skip(TaskRecord record, OpenRun run, SkipReason reason, long nowMs, ulong node)
    {
        var skipped = Skipped(run.ScheduledMs, reason, 1, nowMs, node) with
        {
            Sequence = run.Sequence,
            Attempt = run.Attempt,
            Marks = run.Marks & (RunMarks.Dismissed | RunMarks.OwnBody),
        };

        // An update can make a run count as unsent although an earlier attempt was made.
        var after = record.WithEnded(run.Work > Work.NotStarted ? WorkRules.End(run, skipped) : skipped);
        return after with
        {
            Revision = record.Revision + 1,
            Runs = record.Runs.Without(run.Sequence),
            History = run.IsByHand ? RunHistory.AddByHand(after.History, -1) : after.History,
            MissedCount = record.MissedCount + 1,
        };
    }

    /// <summary>This due time is being used, so the open runs of earlier ones get no further retry.</summary>
    public static TaskRecord Overtake(TaskRecord record, long dueMs, ClusterVersion version)
    {
        // Usually the run of this due time is the only one.
        if (record.Runs.IsEmpty || !version.Has(Rule.OvertakenRuns)
            || (record.Runs.Count == 1 && record.Runs[0].ScheduledMs >= dueMs))
            return record;
        return record with { Runs = Overtaken(record.Runs, dueMs) };

        static OpenRuns Overtaken(OpenRuns runs, long dueMs) =>
            runs.Map(run => run.IsFromSchedule && run.ScheduledMs < dueMs ? run with { IsOvertaken = true } : run);
    }

    /// <summary>
    /// The next run is due, so all runs that are waiting for a retry end. Manual runs that have not started stay open,
    /// and so does the run of a backfill.
    /// </summary>
    public static TaskRecord EndWaitingRetries(TaskRecord record, long nowMs, ulong node)
    {
        foreach (var run in record.Runs)
        {
            if (run.State != RunState.AwaitingRetry || run.IsOfBackfill)
                continue;
            record = Finish(record, run.LastAttempt ?? new FinishedRun
            {
                Sequence = run.Sequence,
                ScheduledMs = run.ScheduledMs,
                Attempt = run.Attempt,
                Status = RunStatus.Failed,
                EndMs = nowMs,
                NodeId = node,
            });
        }

        return record;
    }

    /// <summary>
    /// Whether a later due time has come during an attempt of the run. It is then waiting, has started in parallel, or
    /// was skipped. The run is not retried in this case.
    /// </summary>
    public static bool HasNextCome(TaskRecord record, OpenRun run, ClusterVersion version)
    {
        if (record.Ordering.RetriesPastNextTime || run.IsOfBackfill)
            return false;
        if (record.QueuedDueMs != 0 || run.IsOvertaken)
            return true;
        if (!run.IsFromSchedule)
            return false;
        foreach (var other in record.Runs)
        {
            if (!other.IsByHand && other.Sequence > run.Sequence)
                return true;
        }

        // 0.3 asks the history, which cannot tell a due time from a manual run.
        return !version.Has(Rule.OvertakenRuns)
            && record.LastRun is { Status: RunStatus.Skipped } last && last.ScheduledMs > run.ScheduledMs;
    }

    /// <summary>
    /// A due time that counted for max_runs got no run. If no other one is left, a later due time replaces it.
    /// </summary>
    public static TaskRecord MakeUp(TaskRecord record, long afterMs, long nextDueMs, long nextDelayMs) =>
        record.NextDueMs == 0 && nextDueMs > afterMs && nextDelayMs is >= 0 and <= int.MaxValue
            ? record with
            {
                NextDueMs = nextDueMs, NextDelayMs = (int)nextDelayMs, Plan = PlanRules.Outdate(record.Plan),
            }
            : record;

    /// <summary>
    /// Finishes a task that has nothing left to do. A paused task waits until it is resumed, and a follower for its
    /// predecessor. A task with the format @delay gets its next due time here.
    /// </summary>
    /// <param name="record">The task after its last run or due time was removed.</param>
    /// <param name="phase">The new phase.</param>
    /// <param name="expireAtMs">When it is then swept.</param>
    public static TaskRecord Settle(TaskRecord record, TaskPhase phase, long expireAtMs)
    {
        // A delay does not wait for runs with their own body.
        if (record is { NextDueMs: 0, QueuedDueMs: 0, Phase: TaskPhase.Scheduled, Runs.HaveAllOwnBodies: true })
            return AfterDelay(record) ?? record;
        if (record is not { Runs.IsEmpty: true, NextDueMs: 0, QueuedDueMs: 0, IsFollower: false }
            || record.Definition.IsManual)
            return record;

        // A one-time task that was restored paused during its run has nothing to resume.
        if (record.Phase != TaskPhase.Scheduled
            && (record.Pause is null || record.Definition.Type == TaskType.Periodic))
            return record;
        return AfterDelay(record) ?? record with { Phase = phase, ExpireAtMs = expireAtMs };
    }

    /// <summary>The final state of a task whose last due time got no run.</summary>
    public static TaskPhase PhaseAfterSkip(TaskRecord before)
    {
        if (before.RunCount == 0)
            return TaskPhase.Expired;
        return before.LastRun?.Status is RunStatus.Failed or RunStatus.Cancelled
            ? TaskPhase.Failed
            : TaskPhase.Completed;
    }

    /// <summary>The entry in the history for skipped due times.</summary>
    public static FinishedRun Skipped(long scheduledMs, SkipReason reason, long count, long nowMs, ulong node) => new()
    {
        // No run was opened, so it has no number.
        Sequence = 0,
        ScheduledMs = scheduledMs,
        Attempt = 0,
        Status = RunStatus.Skipped,
        Error = WhySkipped(reason, count),
        EndMs = nowMs,
        NodeId = node,
    };

    /// <summary>Adds one entry for due times that were missed together, and counts them.</summary>
    public static TaskRecord Miss(TaskRecord record, SkippedTimes times, SkipReason reason, long nowMs, ulong node)
    {
        var skipped = Skipped(times.FirstMs, reason, 1, nowMs, node);
        skipped = skipped with
        {
            Error = skipped.Error + (times.Count > 1 ? FormattableString.Invariant($"; {times.Count} due times") : ""),
            Missed = times.Count,
            MissedUntilMs = times.Count > 1 ? times.LastMs : 0,
        };
        return record.WithEnded(skipped) with { MissedCount = record.MissedCount + times.Count };
    }

    public static string WhySkipped(SkipReason reason, long count)
    {
        var why = reason switch
        {
            SkipReason.Misfire => RunErrors.Misfire.English,
            SkipReason.Overlap => RunErrors.Overlap.English,
            SkipReason.Deadline => RunErrors.Deadline.English,
            SkipReason.End => RunErrors.EndAt.English,
            SkipReason.Calendar => RunErrors.Calendar.English,
            SkipReason.Superseded => RunErrors.Superseded.English,
            SkipReason.Pause => RunErrors.Paused.English,
            SkipReason.Dismissed => RunErrors.Dismissed.English,
            SkipReason.NewSchedule => RunErrors.NewSchedule.English,
            _ => "",
        };
        return count > 1 && why.Length > 0
            ? string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{why}; {count} due times up to now")
            : why;
    }

    /// <summary>Whether it is a skip at the deadline. The history stores the reason only as this fixed text.</summary>
    public static bool IsExpiry(FinishedRun run) =>
        run.Status == RunStatus.Skipped && run.Error.StartsWith(Expiry, StringComparison.Ordinal);

    public static string Cut(string text, int mostCharacters)
    {
        if (text.Length <= mostCharacters)
            return text;
        var isPair = char.IsHighSurrogate(text[mostCharacters - 1]);
        return text[..(isPair ? mostCharacters - 1 : mostCharacters)];
    }

    /// <summary>If the retry of a failed run is cancelled, the run keeps its error.</summary>
    private static FinishedRun WithMarks(FinishedRun run, OpenRun open) =>
        run.Status == RunStatus.Cancelled && open.Marks.HasFlag(RunMarks.HadFailed)
        && (open.LastAttempt ?? run) is var last
            ? run with
            {
                Marks = open.Marks, Error = last.Error, HttpStatus = last.HttpStatus, Answer = last.Answer,
                Address = last.Address, Worker = last.Worker, Log = last.Log,
            }
            : run with { Marks = open.Marks & ~RunMarks.HadFailed };

    /// <summary>Returns null unless the format is @delay and another run is allowed.</summary>
    private static TaskRecord? AfterDelay(TaskRecord record)
    {
        if (record.Definition.DelayMs is not (not 0 and var delayMs))
            return null;

        var terms = record.Definition.Terms;
        var dueMs = Math.Max(record.LastRun?.EndMs ?? record.CreateTimeMs, terms.StartAtMs) + delayMs;
        if ((terms.MaxRuns != 0 && record.CountedRuns >= terms.MaxRuns)
            || (terms.EndAtMs != 0 && dueMs > terms.EndAtMs))
            return null;
        var mostJitterMs = terms.EndAtMs == 0 ? terms.JitterMs : Math.Min(terms.JitterMs, terms.EndAtMs - dueMs);
        return record with
        {
            NextDueMs = dueMs,
            NextDelayMs = (int)Jitter.DelayMs(record.Id.Value, dueMs, mostJitterMs),
        };
    }
}

using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The steps that other rules share when a run ends or a due time is skipped. <see cref="MoveToHistory"/> moves a run
/// into the history, <see cref="FinishTaskIfIdle"/> finishes a task that has nothing left to do, and <see cref="End"/>
/// does both. An <c>expireAtMs</c> says when the task is removed if the step finishes it. Pure functions.
/// </summary>
internal static class RunEnding
{
    /// <summary>Longer texts are cut, so that targets cannot make the history grow.</summary>
    public const int MaxErrorCharacters = 256;

    public const int MaxAnswerCharacters = 1024;

    /// <summary>The node id in a row of the history that no node is responsible for.</summary>
    public const ulong NoNode = 0;

    /// <summary>Moves a run from the open runs into the history, and counts it. The revision stays as it is.</summary>
    public static TaskRecord MoveToHistory(TaskRecord record, FinishedRun run)
    {
        if (record.Runs.Find(run.Sequence) is { } open)
            run = WithFactsOf(open, run);
        return record.WithEnded(run) with
        {
            Runs = record.Runs.Without(run.Sequence),
            RunCount = record.RunCount + 1,
            FailCount = record.FailCount + (run.IsFailure ? 1 : 0),
        };
    }

    /// <summary>Ends a run in a new revision, and finishes the task if it has nothing left to do.</summary>
    public static TaskRecord End(TaskRecord record, FinishedRun run, long expireAtMs) => FinishTaskIfIdle(
        MoveToHistory(record, run) with { Revision = record.Revision + 1, ExpireAtMs = 0 },
        run.Status == RunStatus.Ok ? TaskPhase.Completed : TaskPhase.Failed,
        expireAtMs);

    /// <summary>The row that an open run would get in the history if it were cancelled now.</summary>
    public static FinishedRun Abandon(TaskRecord record, OpenRun run, long nowMs)
    {
        // Not every command has a time, so nowMs can be 0. The run then ends at its last known time.
        var endMs = Math.Max(nowMs, run.LastAttempt?.EndMs ?? run.ScheduledMs);
        var cancelled = WorkRules.AsCancelled(run, endMs);
        return MoveToHistory(record, cancelled).JustEnded[^1];
    }

    /// <summary>Ends a run that was never sent, in a new revision. It counts as a skipped due time.</summary>
    public static TaskRecord Skip(TaskRecord record, OpenRun run, SkipReason reason, long nowMs, ulong node)
    {
        var skipped = RowOfSkip(run.ScheduledMs, reason, count: 1, nowMs, node) with
        {
            Sequence = run.Sequence,
            Attempt = run.Attempt,
            Flags = run.Flags & (RunFlags.Dismissed | RunFlags.OwnBody),
        };

        // An earlier attempt may have been sent after all: if an update sets max_attempts to 1, the next claim marks
        // the run as unsent. The row then keeps what the service may have done.
        var after = record.WithEnded(run.Work > Work.NotStarted ? WorkRules.End(run, skipped) : skipped);

        // The history counts a run by hand when it is opened, to keep it out of max_runs. A skip takes that back.
        return after with
        {
            Revision = record.Revision + 1,
            Runs = record.Runs.Without(run.Sequence),
            History = run.IsByHand ? RunHistory.AddByHand(after.History, -1) : after.History,
            MissedCount = record.MissedCount + 1,
        };
    }

    /// <summary>
    /// Notes that a due time is being used. The open runs of earlier due times then get no further retry.
    /// </summary>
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
    /// and so do the run of a backfill and a run that has lost contact.
    /// </summary>
    public static TaskRecord EndWaitingRetries(TaskRecord record, long nowMs, ulong node)
    {
        foreach (var run in record.Runs)
        {
            if (run.State != RunState.AwaitingRetry || run.IsOfBackfill || LostContact.GoesFirst(record, run))
                continue;
            record = MoveToHistory(record, run.LastAttempt ?? new FinishedRun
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
    /// Whether a later due time has come during an attempt of the run, so that the run is not retried. For example, an
    /// attempt for Monday is still in progress when Tuesday is due. Tuesday is then queued, starts in parallel or is
    /// skipped. In each case, that attempt is Monday's last, unless it loses contact.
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

        // Release 0.3 looks for a later skip in the history, which cannot distinguish a due time from a manual run.
        return !version.Has(Rule.OvertakenRuns)
            && record.LastRun is { Status: RunStatus.Skipped } last && last.ScheduledMs > run.ScheduledMs;
    }

    /// <summary>
    /// Replaces a skipped due time of a task that has no next one. For example, max_runs makes Monday the last time,
    /// and Monday is skipped. A skip does not count as a run, so the task becomes due on Tuesday. This is not the
    /// make-up that a person asks for. The new due time must be later than <paramref name="afterMs"/>.
    /// </summary>
    public static TaskRecord MakeUp(TaskRecord record, long afterMs, long nextDueMs, long nextDelayMs)
    {
        var isValidReplacement = nextDueMs > afterMs && nextDelayMs is >= 0 and <= int.MaxValue;
        if (record.NextDueMs != 0 || !isValidReplacement)
            return record;

        return record with
        {
            NextDueMs = nextDueMs,
            NextDelayMs = (int)nextDelayMs,
            Plan = CalendarPlanRules.Outdate(record.Plan),
        };
    }

    /// <summary>
    /// Finishes a task that has nothing left to do, in the given phase. Call this after a run or a due time was
    /// removed. A task with the format @delay gets its next due time here instead.
    /// </summary>
    public static TaskRecord FinishTaskIfIdle(TaskRecord record, TaskPhase phase, long expireAtMs)
    {
        if (record.NextDueMs != 0 || record.QueuedDueMs != 0)
            return record;

        // Runs with their own body are separate work. If only such runs are open, a task with @delay gets its next time
        // anyway.
        if (record is { Phase: TaskPhase.Scheduled, Runs.HaveAllOwnBodies: true })
            return AfterDelay(record) ?? record;

        // A follower waits for its predecessor, and a task with @manual waits for a person.
        if (!record.Runs.IsEmpty || record.IsFollower || record.Definition.IsManual)
            return record;
        if (!MayFinish(record))
            return record;
        return AfterDelay(record) ?? record with { Phase = phase, ExpireAtMs = expireAtMs };
    }

    /// <summary>
    /// The final phase of a task whose last due time got no run. It has expired if it has never run. Otherwise, the
    /// latest row of its history before that skip decides.
    /// </summary>
    public static TaskPhase PhaseAfterSkip(TaskRecord before)
    {
        if (before.RunCount == 0)
            return TaskPhase.Expired;
        return before.LastRun?.Status is RunStatus.Failed or RunStatus.Cancelled
            ? TaskPhase.Failed
            : TaskPhase.Completed;
    }

    /// <summary>The entry in the history for skipped due times.</summary>
    public static FinishedRun RowOfSkip(
        long scheduledMs, SkipReason reason, long count, long nowMs, ulong node) => new()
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
    public static TaskRecord Miss(
        TaskRecord record, SkippedTimes times, SkipReason reason, long nowMs, ulong node, RunFlags flags = default)
    {
        var skipped = RowOfSkip(times.FirstMs, reason, count: 1, nowMs, node);
        skipped = skipped with
        {
            Error = skipped.Error + (times.Count > 1 ? FormattableString.Invariant($"; {times.Count} due times") : ""),
            Missed = times.Count,
            MissedUntilMs = times.Count > 1 ? times.LastMs : 0,
            Flags = flags,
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

    /// <summary>Whether it is a skip at the deadline. It reads the error, so no rule may use it.</summary>
    public static bool IsSkipAtDeadline(FinishedRun run) =>
        run.Status == RunStatus.Skipped && StoredErrors.Is(run.Error, RunErrors.Deadline);

    /// <summary>Shortens a text without splitting a surrogate pair.</summary>
    public static string Cut(string text, int mostCharacters)
    {
        if (text.Length <= mostCharacters)
            return text;
        var isPair = char.IsHighSurrogate(text[mostCharacters - 1]);
        return text[..(isPair ? mostCharacters - 1 : mostCharacters)];
    }

    /// <summary>
    /// A paused task waits for its resume. The exception is a one-time task that was restored paused during its run,
    /// because it has nothing to resume. The restore has stored the details of that pause, so <c>Pause</c> is not null.
    /// </summary>
    private static bool MayFinish(TaskRecord record) =>
        record.Phase == TaskPhase.Scheduled
        || (record.Pause is not null && record.Definition.Type != TaskType.Periodic);

    /// <summary>Adds to a result what the history must keep of the open run.</summary>
    private static FinishedRun WithFactsOf(OpenRun open, FinishedRun result)
    {
        result = WorkRules.End(open, result);
        if (open.Job is not null || open.AfterRun != "")
            result = result with { Secrets = open.Job?.Secrets ?? result.Secrets, AfterRun = open.AfterRun };
        if (open.IsUrlChanged)
            result = result with { IsUrlChanged = true };
        return open.Flags == RunFlags.None ? result : WithFlagsOf(open, result);
    }

    private static FinishedRun WithFlagsOf(OpenRun open, FinishedRun result)
    {
        if (result.Status == RunStatus.Ok)
        {
            var keptFlags = open.Flags & StoredFlags.KeptBySuccess;
            return keptFlags == RunFlags.None ? result : result with { Flags = keptFlags };
        }

        var isCancelledRetry = result.Status == RunStatus.Cancelled && open.Flags.HasFlag(RunFlags.HadFailed);
        if (!isCancelledRetry)
            return result with { Flags = open.Flags & ~RunFlags.HadFailed };

        // Cancelling the retry of a failed run does not undo the failure, so the run keeps its error.
        var failure = open.LastAttempt ?? result;
        return result with
        {
            Flags = open.Flags,
            Error = failure.Error,
            HttpStatus = failure.HttpStatus,
            Answer = failure.Answer,
            Address = failure.Address,
            Worker = failure.Worker,
            Log = failure.Log,
        };
    }

    /// <summary>
    /// Gives a task with the format @delay its next due time, counted from the end of its last run. Returns null for
    /// other formats, and if max_runs or end_at allows no further run.
    /// </summary>
    private static TaskRecord? AfterDelay(TaskRecord record)
    {
        var delayMs = record.Definition.DelayMs;
        if (delayMs == 0)
            return null;

        var spec = record.Definition.Spec;
        var endMs = Math.Max(record.LastRun?.EndMs ?? record.CreateTimeMs, record.BusyUntilMs);
        var dueMs = Math.Max(endMs, spec.StartAtMs) + delayMs;
        var hasHadMaxRuns = spec.MaxRuns != 0 && record.CountedRuns >= spec.MaxRuns;
        var isAfterEnd = spec.EndAtMs != 0 && dueMs > spec.EndAtMs;
        if (hasHadMaxRuns || isAfterEnd)
            return null;
        var mostJitterMs = spec.EndAtMs == 0 ? spec.JitterMs : Math.Min(spec.JitterMs, spec.EndAtMs - dueMs);
        return record with
        {
            NextDueMs = dueMs,
            NextDelayMs = (int)Jitter.DelayMs(record.Id.Value, dueMs, mostJitterMs),
        };
    }
}

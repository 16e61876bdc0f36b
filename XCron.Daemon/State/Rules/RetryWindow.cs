using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The rules that end or hold the retries of a run from outside. For example, a one-time task has retry.for of one day,
/// and first fails on Monday at noon. No attempt then begins after Tuesday at noon. A deadline or a dismissal can end
/// this window earlier, also for other tasks. The owner then claims the end of the retries, and the run fails. A pause
/// of the task or its queue holds the retries. In this file, long.MaxValue means no limit. The node's budget for
/// retries is not part of the state. Pure functions.
/// </summary>
internal static class RetryWindow
{
    private static readonly string NeverSent = RunErrors.NeverSent.English;

    /// <summary>The last time at which an attempt of the run may begin.</summary>
    public static long LastStartMs(TaskRecord task, OpenRun run, ClusterVersion version)
    {
        if (!task.RetriesForTime)
            return version.Has(Rule.RetriesObeyPeople) ? LastRetryMs(task, run, version) : long.MaxValue;

        // The attempt after a lost contact may come after retry.for.
        var lastMs = LastStartMs(task, run, run.HasLostContact ? 0 : run.RetrySinceMs);
        if (!run.IsAskedFor)
            return lastMs;

        // If a person asks for an attempt when the limit has already passed, that attempt is sent anyway. The time of
        // the person's call is in RetryAtMs while the attempt waits. The claim clears that field, and sets ClaimedMs,
        // which is no earlier than the call. Before BoundedRetries, such an attempt never had a limit.
        var askedMs = Math.Max(run.RetryAtMs, run.ClaimedMs);
        var isAskedLate = askedMs > lastMs && !run.Flags.HasFlag(RunFlags.Dismissed);
        return isAskedLate || !version.Has(Rule.BoundedRetries) ? long.MaxValue : lastMs;
    }

    /// <summary>
    /// For a one-time task with retry.for: the last time at which an automatic attempt may begin, if retry.for counts
    /// from <paramref name="sinceMs"/>. Pass 0 if it does not count yet. For a dismissed run the result is 0, so any
    /// time is too late.
    /// </summary>
    public static long LastStartMs(TaskRecord task, OpenRun run, long sinceMs)
    {
        if (run.Flags.HasFlag(RunFlags.Dismissed))
            return 0;

        var windowEndMs = sinceMs == 0 ? long.MaxValue : EndOfRetryForMs(task, sinceMs);
        return Math.Min(windowEndMs, DeadlineOf(task, run));
    }

    /// <summary>
    /// When retry.for ends for a run that has been failing since this time. It does not end in a paused queue, and
    /// counts anew from the resume.
    /// </summary>
    public static long EndOfRetryForMs(TaskRecord task, long sinceMs)
    {
        var fromMs = Math.Max(sinceMs, task.Queue?.RetriesFromMs ?? 0);
        return fromMs == TaskQueue.Stopped ? long.MaxValue : fromMs + task.Definition.RetryForMs;
    }

    /// <summary>When the task's deadline passes for this run, or long.MaxValue if the task has no deadline.</summary>
    public static long DeadlineOf(TaskRecord task, OpenRun run) =>
        DeadlineOf(task, run.IsByHand ? run.ScheduledMs : run.NotBeforeMs);

    /// <summary>
    /// The same for a periodic task. The deadline of a run by hand counts from the call, and a backfill has none.
    /// </summary>
    public static long PeriodicDeadlineOf(TaskRecord task, OpenRun run) =>
        run.IsOfBackfill || task.IsDelayedByBackfill(run.ScheduledMs)
            ? long.MaxValue
            : DeadlineOf(task, run.ScheduledMs + run.DelayMs);

    /// <summary>The deadline that ends the retries of a run of any task.</summary>
    public static long RetryDeadlineOf(TaskRecord task, OpenRun run) =>
        task.RetriesForTime ? DeadlineOf(task, run) : PeriodicDeadlineOf(task, run);

    /// <summary>
    /// Ends the hold of a pause. retry.for counts anew, so that the run gets another attempt however long the pause
    /// was. In a periodic task, that attempt is due at once, because the next due time would end the run. It only waits
    /// while the service may still be working on the previous one.
    /// </summary>
    public static OpenRun Resume(TaskRecord task, OpenRun run, long nowMs, ClusterVersion version)
    {
        if (!run.IsHeld || !run.IsFailing || !version.Has(Rule.RetriesObeyPeople))
            return run with { IsHeld = false };

        var isEndedByNextTime = task.Definition.Type == TaskType.Periodic && !task.Ordering.RetriesPastNextTime;
        var busyUntilMs = version.Has(Rule.LostContact) ? AttemptFailure.MayWorkUntilMs(task, run.LastAttempt) : 0;
        return run with
        {
            IsHeld = false,
            RetrySinceMs = Math.Max(nowMs, (run.LastAttempt?.EndMs ?? 0) + 1),
            RetryAtMs = isEndedByNextTime ? Math.Min(run.RetryAtMs, Math.Max(nowMs, busyUntilMs)) : run.RetryAtMs,
        };
    }

    /// <summary>
    /// Notes that a person has retried the run of a one-time task, which has just been reopened or brought forward. The
    /// person wants the run again, so its dismissal ends.
    /// </summary>
    public static TaskRecord Retry(TaskRecord task, RetryRun command, ClusterVersion version)
    {
        if (task.Definition.Type != TaskType.OneShot || !version.Has(Rule.BoundedRetries))
            return task;

        var run = task.Runs.Find(command.RunSequence)!;
        run = run with { Flags = run.Flags & ~RunFlags.Dismissed };
        if (command.InBulk && task.RetriesForTime)
        {
            // After a retry of many runs at once, retry.for counts from now. The next attempt is an ordinary retry.
            run = run with { RetrySinceMs = command.NowMs };
        }
        else if (command.NowMs > DeadlineOf(task, run))
        {
            // Store the time of the call, so that LastStartMs sees that the person has asked after the deadline. A run
            // that was requeued has no retry time, so ClaimedMs takes it.
            run = run.RetryAtMs != 0 ? run with { RetryAtMs = command.NowMs } : run with { ClaimedMs = command.NowMs };
        }

        return task with { Runs = task.Runs.With(run) };
    }

    /// <summary>The first time at which it is too late to send the task's waiting run or due time.</summary>
    public static long EndMs(TaskRecord task, OwnerSession owner, ClusterVersion version)
    {
        if (FindWaiting(task, owner, version) is { } run)
            return JustAfter(LastStartMs(task, run, version));
        if (task is { Runs.IsEmpty: true, NextDueMs: not 0, Phase: TaskPhase.Scheduled, RetriesForTime: true })
            return JustAfter(DeadlineOf(task, task.NextRunMs));
        return long.MaxValue;

        static long JustAfter(long timeMs) => timeMs == long.MaxValue ? timeMs : timeMs + 1;
    }

    /// <summary>
    /// A run that waits for an attempt, or whose attempt another session has claimed and may have lost. Null if there
    /// is none. Runs that a pause holds do not count. Of several, it is the one whose window ends first.
    /// </summary>
    public static OpenRun? FindWaiting(
        TaskRecord task, OwnerSession owner, ClusterVersion version = ClusterVersions.Newest)
    {
        OpenRun? first = null;
        foreach (var run in task.Runs)
        {
            var needsOwner = run.State == RunState.Claimed ? run.ClaimedBy != owner : run.HasAttemptToCome;
            if (!needsOwner || run.IsHeld)
                continue;
            if (first is null || LastStartMs(task, run, version) < LastStartMs(task, first, version))
                first = run;
        }

        return first;
    }

    /// <summary>
    /// Applies the claim EndRetries, which fails a run whose window has ended. Returns null if it is not granted. A
    /// claim with the sequence 0 is about the run that was claimed last, or about the due time if no run is open.
    /// </summary>
    public static TaskRecord? End(
        TaskRecord task, ClaimRun claim, Ownership owners, long nowMs, ClusterVersion version)
    {
        // If the deadline has passed before the first attempt, the due time gets a run, so that this run can fail.
        var isAboutDueTime = claim.RunSequence == 0 && task.Runs.IsEmpty;
        if (isAboutDueTime && EndMs(task, OwnerSession.None, version) <= nowMs)
            task = OpenDue(task, nowMs, version);

        var run = claim.RunSequence == 0 ? task.Run : task.Runs.Find(claim.RunSequence);
        if (run is not { IsHeld: false })
            return null;

        var needsAttempt = run.HasAttemptToCome || run.IsLost(owners, nowMs);
        if (!needsAttempt || LastStartMs(task, run, version) >= nowMs)
            return null;

        // A worker may have the job, so only its report or its silence ends the run. The job must not be sent again:
        // an accepted run loses its retry time, and a run that was claimed or requeued now counts as accepted.
        if (run.MayBeAtWork)
            return run.IsWithWorker ? task.WithRun(run with { RetryAtMs = 0 }) : JobRules.Accept(task, run, nowMs);
        return RunEnding.End(task, FailureOf(run, nowMs, version), claim.ExpireAtMs);
    }

    /// <summary>
    /// Ends the dismissed runs that wait for an attempt. An attempt in progress goes on, but is the last.
    /// </summary>
    public static TaskRecord EndDismissed(TaskRecord task, DismissRun command, ClusterVersion version)
    {
        var lastMs = Math.Max(command.ScheduledMs, command.UntilMs);
        foreach (var run in task.Runs)
        {
            // A person may have sent another time again, which was dismissed earlier.
            var isMeant = task.Definition.Type == TaskType.OneShot
                || (command.ScheduledMs <= run.ScheduledMs && run.ScheduledMs <= lastMs);
            var isWaiting = run is { HasAttemptToCome: true, MayBeAtWork: false };
            if (isMeant && isWaiting && run.Flags.HasFlag(RunFlags.Dismissed))
                task = RunEnding.End(task, EndOf(run), command.ExpireAtMs);
        }

        return task;

        FinishedRun EndOf(OpenRun run) => run.LastAttempt is null
            ? WorkRules.AsCancelled(run, command.NowMs)
            : FailureOf(run, command.NowMs, version);
    }

    /// <summary>After any change: notes the failures of each run, and lets a pause hold its retries.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after, ClusterVersion version)
    {
        if (after.Runs.IsEmpty)
            return after;

        // This is the usual case: a single run that has not failed, in a task that is not paused.
        if (after is { Runs.Count: 1, Run.LastAttempt: null, Phase: not TaskPhase.Paused })
            return after;
        var rule = after.Definition.Type == TaskType.OneShot ? Rule.RetryWindows : Rule.RetriesObeyPeople;
        return version.Has(rule) ? CarryRuns(before, after, version) : after;
    }

    /// <summary>
    /// For any task but a one-time task with retry.for. The deadline limits every further attempt, unless a person has
    /// asked for it. A first attempt is skipped at the deadline instead.
    /// </summary>
    private static long LastRetryMs(TaskRecord task, OpenRun run, ClusterVersion version)
    {
        var endsAll = version.Has(Rule.DeadlinesEndAllRetries);
        if (!run.IsFailing)
        {
            // With max_attempts 1, such a run fails in its own way.
            var mayHaveBeenSent = run is { Attempt: > 0, IsUnsent: false, IsByHand: false };
            var isSentAgain = mayHaveBeenSent && !task.Definition.IsSentAtMostOnce;
            return endsAll && isSentAgain ? PeriodicDeadlineOf(task, run) : long.MaxValue;
        }

        if (run.Flags.HasFlag(RunFlags.Dismissed))
            return 0;
        var keepsToDeadline = run.IsResumed || ((endsAll || task.Definition.RetryForMs != 0) && run.RetrySinceMs != 0);
        return keepsToDeadline ? PeriodicDeadlineOf(task, run) : long.MaxValue;
    }

    private static TaskRecord CarryRuns(TaskRecord before, TaskRecord after, ClusterVersion version)
    {
        var wasPaused = before.Phase == TaskPhase.Paused && before.RetriesForTime == after.RetriesForTime;
        return after with { Runs = after.Runs.Map(CarryRun) };

        OpenRun CarryRun(OpenRun run)
        {
            run = NoteFailure(before.Runs.Find(run.Sequence), run, after, version);
            return after.Phase == TaskPhase.Paused && BecomesHeld(run) ? run with { IsHeld = true } : run;
        }

        bool BecomesHeld(OpenRun run)
        {
            // A new pause holds every run. A run that a person asks for during the pause gets one attempt, so it is
            // held only once that attempt is claimed.
            if (after.RetriesForTime)
                return !wasPaused || run.State == RunState.Claimed;

            // Otherwise only retries are held, except one that a person asks for during the pause, which resets
            // RetrySinceMs. A backfill can run on a paused task.
            var isRetried = run.IsFailing && (!wasPaused || run.RetrySinceMs != 0);
            return isRetried && !run.IsOfBackfill && version.Has(Rule.RetriesObeyPeople);
        }
    }

    private static OpenRun NoteFailure(OpenRun? before, OpenRun run, TaskRecord task, ClusterVersion version)
    {
        if (before is null || run.LastAttempt is not { } failed)
            return run;

        var hasJustFailed = failed.Attempt != before.LastAttempt?.Attempt;
        if (!hasJustFailed)
            return run;

        bool isUnknown;
        if (version.Has(Rule.LostContact))
            isUnknown = AttemptFailure.MayGoOn(AttemptFailure.Of(task, failed), failed.Work);
        else if (task.Definition.Type == TaskType.Periodic)
            isUnknown = failed.Work >= Work.Unknown;
        else // Only the responses that must_report has refused count here.
            isUnknown = failed is { HttpStatus: >= 200 and < 300, Work: Work.Unknown };

        return run with
        {
            FailingSinceMs = run.FailingSinceMs != 0 ? run.FailingSinceMs : failed.StartMs,
            RetrySinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs,
            UnknownAttempts = run.UnknownAttempts + (isUnknown ? 1 : 0),
        };
    }

    private static long DeadlineOf(TaskRecord task, long dueMs)
    {
        var deadlineMs = task.Definition.DeadlineMs;
        return deadlineMs == 0 ? long.MaxValue : dueMs + deadlineMs;
    }

    private static TaskRecord OpenDue(TaskRecord task, long nowMs, ClusterVersion version)
    {
        var sequence = RunSequences.Next(task, task.NextDueMs, nowMs, version);
        var run = OpenRun.New(sequence, task.NextDueMs, task.NextDelayMs, nowMs, version);
        return task with
        {
            NextDueMs = 0, NextDelayMs = 0, RunSequence = Math.Max(task.RunSequence, sequence), Run = run,
        };
    }

    /// <summary>The result of a run that gets no further attempt.</summary>
    private static FinishedRun FailureOf(OpenRun run, long nowMs, ClusterVersion version)
    {
        var mayHaveBeenSent = WorkRules.OfAbandoned(run) != Work.NotStarted;
        if (mayHaveBeenSent)
            return WorkRules.LostAttemptOf(run, nowMs);
        if (run.LastAttempt is { } last)
            return WorkRules.AfterWait(run, last, nowMs, version);
        return run.EndedAs(RunStatus.Failed, nowMs) with { Error = NeverSent, Work = Work.NotStarted, StartMs = 0 };
    }
}

using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// What retry.for changes in a task: until when its run gets attempts, and how the run ends afterwards. The budget of
/// its retries is no part of the state. Pure functions.
/// </summary>
internal static class RetryWindow
{
    /// <summary>Each response that must_report refuses may have done the work, so only this many are risked.</summary>
    public const int MaxUnreported = 5;

    public static readonly string NeverSent = RunErrors.NeverSent.English;

    /// <summary>The last time at which an attempt of the run may begin. The maximum if there is none.</summary>
    /// <param name="task">A task with retry.for.</param>
    /// <param name="run">One of its runs.</param>
    /// <param name="version">The one in force.</param>
    public static long LastStartMs(TaskRecord task, OpenRun run, ClusterVersion version)
    {
        var lastMs = LastStartMs(task, run, run.RetrySinceMs);
        if (!run.IsAskedFor)
            return lastMs;

        // The attempt is due from the time of the person's call, and its claim is no earlier.
        var isAskedLate = Math.Max(run.RetryAtMs, run.ClaimedMs) > lastMs && !run.Marks.HasFlag(RunMarks.Dismissed);
        return isAskedLate || !version.Has(Rule.BoundedRetries) ? long.MaxValue : lastMs;
    }

    /// <summary>The same for automatic attempts, if retry.for counts from this time. 0 if it does not count yet.
    /// </summary>
    public static long LastStartMs(TaskRecord task, OpenRun run, long sinceMs) =>
        run.Marks.HasFlag(RunMarks.Dismissed) ? 0 : Math.Min(
            sinceMs == 0 ? long.MaxValue : sinceMs + task.Definition.RetryForMs,
            DeadlineOf(task, run));

    /// <summary>The maximum if the task has no deadline.</summary>
    public static long DeadlineOf(TaskRecord task, OpenRun run) =>
        DeadlineOf(task, run.IsByHand ? run.ScheduledMs : run.NotBeforeMs);

    /// <summary>
    /// Notes how a person has retried the run of a one-time task. It is wanted again, so a dismissal ends. In bulk,
    /// retry.for counts from now, which makes the next attempt an ordinary retry.
    /// </summary>
    /// <param name="task">Its run has just been opened again, or brought forward.</param>
    /// <param name="command">The retry.</param>
    /// <param name="version">The one in force.</param>
    public static TaskRecord Retry(TaskRecord task, RetryRun command, ClusterVersion version)
    {
        if (task.Definition.Type != TaskType.OneShot || !version.Has(Rule.BoundedRetries))
            return task;

        var run = task.Runs.Find(command.RunSequence)!;
        run = run with { Marks = run.Marks & ~RunMarks.Dismissed };
        if (command.InBulk && task.RetriesForTime)
            run = run with { RetrySinceMs = command.NowMs };
        else if (command.NowMs > DeadlineOf(task, run))
            run = run.RetryAtMs != 0 ? run with { RetryAtMs = command.NowMs } : run with { ClaimedMs = command.NowMs };
        return task with { Runs = task.Runs.With(run) };
    }

    /// <summary>From when it is too late for what the task waits to send. The maximum for never.</summary>
    public static long EndMs(TaskRecord task, OwnerSession owner, ClusterVersion version)
    {
        var lastMs = !task.RetriesForTime ? long.MaxValue
            : FindWaiting(task, owner) is { } run ? LastStartMs(task, run, version)
            : task is { Runs.IsEmpty: true, NextDueMs: not 0, Phase: TaskPhase.Scheduled }
                ? DeadlineOf(task, task.NextRunMs)
            : long.MaxValue;
        return lastMs == long.MaxValue ? lastMs : lastMs + 1;
    }

    /// <summary>The run whose next attempt the owner has to claim, unless another living session has it.</summary>
    public static OpenRun? FindWaiting(TaskRecord task, OwnerSession owner)
    {
        foreach (var run in task.Runs)
        {
            if (!run.IsHeld && (run.State == RunState.Claimed ? run.ClaimedBy != owner : run.HasAttemptToCome))
                return run;
        }

        return null;
    }

    /// <summary>Lets a run fail that may get no further attempt. Null if that is not so.</summary>
    public static TaskRecord? End(
        TaskRecord task, ClaimRun claim, Ownership owners, long nowMs, ClusterVersion version)
    {
        if (claim.RunSequence == 0 && task.Runs.IsEmpty && EndMs(task, OwnerSession.None, version) <= nowMs)
            task = OpenDue(task, nowMs, version);
        var run = claim.RunSequence == 0 ? task.Run : task.Runs.Find(claim.RunSequence);
        if (run is not { IsHeld: false } || !(run.HasAttemptToCome || run.IsLost(owners, nowMs))
            || !task.RetriesForTime || LastStartMs(task, run, version) >= nowMs)
            return null;

        // A worker may have the job. Its report or its silence ends the run.
        if (run.MayBeAtWork)
            return run.IsWithWorker ? task.WithRun(run with { RetryAtMs = 0 }) : JobRules.Accept(task, run, nowMs);
        return RunEnding.End(task, FailureOf(run, nowMs), claim.ExpireAtMs);
    }

    /// <summary>Ends the runs that wait. One with an attempt in progress gets no further one.</summary>
    public static TaskRecord EndDismissed(TaskRecord task, DismissRun command)
    {
        foreach (var run in task.Runs)
        {
            if (run is { HasAttemptToCome: true, MayBeAtWork: false } && run.Marks.HasFlag(RunMarks.Dismissed))
                task = RunEnding.End(task, EndOf(run), command.ExpireAtMs);
        }

        return task;

        FinishedRun EndOf(OpenRun run) => run.LastAttempt is null
            ? WorkRules.AsCancelled(run, command.NowMs)
            : FailureOf(run, command.NowMs);
    }

    /// <summary>After any change: notes the first failure of a one-time task, and lets a pause hold its run.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after, ClusterVersion version)
    {
        if (after.Runs.IsEmpty || after is { Runs.Count: 1, Run.LastAttempt: null, Phase: not TaskPhase.Paused }
            || !version.Has(Rule.RetryWindows) || after.Definition.Type != TaskType.OneShot)
            return after;
        return CarryRuns(before, after);
    }

    private static TaskRecord CarryRuns(TaskRecord before, TaskRecord after)
    {
        // A run that a person has asked for during the pause gets one attempt.
        var holds = after is { Phase: TaskPhase.Paused, RetriesForTime: true };
        var wasHolding = before is { Phase: TaskPhase.Paused, RetriesForTime: true };
        return after with
        {
            Runs = after.Runs.Map(run => NoteFailure(before.Runs.Find(run.Sequence), run) with
            {
                IsHeld = run.IsHeld || (holds && (!wasHolding || run.State == RunState.Claimed)),
            }),
        };
    }

    private static OpenRun NoteFailure(OpenRun? before, OpenRun run)
    {
        if (before is null || run.LastAttempt is not { } failed || failed.Attempt == before.LastAttempt?.Attempt)
            return run;
        return run with
        {
            FailingSinceMs = run.FailingSinceMs != 0 ? run.FailingSinceMs : failed.StartMs,
            RetrySinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs,
            Unreported = run.Unreported + (failed is { HttpStatus: >= 200 and < 300, Work: Work.Unknown } ? 1 : 0),
        };
    }

    private static long DeadlineOf(TaskRecord task, long dueMs) =>
        task.Definition.DeadlineMs is not 0 and var deadlineMs ? dueMs + deadlineMs : long.MaxValue;

    private static TaskRecord OpenDue(TaskRecord task, long nowMs, ClusterVersion version)
    {
        var sequence = RunSequences.Next(task, task.NextDueMs, nowMs, version);
        var run = OpenRun.New(sequence, task.NextDueMs, task.NextDelayMs, nowMs, version);
        return task with
        {
            NextDueMs = 0, NextDelayMs = 0, RunSequence = Math.Max(task.RunSequence, sequence), Run = run,
        };
    }

    private static FinishedRun FailureOf(OpenRun run, long nowMs) =>
        WorkRules.OfAbandoned(run) != Work.NotStarted ? WorkRules.LostAttemptOf(run, nowMs)
        : run.LastAttempt is { } last ? last with { Attempt = run.Attempt, EndMs = nowMs }
        : run.EndedAs(RunStatus.Failed, nowMs) with { Error = NeverSent, Work = Work.NotStarted, StartMs = 0 };
}

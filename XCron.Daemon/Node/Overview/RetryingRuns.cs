using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Decides which retrying runs are a problem. A run that has been retrying for late_after is one,
/// unless there is evidence that its service works. A deployment during a sale leaves thousands of such runs, which
/// only wait for their turn. <see cref="IncompleteRuns"/> creates an instance for each search.
/// </summary>
internal sealed class RetryingRuns(
    ITaskReader tasks, ServiceMonitor services, QueueBacklogs backlogs, IncompleteQuery query, long nowMs)
{
    private const int FailuresOfBadItem = 3;

    private readonly long _lateAfterMs = (long)query.LateAfter.TotalMilliseconds;
    private readonly long _watchedSinceMs = services.WatchedSinceMs;

    /// <summary>Returns the run of a task if its attempts fail, or null.</summary>
    public IncompleteRun? Judge(in TaskFrame task)
    {
        var queue = tasks.Queues.Of(task.Definition);
        var isPaused = task.Phase != TaskPhase.Scheduled || queue is { Limits.IsPaused: true };
        if (isPaused && !query.AlsoSuspended)
            return null;

        if (UnsentRun.Find(task) is not { } unsent)
            return query.AlsoSuspended ? FindWithWorker(task) : null;
        if (unsent.Run is not { IsFailing: true } run)
            return null;
        var needsOwnNotification = task.Definition.Type != TaskType.Periodic || NeedsOwnNotification(task, unsent);
        if (isPaused)
            return needsOwnNotification
                ? new(unsent.SinceMs, IsProblem: false) { IsSuspended = true, IsPaused = true }
                : null;

        // Such a run is counted with its family. It has no age, so it neither begins an alert nor keeps one open.
        if (!needsOwnNotification)
            return query.IsByEndpoint ? null : new(nowMs, IsProblem: false) { Last = run.LastAttempt };

        // After the resume of its queue, the run has all of its retry.for again.
        if (queue?.RetriesFromMs > unsent.RetryTime.FromMs)
            unsent = unsent with { RetryTime = unsent.RetryTime with { FromMs = queue.RetriesFromMs } };

        var service = services.HealthOf(task.Definition.Utf8Url, nowMs, query.LateAfter);
        var notes = services.NotesOf(task.Id);
        var resumedMs = Math.Max(notes.FreshStartMs, queue is null ? 0 : backlogs.ResumedMsOf(queue));

        // After a resume or a start of this node, there is no evidence yet that the service works. If that time
        // is far in the future, the clock was set back since. Evidence against a run counts as soon as it is there.
        var watchedSinceMs = Math.Max(_watchedSinceMs, resumedMs);
        var hasWatchedEnough = Math.Abs(nowMs - watchedSinceMs) >= _lateAfterMs;
        var isBadItem = FailsByItself(unsent, notes) && (hasWatchedEnough || run.LastAttempt!.EndMs > watchedSinceMs);
        var usesBudget = run.NextAttemptMs != 0 && task.Definition.RetriesForTime;
        return new(unsent.SinceMs, isBadItem || (hasWatchedEnough && IsProblem(task, unsent, service)))
        {
            Last = run.LastAttempt,
            IsLastAtFormerUrl = run.IsUrlChanged || run.LastAttempt?.Attempt <= notes.AttemptsAtFormerUrl,
            RetryDueMs = usesBudget ? run.NextAttemptMs : long.MaxValue,
            Traits = (service.Works ? IncompleteTraits.None : IncompleteTraits.ServiceMayBeDown)
                | (service.IsInTrouble ? IncompleteTraits.ServiceFailsNow : IncompleteTraits.None),
        };
    }

    /// <summary>A long job that a worker has taken after a failed attempt.</summary>
    private static IncompleteRun? FindWithWorker(in TaskFrame task) =>
        task.IsRunning && task.ToRecord(queue: null).Runs.FindFailing() is { IsConfirmedByWorker: true } run
            ? new(UnsentRun.FailingSinceMs(run), IsProblem: false) { IsSuspended = true }
            : null;

    /// <summary>
    /// For a periodic task. If it is failing, that is its problem already. A task that is due each minute soon is, so
    /// its retries count only when they have lasted.
    /// </summary>
    private bool NeedsOwnNotification(in TaskFrame task, UnsentRun unsent) =>
        HasLasted(unsent.SinceMs) && !task.ToRecord(queue: null).HasFailed;

    private bool IsProblem(in TaskFrame task, UnsentRun unsent, ServiceHealth service)
    {
        // If a service fails most calls, each run may still get through before it is late.
        if (service.KeepsFailing)
            return true;

        // The wait counts from the start of the first attempt, which alone can last longer than late_after, as when a
        // worker dies. If that attempt has only just failed, its retry gets a chance before the run is a problem.
        var run = unsent.Run!;
        var hasJustFailed = run.LastAttempt is { } last && last.StartMs == unsent.SinceMs && !HasLasted(last.EndMs);
        if (!HasLasted(unsent.SinceMs) || hasJustFailed)
            return false;
        if (!service.Works)
            return true;

        // In a queue, the forecast knows whether a run will make its deadline.
        var isOutsideQueue = task.Definition.Queue.IsEmpty;
        return unsent.RetryTime.IsHalfOverAt(nowMs) || (isOutsideQueue && unsent.Deadline.IsHalfOverAt(nowMs));
    }

    /// <summary>
    /// Whether the run keeps failing while others succeed, as an order that breaks the job does. A healthy run can fail
    /// in two deployments, or twice at a bad instance. So it must have failed alone for longer than such a trouble
    /// lasts, unless the service itself has taken and failed its retries. In a backlog, its next attempt can be minutes
    /// away. Then the retries of other runs can show the same.
    /// </summary>
    private bool FailsByItself(UnsentRun unsent, RetryNotes notes)
    {
        if (unsent.Run is not { LastAttempt: { } last } run || !notes.WasLastAlone || !HasLasted(unsent.SinceMs))
            return false;
        var keepsFailing = run.Failures >= FailuresOfBadItem && last.EndMs - notes.FirstAloneMs > _lateAfterMs / 2;
        return keepsFailing || notes.TakenRetriesAlone >= FailuresOfBadItem || notes.IsInSpell;
    }

    private bool HasLasted(long sinceMs) => nowMs - sinceMs >= _lateAfterMs;
}

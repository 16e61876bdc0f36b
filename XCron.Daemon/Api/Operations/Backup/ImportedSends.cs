using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Counts what the tasks of an import will send, for its response. A backup has tasks that were deleted since, such as
/// the timeouts of orders that were paid, and the person who restores it must see that first.
/// </summary>
internal sealed class ImportedSends(StateAccess state, ApiSettings settings, IImportTarget target)
{
    private const int MaxShown = 20;

    private readonly DuePlanner _planner = new(settings.MisfireThreshold, settings.ExpireAtMs);
    private readonly ScheduleCache _schedules = new();
    private readonly List<OverdueTask> _shown = [];

    /// <summary>How many tasks send a run as soon as they are imported.</summary>
    public long Overdue { get; private set; }

    /// <summary>How many one-time tasks have yet to run, now or later.</summary>
    public long OneTime { get; private set; }

    public IReadOnlyList<OverdueTask> FirstOverdue => _shown;

    /// <summary>Counts a task that the import has created.</summary>
    public void Count(TaskRecordMessage task)
    {
        var definition = task.Definition;
        var nowMs = state.NowMs;
        if (definition.View.Type == TaskType.OneShot && RestoredTask.HasWork(task))
            OneTime++;
        if (!RestoredTask.StartsAtOnce(task, nowMs))
            return;
        if (target.Queues.Of(definition.Span) is { Limits.IsPaused: true })
            return;
        var scheduledMs = FindTimeSentNow(RestoredTask.RecordOf(task, queue: null, target.Queues), nowMs);
        if (scheduledMs == 0)
            return;

        Overdue++;
        if (Overdue > MaxShown)
            return;
        _shown.Add(new OverdueTask
        {
            TaskId = new TaskId(task.TaskId).ToString(),
            Name = ResponseValue.OrNull(definition.View.Name),
            ScheduledTime = new Moment(scheduledMs),
        });
    }

    /// <summary>
    /// Whether a time waits for an earlier time of the same task. The tasks that it needs are ignored, because they may
    /// come later in the file.
    /// </summary>
    private static bool WaitsForEarlier(TaskRecord task, long timeMs) =>
        task.Ordering.WaitsForEarlierTimes && new RecordAccount(task).FirstUnsettledMs < timeMs;

    /// <summary>The scheduled time of a run that the owner of the task would send now, or 0.</summary>
    private long FindTimeSentNow(TaskRecord task, long nowMs)
    {
        var isPaused = task.Phase == TaskPhase.Paused;
        foreach (var run in task.Runs)
        {
            var isReady = ClaimRules.IsSentNow(task, run, nowMs, state.Tasks.Version) && !run.IsHeldBy(isPaused);
            if (isReady && !WaitsForEarlier(task, run.ScheduledMs))
                return run.ScheduledMs;
        }

        return isPaused ? 0 : FindTimeStartedNow(task, nowMs);
    }

    /// <summary>
    /// The scheduled time of a new run that the owner would start now, or 0. It asks the owner's planner.
    /// </summary>
    private long FindTimeStartedNow(TaskRecord task, long nowMs)
    {
        var terms = task.Definition.Terms;
        if (task.Runs.CountUnderWay() > 0 && terms.Overlap != Overlap.Allow)
            return 0;
        var hasQueuedTime = task.QueuedDueMs != 0;
        if (WaitsForEarlier(task, hasQueuedTime ? task.QueuedDueMs : task.NextDueMs))
            return 0;

        // An interval such as "every 2 hours" needs one of its due times to count from.
        var knownDueMs = task.NextDueMs != 0 ? task.NextDueMs : task.QueuedDueMs;
        var schedule = terms.Type == TaskType.Periodic ? _schedules.Find(terms, knownDueMs) : null;
        if (hasQueuedTime
            && _planner.PlanQueued(new(), task, terms, schedule, nowMs).Action == ClaimAction.StartQueued)
            return task.QueuedDueMs;
        if (task.NextDueMs == 0 || task.NextRunMs > nowMs)
            return 0;

        var claim = _planner.PlanDue(new() { Action = ClaimAction.Start }, task, terms, schedule, nowMs);
        if (claim.Action == ClaimAction.Start)
            return claim.ScheduledMs;

        // The owner would skip Monday as missed, but Tuesday can be due already.
        var isNextDue = claim.NextDueMs + claim.NextDelayMs <= nowMs;
        return isNextDue ? claim.NextDueMs : 0;
    }
}

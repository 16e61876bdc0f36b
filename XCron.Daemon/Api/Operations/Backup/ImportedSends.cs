using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Counts what the tasks of an import will send, for its response. A backup has tasks that were deleted since, such as
/// the timeouts of orders that were paid, and the person who restores it must see that first.
/// </summary>
internal sealed class ImportedSends(StateAccess state, ApiSettings settings, IImportSink sink, bool isPaused)
{
    private readonly DuePlanner _planner = new(settings.MisfireThreshold, settings.ExpireAtMs);
    private readonly ScheduleCache _schedules = new();

    /// <summary>The tasks that send a run as soon as they are imported.</summary>
    public OverdueList Overdue { get; } = new();

    /// <summary>Those that send a run as soon as they are resumed. Null unless the import pauses its tasks.</summary>
    public OverdueList? OverdueAtResume { get; } = isPaused ? new() : null;

    /// <summary>How many one-time tasks have yet to run, now or later.</summary>
    public long OneTime { get; private set; }

    /// <summary>Counts a task that the import has created.</summary>
    public void Count(TaskRecordMessage task)
    {
        var nowMs = state.NowMs;
        if (task.Definition.View.Type == TaskType.OneShot && RestoredTask.HasWork(task))
            OneTime++;
        if (!RestoredTask.IsDue(task, nowMs))
            return;
        CountIfSent(task, nowMs, Overdue);
        if (OverdueAtResume is not null)
            CountIfSent(Resumed(task), nowMs, OverdueAtResume);
    }

    /// <summary>A task that somebody had paused before the backup stays paused, but its open runs count.</summary>
    private static TaskRecordMessage Resumed(TaskRecordMessage paused)
    {
        var task = paused.Clone();
        if (task is { Phase: (int)TaskPhase.Paused, Pause.By: TaskWords.PausedByRestore })
            task.Phase = (int)TaskPhase.Scheduled;
        foreach (var run in RestoredTask.OpenRunsOf(task))
            run.Held = false;
        return task;
    }

    /// <summary>
    /// Whether a time waits for an earlier time of the same task. The tasks that it needs are ignored, because they may
    /// come later in the file.
    /// </summary>
    private static bool WaitsForEarlier(TaskRecord task, long timeMs) =>
        task.Ordering.WaitsForEarlierTimes && new RecordRunsView(task).FirstUnsettledMs < timeMs;

    private void CountIfSent(TaskRecordMessage task, long nowMs, OverdueList overdue)
    {
        var isQueuePaused = sink.Queues.Of(task.Definition.Span) is { Limits.IsPaused: true };
        if (isQueuePaused || !RestoredTask.StartsAtOnce(task, nowMs))
            return;
        var scheduledMs = FindTimeSentNow(RestoredTask.RecordOf(task, queue: null, sink.Queues), nowMs);
        if (scheduledMs != 0)
            overdue.Add(task, scheduledMs);
    }

    /// <summary>The scheduled time of a run that the owner of the task would send now, or 0.</summary>
    private long FindTimeSentNow(TaskRecord task, long nowMs)
    {
        var isTaskPaused = task.Phase == TaskPhase.Paused;
        foreach (var run in task.Runs)
        {
            var isReady = ClaimRules.IsSentNow(task, run, nowMs, state.Tasks.Version) && !run.IsHeldBy(isTaskPaused);
            if (isReady && !WaitsForEarlier(task, run.ScheduledMs))
                return run.ScheduledMs;
        }

        return isTaskPaused ? 0 : FindTimeStartedNow(task, nowMs);
    }

    /// <summary>
    /// The scheduled time of a new run that the owner would start now, or 0. It asks the owner's planner.
    /// </summary>
    private long FindTimeStartedNow(TaskRecord task, long nowMs)
    {
        var spec = task.Definition.Spec;
        if (task.Runs.CountUnderWay() > 0 && spec.Overlap != Overlap.Allow)
            return 0;
        var hasQueuedTime = task.QueuedDueMs != 0;
        if (WaitsForEarlier(task, hasQueuedTime ? task.QueuedDueMs : task.NextDueMs))
            return 0;

        // An interval such as "every 2 hours" needs one of its due times to count from.
        var knownDueMs = task.NextDueMs != 0 ? task.NextDueMs : task.QueuedDueMs;
        var schedule = spec.Type == TaskType.Periodic ? _schedules.Find(spec, knownDueMs) : null;
        if (hasQueuedTime
            && _planner.PlanQueued(new(), task, spec, schedule, nowMs).Action == ClaimAction.StartQueued)
            return task.QueuedDueMs;
        if (task.NextDueMs == 0 || task.NextRunMs > nowMs)
            return 0;

        var claim = _planner.PlanDue(new() { Action = ClaimAction.Start }, task, spec, schedule, nowMs);
        if (claim.Action == ClaimAction.Start)
            return claim.ScheduledMs;

        // The owner would skip Monday as missed, but Tuesday can be due already.
        var isNextDue = claim.NextDueMs + claim.NextDelayMs <= nowMs;
        return isNextDue ? claim.NextDueMs : 0;
    }
}

/// <summary>Counts tasks that send a run at once, and keeps the first ones.</summary>
internal sealed class OverdueList
{
    private const int MaxShown = 20;

    private readonly List<OverdueTask> _first = [];

    public long Count { get; private set; }

    public IReadOnlyList<OverdueTask> First => _first;

    public void Add(TaskRecordMessage task, long scheduledMs)
    {
        Count++;
        if (Count > MaxShown)
            return;
        _first.Add(new OverdueTask
        {
            TaskId = new TaskId(task.TaskId).ToString(),
            Name = ResponseValue.OrNull(task.Definition.View.Name),
            ScheduledTime = new Moment(scheduledMs),
        });
    }
}

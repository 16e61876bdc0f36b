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
/// Counts what the tasks of an import will send. A backup has tasks that were deleted since, such as the timeouts of
/// orders that were paid, and the person who restores it must see that first.
/// </summary>
internal sealed class ComingSends(StateAccess state, ApiSettings settings, IImportTarget target)
{
    private const int MaxShown = 20;

    private readonly DuePlanner _planner = new(settings.MisfireThreshold, settings.ExpireAtMs);
    private readonly ScheduleCache _schedules = new();
    private readonly List<OverdueTask> _shown = [];

    public long Overdue { get; private set; }

    public long OneTime { get; private set; }

    public IReadOnlyList<OverdueTask> FirstOverdue => _shown;

    /// <param name="task">One that the import has created.</param>
    public void Count(TaskRecordMessage task)
    {
        var definition = task.Definition;
        var nowMs = state.NowMs;
        if (definition.View.Type == TaskType.OneShot && RestoredTask.HasWork(task))
            OneTime++;
        if (!RestoredTask.StartsAtOnce(task, nowMs) || target.Queues.Of(definition.Span) is { Limits.IsPaused: true }
            || FindSent(RestoredTask.RecordOf(task, null, target.Queues), nowMs) is not (not 0 and var scheduledMs)
            || ++Overdue > MaxShown)
            return;
        _shown.Add(new OverdueTask
        {
            TaskId = new TaskId(task.TaskId).ToString(),
            Name = ResponseValue.OrNull(definition.View.Name),
            ScheduledTime = new Moment(scheduledMs),
        });
    }

    /// <summary>Only its own times count, because the tasks that it waits for may come later in the file.</summary>
    private static bool Waits(TaskRecord task, long timeMs) =>
        task.Ordering.WaitsForEarlierTimes && new RecordAccount(task).FirstUnsettledMs < timeMs;

    /// <summary>The scheduled time of a run that the owner of the task would send now, or 0.</summary>
    private long FindSent(TaskRecord task, long nowMs)
    {
        var isPaused = task.Phase == TaskPhase.Paused;
        foreach (var run in task.Runs)
        {
            if (ClaimRules.IsSentNow(task, run, nowMs) && !run.IsHeldBy(isPaused) && !Waits(task, run.ScheduledMs))
                return run.ScheduledMs;
        }

        var terms = task.Definition.Terms;
        if (isPaused || (task.Runs.CountUnderWay() > 0 && terms.Overlap != Overlap.Allow))
            return 0;
        if (Waits(task, task.QueuedDueMs != 0 ? task.QueuedDueMs : task.NextDueMs))
            return 0;
        var schedule = terms.Type == TaskType.Periodic
            ? _schedules.Find(terms, task.NextDueMs != 0 ? task.NextDueMs : task.QueuedDueMs)
            : null;
        if (task.QueuedDueMs != 0
            && _planner.ServeQueued(new(), task, terms, schedule, nowMs).Action == ClaimAction.StartQueued)
            return task.QueuedDueMs;
        if (task.NextDueMs == 0 || task.NextRunMs > nowMs)
            return 0;

        // After times that are skipped, a later one can be due already.
        var claim = _planner.Consume(new() { Action = ClaimAction.Start }, task, terms, schedule, nowMs);
        return claim.Action == ClaimAction.Start ? claim.ScheduledMs
            : claim.NextDueMs + claim.NextDelayMs <= nowMs ? claim.NextDueMs
            : 0;
    }
}

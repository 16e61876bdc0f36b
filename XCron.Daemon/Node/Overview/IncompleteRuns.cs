using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the runs that are not done, for status and alerts, and groups them into <see cref="IncompleteFamily"/>. One
/// search is for one kind of trouble, see <see cref="IncompleteKind"/>. It reads only the tasks that are due or are
/// known to have that trouble. Thread-safe.
/// </summary>
internal sealed class IncompleteRuns
{
    /// <summary>For how long a run that has missed its deadline is a notice.</summary>
    public const long ExpiryIsShownMs = 86_400_000;

    private readonly ITaskReader _tasks;
    private readonly Func<IncompleteKind, TaskId[]> _candidates;
    private readonly DismissedFailures _dismissed;
    private readonly QueueBacklogs _backlogs;
    private readonly ServiceMonitor _services;
    private readonly TimeProvider _time;
    private readonly ReusedResults<IncompleteQuery, IncompleteFamily[]> _results;

    /// <param name="candidates">Returns the tasks that may have a failed run, or an expired run.</param>
    /// <param name="backlogs">Knows when each queue was resumed.</param>
    public IncompleteRuns(
        ITaskReader tasks, Func<IncompleteKind, TaskId[]> candidates, DismissedFailures dismissed,
        QueueBacklogs backlogs, ServiceMonitor services, TimeProvider time)
    {
        _tasks = tasks;
        _candidates = candidates;
        _dismissed = dismissed;
        _backlogs = backlogs;
        _services = services;
        _time = time;
        _results = new(Search, time);
    }

    /// <summary>Returns the run of a task that is not done, or null if the task has no such run.</summary>
    private delegate IncompleteRun? TaskJudge(in TaskFrame task);

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The problems come first.</summary>
    public IncompleteFamily[] Find(IncompleteQuery query)
    {
        var mayHaveAny = query.What switch
        {
            IncompleteKind.Retrying => _tasks.Counters.Retrying > 0,
            IncompleteKind.Paused => _tasks.Counters is not { Paused: 0, Retrying: 0 }
                || _tasks.Queues.All.Any(queue => IsPausedAndHiddenFrom(queue, query.Team)),
            IncompleteKind.OnLateNode => LateNodes.IncidentsOf(_tasks).Any(),
            IncompleteKind.Failed or IncompleteKind.Expired or IncompleteKind.FailedAgain => true,
        };
        return mayHaveAny ? _results.Find(query) : [];
    }

    private static bool IsPausedAndHiddenFrom(TaskQueue? queue, NamePrefix? team) =>
        queue is { Limits.IsPaused: true } && team?.Covers(queue.Name) == false;

    /// <summary>
    /// Judges only roughly, because very many tasks can have failed. Only the example of a family gets the full
    /// <c>RepairCheck</c>, in status.
    /// </summary>
    private static IncompleteRun? JudgeFailed(TaskRecord task, TaskIncidentIds incidents, long nowMs)
    {
        if (task.OpenFailure is not { } failure)
            return null;

        var deadlineMs = task.Definition.DeadlineMs;
        var isPast = deadlineMs != 0 && nowMs > failure.ScheduledMs + deadlineMs;

        // With retry.for, a retry in bulk keeps to the deadline. Without it, the run could be sent too late.
        var needsDecision = (deadlineMs != 0 && !task.RetriesForTime) || task.IsPausedByPerson;
        var isInDoubt = task.Definition.IsSentAtMostOnce && failure.Work >= Work.Unknown;
        return new(failure.EndMs, IsProblem: true)
        {
            Last = failure,
            Traits = (isPast ? IncompleteTraits.PastDeadline : IncompleteTraits.InTime)
                | (needsDecision ? IncompleteTraits.NeedsDecision : IncompleteTraits.None)
                | (isInDoubt ? IncompleteTraits.InDoubt : IncompleteTraits.None) | incidents.TraitsOf(task.Id),
        };
    }

    /// <summary>
    /// Whether a pause may make a due run miss its deadline. Without an end, it may after half of that time. With an
    /// end, it does only if that is too late.
    /// </summary>
    private static bool EndangersDeadline(UnsentRun unsent, long untilMs, long nowMs) =>
        untilMs == 0 ? unsent.Deadline.IsHalfOverAt(nowMs) : unsent.Deadline.IsOverAt(Math.Max(untilMs, nowMs));

    /// <summary>
    /// A resume gives a run another attempt, so retry.for loses no run here. It is just a measure of how long the run
    /// can wait.
    /// </summary>
    private static bool WaitsTooLong(UnsentRun unsent, long untilMs, long nowMs) =>
        unsent.RetryTime.IsHalfOverAt(nowMs) && (untilMs == 0 || unsent.RetryTime.IsOverAt(Math.Max(untilMs, nowMs)));

    private static bool IsWanted(IncompleteQuery query, in TaskFrame task)
    {
        var isOnlyForOneTimeTasks = query.What is IncompleteKind.Paused or IncompleteKind.Failed;
        if (isOnlyForOneTimeTasks && task.Definition.Type != TaskType.OneShot)
            return false;

        return query.Team is null || query.Team.Covers(task.Definition.Utf8Name);
    }

    private IncompleteFamily[] Search(IncompleteQuery query)
    {
        var nowMs = NowMs;
        var lateByMs = nowMs - (long)query.LateAfter.TotalMilliseconds;
        var (ids, judge) = PlanSearch(query, nowMs, lateByMs);
        var families = new IncompleteFamilies(query.Limits, FindAlerted(query), query.IsByEndpoint);
        var dueByMs = query.What == IncompleteKind.Paused ? nowMs : lateByMs;
        using var scan = ids is null ? new TaskScan(_tasks) { DueByMs = dueByMs } : new TaskScan(_tasks, ids);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (IsWanted(query, task) && judge(task) is { } run)
            {
                run = run with { IsSelected = IncompleteFilters.Selects(query.What, task), IsOpen = task.IsRunning };
                families.Add(task.Id, task.Definition, run);
            }
        }

        var all = families.Take();

        // Status offers one action for a family of several one-time tasks, if its filter would reach no other task.
        var forBulkActions = Array.FindAll(
            all, static family => family is { Name: not null, IsPeriodic: false, Selected: > 1 });
        if (forBulkActions.Length > 0)
        {
            using var reachable =
                query.What == IncompleteKind.Failed ? new TaskScan(_tasks, ids!) : new TaskScan(_tasks);
            IncompleteFilters.Check(forBulkActions, query, reachable);
        }

        return all;
    }

    private AlertedTasks FindAlerted(IncompleteQuery query)
    {
        var kind = query.What switch
        {
            IncompleteKind.Retrying => TaskProblems.RunsRetrying,
            IncompleteKind.Paused => TaskProblems.RunsPaused,
            IncompleteKind.OnLateNode => TaskProblems.RunsWaiting,
            IncompleteKind.Failed => TaskProblems.TasksFailing,
            IncompleteKind.Expired => TaskProblems.RunsExpired,
            IncompleteKind.FailedAgain => TaskProblems.RetryFailed,
        };
        return new(query.IsByEndpoint ? [] : _tasks.OpenIncidents.FindingsOf(kind));
    }

    /// <summary>
    /// Returns which tasks to read, and how to judge each. Without ids, the search reads the tasks that are due or
    /// have an open run.
    /// </summary>
    private (TaskId[]? Ids, TaskJudge Judge) PlanSearch(IncompleteQuery query, long nowMs, long lateByMs)
    {
        switch (query.What)
        {
            case IncompleteKind.Retrying:
                return (null, new RetryingRuns(_tasks, _services, _backlogs, query, nowMs).Judge);
            case IncompleteKind.Paused:
                return (null, (in task) => JudgePaused(task, nowMs, query.Team));
            case IncompleteKind.OnLateNode:
                return (null, new LateNodes(_tasks, query.Slots, nowMs, lateByMs).Judge);
            case IncompleteKind.Failed:
                var failed = _candidates(query.What);
                var incidents = new TaskIncidentIds(_tasks, IncidentKind.TaskFailing);
                return (failed, (in task) => JudgeFailed(task.ToRecord(queue: null), incidents, nowMs));
            case IncompleteKind.Expired:
                return (_candidates(query.What), (in task) => JudgeExpired(task, nowMs));
            case IncompleteKind.FailedAgain:
                var failedAgain = _dismissed.FindFailedRetries(nowMs);
                return ([.. failedAgain.Keys.Order()], (in task) => failedAgain[task.Id]);
            default:
                throw new UnreachableException($"No search: {query.What}.");
        }
    }

    /// <summary>
    /// Finds a due run whose task is paused. A run in a paused queue counts only for a team that cannot see the queue,
    /// because everybody else gets the problem queue_paused.
    /// </summary>
    private IncompleteRun? JudgePaused(in TaskFrame task, long nowMs, NamePrefix? team)
    {
        var isInForeignQueue = IsPausedAndHiddenFrom(_tasks.Queues.Of(task.Definition), team);
        if (task.Phase != TaskPhase.Paused && !isInForeignQueue)
            return null;
        if (UnsentRun.Find(task) is not { } unsent || unsent.SinceMs > nowMs)
            return null;
        if (unsent.Run is { IsUnderWay: true, IsFailing: false, IsHeld: false })
            return null;

        var record = task.ToRecord(queue: null);
        var untilMs = record.Pause?.UntilMs ?? 0;
        var isByRestore = record.Pause?.By == TaskWords.PausedByRestore;
        var pauseMs = SharedPauses.TimeOf(record);
        var isAtRisk = EndangersDeadline(unsent, untilMs, nowMs);
        return new(unsent.SinceMs, IsProblem: isInForeignQueue || isAtRisk || WaitsTooLong(unsent, untilMs, nowMs))
        {
            Last = unsent.Run?.LastAttempt,
            Note = ResponseValue.OrNull(record.Pause?.Note ?? ""),
            Pause = new(pauseMs, untilMs, _tasks.Pauses.CountTasks(pauseMs), isAtRisk),
            Traits = (isByRestore ? IncompleteTraits.PausedByRestore : IncompleteTraits.None)
                | (isInForeignQueue ? IncompleteTraits.InForeignQueue : IncompleteTraits.None),
        };
    }

    /// <summary>
    /// Finds the runs that were skipped at their deadline. It leaves out the runs with a debt, because the problem
    /// runs_outstanding shows them.
    /// </summary>
    private IncompleteRun? JudgeExpired(in TaskFrame task, long nowMs)
    {
        var view = _tasks.ViewOf(task.ToRecord(queue: null));

        // With retry.for, a run that has expired stays a problem. Otherwise it is a notice for a day.
        var isProblem = view.Task.RetriesForTime;
        var expired = view.Skips.FindAll(skip => RunEnding.IsSkipAtDeadline(skip)
            && (isProblem || nowMs - skip.EndMs < ExpiryIsShownMs)
            && view.At(skip.ScheduledMs) is { Status: TimeStatus.Skipped, Debt: null });
        if (expired.Count == 0)
            return null;

        // The skips are sorted newest first.
        return new(expired[^1].EndMs, isProblem)
        {
            Count = expired.Sum(static skip => Math.Max(1, skip.Missed)),
            Last = expired[0],
        };
    }
}

/// <summary>The kinds of trouble that <see cref="IncompleteRuns"/> searches for.</summary>
internal enum IncompleteKind
{
    /// <summary>Runs whose attempts fail. See <see cref="RetryingRuns"/>.</summary>
    Retrying,

    /// <summary>Runs of one-time tasks that are overdue or retrying while their task is paused.</summary>
    Paused,

    /// <summary>Runs of any task that a node with runs_late has not sent.</summary>
    OnLateNode,

    /// <summary>One-time tasks that have failed.</summary>
    Failed,

    /// <summary>Runs of any task that were skipped at their deadline.</summary>
    Expired,

    /// <summary>Dismissed runs of periodic tasks that a person has sent again, and that have failed.</summary>
    FailedAgain,
}

internal sealed record IncompleteQuery(IncompleteKind What)
{
    /// <summary>For how long a run must have been retrying or waiting to be late.</summary>
    public TimeSpan LateAfter { get; init; }

    /// <summary>Only for <see cref="IncompleteKind.OnLateNode"/>.</summary>
    public SlotLimits Slots { get; init; }

    public ProblemLimits Limits { get; init; } = ProblemLimits.Default;

    /// <summary>Only the tasks whose names have this prefix. Null for all tasks.</summary>
    public NamePrefix? Team { get; init; }

    /// <summary>
    /// Only for <see cref="IncompleteKind.Retrying"/>: whether to add the runs that have failed and are paused or
    /// with a worker now. They are not retrying, but they are not done either.
    /// </summary>
    public bool AlsoSuspended { get; init; }

    /// <summary>Whether to group the tasks by their endpoint instead of their family.</summary>
    public bool IsByEndpoint { get; init; }
}

using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the runs that are not done, for status and alerts, and groups them into <see cref="UndoneFamily"/>. One search
/// is for one kind of trouble, see <see cref="Undone"/>. It reads only the tasks that are due or are known to have that
/// trouble. Thread-safe.
/// </summary>
internal sealed class UndoneRuns
{
    /// <summary>For how long a run that has missed its deadline is a notice.</summary>
    public const long ExpiryIsShownMs = 86_400_000;

    private readonly ITaskReader _tasks;
    private readonly Func<Undone, TaskId[]> _candidates;
    private readonly UncertainSettledRuns _uncertain;
    private readonly QueueBacklogs _backlogs;
    private readonly TimeProvider _time;
    private readonly ReusedResults<UndoneQuery, UndoneFamily[]> _results;

    /// <param name="candidates">Returns the tasks that may have a failed run, or an expired run.</param>
    /// <param name="backlogs">Knows in which queues retries succeed.</param>
    public UndoneRuns(
        ITaskReader tasks, Func<Undone, TaskId[]> candidates, UncertainSettledRuns uncertain,
        QueueBacklogs backlogs, TimeProvider time)
    {
        _tasks = tasks;
        _candidates = candidates;
        _uncertain = uncertain;
        _backlogs = backlogs;
        _time = time;
        _results = new(Search, time);
    }

    /// <summary>Returns the run of a task that is not done, or null if the task has no such run.</summary>
    private delegate UndoneRun? TaskJudge(in TaskFrame task);

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The problems come first.</summary>
    public UndoneFamily[] Find(UndoneQuery query)
    {
        var mayHaveAny = query.What switch
        {
            Undone.Retrying => _tasks.Counters.Retrying > 0 || _tasks.TargetWaits.EndpointsHeldBy07(NowMs).Count > 0,
            Undone.Paused => _tasks.Counters is not { Paused: 0, Retrying: 0 }
                || _tasks.Queues.All.Any(queue => IsPausedAndHiddenFrom(queue, query.Team)),
            Undone.OnLateNode => LateNodes.IncidentsOf(_tasks).Any(),
            Undone.Failed or Undone.Expired or Undone.CutOff or Undone.FailedAgain => true,
        };
        return mayHaveAny ? _results.Find(query) : [];
    }

    /// <summary>
    /// Whether a waiting run has used half of its retry.for or half of its deadline. For example, a run that is due on
    /// Monday at noon with a deadline of two days is half over on Tuesday at noon.
    /// </summary>
    public static bool IsHalfOver(in TaskFrame task, OpenRun? run, long sinceMs, long nowMs)
    {
        var forMs = task.Definition.RetryForMs;
        var deadlineMs = task.Definition.DeadlineMs;
        var retriesSinceMs = run is { RetrySinceMs: not 0 } ? run.RetrySinceMs : sinceMs;
        var dueMs = run?.ScheduledMs ?? task.NextRunMs;
        var isRetryTimeHalfOver = forMs != 0 && nowMs - retriesSinceMs >= forMs / 2;
        var isDeadlineHalfOver = deadlineMs != 0 && nowMs - dueMs >= deadlineMs / 2;
        return isRetryTimeHalfOver || isDeadlineHalfOver;
    }

    private static bool IsPausedAndHiddenFrom(TaskQueue? queue, NamePrefix? team) =>
        queue is { Limits.IsPaused: true } && team?.Covers(queue.Name) == false;

    private static bool WaitsForEndpoint(EncodedDefinition definition, HashSet<uint> endpoints) =>
        endpoints.Count > 0 && definition.RetryForMs != 0
        && (endpoints.Contains(EndpointUrl.HashOf(definition.Utf8Url))
            || endpoints.Contains(EndpointUrl.HashOfOrigin(definition.Utf8Url)));

    /// <summary>A run that began before the cluster had 0.7 has not stored when it failed.</summary>
    private static long FailingSinceMs(OpenRun run) => run.FailingSinceMs != 0 ? run.FailingSinceMs : run.ScheduledMs;

    /// <summary>
    /// Returns since when a one-time task has waited to be sent, or long.MaxValue if it does not wait. The run is null
    /// if the task has no open run.
    /// </summary>
    private static (OpenRun? Run, long SinceMs) FindWaiting(in TaskFrame task)
    {
        if (!task.IsRunning)
            return (null, task.NextDueMs == 0 ? long.MaxValue : Math.Max(task.NextRunMs, task.CreateTimeMs));

        var runs = task.ToRecord(queue: null).Runs;
        var run = runs.FindFailing() ?? runs[0];
        var sinceMs = run switch
        {
            _ when run.Marks.HasFlag(RunMarks.Dismissed) => long.MaxValue,
            { IsFailing: true } => FailingSinceMs(run),
            { IsWithWorker: true } => long.MaxValue,
            _ => run.ScheduledMs + run.DelayMs,
        };
        return (run, sinceMs);
    }

    /// <summary>
    /// Judges only roughly, because very many tasks can have failed. Only the example of a family gets the full
    /// <c>RepairCheck</c>, in status.
    /// </summary>
    private static UndoneRun? JudgeFailed(TaskRecord task, long nowMs)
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
            Traits = (isPast ? UndoneTraits.PastDeadline : UndoneTraits.InTime)
                | (needsDecision ? UndoneTraits.NeedsDecision : UndoneTraits.None)
                | (isInDoubt ? UndoneTraits.InDoubt : UndoneTraits.None),
        };
    }

    private static bool IsWanted(UndoneQuery query, in TaskFrame task)
    {
        var isOnlyForOneTimeTasks = query.What is Undone.Retrying or Undone.Paused or Undone.Failed;
        if (isOnlyForOneTimeTasks && task.Definition.Type != TaskType.OneShot)
            return false;

        var isOfTeam = query.Team is null || query.Team.Covers(task.Definition.Utf8Name);
        return isOfTeam && !(query.OnlyAlerting && task.Definition.IsWithoutAlert);
    }

    private UndoneFamily[] Search(UndoneQuery query)
    {
        var nowMs = NowMs;
        var lateByMs = nowMs - (long)query.LateAfter.TotalMilliseconds;
        var (ids, judge) = PlanSearch(query, nowMs, lateByMs);
        var families = new UndoneFamilies(query.IsByEndpoint);
        using var scan = ids is null ? new TaskScan(_tasks) { DueByMs = lateByMs } : new TaskScan(_tasks, ids);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (IsWanted(query, task) && judge(task) is { } run)
                families.Add(task, run with { IsSelected = UndoneFilters.Selects(query.What, task) });
        }

        var all = families.Take();

        // Status offers one action for a family of several one-time tasks, if its filter would reach no other task.
        var forBulkActions = Array.FindAll(
            all, static family => family is { Name: not null, IsPeriodic: false, Selected: > 1 });
        if (forBulkActions.Length > 0)
        {
            using var reachable = query.What == Undone.Failed ? new TaskScan(_tasks, ids!) : new TaskScan(_tasks);
            UndoneFilters.Check(forBulkActions, query, reachable);
        }

        return all;
    }

    /// <summary>
    /// Returns which tasks to read, and how to judge each. Without ids, the search reads the tasks that were due by
    /// lateByMs.
    /// </summary>
    private (TaskId[]? Ids, TaskJudge Judge) PlanSearch(UndoneQuery query, long nowMs, long lateByMs)
    {
        switch (query.What)
        {
            case Undone.Retrying:
                var heldBy07 = _tasks.TargetWaits.EndpointsHeldBy07(nowMs);
                var working = _backlogs.FindWorkingRetries(nowMs, query.LateAfter);
                return (null, (in task) => JudgeRetrying(task, lateByMs, heldBy07, working));
            case Undone.Paused:
                return (null, (in task) => JudgePaused(task, nowMs, query.Team));
            case Undone.OnLateNode:
                return (null, new LateNodes(_tasks, query.Slots, nowMs, lateByMs).Judge);
            case Undone.Failed:
                return (_candidates(query.What), (in task) => JudgeFailed(task.ToRecord(queue: null), nowMs));
            case Undone.Expired:
                return (_candidates(query.What), (in task) => JudgeExpired(task, nowMs));
            case Undone.CutOff:
                return OfJudged(_uncertain.FindCutOff(nowMs));
            case Undone.FailedAgain:
                return OfJudged(_uncertain.FindFailedRetries(nowMs));
            default:
                throw new UnreachableException($"No search: {query.What}.");
        }

        static (TaskId[], TaskJudge) OfJudged(Dictionary<TaskId, UndoneRun> runs) =>
            ([.. runs.Keys.Order()], (in task) => runs[task.Id]);
    }

    /// <summary>
    /// Finds a run whose attempts fail. During an upgrade, a member with 0.7 can hold back even the first attempts to
    /// an endpoint, and does not report them as late. So a late run to such an endpoint counts too.
    /// </summary>
    private UndoneRun? JudgeRetrying(in TaskFrame task, long lateByMs, HashSet<uint> heldBy07, WorkingRetries working)
    {
        if (task.Phase != TaskPhase.Scheduled || _tasks.Queues.Of(task.Definition) is { Limits.IsPaused: true })
            return null;

        var (run, sinceMs) = FindWaiting(task);
        var isLate = sinceMs <= lateByMs;
        var isWaiting = sinceMs != long.MaxValue;
        if (run is not { IsFailing: true } || !isWaiting)
            return isLate && WaitsForEndpoint(task.Definition, heldBy07) ? new(sinceMs, IsProblem: true) : null;

        var usesBudget = run.NextAttemptMs != 0 && task.Definition.RetryForMs != 0;
        var retryDueMs = usesBudget ? run.NextAttemptMs : long.MaxValue;

        // The wait counts from the start of the first attempt, which alone can last longer than late_after, as when a
        // worker dies. If that attempt has only just failed, its retry gets a chance before the run is a problem.
        var hasJustFailed = run.LastAttempt is { } first && first.StartMs == sinceMs && first.EndMs > lateByMs;
        var isProblem = isLate && !hasJustFailed && !working.OnlyWaitsForItsTurn(task, run);
        return new(sinceMs, isProblem) { Last = run.LastAttempt, RetryDueMs = retryDueMs };
    }

    /// <summary>
    /// Finds a due run whose task is paused. A run in a paused queue counts only for a team that cannot see the queue,
    /// because everybody else gets the problem queue_paused.
    /// </summary>
    private UndoneRun? JudgePaused(in TaskFrame task, long nowMs, NamePrefix? team)
    {
        var isInForeignQueue = team is not null && IsPausedAndHiddenFrom(_tasks.Queues.Of(task.Definition), team);
        if (task.Phase != TaskPhase.Paused && !isInForeignQueue)
            return null;

        var (run, sinceMs) = FindWaiting(task);
        var isBeingSent = run is { IsUnderWay: true, IsFailing: false, IsHeld: false };
        if (sinceMs > nowMs || isBeingSent)
            return null;

        var pause = task.ToRecord(queue: null).Pause;
        var isByRestore = pause?.By == TaskWords.PausedByRestore;
        var note = ResponseValue.OrNull(pause?.Note ?? "");
        return new(sinceMs, IsProblem: isInForeignQueue || IsHalfOver(task, run, sinceMs, nowMs))
        {
            Last = run?.LastAttempt,
            Note = note,
            Traits = (isByRestore ? UndoneTraits.PausedByRestore : UndoneTraits.None)
                | (isInForeignQueue ? UndoneTraits.InForeignQueue : UndoneTraits.None),
        };
    }

    /// <summary>
    /// Finds the runs that were skipped at their deadline. It leaves out the runs with a debt, because the problem
    /// runs_outstanding shows them.
    /// </summary>
    private UndoneRun? JudgeExpired(in TaskFrame task, long nowMs)
    {
        var account = _tasks.AccountOf(task.ToRecord(queue: null));

        // With retry.for, a run that has expired stays a problem. Otherwise it is a notice for a day.
        var isProblem = account.Task.RetriesForTime;
        var expired = account.Skips.FindAll(skip => RunEnding.IsSkipAtDeadline(skip)
            && (isProblem || nowMs - skip.EndMs < ExpiryIsShownMs)
            && account.At(skip.ScheduledMs) is { Standing: Standing.Skipped, Debt: null });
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

/// <summary>The kinds of trouble that <see cref="UndoneRuns"/> searches for.</summary>
internal enum Undone
{
    /// <summary>Runs of one-time tasks whose attempts fail. They are a problem once they are late.</summary>
    Retrying,

    /// <summary>Runs of one-time tasks that are overdue or retrying while their task is paused.</summary>
    Paused,

    /// <summary>Runs of any task that a node with runs_late has not sent.</summary>
    OnLateNode,

    /// <summary>One-time tasks that have failed.</summary>
    Failed,

    /// <summary>Runs of any task that were skipped at their deadline.</summary>
    Expired,

    /// <summary>Tasks with a success whose response was still open at the timeout.</summary>
    CutOff,

    /// <summary>Dismissed runs of periodic tasks that a person has sent again, and that have failed.</summary>
    FailedAgain,
}

internal sealed record UndoneQuery(Undone What)
{
    /// <summary>For how long a run must have been retrying or waiting to be late.</summary>
    public TimeSpan LateAfter { get; init; }

    /// <summary>Only for <see cref="Undone.OnLateNode"/>.</summary>
    public SlotLimits Slots { get; init; }

    /// <summary>Only the tasks whose names have this prefix. Null for all tasks.</summary>
    public NamePrefix? Team { get; init; }

    /// <summary>Whether to leave out the tasks with "alert": false.</summary>
    public bool OnlyAlerting { get; init; }

    /// <summary>Whether to group the tasks by their endpoint instead of their family.</summary>
    public bool IsByEndpoint { get; init; }
}

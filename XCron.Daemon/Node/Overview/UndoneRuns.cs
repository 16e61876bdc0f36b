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
/// Finds the runs that are not done, by family. It reads only the tasks that are due or have a known trouble, and only
/// while there are any. Thread-safe.
/// </summary>
internal sealed class UndoneRuns
{
    /// <summary>For how long a run that has missed its deadline is a notice.</summary>
    public const long ExpiryIsShownMs = 86_400_000;

    private readonly ITaskReader _tasks;
    private readonly Func<Undone, TaskId[]> _candidates;
    private readonly SettledInDoubt _inDoubt;
    private readonly QueueBacklogs _backlogs;
    private readonly TimeProvider _time;
    private readonly ReusedResults<UndoneQuery, UndoneFamily[]> _results;

    /// <param name="tasks">The state.</param>
    /// <param name="candidates">The tasks that may have a failed run, or an expired one.</param>
    /// <param name="inDoubt">Judges its runs by itself.</param>
    /// <param name="backlogs">Knows in which queues retries succeed.</param>
    /// <param name="time">The clock.</param>
    public UndoneRuns(
        ITaskReader tasks, Func<Undone, TaskId[]> candidates, SettledInDoubt inDoubt, QueueBacklogs backlogs,
        TimeProvider time)
    {
        _tasks = tasks;
        _candidates = candidates;
        _inDoubt = inDoubt;
        _backlogs = backlogs;
        _time = time;
        _results = new(Search, time);
    }

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The problems come first.</summary>
    public UndoneFamily[] Find(UndoneQuery query)
    {
        var mayHaveAny = query.What switch
        {
            Undone.Retrying => _tasks.Counters.Retrying > 0 || _tasks.TargetWaits.EndpointsHeldBy07(NowMs).Count > 0,
            Undone.Paused => _tasks.Counters is not { Paused: 0, Retrying: 0 }
                || _tasks.Queues.All.Any(queue => IsPausedOutside(queue, query.Team)),
            Undone.Waiting => LateNodes.IncidentsOf(_tasks).Any(),
            Undone.Failed or Undone.Expired or Undone.CutOff or Undone.FailedAgain => true,
        };
        return mayHaveAny ? _results.Find(query) : [];
    }

    /// <summary>Whether a run that has waited since a time has used half of its retry.for or its deadline.</summary>
    public static bool IsHalfOver(in TaskFrame task, OpenRun? run, long sinceMs, long nowMs)
    {
        var forMs = task.Definition.RetryForMs;
        var deadlineMs = task.Definition.DeadlineMs;
        var retriesSinceMs = run is { RetrySinceMs: not 0 } ? run.RetrySinceMs : sinceMs;
        return (forMs != 0 && nowMs - retriesSinceMs >= forMs / 2)
            || (deadlineMs != 0 && nowMs - (run?.ScheduledMs ?? task.NextRunMs) >= deadlineMs / 2);
    }

    private static bool IsPausedOutside(TaskQueue? queue, NamePrefix? team) =>
        queue is { Limits.IsPaused: true } && team?.Covers(queue.Name) == false;

    private static bool WaitsForEndpoint(EncodedDefinition definition, HashSet<uint> endpoints) =>
        endpoints.Count > 0 && definition.RetryForMs != 0
        && (endpoints.Contains(EndpointUrl.HashOf(definition.Utf8Url))
            || endpoints.Contains(EndpointUrl.HashOfOrigin(definition.Utf8Url)));

    /// <summary>A run that began before the cluster had 0.7 has not stored when it failed.</summary>
    private static long FailingSinceMs(OpenRun run) => run.FailingSinceMs != 0 ? run.FailingSinceMs : run.ScheduledMs;

    /// <summary>The run that a one-time task waits to send, and since when. The maximum if there is none.</summary>
    private static (OpenRun? Run, long SinceMs) FindWaiting(in TaskFrame task)
    {
        if (!task.IsRunning)
            return (null, task.NextDueMs == 0 ? long.MaxValue : Math.Max(task.NextRunMs, task.CreateTimeMs));

        var runs = task.ToRecord(queue: null).Runs;
        var run = runs.FindFailing() ?? runs[0];
        var sinceMs = run.Marks.HasFlag(RunMarks.Dismissed) ? long.MaxValue
            : run.IsFailing ? FailingSinceMs(run)
            : run.IsWithWorker ? long.MaxValue
            : run.ScheduledMs + run.DelayMs;
        return (run, sinceMs);
    }

    /// <summary>There can be very many, so only the example of a family gets the full <c>RepairCheck</c>.</summary>
    private static UndoneRun? JudgeFailed(TaskRecord task, long nowMs)
    {
        if (task.OpenFailure is not { } failure)
            return null;

        var deadlineMs = task.Definition.DeadlineMs;
        var isPast = deadlineMs != 0 && nowMs > failure.ScheduledMs + deadlineMs;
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

    private UndoneFamily[] Search(UndoneQuery query)
    {
        var nowMs = NowMs;
        var lateByMs = nowMs - (long)query.LateAfter.TotalMilliseconds;
        var heldBy07 = _tasks.TargetWaits.EndpointsHeldBy07(nowMs);
        var late = query.What == Undone.Waiting ? new LateNodes(_tasks, query.Slots, nowMs, lateByMs) : null;
        var working = query.What == Undone.Retrying ? _backlogs.FindWorkingRetries(nowMs, query.LateAfter) : null;
        var inDoubt = query.What switch
        {
            Undone.CutOff => _inDoubt.FindCutOff(nowMs),
            Undone.FailedAgain => _inDoubt.FindFailedRetries(nowMs),
            _ => null,
        };
        var ids =
            query.What is Undone.Failed or Undone.Expired ? _candidates(query.What) : inDoubt?.Keys.Order().ToArray();
        var isOfAnyType = query.What is not (Undone.Retrying or Undone.Paused or Undone.Failed);
        var families = new UndoneFamilies(query.IsByEndpoint);
        using var scan = ids is null ? new TaskScan(_tasks) { DueByMs = lateByMs } : new TaskScan(_tasks, ids);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            var isWanted = (task.Definition.Type == TaskType.OneShot || isOfAnyType)
                && query.Team?.Covers(task.Definition.Utf8Name) != false
                && !(query.OnlyAlerting && task.Definition.IsWithoutAlert);
            var found = !isWanted ? null : query.What switch
            {
                Undone.Retrying => JudgeRetrying(task, lateByMs, heldBy07, working!),
                Undone.Paused => JudgePaused(task, nowMs, query.Team),
                Undone.Waiting => late!.Judge(task),
                Undone.Failed => JudgeFailed(task.ToRecord(queue: null), nowMs),
                Undone.Expired => JudgeExpired(task, nowMs),
                Undone.CutOff or Undone.FailedAgain => inDoubt![task.Id],
            };
            if (found is { } run)
                families.Add(task, run with { IsSelected = UndoneFilters.Selects(query.What, task) });
        }

        var all = families.Take();
        var several = Array.FindAll(all, static one => one is { Name: not null, IsPeriodic: false, Selected: > 1 });
        if (several.Length > 0)
        {
            using var others = query.What == Undone.Failed ? new TaskScan(_tasks, ids!) : new TaskScan(_tasks);
            UndoneFilters.Check(several, query, others);
        }

        return all;
    }

    /// <summary>
    /// During an upgrade, this also counts the first attempts that members with 0.7 hold back, because those do not
    /// report them as late.
    /// </summary>
    private UndoneRun? JudgeRetrying(in TaskFrame task, long lateByMs, HashSet<uint> heldBy07, WorkingRetries working)
    {
        if (task.Phase != TaskPhase.Scheduled || _tasks.Queues.Of(task.Definition) is { Limits.IsPaused: true })
            return null;

        var (run, sinceMs) = FindWaiting(task);
        var isLate = sinceMs <= lateByMs;
        if (run is not { IsFailing: true } || sinceMs == long.MaxValue)
            return isLate && WaitsForEndpoint(task.Definition, heldBy07) ? new(sinceMs, IsProblem: true) : null;

        var usesBudget = run.NextAttemptMs != 0 && task.Definition.RetryForMs != 0;
        var retryDueMs = usesBudget ? run.NextAttemptMs : long.MaxValue;

        // The first attempt alone can take that long, as when a worker dies. Its retry must get a chance.
        var hasJustFailed = run.LastAttempt is { } first && first.StartMs == sinceMs && first.EndMs > lateByMs;
        var isProblem = isLate && !hasJustFailed && !working.OnlyWaitsForItsTurn(task, run);
        return new(sinceMs, isProblem) { Last = run.LastAttempt, RetryDueMs = retryDueMs };
    }

    /// <summary>A paused queue is a problem by itself, for whoever sees it.</summary>
    private UndoneRun? JudgePaused(in TaskFrame task, long nowMs, NamePrefix? team)
    {
        var isInForeignQueue = team is not null && IsPausedOutside(_tasks.Queues.Of(task.Definition), team);
        if (task.Phase != TaskPhase.Paused && !isInForeignQueue)
            return null;

        var (run, sinceMs) = FindWaiting(task);
        if (sinceMs > nowMs || run is { IsUnderWay: true, IsFailing: false, IsHeld: false })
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

    /// <summary>A task with done_within owes such a run, so runs_outstanding has it.</summary>
    private UndoneRun? JudgeExpired(in TaskFrame task, long nowMs)
    {
        var account = _tasks.AccountOf(task.ToRecord(queue: null));
        var isProblem = account.Task.RetriesForTime;
        var expired = account.Skips.FindAll(skip => RunEnding.IsExpiry(skip)
            && (isProblem || nowMs - skip.EndMs < ExpiryIsShownMs)
            && account.At(skip.ScheduledMs) is { Standing: Standing.Skipped, Debt: null });
        return expired is [] ? null : new(expired[^1].EndMs, isProblem)
        {
            Count = expired.Sum(static skip => Math.Max(1, skip.Missed)),
            Last = expired[0],
        };
    }
}

internal enum Undone
{
    /// <summary>Runs of one-time tasks whose attempts fail. They are a problem once they are late.</summary>
    Retrying,

    /// <summary>Runs of one-time tasks that are overdue or retrying while their task is paused.</summary>
    Paused,

    /// <summary>Runs of any task that a node with runs_late has not sent.</summary>
    Waiting,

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

    /// <summary>Only for <see cref="Undone.Waiting"/>.</summary>
    public SlotLimits Slots { get; init; }

    /// <summary>Null for all tasks.</summary>
    public NamePrefix? Team { get; init; }

    /// <summary>Whether to leave out the tasks with "alert": false.</summary>
    public bool OnlyAlerting { get; init; }

    /// <summary>Whether the endpoint of a task takes the place of its family.</summary>
    public bool IsByEndpoint { get; init; }
}

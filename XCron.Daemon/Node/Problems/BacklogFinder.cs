using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Turns each <see cref="QueueBacklog"/> into the finding queue_backlog, for status and alerts. It decides which limit
/// holds the runs back, and whether that is a problem or only a notice.
/// </summary>
internal sealed class BacklogFinder(ProblemScope scope)
{
    /// <summary>
    /// Counts only the runs of tasks with alerts. Paused queues are no problem here, because queue_paused counts their
    /// runs.
    /// </summary>
    public IEnumerable<Finding> Find()
    {
        foreach (var backlog in scope.Runs.FindBacklogs(new(scope.LateAfter()) { OnlyAlerting = true }))
        {
            if (backlog is { Count: > 0, Limits.IsPaused: false } && IsProblem(backlog))
            {
                // The verdict changes more slowly than the forecast, and an alert needs both. A failing service has
                // an alert of its own.
                var found = FindingOf(backlog);
                var needsAlert = found is not { RunningOut: true, AtRisk: 0 } && found.CausedBy is null;
                yield return found with
                {
                    Severity = needsAlert ? Severity.Problem : Severity.WithoutAlert, ActiveCount = found.Count,
                };
            }
            else if (MayStillRunOut(backlog))
            {
                yield return TaskProblems.QueueBacklog.About(backlog.Name) with
                {
                    Severity = Severity.Suspended, ActiveCount = 0,
                };
            }
        }
    }

    /// <summary>The backlogs that are no problem among these findings.</summary>
    public IEnumerable<Finding> FindNotices(Finding[] findings) =>
        from backlog in scope.Runs.FindBacklogs(new(scope.LateAfter()))
        where !backlog.Limits.IsPaused && (backlog.IsLate || backlog.IsRunningOut)
        where !findings.Any(found => found.Is(TaskProblems.QueueBacklog) && found.Name == backlog.Name
            && found.Severity.Listing == Listing.Problem)
        select FindingOf(backlog) with { Severity = Severity.Notice };

    /// <summary>For how many seconds the oldest due run of each queue has waited.</summary>
    public IEnumerable<(string Queue, long Seconds)> ReadOldestWaits()
    {
        var oldest = scope.Runs.FindBacklogs(new(scope.LateAfter()))
            .ToDictionary(static backlog => backlog.Name, static backlog => backlog.OldestMs);
        var nowMs = scope.NowMs;
        return from queue in scope.Tasks.Queues.All
               select (queue.Name, (nowMs - oldest.GetValueOrDefault(queue.Name, nowMs)) / 1000);
    }

    /// <summary>A pause is no all-clear. Nor is the time after it, in which a new forecast has yet to hold.</summary>
    private static bool MayStillRunOut(QueueBacklog backlog) => backlog.Limits.IsPaused || backlog.HasSuspendedRuns
        || (backlog.HasDeadlines && backlog.CountAtRisk() is not { Wanted: 0 });

    /// <summary>
    /// A backlog is a problem if runs will miss their deadline, or if the limit for a host has held it back for
    /// late_after.
    /// </summary>
    private bool IsProblem(QueueBacklog backlog)
    {
        var isStuck = backlog is { IsFirstAttemptLate: true, HasLasted: true };
        return backlog.IsRunningOut || (isStuck && LimitOf(backlog) == Findings.OfHost);
    }

    private Finding FindingOf(QueueBacklog backlog) => TaskProblems.QueueBacklog.About(backlog.Name) with
    {
        Detail = LimitOf(backlog),
        Count = backlog.Count,
        Since = new Moment(backlog.SinceMs),
        Until = Moment.OrNull(backlog.EndMs ?? 0),
        RunningOut = backlog.IsRunningOut,
        AtRisk = backlog.CountAtRisk()?.Wanted ?? 0,
        Stalled = backlog.DependsOnStall,
        Tasks = backlog.Tasks,
        CausedBy = backlog is { IsRunningOut: true, IsExplainedByService: true }
            ? TaskProblems.RunsRetrying.Name
            : null,
    };

    /// <summary>
    /// Says which limit holds the runs back: the queue's max_per_second, the queue's max_concurrent, or the node's
    /// limit for a host. A limit of 0 means that the queue has none.
    /// </summary>
    private string LimitOf(QueueBacklog backlog)
    {
        var slots = backlog.Limits.MaxConcurrent;
        var perSecond = backlog.Limits.MaxPerSecond;

        // The rate is the limit, unless the queue also has max_concurrent and stays well below its rate.
        if (perSecond > 0 && (slots == 0 || backlog.ReachesItsRate))
            return Findings.OfRate;

        // Reach says how many of the slots can have a request at one host. If these are fewer, the host is the limit.
        // Long jobs can use all slots anyway, because a job keeps its slot after its request has ended.
        var reachesSlots = slots > 0 && (backlog.HasLongJobs || scope.Slots.Reach(slots) == slots);
        return reachesSlots ? Findings.OfSlots : Findings.OfHost;
    }
}

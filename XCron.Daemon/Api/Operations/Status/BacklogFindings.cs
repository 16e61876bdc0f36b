using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>
/// Turns each <see cref="QueueBacklog"/> into the finding queue_backlog, for status and alerts. It decides which limit
/// holds the runs back, and whether that is a problem or only a notice.
/// </summary>
internal sealed class BacklogFindings(StateAccess state, IRecentRuns recentRuns, ApiSettings settings)
{
    /// <summary>Paused queues are left out, because the problem queue_paused counts their runs.</summary>
    public IEnumerable<(bool IsProblem, Finding Found)> Find() =>
        from backlog in recentRuns.FindBacklogs(new(settings.LateAfter))
        where !backlog.Limits.IsPaused && (backlog.IsLate || backlog.IsRunningOut)
        select (IsProblem(backlog), FindingOf(backlog));

    /// <summary>A problem with a cause needs no alert, because its cause has an alert.</summary>
    public IEnumerable<Finding> FindForAlerts()
    {
        var query = new BacklogQuery(settings.LateAfter) { OnlyAlerting = true, AlsoSuspended = true };
        foreach (var backlog in recentRuns.FindBacklogs(query))
        {
            if (backlog is { Count: > 0, Limits.IsPaused: false } && IsProblem(backlog))
            {
                // The verdict changes more slowly than the forecast. An alert needs both.
                var found = FindingOf(backlog);
                yield return found with
                {
                    CausedBy = found.CausedBy ?? FindOtherAlert(found),
                    OnlyKeepsAlertOpen = found is { RunningOut: true, AtRisk: 0 },
                    ActiveCount = found.Count,
                };
            }
            else if (MayStillRunOut(backlog))
            {
                yield return new()
                {
                    Kind = FindingKinds.QueueBacklog, Name = backlog.Name, OnlyKeepsAlertOpen = true, ActiveCount = 0,
                };
            }
        }
    }

    /// <summary>For how many seconds the oldest due run of each queue has waited.</summary>
    public IEnumerable<(string Queue, long Seconds)> ReadOldestWaits()
    {
        var oldest = recentRuns.FindBacklogs(new(settings.LateAfter))
            .ToDictionary(static backlog => backlog.Name, static backlog => backlog.OldestMs);
        var nowMs = state.NowMs;
        return from queue in state.Tasks.Queues.All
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

    /// <summary>Returns the kind of an open alert that already explains the backlog, or null.</summary>
    private string? FindOtherAlert(Finding found)
    {
        // No other alert says that a higher limit could still save these runs.
        if (found.RunningOut)
            return null;

        var sinceMs = found.Since!.Value.UnixMs;
        var cameDueInOutage = state.Tasks.OpenIncidents.FindingsOf(FindingKinds.Outage)
            .Any(outage => outage.Since!.Value.UnixMs <= sinceMs && sinceMs <= outage.Until!.Value.UnixMs);
        if (cameDueInOutage)
            return FindingKinds.Outage;
        return LateNodes.IncidentsOf(state.Tasks).Any() ? FindingKinds.RunsLate : null;
    }

    private Finding FindingOf(QueueBacklog backlog) => new()
    {
        Kind = FindingKinds.QueueBacklog,
        Name = backlog.Name,
        Detail = LimitOf(backlog),
        Count = backlog.Count,
        Since = new Moment(backlog.SinceMs),
        Until = Moment.OrNull(backlog.EndMs ?? 0),
        RunningOut = backlog.IsRunningOut,
        AtRisk = backlog.CountAtRisk()?.Wanted ?? 0,
        Stalled = backlog.DependsOnStall,
        Tasks = backlog.Tasks,
        CausedBy = backlog is { IsRunningOut: true, IsExplainedByService: true } ? FindingKinds.RunsRetrying : null,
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
        var reachesSlots = slots > 0 && (backlog.HasLongJobs || settings.Slots.Reach(slots) == slots);
        return reachesSlots ? Findings.OfSlots : Findings.OfHost;
    }
}

using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Calls all finders. Status, the metrics and the alerts get their findings here, and nowhere else. A team gets those
/// about its own tasks and queues, and a few about the cluster. Thread-safe.
/// </summary>
internal sealed class Finders(ProblemScope scope)
{
    private readonly MemoryFinder _memory = new(scope);
    private readonly RestoreFinder _restores = new(scope);
    private readonly TaskFinder _tasks = new(scope);
    private readonly FamilyFinder _families = new(scope);
    private readonly BacklogFinder _backlogs = new(scope);

    /// <summary>What the members say about themselves. That needs no current state, and reads no task.</summary>
    public IEnumerable<Finding> FindOfMembers(ClusterStats cluster)
    {
        var all = ClusterFinder.Find(cluster, scope).Concat(NodeFinder.Find(cluster, scope));
        return scope.Team is null ? all : all.Select(ProblemKinds.ForTeams).OfType<Finding>();
    }

    /// <summary>All else for which a node can begin an alert. It is complete once the recent runs are seeded.</summary>
    public Finding[] FindOfState()
    {
        Finding[] ofTasks = [.. _tasks.Find()];
        var failures = new FailureFinder(scope, causes: Array.FindAll(ofTasks, IsProblem));
        return
        [
            .. scope.Team is null ? ClusterFinder.FindUndeliverable(scope) : [],
            .. scope.Team is null ? _memory.Find() : [],
            .. scope.Team is null ? CalendarFinder.Find(scope) : [],
            .. ClusterFinder.FindOutages(scope),
            .. _restores.Find(),
            .. ofTasks,
            .. failures.FindUnresolved(),
            .. _families.FindIncomplete(),
            .. RetryingFinder.Find(scope),
            .. _backlogs.Find(),
            .. failures.FindOutstanding(),
            .. failures.FindFailing(_families.FindFailed()),
        ];
    }

    /// <summary>The problems and notices of status, while this node's state is up to date.</summary>
    public (Finding[] Problems, Finding[] Notices) FindForStatus(ClusterStats cluster)
    {
        Finding[] first = [.. FindOfMembers(cluster), .. FindOfState()];

        // These are costly, and no node begins an alert for them.
        var all = Weigh([.. first, .. _backlogs.FindNotices(first), .. _tasks.FindNotices()]);
        return (Causes.Shorten(all.Where(IsProblem)), Causes.Shorten(all.Where(IsNotice)));
    }

    /// <summary>The problems while this node's state is not up to date. The result is never empty.</summary>
    public Finding[] FindWithoutState(ClusterStats cluster)
    {
        // This node is left out of the cluster, or has not started. The cluster may work well without it, so the node
        // reports only itself.
        if ((cluster.LeftOut ?? cluster.NotStarted) is var (host, why))
        {
            var absence = ClusterProblems.NodeNotReady.About();
            return [scope.Team is null ? absence with { Name = host, Detail = why } : absence];
        }

        // If other members follow the log and this node is not ready, the fault is its own. Otherwise the cluster is
        // taken to have no leader.
        Finding[] problems = [.. FindOfMembers(cluster).Where(IsProblem)];
        var own = cluster.Members.FirstOrDefault(member => member.Id == cluster.Self);
        var isOwnFault = cluster.Members.Any(member => member.Id != cluster.Self && member.FollowsLog)
            && problems.Any(found => found.Is(ClusterProblems.NodeNotReady) && found.Name == own?.Host);
        return Causes.Link(isOwnFault ? problems : [ClusterProblems.NoLeader.About(), .. problems]);
    }

    /// <summary>
    /// Settles which findings are problems, and links these to their causes. Status must not say that all is well
    /// before the all-clear is sent. So a fading problem stays one while its alert is open, and keeps its beginning.
    /// </summary>
    public Finding[] Weigh(Finding[] findings)
    {
        var alerts = new Lazy<Finding[]>(() => [.. scope.OpenAlerts]);
        var byIsProblem = findings.Select(WithAlert).ToLookup(IsProblem);
        var others = byIsProblem[false].Select(static found => found with { CausedBy = null });
        return [.. Causes.Link([.. byIsProblem[true]]), .. others];

        Finding WithAlert(Finding found)
        {
            // The beginning of an alert can be that of another team's problem.
            var lacksBeginning = IsProblem(found) && found.Since is null && scope.Team is null;
            var dependsOnAlert = found.Severity.IsProblemWhileAlerted || lacksBeginning;
            return dependsOnAlert && Array.Find(alerts.Value, alert => StoredFindings.IsAbout(alert, found)) is { } open
                ? found with
                {
                    Severity = found.Severity with { Listing = Listing.Problem }, Since = found.Since ?? open.Since,
                }
                : found;
        }
    }

    /// <summary>The problems without their consequences. It asks no other node.</summary>
    public int CountProblems(ClusterStats cluster) =>
        (cluster.IsUpToDate ? FindForStatus(cluster).Problems : FindWithoutState(cluster))
        .Count(static found => found.CausedBy is null);

    public long CountRetrying() => Weigh([.. RetryingFinder.Find(scope)]).Where(IsProblem).Sum(static one => one.Count);

    private static bool IsProblem(Finding found) => found.Severity.Listing == Listing.Problem;

    private static bool IsNotice(Finding found) => found.Severity.Listing == Listing.Notice;
}

using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>
/// GET /xcron/status: the one list of problems and notices. A key with a prefix gets those of its tasks and queues.
/// </summary>
internal sealed class StatusOperation(
    StateAccess state, ApiSettings settings, IRecentRuns recentRuns, IClusterView clusterView, TestSender sender)
    : IQueryOperation<ReadConsistency, StatusResponse>
{
    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    private readonly TaskFindings _tasks = new(state, recentRuns, settings.DefaultZone);
    private readonly FamilyFindings _families = new(state, recentRuns, settings);
    private readonly FamilyFindings _alerting = new(state, recentRuns, settings) { OnlyAlerting = true };

    public BacklogFindings Backlogs { get; } = new(state, recentRuns, settings);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<StatusResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        var hasRead = await request.AwaitAsync(state, caller.Aborted) is null;
        var cluster = state.Guard is null ? await clusterView.AskAsync(caller.Aborted) : clusterView.Read();
        if (!(request.IsStale ? cluster.IsUpToDate : hasRead))
            return ResponseOf(FindWithoutState(cluster), [], caller.Audience.Language);

        await recentRuns.Seeded.WaitAsync(caller.Aborted);
        var holdups = _tasks.FindHoldups();
        var undone = FindUndone();
        var problems = FindProblems(cluster, holdups[true], undone[true]);
        var notices = Causes.Shorten(
        [
            .. NoticesOf(cluster).Where(one => !problems.Any(any => (any.Kind, any.Name) == (one.Kind, one.Name))),
            .. ClusterFindings.OfCertificates(state.Guard is null ? cluster : null, state.NowMs)[false],
            .. FindOutages(),
            .. holdups[false],
            .. undone[false],
            .. _tasks.FindPaused(),
            .. _tasks.FindDropped(),
            .. Findings.OfHeld(ListAlertsOperation.FindHeldBack(state, settings, recentRuns)),
        ]);
        return ResponseOf(problems, notices, caller.Audience.Language);
    }

    /// <summary>Waits for no other node, and has no words.</summary>
    public Finding[] FindProblems() => clusterView.Read() is var cluster && cluster.IsUpToDate
        ? FindProblems(cluster, _tasks.FindHoldups()[true], FindUndone()[true])
        : FindWithoutState(cluster);

    public int CountProblems() => FindProblems().Count(static found => found.CausedBy is null);

    public long CountRetrying() => _alerting.CountLateRetries();

    /// <summary>
    /// The problems that are no incident by themselves. One with a cause needs no alert, because that has one. A team
    /// learns of the cluster from the incidents that are for everybody.
    /// </summary>
    public Finding[] FindForAlerts() =>
    [
        .. state.Guard is null ? FindOfClusterForAlerts(clusterView.Read()) : [],
        .. _tasks.FindForAlerts(),
        .. from item in _alerting.FindUndone() where item.IsProblem select item.Found,
        .. Backlogs.FindForAlerts(),
    ];

    /// <summary>By whether it is a problem.</summary>
    private ILookup<bool, Finding> FindUndone() =>
        _families.FindUndone().Concat(Backlogs.Find()).ToLookup(static one => one.IsProblem, static one => one.Found);

    /// <summary>A silent node has an alert already, which explains the rest of its trouble.</summary>
    private IEnumerable<Finding> FindOfClusterForAlerts(ClusterFigures cluster)
    {
        Finding[] incidents = [.. state.Tasks.OpenIncidents.Where(Incidents.IsOfNode).Select(ProblemOf)];
        var silent = incidents.Where(static one => one.Kind == FindingKinds.MemberGone)
            .Select(static one => one.Name).ToHashSet();
        var ofNodes =
            from found in Causes.Link([.. OfNodes(cluster), .. incidents])
            where found.Kind != FindingKinds.NodeDown && !Array.Exists(incidents, one => one.Kind == found.Kind)
            let isExplained = found.Kind is FindingKinds.NodeNotReady or FindingKinds.LinkBroken
                && (silent.Contains(found.Name) || silent.Contains(found.Peer))
            select isExplained ? found with { CausedBy = FindingKinds.MemberGone } : found;
        var writers = cluster.Members.Where(member => !silent.Contains(member.Host));
        return [.. Causes.Link([.. FindOfCluster(cluster, writers)]), .. ofNodes, .. FindUndeliverable()];
    }

    private StatusResponse ResponseOf(Finding[] problems, Finding[] notices, Language language) => new()
    {
        Ok = problems.Length == 0,
        Problems = problems.Select(found => found.WithWords(language, settings.DefaultZone)),
        Notices = notices.Select(found => found.WithWords(language, settings.DefaultZone)),
    };

    /// <summary>Never empty. A stale node says only what it has from the other nodes themselves.</summary>
    private Finding[] FindWithoutState(ClusterFigures cluster)
    {
        // The cluster may work well without this node, which knows nothing about that.
        if ((cluster.LeftOut ?? cluster.NotStarted) is var (left, advice))
        {
            var own = new Finding { Kind = FindingKinds.NodeNotReady };
            return [state.Guard is null ? own with { Name = left, Detail = advice } : own];
        }

        Finding[] nodes = [.. OfNodes(cluster)];
        var host = clusterView.HostOf(cluster.Self);
        var isOwnFault = cluster.Members.Any(member => member.Id != cluster.Self && member.FollowsLog)
            && nodes.Any(found => found.Kind == FindingKinds.NodeNotReady && found.Name == host);
        nodes = [.. nodes, .. FindOfCluster(cluster, cluster.Members), .. FindMissingKeys(cluster)];
        return Causes.Link(isOwnFault ? nodes : [new() { Kind = FindingKinds.NoLeader }, .. nodes]);
    }

    private Finding[] FindProblems(ClusterFigures cluster, IEnumerable<Finding> holdups, IEnumerable<Finding> undone)
    {
        var causes = _tasks.FindProblems(holdups);
        var failures = new FailureFindings(state, recentRuns, settings.DefaultZone, causes);
        return Causes.Shorten(Causes.Link(Findings.Join(
            [
                .. FindOfCluster(cluster, cluster.Members), .. FindMissingKeys(cluster), .. OfNodes(cluster),
                .. FindUndeliverable(),
            ],
            state.Tasks.OpenIncidents.Where(static one => one.Kind != IncidentKind.Finding).Select(ProblemOf),
            [.. causes, .. failures.FindOutstanding(), .. failures.FindFailing(_families.FindFailed()), .. undone])));
    }

    /// <summary>node_down stands for the incident of a silent node, unless somebody reaches that node.</summary>
    private static Finding ProblemOf(Incident incident) => incident is { Kind: IncidentKind.MemberGone, Detail: "" }
        ? incident.ToFinding() with { Detail = Findings.NotDown }
        : incident.ToFinding();

    private IEnumerable<Finding> FindOfCluster(ClusterFigures cluster, IEnumerable<MemberFigures> writers)
    {
        var all = ClusterFindings.OfData(cluster).Concat(ClusterFindings.OfWrites(writers))
            .Concat(ClusterFindings.OfClones(cluster)).Concat(ClusterFindings.OfKeys(cluster))
            .Concat(ClusterFindings.OfCertificates(cluster, state.NowMs)[true]);
        return state.Guard is null ? all : all.Select(StoredFindings.ForTeams).OfType<Finding>();
    }

    /// <summary>Its alert is that of settings_differ, which waits while keys are switched on node by node.</summary>
    private IEnumerable<Finding> FindMissingKeys(ClusterFigures cluster) =>
        state.Guard is null ? ClusterFindings.OfMissingKeys(cluster) : [];

    private IEnumerable<Finding> FindOutages() => state.Tasks.OpenIncidents.FindingsOf(FindingKinds.Outage);

    private IEnumerable<Finding> OfNodes(ClusterFigures cluster) =>
        state.Guard is null ? Findings.OfNodes(ClusterOperation.ResponseOf(cluster)) : [];

    private IEnumerable<Finding> FindUndeliverable() =>
        from failed in state.Guard is null ? AlertTurns.Undeliverable(state.Tasks.Alerts, state.Tasks.Ownership) : []
        let name = sender.AlertTargets().FirstOrDefault(target => target.Hash == failed.Address)?.Name
        select new Finding { Kind = FindingKinds.AlertsUndeliverable, Name = name, Detail = failed.Error };

    private IEnumerable<Finding> NoticesOf(ClusterFigures cluster)
    {
        if (state.Guard is not null)
            yield break;

        foreach (var notice in ClusterFindings.OfOpenPeerPorts(cluster))
            yield return notice;
        foreach (var member in cluster.Members)
        {
            if (string.Join(", ", member.OddSettings) is not "" and var names)
                yield return new() { Kind = FindingKinds.SettingsDiffer, Name = member.Host, Detail = names };
            if (member.HistoryTrouble is { } trouble)
                yield return trouble;
            if (member.IsDrained)
                yield return new() { Kind = FindingKinds.NodeDrained, Name = member.Host };
            if (member.NamesNoPeers && cluster.Members.Count > 1)
                yield return new() { Kind = FindingKinds.JoinMissing, Name = member.Host, Detail = JoinLineOf(member) };
        }

        string JoinLineOf(MemberFigures member)
        {
            var others = cluster.Members.Where(other => other.Id != member.Id);
            return $"join = [{string.Join(", ", others.Select(static other => $"\"{other.Host}\""))}]";
        }
    }
}

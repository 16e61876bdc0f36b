using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>
/// GET /xcron/status: collects all findings. A finding is a problem, which makes the status not ok, or a notice. Alerts
/// and metrics get their problems here too. A key with a prefix (state.Guard is not null) gets only the findings about
/// its own tasks and queues, and a few about the cluster.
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
        var hasCurrentState = request.IsStale ? cluster.IsUpToDate : hasRead;
        if (!hasCurrentState)
            return ResponseOf(FindWithoutState(cluster), [], caller);

        await recentRuns.Seeded.WaitAsync(caller.Aborted);
        var holdups = _tasks.FindHoldups();
        var undone = FindUndone();
        var problems = FindProblems(cluster, holdups.Problems, undone.Problems);
        var notices = Causes.Shorten(
        [
            .. NoticesOf(cluster).Where(notice => !IsAmong(notice, problems)),
            .. ClusterFindings.OfCertificates(state.Guard is null ? cluster : null, state.NowMs).Notices,
            .. FindOutages(),
            .. holdups.Notices,
            .. undone.Notices,
            .. _tasks.FindPaused(),
            .. _tasks.FindDropped(),
            .. Findings.OfHeld(ListAlertsOperation.FindHeldBack(state, settings, recentRuns)),
        ]);
        return ResponseOf(problems, notices, caller);
    }

    /// <summary>Returns the problems without asking another node, and without their texts.</summary>
    public Finding[] FindProblems()
    {
        var cluster = clusterView.Read();
        return cluster.IsUpToDate
            ? FindProblems(cluster, _tasks.FindHoldups().Problems, FindUndone().Problems)
            : FindWithoutState(cluster);
    }

    public int CountProblems() => FindProblems().Count(static found => found.CausedBy is null);

    public long CountRetrying() => _alerting.CountLateRetries();

    /// <summary>
    /// Returns the problems for which the state opens no incident by itself. A problem with a cause needs no alert,
    /// because its cause has an alert. A team gets no problems of the cluster here: it learns of them from the
    /// incidents that are for everybody.
    /// </summary>
    public Finding[] FindForAlerts() =>
    [
        .. state.Guard is null ? FindOfClusterForAlerts(clusterView.Read()) : [],
        .. _tasks.FindForAlerts(),
        .. new FailureFindings(state, recentRuns, settings.DefaultZone, causes: [])
            .FindUnresolved(settings.FailedRetention, forAlerts: true),
        .. from item in _alerting.FindUndone() where item.IsProblem select item.Found,
        .. Backlogs.FindForAlerts(),
    ];

    private static bool IsAmong(Finding notice, Finding[] problems) =>
        problems.Any(problem => problem.Kind == notice.Kind && problem.Name == notice.Name);

    /// <summary>The findings about runs that are not done: those of families, and the backlogs of queues.</summary>
    private SortedFindings FindUndone() => SortedFindings.Of(_families.FindUndone().Concat(Backlogs.Find()));

    /// <summary>
    /// The problems of the cluster that no incident of a node reports yet. A silent node already has an alert
    /// (member_gone), which also explains why it is not ready, has broken links or cannot write. A node that stops in
    /// order gets that alert too, if it stays down, and needs none before.
    /// </summary>
    private IEnumerable<Finding> FindOfClusterForAlerts(ClusterFigures cluster)
    {
        Finding[] incidents =
            [.. state.Tasks.OpenIncidents.Where(Incidents.IsOfNode).Select(one => ProblemOf(one, cluster))];
        var silent = incidents.Where(static one => one.Kind == FindingKinds.MemberGone)
            .Select(static one => one.Name).ToHashSet();

        // Causes.Link gives each problem its cause. The incidents take part so that they can be causes. Then all
        // problems of their kinds are removed, because the incidents have their own alerts. node_down is removed
        // because member_gone is its alert.
        var ofNodes =
            from found in Causes.Link([.. OfNodes(cluster), .. incidents])
            where found.Kind != FindingKinds.NodeDown && !Array.Exists(incidents, one => one.Kind == found.Kind)
            let isExplained = found.Kind is FindingKinds.NodeNotReady or FindingKinds.LinkBroken
                && (silent.Contains(found.Name) || silent.Contains(found.Peer))
            let isStopping = found is { Kind: FindingKinds.NodeNotReady, Detail: Findings.Stopping }
            select isExplained || isStopping ? found with { CausedBy = FindingKinds.MemberGone } : found;
        var writers = cluster.Members.Where(member => !silent.Contains(member.Host));
        return [.. Causes.Link([.. FindOfCluster(cluster, writers)]), .. ofNodes, .. FindUndeliverable()];
    }

    private StatusResponse ResponseOf(Finding[] problems, Finding[] notices, ICaller caller) => new()
    {
        Ok = problems.Length == 0,
        Problems = WithWords(problems, caller.Audience.Language, caller.Zone),
        Notices = WithWords(notices, caller.Audience.Language, caller.Zone),
    };

    private IEnumerable<Finding> WithWords(Finding[] findings, Language language, Zone? readerZone) =>
        findings.Select(found => found.WithWords(language, settings.DefaultZone, readerZone));

    /// <summary>
    /// Returns the problems while this node's state is not up to date. The node then reports only what the members say
    /// about themselves. The result is never empty.
    /// </summary>
    private Finding[] FindWithoutState(ClusterFigures cluster)
    {
        // This node is left out of the cluster, or has not started. The cluster may work well without it, so the node
        // reports only itself.
        if ((cluster.LeftOut ?? cluster.NotStarted) is { } absence)
        {
            var own = new Finding { Kind = FindingKinds.NodeNotReady };
            return [state.Guard is null ? own with { Name = absence.Host, Detail = absence.Why } : own];
        }

        // If other members follow the log and this node is not ready, the fault is its own. Otherwise the cluster is
        // taken to have no leader.
        Finding[] nodes = [.. OfNodes(cluster)];
        var host = clusterView.HostOf(cluster.Self);
        var doOthersWork = cluster.Members.Any(member => member.Id != cluster.Self && member.FollowsLog);
        var isOwnFault =
            doOthersWork && nodes.Any(found => found.Kind == FindingKinds.NodeNotReady && found.Name == host);
        nodes = [.. nodes, .. FindOfCluster(cluster, cluster.Members), .. FindMissingKeys(cluster)];
        return Causes.Link(isOwnFault ? nodes : [new() { Kind = FindingKinds.NoLeader }, .. nodes]);
    }

    private Finding[] FindProblems(ClusterFigures cluster, IEnumerable<Finding> holdups, IEnumerable<Finding> undone)
    {
        var ofTasks = _tasks.FindProblems(holdups);
        var failures = new FailureFindings(state, recentRuns, settings.DefaultZone, ofTasks);
        var all = Findings.Join(
            [
                .. FindOfCluster(cluster, cluster.Members), .. FindMissingKeys(cluster), .. OfNodes(cluster),
                .. FindUndeliverable(),
            ],
            from one in state.Tasks.OpenIncidents where one.Kind != IncidentKind.Finding select ProblemOf(one, cluster),
            [
                .. ofTasks, .. failures.FindOutstanding(), .. failures.FindFailing(_families.FindFailed()),
                .. failures.FindUnresolved(settings.FailedRetention), .. undone,
            ]);
        return Causes.Shorten(Causes.Link(all));
    }

    /// <summary>
    /// Gives the incident member_gone the detail that its node is not down. That is right wherever it is shown, because
    /// for a node that is down, <see cref="Findings.Join"/> drops the incident in favour of node_down.
    /// </summary>
    private Finding ProblemOf(Incident incident, ClusterFigures cluster) =>
        incident is { Kind: IncidentKind.MemberGone, Detail: "" }
            ? incident.ToFinding() with { Detail = Findings.NotDown }
            : PresentFindings.Of(incident, state, cluster);

    /// <summary>Failing writes are reported only for the members in <paramref name="writers"/>.</summary>
    private IEnumerable<Finding> FindOfCluster(ClusterFigures cluster, IEnumerable<MemberFigures> writers)
    {
        var all = ClusterFindings.OfData(cluster).Concat(ClusterFindings.OfWrites(writers))
            .Concat(ClusterFindings.OfClones(cluster))
            .Concat(ClusterFindings.OfCertificates(cluster, state.NowMs).Problems);
        return state.Guard is null ? all : all.Select(StoredFindings.ForTeams).OfType<Finding>();
    }

    /// <summary>
    /// This problem has no alert of its own. The alert for settings_differ covers it, and that alert waits while keys
    /// are switched on node by node.
    /// </summary>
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
            var oddSettings = string.Join(", ", member.OddSettings);
            if (oddSettings.Length > 0)
                yield return new() { Kind = FindingKinds.SettingsDiffer, Name = member.Host, Detail = oddSettings };
            var refused = string.Join(", ", member.RefusedAddresses);
            if (refused.Length > 0)
                yield return new() { Kind = FindingKinds.AddressesRefused, Name = member.Host, Detail = refused };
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

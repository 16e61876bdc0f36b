using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Cluster;
using static XCron.Daemon.StatusMessages.ClusterProblems;

namespace XCron.Daemon.Node.Problems;

/// <summary>Finds the problems and notices that are about the whole cluster, or about several members.</summary>
internal static class ClusterFinder
{
    // For how long before its end a certificate is a problem, at least and at most.
    private const long MinProblemMs = 3 * TimeSpan.MillisecondsPerDay;
    private const long MaxProblemMs = 14 * TimeSpan.MillisecondsPerDay;

    private const long OutageIsShownMs = TimeSpan.MillisecondsPerDay;

    public static IEnumerable<Finding> Find(ClusterStats cluster, ProblemScope scope) =>
    [
        .. FindLosses(cluster, scope), .. FindOfWrites(cluster), .. FindCertificates(cluster, scope.NowMs),
        .. FindBrokenLinks(cluster), .. FindOpenPeerPorts(cluster),
    ];

    public static IEnumerable<Finding> FindUndeliverable(ProblemScope scope) =>
        from failed in AlertFailover.Undeliverable(scope.Tasks.Alerts, scope.Tasks.Ownership)
        select AlertsUndeliverable.About(scope.NameOfAddress(failed.Address), failed.Error);

    /// <summary>An outage is over when it is noticed, so its incident is the only record of it.</summary>
    public static IEnumerable<Finding> FindOutages(ProblemScope scope) =>
        from outage in scope.Tasks.OpenIncidents.FindingsOf(Outage)
        where Math.Abs(scope.NowMs - outage.Until!.Value.UnixMs) <= OutageIsShownMs
        select outage with { Severity = new(Listing.Notice, AlertNeed.Keep) };

    private static IEnumerable<Finding> FindLosses(ClusterStats cluster, ProblemScope scope)
    {
        foreach (var newest in cluster.Lost)
            yield return DataLost.About(newest.Cluster, newest.Location) with { Until = newest.Time };
        if (scope.Team is not null || cluster.Members.All(static member => member.Condition is not null))
            yield break;

        // A silent member can be the one that has found the backups. A restore and an accepted loss are in the log.
        foreach (var reported in scope.Tasks.OpenIncidents.FindingsOf(DataLost))
        {
            if (!scope.Tasks.Start.HasSettled(reported.Name!, reported.Until!.Value.UnixMs))
                yield return reported with { Severity = Severity.Suspended };
        }
    }

    private static IEnumerable<Finding> FindOfWrites(ClusterStats cluster)
    {
        if (FindDiskThatStopsWrites(cluster) is { } full)
            yield return WritesRefused.About(full.Host, Findings.OfDisk);
        else if (cluster.IsMemoryFull)
            yield return WritesRefused.About(detail: Findings.OfMemory);

        MemberStats[] failing = [.. cluster.Members.Where(static member => member.WritesFailSinceMs is not null)];
        if (failing.Length == 0)
            yield break;
        yield return WritesFailing.About(failing is [var only] ? only.Host : null) with
        {
            Since = new Moment(failing.Min(static member => member.WritesFailSinceMs!.Value)),
            CausedBy = Array.TrueForAll(failing, static one => one.Shown.NotReady is not null)
                ? NodeNotReady.Name
                : null,
        };
    }

    /// <summary>The first direction stands for both. Only the node that refuses a certificate knows why.</summary>
    private static IEnumerable<Finding> FindBrokenLinks(ClusterStats cluster) =>
        from link in cluster.BrokenLinks
        orderby Findings.IsTlsError(link.Error) descending
        select LinkBroken.About(link.From, link.Error) with { Peer = link.To };

    private static IEnumerable<Finding> FindOpenPeerPorts(ClusterStats cluster)
    {
        MemberStats[] open = [.. cluster.Members.Where(static one => one.Condition is { IsPeerPortOpen: true })];
        if (open.Length > 0)
            yield return PeerPortOpen.About(open is [var only] ? only.Host : null) with { Severity = Severity.Notice };
    }

    /// <summary>
    /// Finds the certificates that end within 14 days. One with a short life is often renewed only then, so it is a
    /// notice until its last quarter.
    /// </summary>
    private static IEnumerable<Finding> FindCertificates(ClusterStats cluster, long nowMs) =>
        from member in cluster.Members
        from certificate in member.Condition?.Certificates ?? []
        let remainingMs = certificate.Value - nowMs
        where remainingMs <= MaxProblemMs
        orderby remainingMs
        select CertificateExpiring.About(member.Host, certificate.Key) with
        {
            Until = new Moment(certificate.Value),
            Expired = remainingMs <= 0,
            Severity = Severity.Of(isProblem: remainingMs <= ProblemMsOf(member.Condition!, certificate.Key)),
        };

    /// <summary>For how long before its end the certificate of this setting is a problem.</summary>
    private static long ProblemMsOf(NodeCondition member, string setting)
    {
        var lifeMs = member.Certificates[setting] - member.CertificateStarts.GetValueOrDefault(setting);
        return Math.Clamp(lifeMs / 4, MinProblemMs, MaxProblemMs);
    }

    /// <summary>A write needs room on the leader and on a majority of the voters. Null if it has that room.</summary>
    private static MemberStats? FindDiskThatStopsWrites(ClusterStats cluster)
    {
        var voters = cluster.Members.Where(static member => member.Shown.Voter).ToList();
        var full = voters.FindAll(static member => member.Condition is { IsDiskFull: true });
        var hasMajorityRoom = voters.Count - full.Count > full.Count;
        return hasMajorityRoom ? full.Find(member => member.Id == cluster.Leader) : full.FirstOrDefault();
    }
}

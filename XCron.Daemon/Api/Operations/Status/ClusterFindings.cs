using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>The problems and notices of status that follow from what the members say about themselves.</summary>
internal static class ClusterFindings
{
    // For how long before its end a certificate is a problem, at least and at most.
    private const long MinProblemMs = 3 * TimeSpan.MillisecondsPerDay;
    private const long MaxProblemMs = 14 * TimeSpan.MillisecondsPerDay;

    /// <summary>Whether tasks are lost, and whether new ones are refused.</summary>
    public static IEnumerable<Finding> OfData(ClusterFigures cluster)
    {
        foreach (var newest in cluster.Lost)
        {
            yield return new()
            {
                Kind = FindingKinds.DataLost, Name = newest.Cluster, Detail = newest.Location, Until = newest.Time,
            };
        }

        var full = FindDiskThatStopsWrites(cluster);
        if (full is not null)
            yield return new() { Kind = FindingKinds.WritesRefused, Name = full.Host, Detail = Findings.OfDisk };
        else if (cluster.IsMemoryFull)
            yield return new() { Kind = FindingKinds.WritesRefused, Detail = Findings.OfMemory };
    }

    public static IEnumerable<Finding> OfClones(ClusterFigures cluster) =>
        from member in cluster.Members
        where member.ClaimedFrom is not null
        select new Finding { Kind = FindingKinds.NodeCloned, Name = member.Host, Detail = member.ClaimedFrom };

    /// <summary>Finds the members whose API needs no key, although the API of another member does.</summary>
    public static IEnumerable<Finding> OfMissingKeys(ClusterFigures cluster)
    {
        var othersHaveKeys = cluster.Members.Any(static member => member.IsApiGuarded == true);
        return from member in cluster.Members
               where othersHaveKeys && member.IsApiGuarded == false
               select new Finding { Kind = FindingKinds.KeysMissing, Name = member.Host };
    }

    /// <summary>One notice for all such nodes. It has a name if that is only one node.</summary>
    public static IEnumerable<Finding> OfOpenPeerPorts(ClusterFigures cluster)
    {
        MemberFigures[] open = [.. cluster.Members.Where(static member => member.IsPeerPortOpen)];
        if (open.Length > 0)
            yield return new() { Kind = FindingKinds.PeerPortOpen, Name = open is [var only] ? only.Host : null };
    }

    /// <summary>One problem for all nodes whose writes fail. It has a name if that is only one node.</summary>
    public static IEnumerable<Finding> OfWrites(IEnumerable<MemberFigures> members)
    {
        MemberFigures[] failing = [.. members.Where(static member => member.WritesFailSinceMs is not null)];
        if (failing.Length == 0)
            yield break;

        yield return new()
        {
            Kind = FindingKinds.WritesFailing,
            Name = failing is [var only] ? only.Host : null,
            Since = new Moment(failing.Min(static member => member.WritesFailSinceMs!.Value)),
            CausedBy = Array.TrueForAll(failing, static member => member.NotReady is not null)
                ? FindingKinds.NodeNotReady
                : null,
        };
    }

    /// <summary>
    /// Finds the certificates that end within 14 days. One with a short life is often renewed only then, so it is a
    /// notice until its last quarter.
    /// </summary>
    /// <param name="cluster">Null for a key that may not see the members.</param>
    public static SortedFindings OfCertificates(ClusterFigures? cluster, long nowMs) => SortedFindings.Of(
        from member in cluster?.Members ?? []
        from certificate in member.Certificates
        let remainingMs = certificate.EndMs - nowMs
        where remainingMs <= MaxProblemMs
        orderby certificate.EndMs
        select (IsProblem: remainingMs <= ProblemMsOf(certificate, cluster!), Found: new Finding
        {
            Kind = FindingKinds.CertificateExpiring,
            Name = member.Host,
            Detail = certificate.Setting,
            Until = new Moment(certificate.EndMs),
            Expired = certificate.EndMs <= nowMs,
        }));

    /// <summary>
    /// For how long before its end a certificate is a problem. A member before 0.10 reports no starts, and knows only
    /// the three days. If it took over an earlier alert, it would end that with an all-clear.
    /// </summary>
    private static long ProblemMsOf(MemberCertificate certificate, ClusterFigures cluster)
    {
        var hasOlderMember =
            cluster.Members.SelectMany(static member => member.Certificates).Any(static one => one.StartMs is null);
        if (hasOlderMember)
            return MinProblemMs;

        var quarterMs = (certificate.EndMs - certificate.StartMs!.Value) / 4;
        return Math.Clamp(quarterMs, MinProblemMs, MaxProblemMs);
    }

    /// <summary>A write needs room on the leader and on a majority of the voters. Null if it has that room.</summary>
    private static MemberFigures? FindDiskThatStopsWrites(ClusterFigures cluster)
    {
        var voters = cluster.Members.Where(static member => member.IsVoter).ToList();
        var full = voters.FindAll(static member => member.IsDiskFull);
        var hasMajorityRoom = voters.Count - full.Count > full.Count;
        return hasMajorityRoom ? full.Find(member => member.Id == cluster.Leader) : full.FirstOrDefault();
    }
}

using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>The findings that follow from what the members say about themselves.</summary>
internal static class ClusterFindings
{
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(14);
    private static readonly TimeSpan CertificateProblem = TimeSpan.FromDays(3);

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

        // A write needs room on the leader and on a majority.
        var voters =
            cluster.Members.Where(static member => member.IsVoter).ToLookup(static member => member.IsDiskFull);
        var full = voters[true].Count() >= voters[false].Count()
            ? voters[true].FirstOrDefault()
            : voters[true].FirstOrDefault(member => member.Id == cluster.Leader);
        if (full is not null)
            yield return new() { Kind = FindingKinds.WritesRefused, Name = full.Host, Detail = Findings.OfDisk };
        else if (cluster.IsMemoryFull)
            yield return new() { Kind = FindingKinds.WritesRefused, Detail = Findings.OfMemory };
    }

    public static IEnumerable<Finding> OfClones(ClusterFigures cluster) =>
        from member in cluster.Members
        where member.ClaimedFrom is not null
        select new Finding { Kind = FindingKinds.NodeCloned, Name = member.Host, Detail = member.ClaimedFrom };

    public static IEnumerable<Finding> OfKeys(ClusterFigures cluster) =>
        from member in cluster.Members
        where member.KeysEmptiedBy is not null
        select new Finding { Kind = FindingKinds.KeysSwitchedOff, Name = member.Host, Detail = member.KeysEmptiedBy };

    /// <summary>The members that serve everybody what the other members serve only for a key.</summary>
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

    /// <summary>The certificates that end soon, by whether that is a problem yet.</summary>
    public static ILookup<bool, Finding> OfCertificates(ClusterFigures? cluster, long nowMs) => (
        from member in cluster?.Members ?? []
        from certificate in member.Certificates
        where certificate.Value - nowMs <= CertificateNotice.TotalMilliseconds
        orderby certificate.Value
        select new Finding
        {
            Kind = FindingKinds.CertificateExpiring,
            Name = member.Host,
            Detail = certificate.Key,
            Until = new Moment(certificate.Value),
            Expired = certificate.Value <= nowMs,
        }).ToLookup(found => found.Until!.Value.UnixMs - nowMs <= CertificateProblem.TotalMilliseconds);
}

using System.Diagnostics.Metrics;

namespace XCron.Raft.Hosting;

/// <summary>The metrics that show the status of one running node.</summary>
internal static class NodeGauges
{
    private static readonly (RaftRole Role, string Name)[] Roles =
    [
        (RaftRole.Follower, "follower"), (RaftRole.PreCandidate, "precandidate"), (RaftRole.Candidate, "candidate"),
        (RaftRole.Leader, "leader"),
    ];

    /// <returns>Dispose it when the node has stopped.</returns>
    public static Meter Observe(Func<RaftStatus> status, Func<TimeSpan> snapshotAge)
    {
        var meter = new Meter("XCron.Raft");
        Gauge("xcron.raft.term", "{term}", "The current term.", now => now.Term.Value);
        Gauge(
            "xcron.raft.has_leader", "{leader}", "1 while this node knows a leader.",
            now => now.Leader == NodeId.None ? 0 : 1);
        Gauge("xcron.raft.commit_index", "{entry}", "The last entry known to be committed.", now => now.Commit.Value);
        Gauge("xcron.raft.applied_index", "{entry}", "The last entry applied here.", now => now.Applied.Value);
        Gauge("xcron.raft.last_index", "{entry}", "The last entry of this node's log.", now => now.LastIndex.Value);
        Gauge("xcron.raft.log.size", "By", "Size of the log on disk.", now => now.LogBytes);
        meter.CreateObservableGauge(
            "xcron.raft.snapshot.age", () => snapshotAge().TotalSeconds, "s",
            "Time since this node last wrote or received a snapshot, or since its start.");
        meter.CreateObservableGauge(
            "xcron.raft.role", () => RolesOf(status()), "{node}", "1 for the role this node is in, 0 for others.");
        meter.CreateObservableGauge(
            "xcron.raft.lag", () => LagsOf(status()), "{entry}",
            "On the leader: how many committed entries each other member lacks.");
        return meter;

        void Gauge(string name, string unit, string description, Func<RaftStatus, long> read) =>
            meter.CreateObservableGauge(name, () => read(status()), unit, description);
    }

    private static IEnumerable<Measurement<long>> RolesOf(RaftStatus status) =>
        Roles.Select(each => Tagged(each.Role == status.Role ? 1 : 0, "role", each.Name));

    private static IEnumerable<Measurement<long>> LagsOf(RaftStatus status) =>
        from peer in status.Peers
        let member = status.Membership.Find(peer.Id)
        where member is { Suffrage: not Suffrage.Leaving }
        select Tagged(Math.Max(0, status.Commit - peer.Match), "peer", member.Address);

    private static Measurement<long> Tagged(long value, string tag, string tagValue) =>
        new(value, new KeyValuePair<string, object?>(tag, tagValue));
}

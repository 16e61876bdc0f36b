using System.Diagnostics.Metrics;
using XCron.Raft.Hosting;

namespace XCron.Raft.Tests.Hosting;

internal sealed class NodeGaugesTests
{
    [Test]
    public void The_status_is_read_at_each_collection()
    {
        var (self, peer) = (new Member(new NodeId(1), "a:1"), new Member(new NodeId(2), "b:1"));
        var status = new RaftStatus
        {
            Self = self.Id,
            Role = RaftRole.Leader,
            Term = new Term(6),
            Leader = self.Id,
            Commit = new LogIndex(41),
            Applied = new LogIndex(40),
            LastIndex = new LogIndex(42),
            Durable = new LogIndex(42),
            SnapshotIndex = LogIndex.Zero,
            Membership = new Membership(Guid.NewGuid(), [self, peer]),
            MembershipIndex = LogIndex.Zero,
            LogBytes = 1024,
            Disk = DiskHealth.Well,
            PendingProposals = 0,
            Peers = [new(peer.Id, new LogIndex(30), default), new(new NodeId(9), LogIndex.Zero, default)],
        };
        using var meter = NodeGauges.Observe(() => status, static () => TimeSpan.FromMinutes(2));
        using var listener = new MeterListener();
        List<string> seen = [];
        listener.InstrumentPublished = (gauge, _) =>
        {
            if (gauge.Meter == meter)
                listener.EnableMeasurementEvents(gauge);
        };
        listener.SetMeasurementEventCallback<long>((gauge, value, tags, _) =>
            seen.Add($"{gauge.Name["xcron.raft.".Length..]}{string.Concat(tags.ToArray())} {value}"));
        listener.SetMeasurementEventCallback<double>((gauge, value, _, _) => seen.Add($"{gauge.Name} {value}"));
        listener.Start();
        status = status with { Term = new Term(7) };

        listener.RecordObservableInstruments();

        Assert.That(seen, Is.EquivalentTo(
        [
            "term 7", "has_leader 1", "commit_index 41", "applied_index 40", "last_index 42", "log.size 1024",
            "role[role, follower] 0", "role[role, precandidate] 0", "role[role, candidate] 0", "role[role, leader] 1",
            "lag[peer, b:1] 11", "xcron.raft.snapshot.age 120",
        ]));
    }
}

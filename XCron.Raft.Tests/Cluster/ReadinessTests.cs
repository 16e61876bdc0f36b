using XCron.Raft.Cluster;

namespace XCron.Raft.Tests.Cluster;

internal sealed class ReadinessTests
{
    private static RaftStatus Follower => new()
    {
        Self = new NodeId(1),
        Role = RaftRole.Follower,
        Term = new Term(3),
        Leader = new NodeId(2),
        Commit = new LogIndex(5000),
        Applied = new LogIndex(5000),
        LastIndex = new LogIndex(5000),
        Durable = new LogIndex(5000),
        SnapshotIndex = LogIndex.Zero,
        Membership = new Membership(Guid.NewGuid(), [new Member(new NodeId(1), "node1:8899")]),
        MembershipIndex = LogIndex.Zero,
        LogBytes = 0,
        Disk = DiskHealth.Well,
        PendingProposals = 0,
        Peers = [],
    };

    [TestCase(4000, null)]
    [TestCase(3999, "catching up: applied 3999 of 5000")]
    public void One_that_has_far_more_to_apply_than_it_has_applied_is_not_ready(long applied, string? why) =>
        Assert.That(
            MembershipHost.WhyNotInStep(Follower with { Applied = new LogIndex(applied) }), Is.EqualTo(why));

    [Test]
    public void One_that_installs_a_snapshot_is_not_ready_however_little_it_lacks() =>
        Assert.That(
            MembershipHost.WhyNotInStep(Follower with { InstallingSnapshot = new LogIndex(5001) }),
            Is.EqualTo("catching up: applied 5000, installing the snapshot of 5001"));

    [TestCase(0, "catching up: this node is new, and is getting the state from the leader")]
    [TestCase(5001, "catching up: applied 5000, installing the snapshot of 5001")]
    public void A_new_one_that_hears_the_leader_is_not_called_removed(long snapshot, string why) => Assert.That(
        MembershipHost.WhyNotInStep(Follower with { Self = new NodeId(3), InstallingSnapshot = new(snapshot) }),
        Is.EqualTo(why));

    [Test]
    public void One_that_was_removed_says_so_and_not_that_the_cluster_has_no_leader() =>
        Assert.That(
            MembershipHost.WhyNotInStep(Follower with { Self = new NodeId(3), Leader = NodeId.None }),
            Is.EqualTo("this node is not a member of its cluster: it was removed, or it has not joined yet"));
}

using XCron.Raft.Cluster;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>
/// What callers learn about changes that are not committed. The disks of both followers hang, so a change is in the
/// leader's log, and a later leader may keep it or drop it.
/// </summary>
internal sealed class OpenChangesTests
{
    private ExecutorCluster _cluster = null!;
    private SimulatedNode _leader = null!;
    private SimulatedNode[] _followers = [];

    [SetUp]
    public void SetUp()
    {
        _cluster = new ExecutorCluster(3);
        _leader = _cluster.Elect();
        _cluster.Run(100);
        _followers = [.. _cluster.Nodes.Where(node => node != _leader)];
        SetDiskSpeed(0);
    }

    [Test]
    public async Task A_change_is_reported_only_when_it_is_committed()
    {
        var access = new NodeAccess(_leader.Raft, _leader.Transport!, leastEpoch: 0);
        var change = AddLearner();
        var (wasEarly, early) = (change.IsCompleted, access.CommittedMembership);

        SetDiskSpeed(1);

        Assert.That(wasEarly, Is.False);
        Assert.That(early, Is.Null);
        Assert.That(await _cluster.Finish(change), Is.TypeOf<ChangeOutcome.Changed>());
    }

    [Test]
    public async Task A_change_is_unknown_if_the_node_stops()
    {
        var change = AddLearner();

        _leader.Process!.Loop.EndWaits();

        Assert.That(await _cluster.Finish(change), Is.TypeOf<ChangeOutcome.Unknown>());
    }

    [Test]
    public async Task A_change_is_unknown_if_its_time_is_over()
    {
        var change = AddLearner();

        TimeOutCalls();

        Assert.That(await _cluster.Finish(change), Is.TypeOf<ChangeOutcome.Unknown>());
    }

    [Test]
    public async Task A_change_is_not_reported_as_done_if_the_next_leader_has_committed_another_one_at_its_index()
    {
        var (index, term) = (_leader.Raft.Status.LastIndex.Value + 1, _leader.Raft.Status.Term.Value);
        var change = AddLearner();

        _leader.Process!.Deliver(Say.Append(
            NumberOf(_followers[0]), NumberOf(_leader), term + 1, index - 1, term, commit: index,
            Make.Configuration(index, term + 1, Make.Cluster(3, learners: 1))));

        Assert.That(await _cluster.Finish(change), Is.TypeOf<ChangeOutcome.Unknown>());
    }

    [Test]
    public async Task A_transfer_has_failed_if_another_node_than_its_target_takes_over()
    {
        var (target, other) = (_followers[0], _followers[1]);
        _cluster.Network.Cut(_leader.Id, target.Id);
        var transfer = ExecutorCluster.Call(_leader, raft => raft.TransferLeadershipAsync(target.Id));
        _cluster.Run(10);

        _leader.Process!.Deliver(Say.Heartbeat(NumberOf(other), NumberOf(_leader), _leader.Raft.Status.Term.Value + 1));

        Assert.That(await _cluster.Finish(transfer), Is.EqualTo(new TransferOutcome.Failed(other.Id)));
    }

    [Test]
    public async Task A_transfer_has_failed_if_the_node_stops_or_its_time_is_over([Values] bool stops)
    {
        _cluster.Network.Cut(_leader.Id, _followers[0].Id);
        var transfer = ExecutorCluster.Call(_leader, raft => raft.TransferLeadershipAsync(_followers[0].Id));
        _cluster.Run(10);

        if (stops)
            _leader.Process!.Loop.EndWaits();
        else
            TimeOutCalls();

        Assert.That(await _cluster.Finish(transfer), Is.TypeOf<TransferOutcome.Failed>());
    }

    private static int NumberOf(SimulatedNode node) => (int)node.Id.Value;

    private void SetDiskSpeed(double speed) => Array.ForEach(_followers, node => node.DiskSpeed = speed);

    private Task<ChangeOutcome> AddLearner()
    {
        var change = ExecutorCluster.Call(_leader, static raft => raft.AddLearnerAsync(new(Make.Id(9), "node9:1")));
        _cluster.Run(50);
        Assert.That(_leader.Raft.Status.Membership.Find(Make.Id(9)), Is.Not.Null, "the change is in the log");
        return change;
    }

    /// <summary>The loop gets no turn, so it cannot end a call first by giving up the leadership.</summary>
    private void TimeOutCalls()
    {
        _leader.Clock.Leap(60_000);
        _leader.Context.Do(() => _leader.Clock.Timers.FireDue());
    }
}

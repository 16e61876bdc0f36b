using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Node.Cluster;

[CancelAfter(10_000)]
internal sealed class VersionRaiserTests
{
    private static readonly PeerOptions Options = new();

    private ManualTime _time = null!;
    private SchedulerState _state = null!;
    private InMemoryRaft _raft = null!;
    private KnownPeers _dialer = null!;
    private VersionRaiser _raiser = null!;

    [SetUp]
    public void SetUp()
    {
        (_time, _dialer, _state) = (new ManualTime(), new KnownPeers(), ApiHost.NewState(ClusterVersion.V02));
        _raft = new InMemoryRaft(1, 2, 3) { Propose = new InMemoryReplica(new AppliedLog(_state).Apply).ProposeAsync };
        _raiser = new VersionRaiser(_raft, _state, _dialer, Options, _time, Traces.None)
        {
            // A floor below the newest version shows both steps.
            Floor = ClusterVersion.V08,
        };
        _state.Observe(_raiser);
    }

    [Test]
    public async Task A_silent_member_holds_up_the_raise_above_the_floor(CancellationToken cancellationToken)
    {
        await ReachFloorAsync();
        Start(2, ClusterVersions.Newest);

        var outcome = await _raiser.RaiseAsync(cancellationToken);

        Assert.That((_state.Version, _raiser.AtFloor.IsCompleted), Is.EqualTo((_raiser.Floor, true)));
        Assert.That(outcome, Is.EqualTo(new MemberOutcome.Refused("node3:8899 does not respond (start or remove it)")));
    }

    [Test]
    public async Task A_new_cluster_gets_the_newest_version_in_one_step_from_a_majority(CancellationToken token)
    {
        Start(2, ClusterVersions.Newest);

        await _raiser.RaiseAsync(token);

        Assert.That((_state.Version, _raft.Proposals), Is.EqualTo((ClusterVersions.Newest, 1)));
    }

    [Test]
    public async Task Half_of_the_voters_are_too_few_for_the_floor(CancellationToken cancellationToken)
    {
        _raft.ChangeMembers(1, 2, 3, 4);
        Start(2, ClusterVersions.Newest);

        await _raiser.RaiseAsync(cancellationToken);

        Assert.That((_raft.Proposals, _raiser.AtFloor.IsCompleted), Is.EqualTo((0, false)));
    }

    [Test]
    public async Task One_old_member_keeps_a_new_majority_below_the_floor(CancellationToken cancellationToken)
    {
        Start(2, ClusterVersions.Newest);
        Start(3, ClusterVersion.V07);
        var running = _raiser.RunAsync(cancellationToken);
        await Eventually.HoldsAsync(() => Task.FromResult(_raiser.FloorObstacle is not null), () => "no obstacle");
        Assert.That((_raft.Proposals, _raiser.FloorObstacle), Is.EqualTo((0, "node3:8899 runs 0.7 (upgrade it)")));

        Start(3, ClusterVersions.Newest);
        await _time.FireUntilAsync(running, Options.MostBackoff);

        Assert.That((_raiser.AtFloor.IsCompleted, _raiser.FloorObstacle), Is.EqualTo((true, (string?)null)));
    }

    [Test]
    public async Task The_version_rises_when_the_last_member_knows_it(CancellationToken cancellationToken)
    {
        Start(2, ClusterVersions.Newest);
        Start(3, ClusterVersion.V08);
        var running = _raiser.RunAsync(cancellationToken);
        await _raiser.Settled;
        Assert.That(_state.Version, Is.EqualTo(ClusterVersion.V08));

        Start(3, ClusterVersions.Newest);
        await _time.FireUntilAsync(running, Options.MostBackoff);

        Assert.That(_state.Version, Is.EqualTo(ClusterVersions.Newest));
    }

    [Test]
    public async Task Members_that_are_old_or_down_are_named(CancellationToken cancellationToken)
    {
        await ReachFloorAsync();
        Start(2, ClusterVersion.V08);

        Assert.That(await _raiser.RaiseAsync(cancellationToken), Is.EqualTo(new MemberOutcome.Refused(
            "node2:8899 runs 0.8 (upgrade it); node3:8899 does not respond (start or remove it)")));
    }

    [Test]
    public async Task An_earlier_answer_of_a_member_does_not_count(CancellationToken cancellationToken)
    {
        await ReachFloorAsync();
        Start(2, ClusterVersions.Newest);
        await _raiser.RaiseAsync(cancellationToken);
        _dialer.Identities.Clear();
        Start(3, ClusterVersions.Newest);

        await _raiser.RaiseAsync(cancellationToken);

        Assert.That(_state.Version, Is.EqualTo(_raiser.Floor));
    }

    [Test]
    public async Task Another_node_cannot_answer_for_a_member(CancellationToken cancellationToken)
    {
        await ReachFloorAsync();
        Start(2, ClusterVersions.Newest);
        _dialer.Identities[InMemoryRaft.AddressOf(3)] = static () => Node(9, ClusterVersions.Newest);

        await _raiser.RaiseAsync(cancellationToken);

        Assert.That(_state.Version, Is.EqualTo(_raiser.Floor));
    }

    [Test]
    public async Task A_member_that_joins_during_the_round_is_asked_too(CancellationToken cancellationToken)
    {
        Start(2, ClusterVersions.Newest);
        Start(4, ClusterVersion.V02);
        _dialer.Identities[InMemoryRaft.AddressOf(3)] = () =>
        {
            _raft.ChangeMembers(1, 2, 3, 4);
            return Node(3, ClusterVersions.Newest);
        };

        Assert.That(
            await _raiser.RaiseAsync(cancellationToken),
            Is.EqualTo(new MemberOutcome.Refused("node4:8899 runs 0.2 (upgrade it)")));
    }

    [Test]
    public async Task A_node_that_is_behind_catches_up_before_it_refuses(CancellationToken cancellationToken)
    {
        _raft.ReadBarrier = async _ =>
            await _raft.Propose(TaskCommands.EncodeRaise(ClusterVersions.Newest)) is ProposeOutcome.Applied;

        Assert.That(await _raiser.RaiseAsync(cancellationToken), Is.EqualTo(new MemberOutcome.Done()));
    }

    private async Task ReachFloorAsync() => await _raft.Propose(TaskCommands.EncodeRaise(_raiser.Floor));

    private void Start(ulong id, ClusterVersion version) => _dialer.Identities[InMemoryRaft.AddressOf(id)] =
        () => Node(id, version);

    private static NodeDescription Node(ulong id, ClusterVersion version) =>
        new(new NodeId(id), InMemoryRaft.AddressOf(id), (uint)version, default);
}

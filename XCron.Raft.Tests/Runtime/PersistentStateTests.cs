using XCron.Raft.Runtime;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>A state machine that outlives its process, and says what it has applied.</summary>
internal sealed class PersistentStateTests
{
    private static readonly SimulationPlan Persistent =
        new() { Seed = 1, PersistentStates = 1, SnapshotLogBytes = 1 << 30 };

    private SingleNode _single = null!;
    private PersistentSumMachine _machine = null!;

    [SetUp]
    public void SetUp() => (_single, _machine) = (new(), new());

    [TearDown]
    public void TearDown() => _single.Dispose();

    [TestCase(new byte[] { 1, 2, 4 })]
    [TestCase(new byte[] { 1, 0, 2, 4 })]
    [TestCase(new byte[] { 1, 2, 4, 0 })]
    public async Task A_restart_restores_nothing_and_applies_nothing_twice(byte[] before)
    {
        await _single.RunAsync(_machine, before);

        await _single.RunAsync(_machine);
        await _single.RunAsync(_machine, 8);

        Assert.That((_machine.Sum, _machine.Restores), Is.EqualTo((15L, 0)));
    }

    [Test]
    public async Task A_state_that_is_behind_the_snapshot_is_rebuilt()
    {
        await _single.RunAsync(_machine, 1);
        await _single.RunAsync(new PersistentSumMachine(), 2, 0, 4);

        await _single.RunAsync(_machine);

        Assert.That((_machine.Sum, _machine.Restores), Is.EqualTo((7L, 1)));
    }

    [Test]
    public async Task Damage_is_found_in_a_snapshot_that_the_state_covers()
    {
        await _single.RunAsync(_machine, 1, 0, 2, 0, 4);
        _single.Damage("snapshot-*", ^(XCron.Raft.Storage.SnapshotFooter.Bytes + 1));

        await _single.RunAsync(_machine);

        Assert.That((_machine.Sum, _machine.Restores), Is.EqualTo((7L, 1)));
        Assert.That(_single.Events.Warnings, Does.Contain(nameof(RaftTrace.SnapshotDamaged)));
    }

    [Test]
    public async Task The_state_of_another_directory_fails_every_start_until_it_is_deleted()
    {
        await _single.RunAsync(_machine, 1);
        using var emptied = new SingleNode();

        for (var start = 0; start < 4; start++)
            Assert.That(() => emptied.RunAsync(_machine), Throws.InstanceOf<StateMismatchException>());
        await emptied.RunAsync(new PersistentSumMachine(), 1);
    }

    [Test]
    public async Task A_state_whose_index_is_not_that_of_a_command_fails_the_start()
    {
        await _single.RunAsync(_machine, 1, 2);
        _machine.Applied = new LogIndex(2);

        Assert.That(() => _single.RunAsync(_machine), Throws.InstanceOf<StateMismatchException>());
        Assert.That(_machine.Sum, Is.EqualTo(3));
    }

    [Test]
    public async Task An_index_that_does_not_follow_the_batches_stops_the_node()
    {
        _machine.StoresIndex = false;
        await using var node = await _single.StartAsync(_machine);

        var outcome = await node.ProposeAsync(new byte[1]);

        Assert.That(outcome, Is.InstanceOf<ProposeOutcome.Unknown>());
        Assert.That(() => node.Completion, Throws.InvalidOperationException);
    }

    [Test]
    public async Task An_index_that_a_restore_leaves_ahead_fails_the_start()
    {
        await _single.RunAsync(_machine, 1, 0, 2, 0, 4);
        _single.Damage("snapshot-*", ^1);
        _machine.StoresIndex = false;

        Assert.That(() => _single.RunAsync(_machine), Throws.InvalidOperationException);
    }

    [Test]
    public void A_committed_command_waits_for_the_disk_of_the_node()
    {
        var cluster = new ExecutorCluster(3, Persistent);
        var leader = cluster.Elect();
        var slow = cluster.Nodes.First(node => node != leader);
        slow.DiskSpeed = 0;

        cluster.Propose(leader);
        cluster.Run(500);

        var core = slow.Process!.Loop.Core;
        Assert.That(core.Log.Commit, Is.EqualTo(leader.Machine.Applied));
        Assert.That(slow.Machine.Commands, Is.Empty);
        Assert.That(core.IsApplyStalled, Is.False, "it is the disk that hangs");
        slow.DiskSpeed = 1;
        Assert.That(cluster.RunUntil(() => slow.Machine.Holds(1)));
    }

    [Test]
    public void No_snapshot_is_taken_while_the_state_is_ahead_of_the_commit_index()
    {
        var cluster = new ExecutorCluster(3, Persistent);
        var node = cluster.Elect();
        var outcome = cluster.Propose(node);
        Assert.That(cluster.RunUntil(() => outcome() is not null));
        node.Kill();
        node.Start();
        Assert.That(node.Machine.Applied, Is.GreaterThan(node.Process!.Loop.Core.Log.Commit));

        var taken = new TaskCompletionSource<LogIndex>();
        node.Process.Parts.Applier.TryRequestSnapshot(taken);
        Assert.That(cluster.RunUntil(() => taken.Task.IsCompleted));

        Assert.That(new ValueTask<LogIndex>(taken.Task).Result, Is.GreaterThanOrEqualTo(node.Machine.Applied));
        Assert.That(node.Machine.Commands, Is.EqualTo([1]));
    }
}

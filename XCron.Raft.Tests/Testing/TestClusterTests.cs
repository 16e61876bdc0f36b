using XCron.Raft.Testing;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Testing;

/// <summary>The nodes of a test cluster are real, so this also tests <see cref="ClusterNode"/> as a whole.</summary>
[CancelAfter(60_000)]
[Parallelizable(ParallelScope.All)]
internal sealed class TestClusterTests
{
    [Test]
    public async Task All_nodes_apply_what_one_proposes([Values(1, 2, 3, 5)] int count, CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(count, static _ => new SumMachine());

        await AddAsync(cluster.Nodes[^1], 7);

        Assert.That(await SumsAsync(cluster, cancellation), Is.EqualTo(Enumerable.Repeat(7, count)));
        Assert.That(cluster.Nodes.Select(static node => node.Node.WhyNotReady), Has.All.Null);
    }

    [Test]
    public async Task A_killed_leader_is_replaced_and_catches_up_after_its_restart(CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var leader = await cluster.LeaderAsync();
        await AddAsync(leader, 1);
        var (id, state) = (leader.Node.Id, leader.State);

        await leader.KillAsync();
        var refused = await leader.Node.ProposeAsync(new byte[] { 100 });
        var next = await cluster.LeaderAsync();
        await AddAsync(next, 2);
        await leader.RestartAsync();

        Assert.That(refused, Is.EqualTo(new ProposeOutcome.Rejected(RejectReason.Stopping)));
        Assert.That(await SumsAsync(cluster, cancellation), Has.All.EqualTo(3));
        Assert.That((leader.Node.Id, ReferenceEquals(leader.State, state)), Is.EqualTo((id, false)));
    }

    [Test]
    public async Task A_node_that_is_cut_off_misses_commands_until_the_partition_ends(CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var leader = await cluster.LeaderAsync();

        cluster.Partition(leader);
        await AddAsync(await cluster.LeaderAsync(), 2);
        var behind = leader.State.Sum;
        cluster.Heal();

        Assert.That(behind, Is.Zero);
        Assert.That(await SumsAsync(cluster, cancellation), Has.All.EqualTo(2));
    }

    [Test]
    public async Task A_node_with_an_empty_disk_gets_a_snapshot_and_the_vote_of_its_former_self(
        CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var leader = await cluster.LeaderAsync();
        var lost = cluster.Nodes.First(node => node != leader);
        var former = lost.Node.Id;
        for (var i = 0; i < 100; i++)
            await AddAsync(leader, 1, bytes: 4096);

        await lost.RestartAsync(withEmptyDisk: true);
        var members = await leader.Node.Node!.WatchMembershipAsync(cancellation)
            .FirstAsync(now => now.Outgoing.IsEmpty && now.IsVoter(lost.Node.Id), cancellation);

        Assert.That((members.Voters.Length, members.Find(former)), Is.EqualTo((3, (Member?)null)));
        Assert.That(await SumsAsync(cluster, cancellation), Has.All.EqualTo(100));
        Assert.That(lost.State.Restores, Is.Positive);
    }

    [Test]
    public async Task Members_are_changed_by_their_address_on_any_node(CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var leader = await cluster.LeaderAsync();
        var others = cluster.Nodes.Where(node => node != leader).ToArray();

        var moved = await others[0].Node.TransferLeadershipAsync(others[1].Address, cancellation);
        var removed = await others[0].Node.RemoveAsync(leader.Address, cancellation);
        var unknown = await others[0].Node.RemoveAsync("elsewhere:1", cancellation);

        Assert.That(new[] { moved, removed }, Has.All.TypeOf<MemberOutcome.Done>());
        Assert.That((unknown as MemberOutcome.Refused)?.Why, Does.StartWith("elsewhere:1 is not a member"));
        Assert.That(await cluster.LeaderAsync(), Is.SameAs(others[1]));
        Assert.That(others[1].Node.Node!.Status.Membership.Find(leader.Node.Id), Is.Null);
    }

    /// <summary>Each node keeps its state machine, as if that were a database.</summary>
    [Test]
    public async Task A_state_that_outlives_its_process_gets_no_command_twice(
        [Values] bool saysWhatItApplied, CancellationToken cancellation)
    {
        var states = Enumerable.Range(0, 3)
            .Select(_ => saysWhatItApplied ? new PersistentSumMachine() : new SumMachine()).ToArray();
        await using var cluster = await TestCluster.StartAsync(3, index => states[index]);
        await AddAsync(cluster.Nodes[0], 100);
        await SumsAsync(cluster, cancellation);

        await cluster.Nodes[2].RestartAsync();

        Assert.That(await SumsAsync(cluster, cancellation), Has.All.EqualTo(100));
    }

    [Test]
    public async Task An_exception_of_a_state_machine_fails_the_test(CancellationToken cancellation)
    {
        var cluster = await TestCluster.StartAsync(1, static _ => new SumMachine());

        await cluster.Nodes[0].Node.ProposeAsync(ReadOnlyMemory<byte>.Empty);
        await cluster.Nodes[0].Node.Completion.WaitAsync(cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.That(cluster.Nodes[0].Node.WhyNotReady, Is.EqualTo("the node has stopped"));
        Assert.That(async () => await cluster.DisposeAsync(), Throws.TypeOf<IndexOutOfRangeException>());
    }

    private static async Task AddAsync(TestNode<SumMachine> node, byte amount, int bytes = 1) => Assert.That(
        await node.Node.ProposeAsync(Enumerable.Repeat(amount, bytes).ToArray()), Is.TypeOf<ProposeOutcome.Applied>());

    private static Task<long[]> SumsAsync(TestCluster<SumMachine> cluster, CancellationToken cancellation) =>
        Task.WhenAll(cluster.Nodes.Select(async node =>
        {
            // Each attempt waits for up to the request timeout.
            while (!await node.Node.ReadBarrierAsync(cancellation))
                Assert.That(node.Node.Completion.IsCompleted, Is.False);
            return node.State.Sum;
        }));
}

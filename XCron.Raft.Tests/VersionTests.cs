using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using XCron.Raft.Runtime;
using XCron.Raft.Testing;
using XCron.Raft.Tests.EndToEnd;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests;

/// <summary>Rolling deployments of an <see cref="IVersionedStateMachine"/>.</summary>
[CancelAfter(60_000)]
[Parallelizable(ParallelScope.All)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class VersionTests
{
    // The newest version of the program that each node gets at its next start. 0 is a program without the interface.
    private readonly uint[] _programs = [0, 0, 0];

    [Test]
    public async Task The_version_rises_with_the_last_node_of_a_rolling_deployment(
        [Values(0u, 1u)] uint old, CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(old, old, old);
        var versions = new List<uint>();

        for (var index = 0; index < 3; index++)
        {
            await DeployAsync(cluster, index, 2);
            var leader = await cluster.LeaderAsync();
            versions.Add(leader.State.Version);
            await AddAsync(leader);
        }

        Assert.That(versions, Is.EqualTo([old, old, 2u]));
        foreach (var node in cluster.Nodes)
            Assert.That(await SumAsync(node, cancellation), Is.EqualTo(1 + 1 + 10));
    }

    [Test]
    public async Task The_leader_raises_the_version_by_itself(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 1);

        await DeployAsync(cluster, 2, 2);

        await cluster.Nodes[2].State.Newest.Task.WaitAsync(cancellation);
        Assert.That(cluster.Nodes[2].State.Version, Is.EqualTo(2));
    }

    [Test]
    [Category("EndToEnd")]
    [Category("Slow")]
    public async Task Applications_with_AddRaft_raise_the_version(CancellationToken cancellation)
    {
        using var folder = new TemporaryDirectory();
        string[] peers = [FreePorts.NextAddress(), FreePorts.NextAddress()];
        NewProgram[] states = [new(1), new(2)];
        using var first = await StartHostAsync(0);
        using var second = await StartHostAsync(1);

        await states[0].Newest.Task.WaitAsync(cancellation);

        Assert.That(states[0].Version, Is.EqualTo(1));
        await Task.WhenAll(first.StopAsync(cancellation), second.StopAsync(cancellation));

        async Task<IHost> StartHostAsync(int index)
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Services.AddSingleton(states[index]).AddRaft<NewProgram>(new ClusterOptions
            {
                Directory = Path.Combine(folder.Path, $"{index}"),
                Address = peers[index],
                Peers = peers,
                Raft = new() { SegmentBytes = 64 << 10 },
            });
            var host = builder.Build();
            await host.StartAsync(cancellation);
            return host;
        }
    }

    [Test]
    public async Task The_version_is_the_newest_that_all_members_know()
    {
        await using var cluster = await StartAsync(7, 3, 5);

        Assert.That((await cluster.LeaderAsync()).State.Version, Is.EqualTo(3));
    }

    [Test]
    public async Task A_member_that_is_down_or_went_back_prevents_the_raise(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 1);
        var leader = await cluster.LeaderAsync();
        var raft = leader.Node.Node!;

        await cluster.Nodes[1].KillAsync();
        await DeployAsync(cluster, 2, 2);
        var whileDown = await leader.Node.Versions!.RaiseAsync(raft, cancellation);
        await DeployAsync(cluster, 1, 1);
        var afterwards = await leader.Node.Versions.RaiseAsync(raft, cancellation);

        Assert.That(whileDown, Is.EqualTo("node1.invalid:1 does not respond (start or remove it)"));
        Assert.That(afterwards, Is.EqualTo("node1.invalid:1 knows only version 1 (upgrade it)"));
        Assert.That(leader.State.Version, Is.EqualTo(1));
    }

    [Test]
    public async Task A_node_that_was_admitted_and_is_no_member_yet_prevents_the_raise(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 1);
        var leader = await cluster.LeaderAsync();
        var rules = leader.Node.Versions!;

        var admitted = await rules.AdmitAsync(Joining(1), cancellation);
        await DeployAsync(cluster, 2, 2);
        var why = await rules.RaiseAsync(leader.Node.Node!, cancellation);

        Assert.That(admitted, Is.TypeOf<MemberOutcome.Done>());
        Assert.That((why, leader.State.Version), Is.EqualTo(("new:1 knows only version 1 (upgrade it)", 1u)));
    }

    [Test]
    public async Task A_raise_that_is_proposed_and_not_applied_keeps_older_nodes_out(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 2);
        var leader = await cluster.LeaderAsync();

        leader.State.Version = 0; // as it was a moment ago
        var outcome = await leader.Node.Versions!.AdmitAsync(Joining(1), cancellation);
        leader.State.Version = 2;

        Assert.That(outcome, Is.TypeOf<MemberOutcome.Refused>());
    }

    [Test]
    public async Task A_test_cluster_finds_a_new_command_that_did_not_wait_for_the_version(
        CancellationToken cancellation)
    {
        var cluster = await StartAsync(2, 2, 1);

        await cluster.Nodes[0].Node.ProposeAsync(new byte[] { 2 });
        await SumAsync(cluster.Nodes[2], cancellation);

        Assert.That(
            async () => await cluster.DisposeAsync(),
            Throws.InvalidOperationException.With.Message.StartsWith("The replicas differ: node2.invalid:1"));
    }

    [Test]
    public async Task After_the_raise_the_leader_adds_no_older_node(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 2);
        var (leader, node) = (await cluster.LeaderAsync(), cluster.Nodes[2]);

        _programs[2] = 1;
        await node.RestartAsync(withEmptyDisk: true);
        var outcome = await leader.Node.AddAsync(node.Address, cancellation);

        Assert.That(outcome, Is.EqualTo(new MemberOutcome.Refused(
            "node2.invalid:1 knows version 1, but the cluster uses version 2; upgrade the node first")));
        Assert.That(await leader.Node.Versions!.AdmitAsync(Joining(2), cancellation), Is.TypeOf<MemberOutcome.Done>());
    }

    [Test]
    public async Task A_node_that_goes_back_after_the_raise_stops_and_continues_after_its_upgrade(
        [Values(0u, 1u)] uint old, [Values] bool hasSnapshot, CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 2);
        var node = cluster.Nodes[2];
        await AddAsync(await cluster.LeaderAsync());
        await SumAsync(node, cancellation);
        if (hasSnapshot)
            await node.Node.Node!.SnapshotAsync(cancellation);

        Assert.That(
            async () =>
            {
                await DeployAsync(cluster, 2, old);
                await node.Node.Completion.WaitAsync(cancellation)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await node.KillAsync();
            },
            Throws.TypeOf<NotSupportedException>().With.Message.Contains($"only versions up to {old}"));
        Assert.That(node.State.Sum, Is.Zero, "it got no data of the new version");

        await DeployAsync(cluster, 2, 2);
        Assert.That((await SumAsync(node, cancellation), node.State.Version), Is.EqualTo((10, 2u)));
    }

    [Test]
    public async Task A_persistent_state_keeps_its_version_and_an_older_program_does_not_start()
    {
        using var single = new SingleNode();
        var state = new PersistentProgram { NewestVersion = 2 };
        await using (var node = await single.StartAsync(state))
            await node.ProposeVersionAsync(2, node.Leadership.Term);

        await single.RunAsync(state, 1);
        state.NewestVersion = 1;

        Assert.That((state.Version, state.Sum), Is.EqualTo((2u, 1)));
        Assert.That(() => single.StartAsync(state), Throws.TypeOf<NotSupportedException>());
    }

    [Test]
    public async Task The_rules_of_the_application_still_decide(CancellationToken cancellation)
    {
        using var folder = new TemporaryDirectory();
        await using var node = ClusterNode.Open(
            new() { Directory = folder.Path, Address = "127.0.0.1:1", Raft = new() { SegmentBytes = 64 << 10 } });

        await node.StartAsync(new NewProgram(2), new ClosedRules(), cancellation);

        Assert.That(await node.Versions!.AdmitAsync(Joining(2), cancellation), Is.TypeOf<MemberOutcome.Refused>());
        Assert.That((node.Versions.MayVote(new NodeId(9)), node.Versions.Details.Length), Is.EqualTo((false, 1)));
    }

    [Test]
    public async Task An_application_cannot_propose_a_raise()
    {
        await using var cluster = await TestCluster.StartAsync(1, static _ => new SumMachine());

        Assert.That(
            async () => await cluster.Nodes[0].Node.ProposeAsync(VersionMarker.Encode(1)), Throws.ArgumentException);
    }

    [Test]
    public async Task A_new_node_at_the_address_of_a_member_does_not_answer_for_it(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 1);
        var (leader, old) = (await cluster.LeaderAsync(), cluster.Nodes[2].Node.Id);
        _programs[2] = 2;
        await cluster.Nodes[2].RestartAsync(withEmptyDisk: true);

        await leader.Node.Versions!.RaiseAsync(leader.Node.Node!, cancellation);

        // On a busy machine, the new node may already have replaced the member. Then the raise is right.
        Assert.That(leader.State.Version == 1 || leader.Node.Node!.Status.Membership.Find(old) is null);
    }

    // The next leader may already have raised the version.
    [Test]
    public async Task A_leader_that_is_cut_off_admits_no_older_node(CancellationToken cancellation)
    {
        await using var cluster = await StartAsync(2, 2, 1);
        var leader = await cluster.LeaderAsync();

        cluster.Partition(leader);
        var outcome = await leader.Node.Versions!.AdmitAsync(Joining(1), cancellation);

        Assert.That(outcome, Is.TypeOf<MemberOutcome.NoLeader>());
    }

    private static NodeDescription Joining(uint version) => new(new NodeId(9), "new:1", version, default);

    /// <summary>Uses the new command as soon as the version allows it.</summary>
    private static async Task AddAsync(TestNode<OldProgram> node) => Assert.That(
        await node.Node.ProposeAsync(new[] { (byte)(node.State.Version >= 2 ? 2 : 1) }),
        Is.TypeOf<ProposeOutcome.Applied>());

    private static async Task<long> SumAsync(TestNode<OldProgram> node, CancellationToken cancellation)
    {
        while (!await node.Node.ReadBarrierAsync(cancellation))
            Assert.That(node.Node.Completion.IsCompleted, Is.False);
        return node.State.Sum;
    }

    private Task<TestCluster<OldProgram>> StartAsync(params uint[] programs)
    {
        programs.CopyTo(_programs, 0);
        return TestCluster.StartAsync(3, i => _programs[i] == 0 ? new OldProgram() : new NewProgram(_programs[i]));
    }

    private Task DeployAsync(TestCluster<OldProgram> cluster, int index, uint program)
    {
        _programs[index] = program;
        return cluster.Nodes[index].RestartAsync();
    }

    /// <summary>Adds 1 for every command. It can read all snapshots, so only the library can stop it.</summary>
    private class OldProgram : IStateMachine
    {
        public long Sum { get; private set; }

        public uint Version { get; set; }

        public TaskCompletionSource Newest { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
        {
            for (var i = 0; i < batch.Length; i++)
                results[i] = new ApplyResult(Sum += AmountOf(batch[i].Payload.Span[0]));
        }

        public ISnapshotView Capture() => new BytesView(JsonSerializer.SerializeToUtf8Bytes(new[] { Sum, Version }));

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
        {
            var numbers = await JsonSerializer.DeserializeAsync<long[]>(snapshot, cancellationToken: cancellationToken);
            (Sum, Version) = (numbers![0], (uint)numbers[1]);
        }

        protected virtual int AmountOf(byte command) => 1;
    }

    /// <summary>From version 2, the command 2 adds 10.</summary>
    private sealed class NewProgram(uint newest) : OldProgram, IVersionedStateMachine
    {
        public uint NewestVersion => newest;

        public void ApplyVersion(uint version, LogIndex index)
        {
            Version = version;
            if (version == newest)
                Newest.TrySetResult();
        }

        protected override int AmountOf(byte command) => command == 2 && newest >= 2 ? 10 : 1;
    }

    private sealed class PersistentProgram : SumMachine, IPersistentStateMachine, IVersionedStateMachine
    {
        public uint NewestVersion { get; set; }

        public uint Version { get; private set; }

        public void ApplyVersion(uint version, LogIndex index) => (Version, Applied) = (version, index);
    }

    private sealed class ClosedRules : ClusterRules
    {
        public override ReadOnlyMemory<byte> Details => new byte[1];

        public override bool MayVote(NodeId learner) => false;

        public override Task<MemberOutcome> AdmitAsync(NodeDescription node, CancellationToken cancellationToken) =>
            Task.FromResult<MemberOutcome>(new MemberOutcome.Refused("closed"));
    }
}

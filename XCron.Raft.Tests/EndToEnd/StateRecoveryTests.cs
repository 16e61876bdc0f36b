using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>The guide's procedures for diverged states and for backups, with states in a database.</summary>
[Category("Slow")]
[Category("EndToEnd")]
[CancelAfter(120_000)]
[NonParallelizable]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class StateRecoveryTests : HostingFixture
{
    private readonly Database[] _states = [new(), new(), new()];

    [Test]
    public async Task A_diverged_node_stays_out_until_it_joins_as_a_new_one(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);
        await NodeOf(hosts[0]).ProposeAsync(new byte[] { 5 });
        await AssertSumsAsync(hosts, 5, cancellation);
        _states[2].ChangeBy(1);
        await AssertStopsAsync(hosts[2], "digests of their states differ", cancellation);

        var again = await StartAsync(2);

        Assert.That(await NodeOf(again).ReadBarrierAsync(cancellation), Is.False);
        await AssertStopsAsync(again, "An earlier process found", cancellation);
        Leave(2);
        await AssertSumsAsync([await StartAsync(2)], 5, cancellation);
    }

    [Test]
    public async Task If_all_nodes_differ_the_chosen_state_becomes_that_of_all(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);
        await NodeOf(hosts[0]).ProposeAsync(new byte[] { 5 });
        await AssertSumsAsync(hosts, 5, cancellation);
        (_states[1].Surcharge, _states[2].Surcharge) = (10, 20);
        await NodeOf(hosts[0]).ProposeAsync(new byte[] { 1 });
        await Task.WhenAll(hosts.Select(host => host.WaitForShutdownAsync(cancellation)));
        _states[1].Surcharge = 0;

        using (var recovery = RaftRecovery.Open(DirectoryOf(1)))
            Assert.That(recovery.ForceNewCluster(Addresses[1], cutDamage: false), Is.TypeOf<RecoveryOutcome.Done>());
        await using (var kept = ClusterNode.Open(new() { Directory = DirectoryOf(1), Address = Addresses[1] }))
        {
            await kept.StartAsync(_states[1], cancellationToken: cancellation);
            Assert.That(await kept.ReadBarrierAsync(cancellation));
            await kept.Node!.SnapshotAsync(cancellation);
        }

        Leave(0);
        Leave(2);
        await AssertSumsAsync(await StartAllAsync(cancellation), 16, cancellation);
    }

    [Test]
    public async Task A_followers_backup_becomes_a_new_cluster_of_three(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);
        await NodeOf(hosts[0]).ProposeAsync(new byte[] { 5 });
        using var backup = new MemoryStream();
        await hosts.Select(static host => NodeOf(host).Node!).First(static node => node.Leadership.Leader != node.Id)
            .BackUpAsync(backup, cancellation);
        await NodeOf(hosts[0]).ProposeAsync(new byte[] { 100 });
        foreach (var (index, host) in hosts.Index())
        {
            await host.StopAsync(cancellation);
            Directory.Delete(DirectoryOf(index), recursive: true);
            _states[index] = new();
        }

        backup.Position = 0;
        RaftDirectory.Restore(DirectoryOf(2), backup, Addresses[2]);
        hosts = await StartAllAsync(cancellation);

        await NodeOf(hosts[1]).ProposeAsync(new byte[] { 2 });
        await AssertSumsAsync(hosts, 7, cancellation);
    }

    private static async Task AssertSumsAsync(IHost[] hosts, long sum, CancellationToken cancellation)
    {
        foreach (var host in hosts)
        {
            await UntilAsync(host, null, cancellation);
            Assert.That(host.Services.GetRequiredService<SumMachine>().Sum, Is.EqualTo(sum));
        }
    }

    private void Leave(int index)
    {
        using var recovery = RaftRecovery.Open(DirectoryOf(index));
        Assert.That(recovery.Report.WhyOut, Does.Contain("this node has"));
        Assert.That(recovery.Leave(), Is.TypeOf<RecoveryOutcome.Done>());
        _states[index] = new();
    }

    private async Task<IHost[]> StartAllAsync(CancellationToken cancellation)
    {
        IHost[] all = [await StartAsync(0), await StartAsync(1), await StartAsync(2)];
        foreach (var host in all)
            await UntilAsync(host, null, cancellation);
        await NodeOf(all[0]).Node!.WatchMembershipAsync(cancellation)
            .FirstAsync(static now => now.Voters.Length == 3, cancellation);
        return all;
    }

    private Task<IHost> StartAsync(int index) => StartAsync(
        index,
        static options => options with
        {
            Raft = new() { SegmentBytes = 64 << 10, DigestInterval = TimeSpan.FromMilliseconds(500) },
        },
        services => services.AddSingleton<SumMachine>(_states[index]));

    private sealed class Database : SumMachine, IPersistentStateMachine, IDigestStateMachine
    {
        /// <summary>A setting that Apply must not read, but does.</summary>
        public byte Surcharge { get; set; }

        public void ChangeBy(byte amount) => Apply([new(Applied, new(1), new[] { amount })], default);

        public ulong ComputeDigest() => (ulong)Sum;

        void IStateMachine.Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
        {
            Apply(batch, results);
            ChangeBy(Surcharge);
        }
    }
}

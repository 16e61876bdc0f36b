using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>An application that calls only AddRaft, and has no guard of its own, in a cluster that is sick.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[NonParallelizable]
[CancelAfter(90_000)]
internal sealed class UnfitNodeTests : HostingFixture
{
    private static readonly byte[] One = [1];

    private readonly ConcurrentQueue<(int Node, long Term, CancellationToken Ended)> _led = new();

    [Test]
    public async Task A_first_node_that_has_lost_its_disk_confirms_nothing(
        [Values("", "s3cret")] string secret, CancellationToken cancellation)
    {
        var first = await StartNodeAsync(0, Own);
        IHost[] others = [await StartNodeAsync(1, Joining), await StartNodeAsync(2, Joining)];
        await UntilVotersAsync(first, 3, cancellation);
        await WriteAsync(first, cancellation);
        await first.StopAsync(cancellation);
        Directory.Delete(DirectoryOf(0), recursive: true);
        await WriteAsync(others[0], cancellation);

        // By then, the others call as rarely as they ever do.
        await Task.Delay(TimeSpan.FromSeconds(2), TimeProvider.System, cancellation);
        _led.Clear();
        var wiped = await StartNodeAsync(0, Own);

        await AssertUnfitAsync(wiped, RejectReason.SecondCluster);
        await UntilAsync(wiped, "second cluster", cancellation);
        Assert.That(_led.Select(static each => each.Node), Has.None.Zero);

        ClusterOptions Own(ClusterOptions options) => options with { Peers = [Addresses[0]], SharedSecret = secret };

        ClusterOptions Joining(ClusterOptions options) => Own(options) with { Peers = [], Join = [Addresses[0]] };
    }

    [Test]
    public async Task A_member_whose_directory_is_deleted_stops(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);

        Directory.Delete(DirectoryOf(1), recursive: true);

        await AssertStopsAsync(hosts[1], "was deleted or moved", cancellation);
        await WriteAsync(hosts[0], cancellation);
    }

    [Test]
    public async Task A_single_node_whose_directory_is_moved_stays_up_and_does_nothing(CancellationToken cancellation)
    {
        var host = await StartNodeAsync(0, static options => options with { Peers = [] });
        await WriteAsync(host, cancellation);
        await UntilTrueAsync(() => !_led.IsEmpty, cancellation);

        Directory.Move(DirectoryOf(0), DirectoryOf(1));

        await UntilAsync(host, "was deleted or moved", cancellation);
        await AssertUnfitAsync(host, RejectReason.DirectoryGone);
        await UntilTrueAsync(() => _led.Single().Ended.IsCancellationRequested, cancellation);
        Assert.That(NodeOf(host).Completion.IsCompleted, Is.False);
    }

    [Test]
    public async Task A_backup_that_is_restored_on_all_nodes_makes_none_of_them_serve(CancellationToken cancellation)
    {
        var backup = await BackUpAndDestroyAsync(cancellation);
        for (var i = 0; i < 3; i++)
            RaftDirectory.Restore(DirectoryOf(i), new MemoryStream(backup), Addresses[i]);

        IHost[] hosts = [await StartNodeAsync(0), await StartNodeAsync(1), await StartNodeAsync(2)];

        foreach (var host in hosts)
        {
            await UntilAsync(host, "belong to different clusters", cancellation);
            await AssertUnfitAsync(host, RejectReason.Undecided);
        }

        Assert.That(_led, Is.Empty);
    }

    [Test]
    public async Task No_cluster_forms_until_a_failed_restore_is_repeated(CancellationToken cancellation)
    {
        var backup = await BackUpAndDestroyAsync(cancellation);
        Assert.Throws<LogDamagedException>(
            () => RaftDirectory.Restore(DirectoryOf(0), new MemoryStream(backup[..^3]), Addresses[0]));
        IHost[] hosts = [await StartNodeAsync(0), await StartNodeAsync(1), await StartNodeAsync(2)];

        await UntilAsync(hosts[0], "restore again", cancellation);
        await AssertUnfitAsync(hosts[0], RejectReason.RestoreUnfinished);
        Assert.That(await NodeOf(hosts[1]).ProposeAsync(One), Is.TypeOf<ProposeOutcome.Rejected>());

        await hosts[0].StopAsync(cancellation);
        RaftDirectory.Restore(DirectoryOf(0), new MemoryStream(backup), Addresses[0]);
        await StartNodeAsync(0);
        await UntilAsync(hosts[2], null, cancellation);
        Assert.That(hosts[2].Services.GetRequiredService<SumMachine>().Sum, Is.EqualTo(1));
    }

    [Test]
    public async Task Each_restore_leads_in_a_higher_term_than_any_leader_before_it(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);
        using var backup = new MemoryStream();
        await NodeOf(hosts[0]).Node!.BackUpAsync(backup, cancellation);
        for (var i = 0; i < 6; i++)
            await NodeOf(hosts[0]).TransferLeadershipAsync(Addresses[i % 3], cancellation);

        for (var restores = 0; restores < 2; restores++)
        {
            var highest = hosts.Max(static host => NodeOf(host).Node!.Status.Term.Value);
            await DestroyAsync(hosts, cancellation);
            RaftDirectory.Restore(DirectoryOf(0), new MemoryStream(backup.ToArray()), Addresses[0]);
            hosts = await StartAllAsync(cancellation);
            await UntilTrueAsync(() => !_led.IsEmpty, cancellation);

            Assert.That(_led.Select(static each => each.Term), Is.All.GreaterThan(highest));
        }
    }

    [Test]
    public async Task A_wiped_node_whose_peers_are_gone_finds_the_cluster_that_lists_it(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);
        await hosts[0].StopAsync(cancellation);
        Directory.Delete(DirectoryOf(0), recursive: true);

        var wiped = await StartNodeAsync(
            0, options => options with { Peers = [Addresses[0], FreePorts.NextAddress(), FreePorts.NextAddress()] });

        await UntilAsync(wiped, null, cancellation);
        Assert.That(wiped.Services.GetRequiredService<SumMachine>().Sum, Is.EqualTo(1));
    }

    [Test]
    public async Task An_address_without_a_port_is_refused([Values("nonsense", "[::1]", "")] string address)
    {
        var host = await StartNodeAsync(0);

        var outcome = await NodeOf(host).AddAsync(address);

        Assert.That((outcome as MemberOutcome.Refused)?.Why, Does.Contain("must be host:port"));
    }

    [Test]
    public async Task The_log_names_the_command_for_which_Apply_throws(CancellationToken cancellation)
    {
        var host = await StartNodeAsync(0, static options => options with { Peers = [] });
        var before = await WriteAsync(host, cancellation);

        // The state machine reads the first byte.
        await NodeOf(host).ProposeAsync(Array.Empty<byte>());

        await AssertStopsAsync(host, $"from index {before.Index.Next} (term {before.Term.Value})", cancellation);
    }

    private static async Task AssertUnfitAsync(IHost host, RejectReason reason)
    {
        var node = NodeOf(host);
        Assert.That(await node.ProposeAsync(One), Is.EqualTo(new ProposeOutcome.Rejected(reason)));
        Assert.That(await node.ReadBarrierAsync(), Is.False);
        Assert.That((node.Unfit?.Reason, node.Unfit?.Why), Is.EqualTo((reason, node.WhyNotReady)));
        if (node.Node is { } raft)
            Assert.That(await raft.ProposeAsync(One), Is.EqualTo(new ProposeOutcome.Rejected(reason)));
    }

    private static async Task<ProposeOutcome.Applied> WriteAsync(IHost host, CancellationToken cancellation)
    {
        await UntilAsync(host, null, cancellation);
        return (ProposeOutcome.Applied)await NodeOf(host).ProposeAsync(One);
    }

    private static Task UntilVotersAsync(IHost host, int voters, CancellationToken cancellation) => UntilTrueAsync(
        () => NodeOf(host).Node?.Status.Membership is { Outgoing.IsEmpty: true } members
            && members.Voters.Length == voters,
        cancellation);

    private static async Task UntilTrueAsync(Func<bool> isDone, CancellationToken cancellation)
    {
        while (!isDone())
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, cancellation);
    }

    private Task<IHost> StartNodeAsync(int index, Func<ClusterOptions, ClusterOptions>? change = null) => StartAsync(
        index,
        options => (change?.Invoke(options) ?? options) with
        {
            Raft = new() { SegmentBytes = 64 << 10, RequestTimeout = TimeSpan.FromSeconds(6) },
        },
        services => services.AddHostedService(made => new Recorder(
            made.GetRequiredService<ClusterNode>(), (term, ended) => _led.Enqueue((index, term, ended)))));

    /// <summary>Starts three nodes, and adds 1 to their sum.</summary>
    private async Task<IHost[]> StartAllAsync(CancellationToken cancellation)
    {
        IHost[] hosts = [await StartNodeAsync(0), await StartNodeAsync(1), await StartNodeAsync(2)];
        foreach (var host in hosts)
            await UntilVotersAsync(host, 3, cancellation);
        await WriteAsync(hosts[0], cancellation);
        return hosts;
    }

    private async Task<byte[]> BackUpAndDestroyAsync(CancellationToken cancellation)
    {
        var hosts = await StartAllAsync(cancellation);
        using var backup = new MemoryStream();
        await NodeOf(hosts[0]).Node!.BackUpAsync(backup, cancellation);
        await DestroyAsync(hosts, cancellation);
        return backup.ToArray();
    }

    private async Task DestroyAsync(IHost[] hosts, CancellationToken cancellation)
    {
        for (var i = 0; i < hosts.Length; i++)
        {
            await NodeOf(hosts[i]).DisposeAsync();
            await hosts[i].StopAsync(cancellation);
            Directory.Delete(DirectoryOf(i), recursive: true);
        }

        _led.Clear();
    }

    private sealed class Recorder(ClusterNode node, Action<long, CancellationToken> leads) : LeaderService(node)
    {
        protected override Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken)
        {
            leads(term.Term.Value, cancellationToken);
            return Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
        }
    }
}

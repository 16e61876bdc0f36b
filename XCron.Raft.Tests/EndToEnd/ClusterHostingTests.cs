using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Applications with AddRaft, on real disks and ports.</summary>
[CancelAfter(60_000)]
[NonParallelizable]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ClusterHostingTests : HostingFixture
{
    [Test]
    public async Task Nodes_wait_for_each_other_and_a_stopping_one_serves_until_its_services_have_stopped(
        CancellationToken cancellation)
    {
        var first = await StartAsync(0);
        await UntilAsync(first, "waiting for the other nodes in Peers", cancellation);
        IHost[] all = [first, await StartAsync(1), await StartAsync(2)];
        foreach (var host in all)
            await UntilAsync(host, null, cancellation);
        var leader = all.First(static host => NodeOf(host).Node!.Leadership.Role == RaftRole.Leader);
        var follower = all.First(host => host != leader);
        leader.Services.GetRequiredService<LastWords>().IsOn = true;

        await leader.StopAsync(cancellation);

        Assert.That(await NodeOf(follower).ReadBarrierAsync(cancellation), Is.True);
        Assert.That(follower.Services.GetRequiredService<SumMachine>().Sum, Is.EqualTo(9));
        Assert.That(Environment.ExitCode, Is.Zero);
    }

    [Test]
    [Category("Slow")]
    [Category("EndToEnd")]
    public async Task A_node_joins_moves_and_is_repaired_and_its_copy_does_not_run(CancellationToken cancellation)
    {
        var founder = await StartAsync(0, static options => options with { Peers = [] });
        await UntilAsync(founder, null, cancellation);
        Assert.That(await NodeOf(founder).ProposeAsync(new byte[] { 5 }), Is.InstanceOf<ProposeOutcome.Applied>());
        await StartAsync(1, Joining);
        var third = await StartAsync(2, Joining);
        await UntilVoterAsync(Addresses[1]);
        await UntilVoterAsync(Addresses[2]);
        await third.StopAsync(cancellation);
        var copy = Directory.CreateDirectory(Path.Combine(Folder.Path, "copy")).FullName;
        foreach (var file in Directory.GetFiles(DirectoryOf(2)))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));

        Addresses[2] = FreePorts.NextAddress();
        third = await StartAsync(2, Joining);
        await UntilVoterAsync(Addresses[2]);
        var elsewhere = FreePorts.NextAddress();
        await AssertStopsAsync(
            await StartAsync(2, options => Joining(options) with { Directory = copy, Address = elsewhere }),
            "is a copy of its directory", cancellation);

        await third.StopAsync(cancellation);
        await File.WriteAllTextAsync(Path.Combine(DirectoryOf(2), "identity"), "garbage", cancellation);
        await AssertStopsAsync(await StartAsync(2, Joining), "it joins as a new node", cancellation);
        third = await StartAsync(2, Joining);
        await UntilAsync(third, null, cancellation);

        Assert.That(third.Services.GetRequiredService<SumMachine>().Sum, Is.EqualTo(5));

        ClusterOptions Joining(ClusterOptions options) => options with { Peers = [], Join = [Addresses[0]] };

        async Task UntilVoterAsync(string address) => await NodeOf(founder).Node!.WatchMembershipAsync(cancellation)
            .FirstAsync(now => now.Members.Any(one => one.Address == address && now.IsVoter(one.Id)), cancellation);
    }

    [Test]
    public async Task A_node_that_fails_stops_the_application_with_an_exit_code(CancellationToken cancellation)
    {
        var host = await StartAsync(0, static options => options with { Peers = [] });
        await UntilAsync(host, null, cancellation);

        await NodeOf(host).ProposeAsync(ReadOnlyMemory<byte>.Empty);

        await AssertStopsAsync(host, "outside the bounds", cancellation);
    }

    [Test]
    public async Task A_leader_service_that_throws_stops_the_application_with_an_exit_code(
        CancellationToken cancellation)
    {
        var host = await StartAsync(
            0, static options => options with { Peers = [] }, static more => more.AddHostedService<Broken>());

        await AssertStopsAsync(host, "BackgroundService", cancellation);
    }

    [Test]
    public async Task Nodes_use_TLS_as_the_guide_shows(CancellationToken cancellation)
    {
        using var key = ECDsa.Create();
        var now = TimeProvider.System.GetUtcNow();
        using var made = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        using var certificate = X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pkcs12), null);

        IHost[] both = [await StartAsync(0, Secured), await StartAsync(1, Secured)];

        await UntilAsync(both[0], null, cancellation);
        Assert.That(await NodeOf(both[1]).ProposeAsync(new byte[] { 1 }), Is.TypeOf<ProposeOutcome.Applied>());

        ClusterOptions Secured(ClusterOptions options) => options with
        {
            Peers = Addresses[..2],
            PeerTls = host => new()
            {
                TargetHost = host, RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown),
            },
            Listen = port => port.UseHttps(certificate),
        };
    }

    [Test]
    public async Task A_node_that_is_not_among_itsAddresses_says_so(CancellationToken cancellation) =>
        await AssertStopsAsync(
            await StartAsync(0, options => options with { Peers = Addresses[1..] }), "must be one of Peers",
            cancellation);

    [Test]
    public async Task An_application_stops_while_it_waits_for_its_cluster(CancellationToken cancellation)
    {
        var host = await StartAsync(0);
        var waiting = NodeOf(host).ProposeAsync(new byte[] { 1 }).AsTask();

        await host.StopAsync(cancellation);

        Assert.That(await waiting, Is.TypeOf<ProposeOutcome.Rejected>());
        Assert.That(Environment.ExitCode, Is.Zero);
        Assert.That(() => RaftDirectory.Open(DirectoryOf(0)).Dispose(), Throws.Nothing);
    }

    private sealed class Broken(ClusterNode node) : LeaderService(node)
    {
        protected override Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("a bug");
    }
}

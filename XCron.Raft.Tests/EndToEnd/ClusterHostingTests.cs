using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Applications with AddRaft, on real disks and ports. Some tests set the exit code of this process.</summary>
[CancelAfter(60_000)]
[NonParallelizable]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ClusterHostingTests : IDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    private readonly TemporaryDirectory _folder = new();
    private readonly string[] _peers = [FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress()];
    private readonly List<IHost> _hosts = [];
    private readonly Messages _log = new();

    public void Dispose()
    {
        _hosts.ForEach(static host => host.Dispose());
        _folder.Dispose();
        Environment.ExitCode = 0;
    }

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
        await NodeOf(founder).ProposeAsync(new byte[] { 5 });
        await StartAsync(1, Joining);
        var third = await StartAsync(2, Joining);
        await UntilVoterAsync(_peers[1]);
        await UntilVoterAsync(_peers[2]);
        await third.StopAsync(cancellation);
        var copy = Directory.CreateDirectory(Path.Combine(_folder.Path, "copy")).FullName;
        foreach (var file in Directory.GetFiles(DirectoryOf(2)))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));

        _peers[2] = FreePorts.NextAddress();
        third = await StartAsync(2, Joining);
        await UntilVoterAsync(_peers[2]);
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

        ClusterOptions Joining(ClusterOptions options) => options with { Peers = [], Join = [_peers[0]] };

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
            Peers = _peers[..2],
            PeerTls = host => new()
            {
                TargetHost = host, RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown),
            },
            Listen = port => port.UseHttps(certificate),
        };
    }

    [Test]
    public async Task A_node_that_is_not_among_its_peers_says_so(CancellationToken cancellation) =>
        await AssertStopsAsync(
            await StartAsync(0, options => options with { Peers = _peers[1..] }), "must be one of Peers", cancellation);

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

    private static ClusterNode NodeOf(IHost host) => host.Services.GetRequiredService<ClusterNode>();

    /// <summary>Waits until the health check gives this reason, or none.</summary>
    private static async Task UntilAsync(IHost host, string? why, CancellationToken cancellation)
    {
        var health = host.Services.GetRequiredService<HealthCheckService>();
        while ((await health.CheckHealthAsync(cancellation)).Entries["raft"] is var now
            && (why is null ? now.Status != HealthStatus.Healthy : now.Description?.Contains(why) != true))
        {
            await Task.Delay(Look, TimeProvider.System, cancellation);
        }
    }

    private async Task AssertStopsAsync(IHost host, string why, CancellationToken cancellation)
    {
        await host.WaitForShutdownAsync(cancellation);

        Assert.That(_log.Critical, Has.Some.Contains(why));
        Assert.That(Environment.ExitCode, Is.EqualTo(1));
        Environment.ExitCode = 0;
    }

    private string DirectoryOf(int index) => Path.Combine(_folder.Path, $"{index}");

    private async Task<IHost> StartAsync(
        int index, Func<ClusterOptions, ClusterOptions>? change = null, Action<IServiceCollection>? add = null)
    {
        var options = new ClusterOptions
        {
            Directory = DirectoryOf(index),
            Address = _peers[index],
            Peers = [.. _peers],
            SharedSecret = "s3cret",
            Raft = new() { SegmentBytes = 64 << 10 },
        };
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(_log);
        builder.Services.AddSingleton<LastWords>()
            .AddHostedService(static made => made.GetRequiredService<LastWords>());
        builder.Services.AddRaft<SumMachine>(change?.Invoke(options) ?? options);
        add?.Invoke(builder.Services);
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync();
        return _hosts[^1];
    }

    /// <summary>It is added before the node, so the host stops it after the node's own service.</summary>
    private sealed class LastWords(ClusterNode node) : IHostedService
    {
        public bool IsOn { get; set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) =>
            IsOn ? node.ProposeAsync(new byte[] { 9 }).AsTask() : Task.CompletedTask;
    }

    private sealed class Broken(ClusterNode node) : LeaderService(node)
    {
        protected override Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("a bug");
    }

    private sealed class Messages : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Critical { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Critical;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Critical.Enqueue(formatter(state, exception));

        public void Dispose()
        {
        }
    }
}

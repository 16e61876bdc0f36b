using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Starts applications with AddRaft. One that fails sets the exit code of this process.</summary>
internal abstract class HostingFixture : IDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    private readonly List<IHost> _hosts = [];
    private readonly Messages _log = new();

    protected TemporaryDirectory Folder { get; } = new();

    protected string[] Addresses { get; } = [FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress()];

    public void Dispose()
    {
        _hosts.ForEach(static host => host.Dispose());
        Folder.Dispose();
        Environment.ExitCode = 0;
    }

    protected static ClusterNode NodeOf(IHost host) => host.Services.GetRequiredService<ClusterNode>();

    /// <summary>Waits until the health check gives this reason, or none.</summary>
    protected static async Task UntilAsync(IHost host, string? why, CancellationToken cancellation)
    {
        var health = host.Services.GetRequiredService<HealthCheckService>();
        while ((await health.CheckHealthAsync(cancellation)).Entries["raft"] is var now
            && (why is null ? now.Status != HealthStatus.Healthy : now.Description?.Contains(why) != true))
        {
            await Task.Delay(Look, TimeProvider.System, cancellation);
        }
    }

    protected async Task AssertStopsAsync(IHost host, string why, CancellationToken cancellation)
    {
        await host.WaitForShutdownAsync(cancellation);

        Assert.That(_log.Critical, Has.Some.Contains(why));
        Assert.That(Environment.ExitCode, Is.EqualTo(1));
        Environment.ExitCode = 0;
    }

    protected string DirectoryOf(int index) => Path.Combine(Folder.Path, $"{index}");

    protected async Task<IHost> StartAsync(
        int index, Func<ClusterOptions, ClusterOptions>? change = null, Action<IServiceCollection>? add = null)
    {
        var options = new ClusterOptions
        {
            Directory = DirectoryOf(index),
            Address = Addresses[index],
            Peers = [.. Addresses],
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
    protected sealed class LastWords(ClusterNode node) : IHostedService
    {
        public bool IsOn { get; set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) =>
            IsOn ? node.ProposeAsync(new byte[] { 9 }).AsTask() : Task.CompletedTask;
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

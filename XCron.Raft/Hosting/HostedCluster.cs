using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using XCron.Raft.Cluster;

namespace XCron.Raft.Hosting;

/// <summary>
/// Starts the node before all other parts of an application, and stops it after them. The application does not wait for
/// the cluster, so that its health check can say what is missing.
/// </summary>
internal sealed class HostedCluster(
    ClusterOptions options, IStateMachine stateMachine, ClusterNode node, IHostApplicationLifetime lifetime,
    ILoggerFactory loggers, IServiceProvider services)
    : IHostedLifecycleService, IHealthCheck, IAsyncDisposable
{
    /// <summary>How long a failed node lets the host start. An earlier stop ends that with an exception.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(5);

    private readonly ClusterTrace _trace = new(ClusterNode.LoggerOf(loggers));
    private readonly CancellationTokenSource _stopping = new();
    private WebApplication? _server;
    private Task _running = Task.CompletedTask;

    // Set while the node runs, read by the health check.
    private volatile Quarantine? _quarantine;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        try
        {
            node.Use(RaftDirectory.Open(options.Directory));
        }
        catch (LogDamagedException damage)
        {
            _running = RunAsync(Task.FromException(damage));
            return;
        }

        _server = PeerServer.Build(options, node, loggers);
        try
        {
            await _server.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            throw new IOException($"{options.Terms.Address} is {options.Address}. {failure.Message}", failure);
        }

        _running = RunAsync(node.StartCheckedAsync(stateMachine));
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Another node leads while this one finishes its requests.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken) => HandOverAsync();

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        // This node may lead again, because another leader has stopped in the meantime.
        await HandOverAsync().ConfigureAwait(false);
        await DisposeAsync().ConfigureAwait(false);

        // The host would exit with 0. Each next leader would then stop too, and no supervisor would restart them.
        var hosted = services.GetServices<IHostedService>();
        if (hosted.Any(static service => service is LeaderService { ExecuteTask.IsFaulted: true }))
            Environment.ExitCode = 1;
    }

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        // A follower does not know how far behind it is, so only a read shows that it is up to date.
        var why = _quarantine?.WhyNotReady ?? node.WhyNotReady
            ?? (await node.ReadBarrierAsync(cancellationToken).ConfigureAwait(false)
                ? null
                : "this node is behind, or no majority confirms the leader");
        return why is null ? HealthCheckResult.Healthy() : new(context.Registration.FailureStatus, why);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await node.DisposeAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        if (Interlocked.Exchange(ref _server, null) is { } server) // the host and its container both call this
            await server.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Ends within the request timeout. If it fails, the others elect a leader, as after a crash.</summary>
    private async Task HandOverAsync()
    {
        if (node.Node is { Leadership.Role: RaftRole.Leader } leader)
            await leader.TransferLeadershipAsync().ConfigureAwait(false);
    }

    private async Task RunAsync(Task starting)
    {
        try
        {
            if (await RepairIfDamagedAsync(starting).ConfigureAwait(false) is { } why)
                await StopApplicationAsync(why, failure: null).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The application stopped before the node had its cluster.
        }
        catch (Exception failure)
        {
            var isExplained = failure is FormationException or LogDivergedException or StateDivergedException;
            await StopApplicationAsync(failure.Message, isExplained ? null : failure).ConfigureAwait(false);
        }
    }

    /// <returns>Null if the node has run until it was stopped, and otherwise why it cannot run.</returns>
    private async Task<string?> RepairIfDamagedAsync(Task starting)
    {
        try
        {
            await starting.ConfigureAwait(false);
            await node.Completion.ConfigureAwait(false);
            return null;
        }
        catch (LogDamagedException damage) when (starting.IsFaulted || damage.IsOutdated)
        {
            await node.DisposeAsync().ConfigureAwait(false);
            using var recovery = RaftRecovery.Open(options.Directory);
            if (recovery.Report.Damage.Count == 0)
                return damage.Message;

            // The state machine may have a part of the data, and only a new process has a new one.
            using var quarantine = _quarantine = new Quarantine(recovery, options, loggers);
            return await quarantine.RunAsync(_stopping.Token).ConfigureAwait(false) is RecoveryOutcome.Refused refused
                ? refused.Why
                : "its damaged files were moved aside. "
                    + (stateMachine is IPersistentStateMachine ? "Move the state machine's data away too. " : "")
                    + "Start the application again, and it joins as a new node";
        }
    }

    private async Task StopApplicationAsync(string why, Exception? failure)
    {
        _trace.ApplicationStops(why, failure);
        Environment.ExitCode = 1;
        using var over = CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStarted, _stopping.Token);
        await Task.Delay(StartPatience, node.Time, over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lifetime.StopApplication();
    }
}

using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace XCron.Raft.Grpc;

/// <summary>
/// Stops a node that shares the application's web server. The server waits for the streams of peers, which end only
/// with the node, and the application's requests need the node. So the node stops after the last of those requests.
/// </summary>
internal sealed class HostedNode(RaftNode node, OpenRequests requests) : BackgroundService, IHostedLifecycleService
{
    private Task _stopping = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await ((Task)node.TransferLeadershipAsync(cancellationToken: cancellationToken))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping = StopAfterRequestsAsync();
    }

    /// <summary>If no peer was connected, or a request outlasted the server, the node is still running.</summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        requests.StopWaiting();
        await _stopping.ConfigureAwait(false);
        if (node.Completion.IsFaulted)
            Environment.ExitCode = 1;
    }

    /// <summary>If the node fails, this ends with its exception, and the host stops the application.</summary>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await node.Completion.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (node.Completion.IsFaulted)
            await node.Completion.ConfigureAwait(false);
    }

    private async Task StopAfterRequestsAsync()
    {
        await requests.Ended.ConfigureAwait(false);
        await node.DisposeAsync().ConfigureAwait(false);
    }
}

/// <summary>Counts the requests of the application, without the calls of peers. Thread-safe.</summary>
internal sealed class OpenRequests(IHostApplicationLifetime lifetime) : IStartupFilter
{
    private static readonly PathString PeerCalls = new("/xcron.raft.v1.RaftPeer");

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Changed by all requests. The server counts as one until it begins to close, because more requests can come.
    private int _open = 1;
    private int _isClosing;

    /// <summary>Completes when the server is closing and only calls of peers are left.</summary>
    public Task Ended => _ended.Task;

    public void StopWaiting() => _ended.TrySetResult();

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(
        (context, rest) => context.Request.Path.StartsWithSegments(PeerCalls)
            ? WatchServerAsync(context, rest)
            : CountAsync(context, rest)));

    private async Task CountAsync(HttpContext context, RequestDelegate rest)
    {
        Interlocked.Increment(ref _open);
        try
        {
            await rest(context).ConfigureAwait(false);
        }
        finally
        {
            Leave();
        }
    }

    /// <summary>Kestrel asks its connections to close when it no longer accepts new ones.</summary>
    private async Task WatchServerAsync(HttpContext context, RequestDelegate rest)
    {
        var closing = context.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested
            ?? lifetime.ApplicationStopping;
        using var watch = closing.Register(Close);
        await rest(context).ConfigureAwait(false);
    }

    private void Close()
    {
        if (Interlocked.Exchange(ref _isClosing, 1) == 0) // every call of a peer reports it
            Leave();
    }

    private void Leave()
    {
        if (Interlocked.Decrement(ref _open) == 0)
            StopWaiting();
    }
}

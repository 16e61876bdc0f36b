using System.Collections.Concurrent;
using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using XCron.Raft.Core;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;

namespace XCron.Raft.Grpc;

/// <summary>The server side of the streams. Receives the requests of peers and sends the answers.</summary>
internal sealed class RaftPeerService(
    Func<IRaftTransportHost?> hostOrNone,
    InboundStreams inbound,
    PeerProcesses processes,
    SnapshotTransfers transfers,
    PeerGate gate,
    PortLock portLock,
    Func<IEnumerable<string>> peerHosts,
    GrpcTransportOptions options,
    ILogger logger,
    CancellationToken stopping)
    : RaftPeer.RaftPeerBase
{
    private static readonly TimeSpan ClaimInterval = TimeSpan.FromSeconds(1);

    private readonly SnapshotSender _snapshots = new(options);
    private readonly LogFilter _logged = new(options.TimeProvider, TimeSpan.FromSeconds(10));

    public override Task Replicate(
        IAsyncStreamReader<Envelope> requestStream,
        IServerStreamWriter<Envelope> responseStream,
        ServerCallContext context) =>
        ServeAsync(Lane.Replicate, requestStream, responseStream, context);

    public override Task Control(
        IAsyncStreamReader<Envelope> requestStream,
        IServerStreamWriter<Envelope> responseStream,
        ServerCallContext context) =>
        ServeAsync(Lane.Control, requestStream, responseStream, context);

    public override async Task FetchSnapshot(
        FetchSnapshotRequest request, IServerStreamWriter<SnapshotChunk> responseStream, ServerCallContext context)
    {
        var (host, _) = await AdmitAsync(request.Hello, new NodeId(request.To), context).ConfigureAwait(false);
        if (portLock.IsClosed)
            throw OnlyMember();

        using var snapshot = host.OpenSnapshot(new LogIndex(request.Index), new Term(request.EntryTerm))
            ?? throw new RpcException(new Status(StatusCode.NotFound, $"no snapshot at index {request.Index} here"));

        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping);
        await _snapshots.SendAsync(snapshot, request.Offset, responseStream, ending.Token).ConfigureAwait(false);
    }

    public override async Task<PushSnapshotResponse> PushSnapshot(
        IAsyncStreamReader<SnapshotChunk> requestStream, ServerCallContext context)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping);
        var first = await requestStream.MoveNext(ending.Token).ConfigureAwait(false) ? requestStream.Current : null;
        var request = first?.Answers ?? new FetchSnapshotRequest();
        await AdmitAsync(request.Hello, new NodeId(request.From), context).ConfigureAwait(false);
        if (portLock.IsClosed)
            throw OnlyMember();

        await transfers.ReceiveAsync(request, requestStream).ConfigureAwait(false);
        return new PushSnapshotResponse();
    }

    public override async Task<PeerList> ListPeers(Envelope request, ServerCallContext context)
    {
        await AdmitAsync(request.Hello, new NodeId(request.To), context).ConfigureAwait(false);
        return new PeerList { Hosts = { peerHosts() } };
    }

    private async Task ServeAsync(
        Lane lane,
        IAsyncStreamReader<Envelope> requests,
        IServerStreamWriter<Envelope> answers,
        ServerCallContext context)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping);
        try
        {
            if (!await requests.MoveNext(ending.Token).ConfigureAwait(false))
                return;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // A peer connects again immediately after its stream has ended. This is not an error.
            throw NotRunning();
        }

        var first = requests.Current;
        var (host, secret) = await AdmitAsync(first.Hello, new NodeId(first.To), context).ConfigureAwait(false);
        Handshake.ProveSeat(first.Hello, host);
        var peer = new NodeId(first.From);
        var hello = Handshake.EnvelopeOf(host, peer, secret);
        if (first.Hello.Unreached)
        {
            // A clone stays here, where it takes neither the stream of its original nor the answers to that.
            await answers.WriteAsync(hello, ending.Token).ConfigureAwait(false);
            if (!await AwaitSecondHelloAsync(peer, requests, context, ending.Token).ConfigureAwait(false))
                return;
        }

        if (!processes.TryAdmit(peer, first.Hello.Process))
        {
            NoteClaim(peer, context);
            throw TwoProcesses(peer);
        }

        var outbox = inbound.Open(peer, lane);
        try
        {
            if (!first.Hello.Unreached)
                await answers.WriteAsync(hello, ending.Token).ConfigureAwait(false);
            var reading = ReadAsync(host, peer, first.Hello, requests, ending.Token);
            var writing = WriteAsync(outbox, answers, ending.Token);
            await Task.WhenAny(reading, writing).ConfigureAwait(false);
            await ending.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(reading, writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            inbound.Close(peer, lane, outbox);
            processes.Closed(peer, first.Hello.Process, isOutgoing: false);
        }
    }

    /// <returns>False if the stream has ended before.</returns>
    private async Task<bool> AwaitSecondHelloAsync(
        NodeId peer, IAsyncStreamReader<Envelope> requests, ServerCallContext context, CancellationToken ending)
    {
        var next = requests.MoveNext(ending);
        while (!next.IsCompleted)
        {
            Task waiting = next.WaitAsync(ClaimInterval, options.TimeProvider, CancellationToken.None);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!next.IsCompleted)
                NoteClaim(peer, context);
        }

        await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return next.IsCompletedSuccessfully && await next.ConfigureAwait(false);
    }

    private void NoteClaim(NodeId peer, ServerCallContext context)
    {
        var from = context.GetHttpContext().Connection.RemoteIpAddress;
        options.Claimed?.Invoke(peer, from is null ? "" : $"{KnownMachines.Unmapped(from)}");
    }

    private async ValueTask<(IRaftTransportHost Host, string Secret)> AdmitAsync(
        Hello? hello, NodeId to, ServerCallContext context)
    {
        if (hostOrNone() is not { } host)
        {
            await NoteEarlyCallAsync(hello, context).ConfigureAwait(false);
            throw NotRunning();
        }

        // The handshake refuses a node from before a recovery, and that stops it. Its address may be unknown by now,
        // but with another refusal it could go on as a second cluster.
        if (!Handshake.IsFromBeforeRecovery(hello, host))
            await CheckAddressAsync(hello, host, context).ConfigureAwait(false);
        try
        {
            // The handshake would stop this node, because it takes a higher epoch for a recovery of the cluster.
            if (portLock.IsClosed && hello?.Epoch > host.Epoch)
                throw OnlyMember();
            return (host, Handshake.Check(hello, to, host, options.Secrets));
        }
        catch (RpcException refusal)
        {
            if (_logged.IsNews(refusal.Status.Detail))
                RaftTrace.PeerRefused(logger, context.Peer, refusal.Status.Detail);
            if (Handshake.ForeignCallOf(hello, host.ClusterId, options.Secrets) is { } call)
                options.CalledByOther?.Invoke(call);
            throw;
        }
    }

    /// <summary>A node that looks for its cluster can learn of it from this call.</summary>
    private async ValueTask NoteEarlyCallAsync(Hello? hello, ServerCallContext context)
    {
        if (options.CalledBeforeStart is not { } note
            || Handshake.ForeignCallOf(hello, Guid.Empty, options.Secrets) is not { } call)
            return;

        try
        {
            await gate.CheckAsync(context).ConfigureAwait(false);
            note(call);
        }
        catch (RpcException)
        {
            note(call with { IsFromStranger = true });
        }
    }

    private async ValueTask CheckAddressAsync(Hello? hello, IRaftTransportHost host, ServerCallContext context)
    {
        try
        {
            await gate.CheckAsync(context).ConfigureAwait(false);
        }
        catch (RpcException) when (Handshake.ForeignCallOf(hello, host.ClusterId, options.Secrets) is { } call)
        {
            options.CalledByOther?.Invoke(call with { IsFromStranger = true });
            throw;
        }
    }

    private static RpcException NotRunning() =>
        new(new Status(StatusCode.Unavailable, "the node is starting or stopping"));

    private static RpcException OnlyMember() =>
        new(new Status(StatusCode.FailedPrecondition, "this node is the only member of its cluster"));

    // Unavailable, because the caller must try again soon: it may have restarted before this node has noticed that its
    // former process has ended.
    private static RpcException TwoProcesses(NodeId peer) => new(new Status(
        StatusCode.Unavailable,
        $"another process runs as node {peer}. If this lasts, its data directory was copied: stop one of the two"));

    private async Task ReadAsync(
        IRaftTransportHost host, NodeId peer, Hello hello, IAsyncStreamReader<Envelope> requests,
        CancellationToken ending)
    {
        var origin = Handshake.OriginOf(hello);
        while (await requests.MoveNext(ending).ConfigureAwait(false))
        {
            if (WireCodec.Decode(requests.Current) is not { } message || message.From != peer)
                continue;

            message.Origin = origin;
            if (!portLock.IsClosedTo(peer))
            {
                host.Deliver(message);
            }
            else if (message is Message.Heartbeat)
            {
                // Another leader counts this node as a member. This node may have gone back to a time when it was
                // alone, and both now do the cluster's work. Only a person can tell that from a stranger's claim.
                options.CalledByOther?.Invoke(new(host.ClusterId, hello.Address, hello.Seat));
            }
        }
    }

    private static async Task WriteAsync(
        System.Threading.Channels.ChannelReader<Core.Message> outbox,
        IServerStreamWriter<Envelope> answers,
        CancellationToken ending)
    {
        await foreach (var message in outbox.ReadAllAsync(ending).ConfigureAwait(false))
        {
            var envelope = message is SnapshotWanted wanted ? wanted.Encode() : WireCodec.Encode(message);
            await answers.WriteAsync(envelope, ending).ConfigureAwait(false);
        }
    }
}

/// <summary>
/// The streams that peers have opened to this node, by peer and lane. Answers are sent on them. Thread-safe.
/// </summary>
internal sealed class InboundStreams
{
    private readonly ConcurrentDictionary<(NodeId Peer, Lane Lane), Channel<Message>> _outboxes = new();

    /// <summary>Registers a stream. An older stream of the same peer and lane no longer gets answers.</summary>
    public ChannelReader<Message> Open(NodeId peer, Lane lane)
    {
        var outbox = MessageQueue.Create();
        _outboxes.AddOrUpdate((peer, lane), outbox, (_, older) =>
        {
            older.Writer.TryComplete();
            return outbox;
        });
        return outbox.Reader;
    }

    public void Close(NodeId peer, Lane lane, ChannelReader<Message> outbox)
    {
        if (_outboxes.TryGetValue((peer, lane), out var current) && ReferenceEquals(current.Reader, outbox))
            _outboxes.TryRemove(KeyValuePair.Create((peer, lane), current));
    }

    /// <summary>Whether the peer has a stream open on which it can get <see cref="SnapshotWanted"/>.</summary>
    public bool CanAskForSnapshot(NodeId peer) => _outboxes.ContainsKey((peer, Lane.Replicate));

    public void Send(Message message)
    {
        if (_outboxes.TryGetValue((message.To, Route.LaneOf(message)), out var outbox))
            outbox.Writer.TryWrite(message);
    }

    public void CloseAll()
    {
        foreach (var outbox in _outboxes.Values)
            outbox.Writer.TryComplete();
    }
}

/// <summary>
/// Sends a snapshot to a peer. There is no limit for the whole transfer. But if the peer reads nothing for some time,
/// the transfer is aborted, because the file cannot be deleted in the meantime.
/// </summary>
internal sealed class SnapshotSender(GrpcTransportOptions options)
{
    private const int MaxChunkBytes = 256 << 10;

    // A slow transfer has smaller chunks, so that the peer does not take a pause between them for silence.
    private const int MinChunksPerSecond = 4;

    public async Task SendAsync(
        SnapshotSource snapshot,
        long offset,
        IAsyncStreamWriter<SnapshotChunk> destination,
        CancellationToken cancellationToken)
    {
        using var idle = new CancellationTokenSource(Timeout.InfiniteTimeSpan, options.TimeProvider);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, idle.Token);
        var rate = options.SnapshotBytesPerSecond ?? long.MaxValue;
        var buffer = new byte[Math.Min(MaxChunkBytes, rate / MinChunksPerSecond)];
        var (firstOffset, began) = (offset, options.TimeProvider.GetTimestamp());
        while (offset < snapshot.Length)
        {
            var ahead = TimeSpan.FromSeconds((double)(offset - firstOffset) / rate)
                - options.TimeProvider.GetElapsedTime(began);
            if (ahead > TimeSpan.Zero)
                await Task.Delay(ahead, options.TimeProvider, ending.Token).ConfigureAwait(false);
            var count = snapshot.Read(offset, buffer);
            var chunk = new SnapshotChunk
            {
                Offset = offset,
                TotalBytes = snapshot.Length,
                Content = ByteString.CopyFrom(buffer, 0, count),
            };
            idle.CancelAfter(options.SnapshotIdleTimeout);
            await destination.WriteAsync(chunk, ending.Token).ConfigureAwait(false);
            idle.CancelAfter(Timeout.InfiniteTimeSpan);
            offset += count;
        }
    }
}

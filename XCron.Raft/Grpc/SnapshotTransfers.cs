using System.Collections.Concurrent;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using XCron.Raft.Core;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// Brings a leader's snapshot to a follower. Usually the follower calls the leader. But the leader may have joined or
/// moved while the follower was down, and then only the snapshot has its address. So a follower without a connection
/// asks on the stream that brought the offer, and the leader calls the follower. Thread-safe.
/// </summary>
internal sealed class SnapshotTransfers(
    InboundStreams inbound, GrpcTransportOptions options, ILogger logger, CancellationToken stopping)
{
    private readonly ConcurrentDictionary<(ulong Leader, long Index, long Offset), AwaitedPush> _awaited = new();

    /// <summary>On the follower. The lane is null if the leader is not in the follower's membership.</summary>
    public async Task FetchAsync(
        PeerStream? lane, FetchSnapshotRequest request, ISnapshotSink sink, CancellationToken cancellationToken)
    {
        // There is no timeout for the whole transfer, only for pauses. A large snapshot can take as long as it needs.
        using var idle = new CancellationTokenSource(options.SnapshotIdleTimeout, options.TimeProvider);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopping, idle.Token);
        var leader = new NodeId(request.To);
        try
        {
            if (lane?.Client is { } client)
            {
                using var call = client.FetchSnapshot(request, cancellationToken: ending.Token);
                await ReadAsync(call.ResponseStream).ConfigureAwait(false);
            }
            else if (inbound.CanAskForSnapshot(leader))
            {
                await AskForPushAsync(request, ReadAsync, ending.Token).ConfigureAwait(false);
            }
            else
            {
                // The offer comes again with the next heartbeat, which is too soon for another attempt.
                RaftTrace.SnapshotOutOfReach(logger, request.Index, leader);
                await Task.Delay(options.MaxBackoff, options.TimeProvider, ending.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (Exception failure)
        {
            RaftTrace.SnapshotPullFailed(logger, request.Index, failure);
        }
        finally
        {
            sink.Ended();
        }

        async Task ReadAsync(IAsyncStreamReader<SnapshotChunk> chunks)
        {
            while (await chunks.MoveNext(ending.Token).ConfigureAwait(false))
            {
                idle.CancelAfter(options.SnapshotIdleTimeout);
                var chunk = chunks.Current;
                if (!sink.Chunk(chunk.Offset, chunk.TotalBytes, chunk.Content.Span))
                    return;
            }
        }
    }

    /// <summary>On the follower. Completes when the chunks are no longer read, at once if nobody waits.</summary>
    public Task ReceiveAsync(FetchSnapshotRequest request, IAsyncStreamReader<SnapshotChunk> chunks) =>
        _awaited.TryGetValue(KeyOf(request), out var push) && push.Began.TrySetResult(chunks)
            ? push.Ended.Task
            : Task.CompletedTask;

    /// <summary>On the leader.</summary>
    public async Task PushAsync(IRaftTransportHost host, RaftPeer.RaftPeerClient client, FetchSnapshotRequest request)
    {
        try
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            using var call = client.PushSnapshot(cancellationToken: ending.Token);
            var (chunks, idleLimit) = (call.RequestStream, options.SnapshotIdleTimeout);
            request.Hello = Handshake.HelloOf(host, options.Secrets.Presented);
            ending.CancelAfter(idleLimit);
            await chunks.WriteAsync(new SnapshotChunk { Answers = request }, ending.Token).ConfigureAwait(false);
            ending.CancelAfter(Timeout.InfiniteTimeSpan);
            using var snapshot = host.OpenSnapshot(new LogIndex(request.Index), new Term(request.EntryTerm));
            if (snapshot is null)
            {
                RaftTrace.SnapshotPushFailed(logger, request.Index, new NodeId(request.From), "it is no longer here");
            }
            else
            {
                await new SnapshotSender(options).SendAsync(snapshot, request.Offset, chunks, ending.Token)
                    .ConfigureAwait(false);
            }

            ending.CancelAfter(idleLimit);
            await chunks.CompleteAsync().ConfigureAwait(false);
            await call.ResponseAsync.ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            RaftTrace.SnapshotPushFailed(logger, request.Index, new NodeId(request.From), failure.Message);
        }
    }

    private static (ulong, long, long) KeyOf(FetchSnapshotRequest request) =>
        (request.To, request.Index, request.Offset);

    private async Task AskForPushAsync(
        FetchSnapshotRequest request, Func<IAsyncStreamReader<SnapshotChunk>, Task> read, CancellationToken ending)
    {
        var push = _awaited[KeyOf(request)] = new AwaitedPush();
        try
        {
            inbound.Send(
                new SnapshotWanted(request) { From = new(request.From), To = new(request.To), Term = default });
            await read(await push.Began.Task.WaitAsync(ending).ConfigureAwait(false)).ConfigureAwait(false);
        }
        finally
        {
            _awaited.TryRemove(KeyValuePair.Create(KeyOf(request), push));
            push.Ended.SetResult();
        }
    }

    private sealed class AwaitedPush
    {
        public TaskCompletionSource<IAsyncStreamReader<SnapshotChunk>> Began { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

/// <summary>Asks the leader's transport to push a snapshot. The core never sees this message.</summary>
internal sealed record SnapshotWanted(FetchSnapshotRequest Request) : Message
{
    public Envelope Encode() => new() { From = From.Value, To = To.Value, SnapshotWanted = Request };
}

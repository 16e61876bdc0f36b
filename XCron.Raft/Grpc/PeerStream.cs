using System.Threading.Channels;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using XCron.Raft.Core;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// The stream from this node to a peer on one lane. Sends requests and receives their answers. If the connection fails,
/// it connects again with a backoff, until the transport is disposed.
/// </summary>
internal sealed class PeerStream : IAsyncDisposable
{
    private static readonly TimeSpan WrongSecretRetry = TimeSpan.FromSeconds(10);

    private readonly Member _peer;
    private readonly Lane _lane;
    private readonly IRaftTransportHost _host;
    private readonly PeerProcesses _processes;
    private readonly Action<RaftPeer.RaftPeerClient, FetchSnapshotRequest> _push;
    private readonly GrpcTransportOptions _options;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;

    // Set by the running task for each valid address of the peer. Read by transfers of snapshots.
    private volatile Connection? _connection;
    private string _location;

    // Null while there is no connection. Messages are then dropped. Written by the running task, read by senders.
    private volatile Channel<Message>? _outbox;
    private long _connectedAt;
    private bool _saidWhyNot;
    private string? _saidRefusal;

    // Written by the transport, read by the running task.
    private volatile bool _isMember = true;

    public PeerStream(
        Member peer,
        Lane lane,
        IRaftTransportHost host,
        PeerProcesses processes,
        Action<RaftPeer.RaftPeerClient, FetchSnapshotRequest> push,
        GrpcTransportOptions options,
        ILogger logger)
    {
        _peer = peer;
        _lane = lane;
        _host = host;
        _processes = processes;
        _push = push;
        _options = options;
        _logger = logger;
        _location = peer.Address;
        _running = BackgroundTasks.RunDetached(RunAsync);
    }

    /// <summary>Null while the peer does not answer at its address.</summary>
    public RaftPeer.RaftPeerClient? Client => _outbox is null ? null : _connection?.Client;

    /// <summary>The address according to the membership.</summary>
    public string Address => _peer.Address;

    /// <summary>Where the peer is now.</summary>
    public string Location => _options.Locate?.Invoke(_peer) ?? _peer.Address;

    /// <summary>False while the lane only stays to tell a node of its removal.</summary>
    public bool IsMember
    {
        set => _isMember = value;
    }

    public void Send(Message message) => _outbox?.Writer.TryWrite(message);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _connection?.Channel.Dispose();
        _stopping.Dispose();
    }

    private async Task RunAsync()
    {
        var stop = _stopping.Token;
        var backoff = _options.MinBackoff;
        while (!stop.IsCancellationRequested)
        {
            var wait = backoff;
            try
            {
                await ConnectAndServeAsync(Locate().Client, stop).ConfigureAwait(false);
                wait = RedialAfter();
                Say("the stream ended");
            }
            catch (RpcException failure) when (Handshake.IsRefusal(failure) && !stop.IsCancellationRequested)
            {
                Refused(failure);
                if (failure.StatusCode == StatusCode.PermissionDenied)
                    wait = WrongSecretRetry;
            }
            catch (Exception failure)
            {
                // Try again after any exception. The HTTP client has many exceptions for broken connections
                // (HttpRequestException is not an IOException), and a lane that ends would cut off the peer for good.
                Say(ReasonOf(failure));
                _processes.Failed(_peer.Id, failure);
                if (_outbox is not null)
                    wait = RedialAfter();
            }

            if (_outbox is not null)
            {
                _outbox = null;
                backoff = _options.MinBackoff;
                _host.PeerDisconnected(_peer.Id);
            }
            else
            {
                backoff = backoff * 2 < _options.MaxBackoff ? backoff * 2 : _options.MaxBackoff;
            }

            await DelayAsync(wait, stop).ConfigureAwait(false);
        }
    }

    /// <summary>The name may have led to another node. So the next attempt looks it up again.</summary>
    private void Refused(RpcException refusal)
    {
        if (_saidRefusal != refusal.Status.Detail)
            RaftTrace.PeerRefuses(_logger, _peer.Id, _location, _saidRefusal = refusal.Status.Detail);
        if (Handshake.NewerEpochOf(refusal) is { } newer && newer > _host.Epoch)
            _host.Superseded(newer);
        _processes.Failed(_peer.Id, refusal);
        Disconnect();
    }

    private void Disconnect()
    {
        var former = _connection;
        _connection = null;
        former?.Channel.Dispose();
    }

    /// <summary>
    /// If the stream had lasted for a while, connect again immediately. If the connection is then refused, the peer's
    /// process has ended.
    /// </summary>
    private TimeSpan RedialAfter()
    {
        var lasted = _options.TimeProvider.GetElapsedTime(_connectedAt);
        return lasted < _options.MinBackoff ? _options.MinBackoff : TimeSpan.Zero;
    }

    /// <summary>An invalid address, which a log can contain, fails like any other attempt to connect.</summary>
    private Connection Locate()
    {
        _location = Location;
        if (_connection is { } former && former.Address == _location)
            return former;

        Disconnect();
        return _connection = Connection.To(_location, _lane, _options);
    }

    private async Task ConnectAndServeAsync(RaftPeer.RaftPeerClient client, CancellationToken stop)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using var call = _lane == Lane.Replicate
            ? client.Replicate(cancellationToken: ending.Token)
            : client.Control(cancellationToken: ending.Token);
        var outbox = MessageQueue.Create();
        var hello = Handshake.CallOf(_host, _peer, _isMember, _location, _options.Secrets.Presented);
        var (process, origin) = await ShakeHandsAsync(call, hello, ending).ConfigureAwait(false);
        _processes.Reached(_peer.Id, process);
        _outbox = outbox;
        _connectedAt = _options.TimeProvider.GetTimestamp();
        (_saidWhyNot, _saidRefusal) = (false, null);
        RaftTrace.PeerConnected(_logger, _peer.Id, _location, _lane.ToString());

        var writing = WriteAsync(call.RequestStream, hello, outbox.Reader, ending.Token);
        var reading = ReadAsync(client, origin, call.ResponseStream, ending.Token);
        var first = await Task.WhenAny(writing, reading).ConfigureAwait(false);
        await ending.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(writing, reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _processes.Closed(_peer.Id, process, isOutgoing: true);
        await first.ConfigureAwait(false);
    }

    /// <returns>The process of the peer.</returns>
    private async Task<(long Tag, Origin? Origin)> ShakeHandsAsync(
        AsyncDuplexStreamingCall<Envelope, Envelope> call, Envelope hello, CancellationTokenSource ending)
    {
        ending.CancelAfter(_options.ConnectTimeout);
        await call.RequestStream.WriteAsync(hello, ending.Token).ConfigureAwait(false);
        if (!await call.ResponseStream.MoveNext(ending.Token).ConfigureAwait(false))
            throw new IOException("the stream ended before the handshake");

        var answer = call.ResponseStream.Current;
        var origin = Handshake.CheckAnswer(answer, _peer, _location, _host, _options.Secrets);
        ending.CancelAfter(Timeout.InfiniteTimeSpan);
        return (answer.Hello.Process, origin);
    }

    private async Task WriteAsync(
        IClientStreamWriter<Envelope> stream, Envelope hello, ChannelReader<Message> outbox, CancellationToken ending)
    {
        // Until then, this process may be a clone. It must not ask for votes.
        if (hello.Hello.Unreached)
        {
            await Handshake.Seated(_host).WaitAsync(ending).ConfigureAwait(false);
            hello.Hello.Unreached = false;
            await stream.WriteAsync(hello, ending).ConfigureAwait(false);
        }

        var batch = new AppendBatch();
        await foreach (var message in outbox.ReadAllAsync(ending).ConfigureAwait(false))
        {
            if (message is not Message.AppendRequest append)
            {
                await stream.WriteAsync(WireCodec.Encode(message), ending).ConfigureAwait(false);
                continue;
            }

            batch.Begin(append);
            while (outbox.TryPeek(out var next) && batch.TryAdd(next))
                outbox.TryRead(out _);
            await stream.WriteAsync(batch.Encode(), ending).ConfigureAwait(false);
            batch.Return();
        }
    }

    private async Task ReadAsync(
        RaftPeer.RaftPeerClient client, Origin? origin, IAsyncStreamReader<Envelope> stream, CancellationToken ending)
    {
        while (await stream.MoveNext(ending).ConfigureAwait(false))
        {
            if (stream.Current.SnapshotWanted is { } wanted)
            {
                _push(client, wanted);
            }
            else if (WireCodec.Decode(stream.Current) is { } message && message.From == _peer.Id)
            {
                message.Origin = origin;
                _host.Deliver(message);
            }
        }
    }

    private string ReasonOf(Exception failure) => failure switch
    {
        _ when _outbox is null && _connection?.Dialer.NameProblem is { } problem => problem,
        RpcException { StatusCode: StatusCode.Cancelled } or OperationCanceledException when _outbox is null =>
            $"no answer within {_options.ConnectTimeout.TotalMilliseconds:0} ms",
        RpcException { Status.Detail: { Length: > 0 } detail } => detail,
        _ => failure.GetBaseException().Message,
    };

    private void Say(string reason)
    {
        if (!_saidWhyNot && !_stopping.IsCancellationRequested)
            RaftTrace.PeerLost(_logger, _peer.Id, _location, _lane.ToString(), reason);
        _saidWhyNot = true;
    }

    private async Task DelayAsync(TimeSpan wait, CancellationToken stop) =>
        await Task.Delay(wait, _options.TimeProvider, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private sealed record Connection(
        string Address, PeerDialer Dialer, GrpcChannel Channel, RaftPeer.RaftPeerClient Client)
    {
        public static Connection To(string address, Lane lane, GrpcTransportOptions options)
        {
            var dialer = new PeerDialer(options);
            var channel = PeerChannel.Create(address, lane, options, dialer);
            return new Connection(address, dialer, channel, new RaftPeer.RaftPeerClient(channel));
        }
    }
}

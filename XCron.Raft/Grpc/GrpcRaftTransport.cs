using System.Collections.Concurrent;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Core;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// Sends the messages of a node over gRPC streams. The host must map <see cref="Service"/> at this node's address in
/// the membership, over HTTP/2, and pass the transport to the node. Without a secret or a client certificate, the
/// service answers only this machine and the machines of the members.
/// </summary>
public sealed class GrpcRaftTransport : IRaftTransport
{
    // Longer than a leader continues to tell a removed node about its removal.
    internal static readonly TimeSpan Farewell = TimeSpan.FromSeconds(30);

    private readonly GrpcTransportOptions _options;
    private readonly ILogger _logger;
    private readonly InboundStreams _inbound = new();
    private readonly PeerProcesses _processes;
    private readonly SnapshotTransfers _transfers;
    private readonly PoolMonitor _pool;
    private readonly PortLock _portLock;
    private readonly CancellationTokenSource _stopping = new();
    private readonly BackgroundTasks _tasks = new();
    private readonly Lock _peersGate = new();

    // Changed under the gate, and read without it.
    private readonly ConcurrentDictionary<(NodeId Peer, Lane Lane), PeerStream> _lanes = new();

    // Guarded by the gate.
    private readonly HashSet<PeerStream> _departing = [];
    private HashSet<NodeId> _peers = [];

    // The last node without an address that was logged. Used only by the node's loop.
    private NodeId _lastUnknown;

    // Null before the node starts and after it has stopped. Written by the node, read by the service.
    private volatile IRaftTransportHost? _host;

    /// <param name="options">Options for the connections.</param>
    /// <param name="logger">Logs new, lost and rejected connections. Null: no logging.</param>
    public GrpcRaftTransport(GrpcTransportOptions options, ILogger? logger = null)
        : this(options, logger, machines: null)
    {
    }

    /// <param name="options">Options for the connections.</param>
    /// <param name="logger">Null: no logging.</param>
    /// <param name="machines">Who may call without a secret. Null: the peers, and those that they list.</param>
    internal GrpcRaftTransport(GrpcTransportOptions options, ILogger? logger, KnownMachines? machines)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _logger = logger ?? NullLogger.Instance;
        _pool = new PoolMonitor(options.TimeProvider, _logger);
        _processes = new PeerProcesses(OnExited);
        _transfers = new SnapshotTransfers(_inbound, options, _logger, _stopping.Token);
        _portLock = new PortLock(
            () => options.Rules()?.IsLocked == true, peer => _lanes.ContainsKey((peer, Lane.Control)));
        Gate = new PeerGate(machines ?? new(() => PeerHosts, AskForPeersAsync, options), options, _logger);
        var service = new RaftPeerService(
            () => _host, _inbound, _processes, _transfers, Gate, _portLock, () => PeerHosts, options, _logger,
            _stopping.Token);
        Service = RaftPeer.BindService(service);
    }

    /// <summary>
    /// The service that the other nodes call, for <c>MapGrpcService</c>. Returns "unavailable" until the node has
    /// started.
    /// </summary>
    public ServerServiceDefinition Service { get; }

    internal PeerGate Gate { get; }

    /// <summary>Where the peers are. It includes those that are still told of their removal.</summary>
    internal IEnumerable<string> PeerHosts =>
        from lane in _lanes where lane.Key.Lane == Lane.Control select lane.Value.Location;

    Origin? IRaftTransport.Origin { get; set; }

    void IRaftTransport.Start(IRaftTransportHost host) => _host = host;

    void IRaftTransport.SetPeers(IReadOnlyList<Member> peers)
    {
        var host = _host ?? throw new InvalidOperationException("The transport has not started.");
        lock (_peersGate)
        {
            _peers = [.. peers.Select(static peer => peer.Id)];
            foreach (var peer in peers)
            {
                foreach (var lane in Enum.GetValues<Lane>())
                    Connect(peer, lane, host);
            }

            _portLock.SetPeers(peers);
            foreach (var (key, lane) in _lanes)
            {
                lane.IsMember = _peers.Contains(key.Peer);
                if (!_peers.Contains(key.Peer) && _departing.Add(lane))
                    _tasks.Run(() => EndLaterAsync(key, lane));
            }
        }
    }

    void IRaftTransport.Send(Message message)
    {
        if (message is Message.Heartbeat { IsNews: false } or Message.HeartbeatResponse or Message.VoteRequest)
            _pool.Look();
        if (Route.IsAnswer(message))
            _inbound.Send(message);
        else if (_lanes.TryGetValue((message.To, Route.LaneOf(message)), out var lane))
            lane.Send(message);
        else
            DropForUnknown(message.To);
    }

    bool IRaftTransport.CannotReach(NodeId peer) =>
        (IsDown(peer, Lane.Control) || IsDown(peer, Lane.Replicate)) && _processes.HasFailed(peer);

    void IRaftTransport.FetchSnapshot(
        NodeId from,
        LogIndex index,
        Term entryTerm,
        long offset,
        ISnapshotSink sink,
        CancellationToken cancellationToken)
    {
        var request = new FetchSnapshotRequest
        {
            Hello = Handshake.HelloOf(_host!, _options.Secrets.Presented),
            From = _host!.Self.Value,
            To = from.Value,
            Index = index.Value,
            EntryTerm = entryTerm.Value,
            Offset = offset,
        };
        var lane = _lanes.GetValueOrDefault((from, Lane.Replicate));
        _tasks.Run(() => _transfers.FetchAsync(lane, request, sink, cancellationToken));
    }

    /// <summary>Ends all streams. The node calls this. Further calls do nothing.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
            return;

        _host = null;
        await _stopping.CancelAsync().ConfigureAwait(false);
        _inbound.CloseAll();
        foreach (var lane in _lanes.Values)
            await lane.DisposeAsync().ConfigureAwait(false);
        await _tasks.EndAsync().ConfigureAwait(false);
    }

    private bool IsDown(NodeId peer, Lane lane) => _lanes.GetValueOrDefault((peer, lane))?.Client is null;

    private async Task<string[]?> AskForPeersAsync(string location)
    {
        var (key, lane) = _lanes.FirstOrDefault(one => one.Key.Lane == Lane.Control && one.Value.Location == location);
        if (lane?.Client is not { } client || _host is not { } host)
            return null;

        using var late = new CancellationTokenSource(_options.ConnectTimeout, _options.TimeProvider);
        try
        {
            var hello = Handshake.EnvelopeOf(host, key.Peer, _options.Secrets.Presented);
            return [.. (await client.ListPeersAsync(hello, cancellationToken: late.Token).ConfigureAwait(false)).Hosts];
        }
        catch (RpcException)
        {
            return null;
        }
    }

    private void DropForUnknown(NodeId peer)
    {
        RaftMetrics.MessagesDropped.Add(1);
        if (_lastUnknown != peer)
            RaftTrace.PeerUnknown(_logger, peer);
        _lastUnknown = peer;
    }

    private void OnExited(NodeId peer)
    {
        RaftTrace.PeerExited(_logger, peer);
        _host?.PeerExited(peer);
    }

    private void Connect(Member peer, Lane lane, IRaftTransportHost host)
    {
        if (_lanes.TryGetValue((peer.Id, lane), out var known) && known.Address == peer.Address)
            return;

        // The node has a new address, so close the connection to the old one.
        if (known is not null)
            _tasks.Run(() => known.DisposeAsync().AsTask());
        _lanes[(peer.Id, lane)] = new PeerStream(peer, lane, host, _processes, Push, _options, _logger);

        void Push(RaftPeer.RaftPeerClient client, FetchSnapshotRequest request) =>
            _tasks.Run(() => _transfers.PushAsync(host, client, request));
    }

    private async Task EndLaterAsync((NodeId Peer, Lane Lane) key, PeerStream lane)
    {
        await Task.Delay(Farewell, _options.TimeProvider, _stopping.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_peersGate)
        {
            _departing.Remove(lane);

            // If the peer is a member again, it keeps its lane. When the node stops, all lanes end together.
            var isGone = !_stopping.IsCancellationRequested && !_peers.Contains(key.Peer)
                && _lanes.TryRemove(KeyValuePair.Create(key, lane));
            if (!isGone)
                return;
        }

        await lane.DisposeAsync().ConfigureAwait(false);
    }
}

using System.Collections.Concurrent;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Runtime;

namespace XCron.Raft.Testing;

/// <summary>
/// Decides who can reach whom, by the rules of the gRPC transport. A subclass decides how and when things travel.
/// </summary>
/// <param name="address">Where this process listens.</param>
/// <param name="nowMs">The clock by which removed peers are forgotten.</param>
internal abstract class TransportDouble(string address, Func<long> nowMs) : IRaftTransport
{
    private readonly ConcurrentDictionary<NodeId, (string Address, long UntilMs)> _peers = new();
    private IRaftTransportHost? _host;

    // Written by the start and the end of this node, read by the threads of all nodes.
    private volatile bool _isRunning;

    public string Address => address;

    public Origin? Origin { get; set; }

    protected bool IsRunning => _isRunning;

    protected IRaftTransportHost? Host => _host;

    public virtual void Start(IRaftTransportHost host) => (_host, _isRunning) = (host, true);

    /// <summary>The process is gone. What it has sent can still arrive.</summary>
    public void Die() => _isRunning = false;

    public void SetPeers(IReadOnlyList<Member> peers)
    {
        if (_host is null)
            throw new InvalidOperationException("The transport has not started.");

        var farewellMs = nowMs() + (long)GrpcRaftTransport.Farewell.TotalMilliseconds;
        foreach (var (id, known) in _peers)
            _peers[id] = (known.Address, Math.Min(known.UntilMs, farewellMs));
        foreach (var peer in peers)
            _peers[peer.Id] = (peer.Address, long.MaxValue);
    }

    public void Send(Message message)
    {
        if (!IsRunning || (!Route.IsAnswer(message) && AddressOf(message.To) is null))
            return;

        // A field that the codec forgets is lost here too. Appends are too many for that, and have their own tests.
        var received = message is Message.AppendRequest ? message : WireCodec.Decode(WireCodec.Encode(message))!;
        received.Origin = Origin;
        Carry(received);
    }

    public bool CannotReach(NodeId peer) => Find(peer) is not { IsRunning: true } other || !Dials(other);

    public void FetchSnapshot(
        NodeId from,
        LogIndex index,
        Term entryTerm,
        long offset,
        ISnapshotSink sink,
        CancellationToken cancellationToken) =>
        CarrySnapshot(from, ContentOf(from, index, entryTerm), offset, sink, cancellationToken);

    public ValueTask DisposeAsync()
    {
        Die();
        return ValueTask.CompletedTask;
    }

    protected abstract TransportDouble? Find(NodeId id);

    /// <summary>Whether a firewall stops the connections that this process opens to the peer.</summary>
    protected virtual bool IsBlocked(NodeId peer) => false;

    /// <summary>Loses the message, or delivers it to <see cref="ReceiverOf"/> when it arrives.</summary>
    protected abstract void Carry(Message message);

    /// <summary>The content is empty if the snapshot cannot be had.</summary>
    protected abstract void CarrySnapshot(
        NodeId from, byte[] content, long offset, ISnapshotSink sink, CancellationToken cancellation);

    /// <summary>A request needs the sender's stream, and an answer needs the receiver's. Null: there is none.</summary>
    protected IRaftTransportHost? ReceiverOf(Message message) =>
        Find(message.To) is { IsRunning: true } peer && (Route.IsAnswer(message) ? peer.Dials(this) : Dials(peer))
            ? peer._host
            : null;

    private string? AddressOf(NodeId id) =>
        _peers.TryGetValue(id, out var known) && nowMs() < known.UntilMs ? known.Address : null;

    private bool Dials(TransportDouble peer) => AddressOf(peer._host!.Self) == peer.Address
        && !IsBlocked(peer._host.Self)
        && (peer._host.ClusterId, peer._host.Epoch) == (_host!.ClusterId, _host.Epoch);

    private byte[] ContentOf(NodeId from, LogIndex index, Term entryTerm)
    {
        if (Find(from) is not { IsRunning: true } peer || !(Dials(peer) || peer.Dials(this)))
            return [];

        try
        {
            using var snapshot = peer._host!.OpenSnapshot(index, entryTerm);
            var content = new byte[snapshot?.Length ?? 0];
            snapshot?.Read(0, content);
            return content;
        }
        catch (IOException)
        {
            return []; // the peer cannot read it, so its stream ends
        }
    }
}

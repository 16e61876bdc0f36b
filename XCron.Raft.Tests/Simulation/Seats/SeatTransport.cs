using Grpc.Core;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>
/// The streams of one process. They lead to addresses, not to ids, and begin with the product's handshake. Unlike the
/// real transport, it lets two processes of one node take turns on a peer, so that the core alone must keep them apart.
/// As in TCP, a large message that is lost blocks its lane until the connection is made anew.
/// </summary>
internal sealed class SeatTransport(SeatProcess self, SeatWorld world) : IRaftTransport
{
    /// <summary>How long the pings on the lane for entries take to end a blocked connection.</summary>
    public const int BlockedMs = 10_000;

    private const int MaxRedialMs = 400;

    private readonly SortedDictionary<NodeId, Lane> _lanes = [];

    // The newest stream that each node has opened to this process. Answers go there.
    private readonly Dictionary<NodeId, Connection> _inbound = [];
    private IRaftTransportHost? _host;

    public Origin? Origin { get; set; }

    public long NextDueMs { get; private set; } = long.MaxValue;

    public void Start(IRaftTransportHost host) => _host = host;

    public void SetPeers(IReadOnlyList<Member> peers)
    {
        var farewellMs = world.NowMs + (long)GrpcRaftTransport.Farewell.TotalMilliseconds;
        foreach (var lane in _lanes.Values)
            lane.UntilMs = Math.Min(lane.UntilMs, farewellMs);
        foreach (var peer in peers)
        {
            if (_lanes.GetValueOrDefault(peer.Id) is not { } lane || lane.Peer.Address != peer.Address)
            {
                _lanes.GetValueOrDefault(peer.Id)?.Connection?.IsClosed = true;
                _lanes[peer.Id] = lane = new Lane(peer);
            }

            lane.UntilMs = long.MaxValue;
        }

        NextDueMs = world.NowMs;
    }

    public void Send(Message message)
    {
        var isAnswer = Route.IsAnswer(message);
        var connection = isAnswer ? _inbound.GetValueOrDefault(message.To) : ConnectionTo(message.To);
        if (connection is not { IsOpen: true } || !Handshake.Seated(_host!).IsCompleted)
            return;

        var (receiver, origin) =
            isAnswer ? (connection.Caller, connection.CalledOrigin) : (connection.Called, connection.CallerOrigin);
        if (Route.LaneOf(message) == XCron.Raft.Grpc.Lane.Replicate && !isAnswer)
        {
            if (world.IsNarrow(self.Machine, receiver.Machine) && Packets.IsLarge(message))
                connection.BreaksAtMs = Math.Min(connection.BreaksAtMs, world.NowMs + BlockedMs);
            if (connection.BreaksAtMs != long.MaxValue)
                return;
        }

        var received = message is Message.AppendRequest ? message : WireCodec.Decode(WireCodec.Encode(message))!;
        received.Origin = origin;
        world.Witness.Sent(self, receiver, message);
        world.Carry(self.Machine, receiver.Machine, () =>
        {
            if (!receiver.IsAlive)
                return;

            world.Witness.Arrives(self, receiver, received);
            receiver.Transport._host!.Deliver(received);
        });
    }

    public bool CannotReach(NodeId peer) => ConnectionTo(peer) is null;

    public void FetchSnapshot(
        NodeId from, LogIndex index, Term entryTerm, long offset, ISnapshotSink sink,
        CancellationToken cancellationToken)
    {
        var leader = ConnectionTo(from)?.Called ?? _inbound.GetValueOrDefault(from)?.Caller;
        using var snapshot = leader is { IsAlive: true } && !world.IsCut(self.Machine, leader.Machine)
            && !world.IsNarrow(leader.Machine, self.Machine)
            ? leader.Transport._host!.OpenSnapshot(index, entryTerm)
            : null;
        var content = new byte[snapshot?.Length ?? 0];
        snapshot?.Read(0, content);
        world.Agenda.After(world.Random.Next(1, 100), () => self.Run(() =>
        {
            if (offset < content.Length && !cancellationToken.IsCancellationRequested)
                sink.Chunk(offset, content.Length, content.AsSpan((int)offset));
            sink.Ended();
            return Task.CompletedTask;
        }));
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Notices broken streams, and dials.</summary>
    public bool Turn()
    {
        if (world.NowMs < NextDueMs)
            return false;

        NextDueMs = world.NowMs + world.Random.Next(MaxRedialMs / 8, MaxRedialMs);
        foreach (var lane in _lanes.Values.Where(lane => world.NowMs < lane.UntilMs))
        {
            if (lane.Connection is { } blocked && world.NowMs >= blocked.BreaksAtMs)
            {
                blocked.BreaksAtMs = long.MaxValue;
                _host!.PeerDisconnected(lane.Peer.Id);
            }

            if (lane.Connection is { } open && (!open.IsOpen || !CanTalkTo(open.Called.Machine)))
            {
                (open.IsClosed, lane.Connection) = (true, null);
                _host!.PeerDisconnected(lane.Peer.Id);
                if (!open.Called.IsAlive && !world.IsCut(self.Machine, open.Called.Machine))
                    _host.PeerExited(lane.Peer.Id);
            }

            if ((lane.Connection ??= Dial(lane)) is { } connection)
                Enter(connection);
        }

        return true;
    }

    /// <summary>A stream gets answers only when its caller has been reached. Until then, it is a claim.</summary>
    private void Enter(Connection connection)
    {
        var inbound = connection.Called.Transport._inbound;
        if (!Handshake.Seated(_host!).IsCompleted)
        {
            connection.Called.Host.Claimed(self.Id, self.Machine.RealAddress);
        }
        else if (!ReferenceEquals(inbound.GetValueOrDefault(self.Id), connection))
        {
            inbound.GetValueOrDefault(self.Id)?.IsClosed = true;
            inbound[self.Id] = connection;
        }
    }

    private Connection? ConnectionTo(NodeId peer) =>
        _lanes.GetValueOrDefault(peer) is { Connection: { IsOpen: true } open } lane && world.NowMs < lane.UntilMs
            ? open
            : null;

    private bool CanTalkTo(SeatMachine machine) => machine.IsAwake && !world.IsCut(self.Machine, machine);

    private Connection? Dial(Lane lane)
    {
        var location = self.Host.Identity.Addresses.Of(lane.Peer);
        if (world.Resolve(location) is not { Process: { Raft: not null } there } machine || !CanTalkTo(machine))
            return null;

        var host = there.Transport._host!;
        var hello = Handshake.CallOf(_host!, lane.Peer, lane.UntilMs == long.MaxValue, location, "").Hello;
        try
        {
            Handshake.Check(hello, lane.Peer.Id, host, new());
            Handshake.ProveSeat(hello, host);
            var answer = Handshake.EnvelopeOf(host, self.Id, "");
            var origin = Handshake.CheckAnswer(answer, lane.Peer, location, _host!, new());
            world.Witness.Connected(self, lane.Peer, there);
            return new Connection(self, Handshake.OriginOf(hello), there, origin);
        }
        catch (RpcException)
        {
            if (Handshake.ForeignCallOf(hello, host.ClusterId, new()) is { } call)
                there.Host.CalledByOther(call);
            world.Witness.Refused(self, hello.Seat, there);
            return null;
        }
    }

    private sealed class Lane(Member peer)
    {
        public Member Peer => peer;

        /// <summary>When the lane of a removed member ends.</summary>
        public long UntilMs { get; set; }

        public Connection? Connection { get; set; }
    }

    private sealed record Connection(SeatProcess Caller, Origin? CallerOrigin, SeatProcess Called, Origin? CalledOrigin)
    {
        public bool IsClosed { get; set; }

        /// <summary>When its lane for entries works again, if that is blocked.</summary>
        public long BreaksAtMs { get; set; } = long.MaxValue;

        public bool IsOpen => !IsClosed && Caller.IsAlive && Called.IsAlive;
    }
}

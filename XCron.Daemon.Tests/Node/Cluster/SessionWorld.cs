using XCron.Daemon.Node.Cluster;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Node.Cluster;

/// <summary>
/// Processes that have sessions, and nothing else, on a log that takes its time; in one thread and virtual time.
/// </summary>
internal sealed class SessionWorld
{
    private readonly VirtualTime _time = new();
    private readonly Agenda _agenda;
    private Membership _members;

    public SessionWorld(int nodes)
    {
        _agenda = new Agenda(_time);
        _members = new Membership(
            Guid.NewGuid(),
            Enumerable.Range(1, nodes).Select(static id => new Member(new NodeId((ulong)id), $"{id}:1")));
        Nodes = [.. _members.Members.Select(member => new Node(this, member.Id))];
    }

    public static TimeSpan OwnerTimeout { get; } = TimeSpan.FromSeconds(2);

    public MemoryLog Log { get; } = new();

    public IReadOnlyList<Node> Nodes { get; }

    /// <summary>How long a command is on its way into the log.</summary>
    public int FlushMs { get; set; } = 5;

    public long NowMs => _time.NowMs;

    public void Remove(Node node) =>
        _members = new Membership(_members.ClusterId, _members.Members.Where(member => member.Id != node.Self));

    public void GoOn(long ms, Action? each = null)
    {
        for (var end = _time.NowMs + ms; _time.NowMs < end; _time.Advance(1))
        {
            for (var did = true; did;)
            {
                did = _agenda.DoDue();
                foreach (var node in Nodes)
                    did |= node.Turn();
            }

            each?.Invoke();
        }
    }

    /// <summary>One process, with a state of its own.</summary>
    internal sealed class Node : IRaftAccess, ILocalMembership, IOwnerCondition
    {
        private readonly SessionWorld _world;
        private readonly MemoryReplica _replica;
        private readonly ProcessClock _clock;
        private readonly ProcessContext _context = new();

        public Node(SessionWorld world, NodeId id)
        {
            (_world, Self) = (world, id);
            Session = new OwnerSession(id, 1);
            _replica = new MemoryReplica(world.Log);
            _clock = new ProcessClock(Machine = new MachineClock(world._time));
            Lease = new Lease(this, this, State, Session, OwnerTimeout, _clock)
            {
                RequestTimeout = TimeSpan.FromSeconds(3),
                FinishLimit = TimeSpan.FromSeconds(30),
            };
            Liveness = new Liveness(this, State, Lease, OwnerTimeout, _clock, Traces.None)
            {
                ClusterTime = new ClusterTime(_clock),
            };
            SendBarriers = new SendBarriers(State, Session, _clock);
            _replica.Observe(Lease);
            _replica.Observe(Liveness);
            _replica.Observe(SendBarriers);
            _context.Do(() => Loops = [Lease.RunAsync(this, default), Liveness.RunAsync(default)]);
        }

        public event Action? Changed
        {
            add { }
            remove { }
        }

        public Task[] Loops { get; private set; } = [];

        public MachineClock Machine { get; }

        public OwnerSession Session { get; }

        public Lease Lease { get; }

        public Liveness Liveness { get; }

        public SendBarriers SendBarriers { get; }

        public ITaskReader State => _replica.Tasks;

        /// <summary>The log does not come to it; what it proposes gets there.</summary>
        public bool IsBehind { get; set; }

        /// <summary>It is stopped by a signal, or dead.</summary>
        public bool IsPaused { get; set; }

        public bool IsAlone { get; set; }

        /// <summary>Its proposals are rejected.</summary>
        public bool IsDiskFull { get; set; }

        /// <summary>It reports a full disk, but its proposals are accepted.</summary>
        public bool IsDiskLow { get; set; }

        public bool IsCalling { get; set; }

        /// <summary>When it proposed something, in true time.</summary>
        public List<long> Proposed { get; } = [];

        public NodeId Self { get; }

        public Membership Membership => _world._members;

        bool IOwnerCondition.IsBusy => false;

        bool IOwnerCondition.IsUnfit => Liveness.IsClockSuspect;

        bool IOwnerCondition.IsDiskFull => IsDiskLow;

        IEnumerable<NodeId> IOwnerCondition.YieldsTo => [];

        public void Do(Action work) => _context.Do(work);

        public bool Turn()
        {
            if (IsPaused)
                return false;
            if (!IsBehind)
                _replica.Follow();
            var did = false;
            _context.Do(() => did = _clock.FireDue() | _context.Drain());
            foreach (var loop in Loops)
                Assert.That(loop.IsCompleted, Is.False, "it goes on");
            return did;
        }

        public async ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
        {
            Proposed.Add(_world.NowMs);
            if (IsDiskFull)
                return new ProposeOutcome.Rejected(RejectReason.DiskFull);
            ProposeOutcome.Applied? applied = null;
            _world._agenda.After(_world.FlushMs, () => applied = _world.Log.Apply(command));
            for (var began = _clock.GetTimestamp(); _clock.GetElapsedTime(began) < TimeSpan.FromSeconds(3);)
            {
                if (applied is not null && _replica.Applied >= applied.Index)
                    return applied;
                await Task.Delay(TimeSpan.FromMilliseconds(1), _clock, CancellationToken.None);
            }

            return new ProposeOutcome.Unknown();
        }

        public async ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(1), _clock, CancellationToken.None);
            return _replica.Applied >= _world.Log.Applied;
        }
    }
}

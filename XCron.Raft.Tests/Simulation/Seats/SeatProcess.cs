using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Cluster;
using XCron.Raft.Core;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Cluster;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>
/// One process from its start with any directory: the product's <see cref="MembershipHost"/> and node, wired as <see
/// cref="ClusterNode"/> and the daemon wire them, without threads.
/// </summary>
internal sealed class SeatProcess
{
    private readonly SeatWorld _world;
    private readonly MachineClock _hardware;
    private readonly ProcessClock _clock;
    private readonly MemberOptions _options;
    private readonly SeatDialer _dialer;
    private readonly List<Task> _loops = [];
    private NodeAssembly? _node;
    private ProcessExecutors? _executors;
    private VouchSearch? _quarantine;

    public SeatProcess(SeatMachine machine, SeatWorld world)
    {
        (Machine, _world, _hardware) = (machine, world, new MachineClock(world.Time));
        _clock = new ProcessClock(_hardware);
        _options = new MemberOptions
        {
            Address = machine.Address, Join = machine.Join, HasTls = world.Plan.IsGuarded,
        };
        IdentityFile.LoadOrCreate(machine.Disk, () => world.NewId().Value);
        var directory = RaftDirectory.OpenOn(machine.Address, machine.Disk);
        var identity = new PeerIdentity(directory.NodeId, machine.Address, machine.Peers)
        {
            InitialMembership = directory.HasJoined ? null : directory.InitialMembership,
            Told = directory.HasJoined ? directory.InitialMembership : null,
            Incarnation = (ulong)world.Random.NextInt64(1, long.MaxValue),
            Rules = new Rules(this, world),
        };
        _dialer = new SeatDialer(this, world);
        Host = new MembershipHost(
            identity, _options, _dialer, new Seat(machine.Disk, _options, Traces.None),
            new AdmissionMarker(machine.Disk, Traces.None), _clock, new Random(world.Random.Next()), Traces.None);
        Transport = new SeatTransport(this, world);
        Action<LogEntry, ulong> applied = (entry, hash) => world.Witness.Applied(this, entry, hash);
        State = world.Plan.HasDigests
            ? new DigestKeyValueMachine { OnApplied = applied }
            : new KeyValueMachine { OnApplied = applied };
        Context.Do(() => _loops.Add(StartAsync(directory)));
    }

    public SeatMachine Machine { get; }

    public ProcessContext Context { get; } = new();

    public MembershipHost Host { get; }

    public SeatTransport Transport { get; }

    public KeyValueMachine State { get; }

    public NodeId Id => Host.Identity.Self;

    /// <summary>Null until the node runs.</summary>
    public RaftNode? Node { get; private set; }

    /// <inheritdoc cref="Node"/>
    public NodeAccess? Raft { get; private set; }

    public RaftCore? Core => _node?.Loop.Core;

    public Guid? Cluster => _node?.ClusterId;

    public bool IsAlive { get; private set; } = true;

    /// <summary>A process in quarantine does not open the port for its peers.</summary>
    public bool Listens => IsAlive && _quarantine is null;

    public string? WhyNotReady => _quarantine?.WaitsFor ?? Host.WhyNotReady(Node?.Status);

    /// <summary>Not null if the process has ended for a reason that the product has words for.</summary>
    public Exception? Exit { get; private set; }

    /// <summary>Not null if the process wants its directory set aside, and to start again.</summary>
    public Func<RaftRecovery, RecoveryOutcome>? NewDirectory { get; private set; }

    public long NextDueMs => Context.HasWork || _executors is { HasWork: true }
        ? 0
        : Math.Min(Math.Min(_clock.NextDueMs, Transport.NextDueMs), _executors?.NextDueMs ?? long.MaxValue);

    public void Die()
    {
        IsAlive = false;
        Context.Die();
    }

    /// <summary>Starts some work as this process. Its failure ends the simulation.</summary>
    public void Run(Func<Task> work) => Context.Post(_ => _loops.Add(work()), null);

    public bool Turn()
    {
        var did = false;
        try
        {
            Context.Do(() =>
            {
                did = _clock.FireDue() | Context.Drain() | Transport.Turn();
                did |= _executors?.Turn() ?? Context.Drain();
            });
            if (_loops.Find(static loop => loop.IsFaulted) is { } failed)
                ExceptionDispatchInfo.Throw(failed.Exception!.InnerException!);
            _loops.RemoveAll(static loop => loop.IsCompleted);
        }
        catch (Exception failure) when (
            failure is FormationException or LogDivergedException or LogDamagedException { IsOutdated: true })
        {
            Host.Seat.Failed(failure);
            Exit = failure;
        }

        if (Raft is { Membership.Members.Length: 1 } && Host.Lone.Leaving.IsCompleted && State.Commands.Count == 0)
            NewDirectory = static recovery => recovery.Leave();
        return did;
    }

    private async Task StartAsync(RaftDirectory directory)
    {
        try
        {
            Transport.Origin = await Host.PrepareAsync(directory, CancellationToken.None);
        }
        catch (LogDamagedException)
        {
            await AwaitVouchAsync();
            return;
        }

        SeatWitness.Require(Machine.Notes.Loss == SeatLoss.None, $"{Machine.Address} starts after losing its seat");
        var options = new RaftOptions
        {
            SegmentBytes = 16 * 1024,
            SnapshotLogBytes = _world.Plan.SnapshotLogBytes,
            DigestInterval = TimeSpan.FromSeconds(1),
            TimeProvider = _clock,
            Seed = _world.Random.Next(),
            ProcessBits = _world.Random.Next(),
        };
        var node = _node = await NodeAssembly.BuildAsync(
            Machine.Disk, directory.InitialMembership!, Id, options, State, Transport,
            work => _executors!.Background.Add(work), NullLogger.Instance, CancellationToken.None);
        directory.MarkLogBegun();
        _executors = new ProcessExecutors(node, Context, _hardware, _world.Time, _world.Random)
        {
            DiskLatencyMs = FlushMs, WatchLoop = turn => _world.Witness.Watch(this, turn),
        };
        Machine.Disk.Meanwhile = State.Meanwhile = _executors.Threads.Meanwhile;
        Node = RaftNode.WithoutThreads(node, options);
        Raft = new NodeAccess(Node, Transport, directory.InitialMembership!.Epoch);
        _loops.AddRange([.. Host.Start(Raft, CancellationToken.None), .. Raft.Watch(CancellationToken.None)]);
    }

    private int FlushMs() => Machine.SlowFlush.UntilMs > _world.NowMs ? Machine.SlowFlush.Ms : _world.Random.Next(4);

    private async Task AwaitVouchAsync()
    {
        var findings = DirectoryExamination.Examine(Machine.Disk);
        var hosts = findings.Membership!.Members.Select(static member => member.Address)
            .Union(Machine.Peers).Union(Machine.Join);
        _quarantine = new VouchSearch(
            Id, findings.Owner!.ClusterId, 0, [.. hosts], _dialer, _options, _clock,
            new Random(_world.Random.Next()), Traces.None);
        var known = await _quarantine.RunAsync(CancellationToken.None);
        _world.Witness.Count(SeatEvent.Vouched);
        NewDirectory = recovery => recovery.JoinAnew(known);
    }

    private sealed class Rules(SeatProcess process, SeatWorld world) : ClusterRules
    {
        public override bool IsEmpty => process.State.Commands.Count == 0;

        public override bool MayVote(NodeId learner) =>
            !world.Machines.Any(machine => machine.StaysLearner && machine.Id == learner);
    }
}

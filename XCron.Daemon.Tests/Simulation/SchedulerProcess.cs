using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Hosting;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;
using XCron.Raft.Cluster;
using XCron.Raft.Runtime;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Cluster;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// One life of one daemon: the product's <see cref="Scheduler"/> and node of the log in simulated surroundings,
/// without a thread. The simulation turns it.
/// </summary>
internal sealed class SchedulerProcess : IDisposable
{
    /// <summary>So that the import of a few tasks takes several log entries.</summary>
    private const int SmallRequestBytes = 10 * 1024;

    private static readonly CallbackTls NoCertificates = new SenderOptions().Tls;

    private readonly SimulatedMachine _machine;
    private readonly DaemonTransport _transport;
    private readonly SimulationWorld _world;
    private readonly ProcessClock _clock;
    private readonly SimulatedDialer _dialer;
    private readonly ProcessExecutors _executors;
    private readonly List<Task> _loops = [];
    private readonly long _gainedAtStartMs;

    // The exceptions that it has logged as errors. Each is a bug, and ends the simulation.
    private readonly List<Exception> _defects = [];
    private long _timingDueMs;

    public SchedulerProcess(SimulatedMachine machine, SimulationWorld world, Random random)
    {
        (_machine, _world, _clock) = (machine, world, new ProcessClock(machine.Clock));
        _gainedAtStartMs = machine.Clock.GainedMs;
        Raft = new ProcessRaft(machine.Id);
        _dialer = new SimulatedDialer(machine.Id, world);
        Context.Do(() => Scheduler = new Scheduler(OptionsOf(machine, world), EnvironmentOf(random)));
        State.Observe(world.PastRuns.NewWitness());
        _dialer.Host = Raft.Members = MembersOf(Scheduler.Session);
        _transport = new DaemonTransport(
            machine.Id, machine.Address, world.Network, id => (DaemonTransport?)world.NodeOf(id)?.Parts.Transport);
        var options = RaftOptionsOf(random);
        Node = BuildNode(options);
        _executors = new ProcessExecutors(Node, Context, machine.Clock, world.Time, random)
        {
            DiskLatencyMs = () => machine.DiskLatencyMs,
        };
        machine.Disk.Meanwhile = _executors.Threads.Meanwhile;
        Context.Do(() => _loops.AddRange(Raft.Attach(RaftNode.WithoutThreads(Node, options), _transport)));
        Context.Do(() => _loops.AddRange(Scheduler.Start(CancellationToken.None)));
    }

    public SimulatedMachine Machine => _machine;

    public ProcessContext Context { get; } = new();

    public Scheduler Scheduler { get; private set; } = null!; // made in the context, which its awaits return to

    public OwnerSession Session => Scheduler.Session;

    public SchedulerState State => Scheduler.State;

    public ApiEndpoints Endpoints => Scheduler.Api;

    public NodeAssembly Node { get; }

    public ProcessRaft Raft { get; }

    /// <summary>A graceful stop was asked for.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>A graceful stop came to its end.</summary>
    public bool HasStopped { get; private set; }

    /// <summary>
    /// How early it may send: by the error of its own clock. If it is overruled, by an error that two clocks have had.
    /// Add what its monotonic clock has gained, because it uses that clock to advance the readings of the others.
    /// </summary>
    public long MayBeAheadMs => Scheduler.ApiParts.State.Time.GetUtcNow() <= _clock.GetUtcNow()
        ? _machine.Clock.AheadMs
        : _world.Machines.Select(static machine => machine.Clock.MostAheadMs).OrderDescending().ElementAt(1)
            + _machine.Clock.GainedMs - _gainedAtStartMs;

    /// <summary>In true time, when something of it is due next.</summary>
    public long NextDueMs
    {
        get
        {
            if (Context.HasWork || _executors.HasWork)
                return 0;
            var nextMs = Math.Min(_clock.NextDueMs, _executors.NextDueMs);
            return Math.Min(nextMs, _timingDueMs);
        }
    }

    /// <summary>Does all that is due now, each part once. Returns whether there was anything.</summary>
    public bool Turn(long nowMs)
    {
        var did = false;
        Context.Do(() =>
        {
            did |= _clock.FireDue();
            did |= Context.Drain();
            did |= _executors.Turn();
            if (did || nowMs >= _timingDueMs)
                did |= RunTimingOnce(nowMs);
            did |= Context.Drain();
        });
        if (_defects.Count > 0)
            throw new AggregateException(_defects);
        foreach (var loop in _loops)
        {
            if (loop.IsFaulted)
                throw loop.Exception!;
        }

        return did;
    }

    public static MemberOptions MemberOptionsOf(SimulatedMachine machine, SimulationWorld world) => new()
    {
        Address = machine.Address,
        Join = machine.Told is null ? [] : [.. world.Machines.Select(static other => other.Address)],
        SilenceTimeout = machine.Timeouts.Owner,
        RequestTimeout = machine.Timeouts.Request,
        ConnectTimeout = machine.Timeouts.Election,
        MinBackoff = machine.Timeouts.Retry,
        MaxBackoff = machine.Timeouts.Owner,
    };

    /// <summary>Hands over shards and leadership, lets callbacks end, and is gone: what SIGTERM does.</summary>
    /// <param name="closeApi">Completes when the last request has ended. Null: at once.</param>
    public void Stop(Task? closeApi = null) => Context.Do(() => _loops.Add(StopAsync(closeApi ?? Task.CompletedTask)));

    /// <summary>The wall clock was set: a loop that sleeps a second sees it within one.</summary>
    public void ClockSet(long nowMs) => _timingDueMs = Math.Min(_timingDueMs, nowMs + TimingLoop.MaxSleepMs);

    /// <summary>The process is gone: nothing of it goes on.</summary>
    public void Dispose()
    {
        Context.Die();
        _transport.Die();
        Scheduler.Firing.Dispose();
    }

    private static XCronOptions OptionsOf(SimulatedMachine machine, SimulationWorld world)
    {
        var values = new ConfigurationValues()
            .With(Settings.RequestTimeout, world.Timeouts.Request)
            .With(Settings.OwnerTimeout, world.Timeouts.Owner)
            .With(Settings.DrainTimeout, world.Timeouts.Drain)
            .With(Settings.MisfireThreshold, world.Timeouts.MisfireThreshold)
            .With(Settings.MaxTaskMemoryBytes, world.Plan.MaxTaskMemoryBytes)
            .With(Settings.MaxRequestBytes, world.Plan.HasSets ? SmallRequestBytes : Settings.MaxRequestBytes.Default)
            .With(Settings.HistoryKeep, TimeSpan.FromDays(3000))
            .With(Settings.Open, true);
        return new(values) { Self = machine.Address, Alerts = world.Alerts?.Options ?? new() };
    }

    private SchedulerEnvironment EnvironmentOf(Random random) => new()
    {
        Raft = Raft,
        Dialer = _dialer,
        CheckPeer = static _ => default,
        Peer = new PeerOptions
        {
            OwnerTimeout = _machine.Timeouts.Owner,
            RequestTimeout = _machine.Timeouts.Request,
            DrainTimeout = _machine.Timeouts.Drain,
            ConnectTimeout = _machine.Timeouts.Election,
            LeastBackoff = _machine.Timeouts.Retry,
            MostBackoff = _machine.Timeouts.Owner,
        },
        Clock = _clock,
        Incarnation = (ulong)random.NextInt64(1, long.MaxValue),
        Random = new Random(random.Next()),
        NewSecret = NewSecret,
        CallbackTls = NoCertificates,
        HistoryStore = _machine.HistoryStore,
        Loggers = new DefectLog(_defects),
        FiringMetrics = new CountingMetrics(),
        Machine = static () => new MachineFigures(),
        Certificates = () => _machine.Certificates,
        Targets = _world.Target.DoorOf(this),
        Start = StartBeside,
        ProblemLimits = _world.ProblemLimits,
        PollInterval = _world.Timeouts.Look,
        LongestSleepMs = _world.Timeouts.LongestSleepMs,
    };

    private MembershipHost MembersOf(OwnerSession session) => new(
        new PeerIdentity(_machine.Id, _machine.Address, [])
        {
            InitialMembership = _machine.Told is null ? _world.Initial : null,
            Told = _machine.Told,
            Rules = Scheduler.Rules,
        },
        MemberOptionsOf(_machine, _world), _dialer,
        new Seat(new MemoryDisk(), MemberOptionsOf(_machine, _world), Traces.None), _machine, _clock,
        new Random((int)session.Incarnation), Traces.None);

    private Guid NewSecret()
    {
        Span<byte> secret = stackalloc byte[16];
        _world.Random.NextBytes(secret);
        return new Guid(secret);
    }

    private RaftOptions RaftOptionsOf(Random random) => new()
    {
        ElectionTimeout = _world.Timeouts.Election,
        HeartbeatInterval = _world.Timeouts.Heartbeat,
        RequestTimeout = _world.Timeouts.Request,
        RetryDelay = _world.Timeouts.Retry,
        SegmentBytes = 64 * 1024,
        SnapshotLogBytes = _world.Plan.SnapshotLogBytes,
        CachedLogBytes = 64 * 1024,
        TimeProvider = _clock,
        Seed = random.Next(),
    };

    private NodeAssembly BuildNode(RaftOptions options)
    {
        var state = new WatchedState(State, _world.Witness) { Meanwhile = () => _executors?.Threads.Meanwhile() };
        var building = NodeAssembly.BuildAsync(
            _machine.Disk, _machine.Told ?? _world.Initial, _machine.Id, options, state, _transport,
            work => _executors.Background.Add(work), NullLogger.Instance, default);
        return building.IsCompleted
            ? building.Result
            : throw new InvalidOperationException("A simulated start has nothing to wait for.");
    }

    /// <summary>Begins in its own turn, as on a pool: its starter may hold a lock.</summary>
    private Task StartBeside(Func<Task> work)
    {
        var ended = new TaskCompletionSource();
        Context.Post(_ => _ = RunAsync(work, ended), null);
        return ended.Task;
    }

    private static async Task RunAsync(Func<Task> work, TaskCompletionSource ended)
    {
        await work();
        ended.SetResult();
    }

    private bool RunTimingOnce(long nowMs)
    {
        if (Scheduler.Firing.RunTimingOnce() is not { } sleepMs)
        {
            _timingDueMs = long.MaxValue;
            return false;
        }

        if (Scheduler.Firing.Dispatcher.Waiting > 0)
            sleepMs = Math.Min(sleepMs, TimingLoop.MaxSleepMs);
        _timingDueMs = sleepMs == 0 ? nowMs : _machine.Clock.TrueMsOf(_machine.Clock.MonotonicMs + sleepMs);
        return sleepMs == 0;
    }

    private async Task StopAsync(Task closeApi)
    {
        IsStopping = true;
        await Scheduler.StopAsync(TimeSpan.Zero, _ => closeApi, CancellationToken.None);
        HasStopped = true;
    }

    /// <summary>Keeps the exceptions of errors, and drops all other messages.</summary>
    private sealed class DefectLog(List<Exception> defects) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (exception is not null && IsEnabled(logLevel))
                defects.Add(exception);
        }

        public void Dispose()
        {
        }
    }
}

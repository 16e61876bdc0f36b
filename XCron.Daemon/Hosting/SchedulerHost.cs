using System.Net;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Tls;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Runs a <see cref="Hosting.Scheduler"/> in a real process, with the data directory, the connections to other nodes,
/// the threads and the metrics. The Raft node starts when the cluster is known.
/// </summary>
internal sealed class SchedulerHost : IAsyncDisposable
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    private readonly XCronOptions _options;
    private readonly ILogger _logger;
    private readonly BindCheck _bind;
    private readonly RaftAccess _raft;
    private readonly MachineSampler _machine;
    private readonly RateSampler _rates;
    private readonly DaemonMetrics _metrics = new();
    private readonly RootCertificates _roots = new(RootCertificates.LoadOfMachine, TimeProvider.System);
    private readonly FiringMeters _firingMeters;
    private readonly CancellationTokenSource _stopping = new();
    private Task[] _loops = [];
    private Task _checkingBind = Task.CompletedTask;

    public SchedulerHost(XCronOptions options, ILoggerFactory loggers, NodeTls tls)
    {
        var clock = TimeProvider.System;
        _options = options;
        _logger = loggers.CreateLogger(DaemonTrace.Category);
        var peer = PartOptions.Peer(options);
        Cluster = ClusterNode.Open(PartOptions.Node(options, tls, peer.Secrets), loggers);
        _bind = new BindCheck(options.Get(Settings.Bind), options.Self, options.MachineAddresses);
        _raft = new RaftAccess(Cluster, _bind);
        _machine = new MachineSampler(new MachineReader(options.RaftDir), clock, SampleInterval, _logger);
        _rates = new RateSampler(
            () => Scheduler!.State.Counters, () => Scheduler!.Readiness.ReasonNotReady() is null, clock, _logger);
        _firingMeters = new FiringMeters(_metrics);
        _metrics.ObserveCertificates(tls.SecondsLeft, tls.Lifetimes);
        var around = new SchedulerEnvironment
        {
            Raft = _raft,
            Dialer = _raft,
            Peer = peer,
            KnowsMachine = Cluster.KnowsMachineAsync,
            CheckPeer = Cluster.CheckCallerAsync,
            Clock = clock,
            Incarnation = RandomBits.Next() | 1, // never 0
            Random = new Random(Guid.NewGuid().GetHashCode()),
            CallbackTls = tls.Callback,
            ExpectsHttps = _roots.LoadSoon,
            LocalKey = LocalKey.Write(options),
            HistoryStore = new SqliteStore(Path.Join(options.RaftDir, SqliteStore.Folder)),
            Loggers = loggers,
            FiringMetrics = _firingMeters,
            Machine = () => _machine.Latest,
            Certificates = tls.Needed,
            Rates = _rates.Read,
            RequestFinished = _metrics.RequestFinished,
        };
        Scheduler = new Scheduler(options, around);
    }

    public Scheduler Scheduler { get; }

    public ClusterNode Cluster { get; }

    /// <summary>
    /// After the stop: whether this node gives up its own empty cluster, so that its directory is set aside. The API
    /// has worked until the end, so this checks again that no data and no member has been added.
    /// </summary>
    public bool MayLeave => Cluster.Leaving.IsCompleted && Scheduler.State.IsEmpty
        && _raft.Membership.Members.Length == 1;

    /// <summary>
    /// Whether the counters in the state may be exported. Being up to date is not enough, because a single node always
    /// is. It must also have replayed its log, which its own session in the state shows. And its cluster must not be a
    /// second one, which it may have formed after the loss of its disk.
    /// </summary>
    private bool IsStateCurrent => Scheduler.Readiness.IsUpToDate
        && Scheduler.State.Ownership.Find(Scheduler.Session.Node)?.Session == Scheduler.Session
        && Cluster.Unfit is null;

    /// <summary>Adds metrics for the limits and the configuration of this process.</summary>
    public void Observe(IEnumerable<ConnectionLimit> limits, Reloader reloader)
    {
        MeterWiring.Observe(_metrics, [.. limits]);
        MeterWiring.Observe(_metrics, reloader);
    }

    /// <summary>Forms, joins or rejoins the cluster and starts all loops. Returns when this node runs.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _machine.Start();
        _rates.Start();
        if (_options.MustBeReachable)
        {
            var clock = TimeProvider.System;
            var stopping = _stopping.Token;
            var names = new NameLookups(Dns.GetHostAddresses, clock, _logger);
            _checkingBind = _bind.RunAsync(names, () => Cluster.WhyNotReady is null, clock, _logger, stopping);
        }

        await Cluster.StartAsync(Scheduler.State, Scheduler.Rules, cancellationToken);
        Scheduler.Measure(_metrics, Cluster.Node!, _firingMeters, _machine);
        MeterWiring.Observe(_metrics, () => IsStateCurrent ? Scheduler.State.Counters : null);
        Scheduler.Firing.StartTiming();
        var access = Scheduler.ApiParts.State;
        var zones = new ZoneUpdates(Scheduler.State, access.Replica, access.Time, _logger);
        var notes = new RecoveryNotes(_options.RaftDir);
        var memory = new RestingMemory(new RestingMemory.OwnHeap(), () => Scheduler.Firing.Timing.DueSoonCount > 0);
        _loops =
        [
            .. Scheduler.Start(_stopping.Token),
            Scheduler.RunFromFloorAsync(() => zones.RunAsync(_stopping.Token), _stopping.Token),
            Scheduler.RunFromFloorAsync(() => notes.RecordAsync(access, _logger, _stopping.Token), _stopping.Token),
            _raft.WatchAsync(_stopping.Token),
            _roots.RunAsync(_stopping.Token),
            new IterationGuard("Reading the keys of the issuer", access.Time, _logger)
                .RepeatAsync(RefreshIssuerAsync, SampleInterval, _stopping.Token),
            new IterationGuard("Giving memory back", access.Time, _logger)
                .RepeatAsync(memory.RunOnceAsync, RestingMemory.Interval, _stopping.Token),
            Scheduler.Readiness.ReportAsync(_logger, _stopping.Token),
        ];
    }

    /// <summary>
    /// Completes if this node leaves its cluster. Throws the exception of a part that fails; the process must then end.
    /// </summary>
    public async Task EndsAsync() => await await Task.WhenAny(
        Cluster.Completion, Scheduler.Firing.Failure, FirstFailure.OfAsync(_loops), Cluster.Leaving);

    /// <inheritdoc cref="Scheduler.StopAsync" path="/param"/>
    public async Task StopAsync(TimeSpan delay, Func<CancellationToken, Task> closeApi, CancellationToken atOnce)
    {
        await Scheduler.StopAsync(delay, closeApi, atOnce);
        await _stopping.CancelAsync();
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The directory stays locked until the web server has stopped too.
        if (Cluster.Node is { } node)
            await node.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _checkingBind.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Scheduler.DisposeAsync();
        await Cluster.DisposeAsync();
        await _machine.DisposeAsync();
        await _rates.DisposeAsync();
        _metrics.Dispose();
        _stopping.Dispose();
    }

    private Task RefreshIssuerAsync() =>
        Scheduler.ApiParts.Keys.SignIn?.Tokens.Keys.KeepFreshAsync().WaitAsync(_stopping.Token) ?? Task.CompletedTask;
}

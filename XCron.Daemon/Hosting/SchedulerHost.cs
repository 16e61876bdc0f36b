using XCron.Daemon.Cluster;
using XCron.Daemon.Configuration;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Firing.Station;
using XCron.Daemon.Tls;
using XCron.Raft;
using XCron.Raft.Grpc;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Runs a <see cref="Hosting.Scheduler"/> in a real process, with the data directory, the connections to other nodes,
/// the threads and the metrics. The Raft node starts when the cluster is known.
/// </summary>
internal sealed class SchedulerHost : IAsyncDisposable
{
    private const string RaftCategory = "XCron.Raft";

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    private readonly XCronOptions _options;
    private readonly RaftDirectory _directory;
    private readonly AddressMark _addressMark;
    private readonly Membership? _storedMembers;
    private readonly Surroundings _around;
    private readonly ILogger _logger;
    private readonly RaftAccess _raft;
    private readonly PeerChannels _channels;
    private readonly MachineSampler _machine;
    private readonly RateSampler _rates;
    private readonly DaemonMetrics _metrics = new();
    private readonly FiringMeters _firingMeters;
    private readonly CancellationTokenSource _stopping = new();
    private RaftNode? _node;
    private Task[] _loops = [];

    public SchedulerHost(XCronOptions options, ILoggerFactory loggers, TlsStation tls)
    {
        var (clock, peer, addresses) = (TimeProvider.System, PartOptions.Peer(options), new AddressBook());
        (_options, _logger) = (options, loggers.CreateLogger(DaemonTrace.Category));
        _addressMark = new AddressMark(options.RaftDir, options.Peer.Self, _logger);
        _storedMembers = _addressMark.ReadMembersUnlessSet();
        var directory = _directory = RaftDirectory.Open(options.RaftDir);
        var incarnation = NewIncarnation();
        _raft = new RaftAccess(directory.NodeId, options.RequestTimeout, clock);
        var (trace, seldom) = (new PeersTrace(loggers.CreateLogger<PeersTrace>()), new LogThrottle(clock));
        _channels = new PeerChannels(peer.ConnectTimeout, tls.Peer is { } ours ? ours.ConnectAsync : null, addresses)
        {
            TlsDiffers = (address, why) =>
            {
                if (seldom.MaySay(address))
                    trace.TlsDiffers(address, why);
            },
        };
        _machine = new MachineSampler(new MachineReader(options.RaftDir), clock, SampleInterval, _logger);
        _rates = new RateSampler(
            () => Scheduler!.State.Counters, () => Scheduler!.Readiness.ReasonNotReady() is null, clock, _logger);
        _firingMeters = new FiringMeters(_metrics);
        _metrics.ObserveCertificates(tls.SecondsLeft);
        _around = new Surroundings
        {
            Raft = _raft,
            Identity = new PeerIdentity(directory.NodeId, options.Peer.Self, options.Peer.PeerHosts)
            {
                InitialMembership = directory.HasJoined ? null : directory.InitialMembership,
                Told = directory.HasJoined ? directory.InitialMembership : null,
                Incarnation = incarnation,
            },
            Mark = new AdmissionMark(options.RaftDir, _logger),
            Dialer = _channels,
            Peer = peer,
            Addresses = addresses,
            Clock = clock,
            Incarnation = incarnation,
            Random = new Random(Guid.NewGuid().GetHashCode()),
            CallbackTls = tls.Callback,
            Loggers = loggers,
            FiringMetrics = _firingMeters,
            Machine = () => _machine.Latest,
            Rates = _rates.Read,
            RequestFinished = _metrics.RequestFinished,
        };
        Scheduler = new Scheduler(options, _around);
        Transport = new GrpcRaftTransport(
            new GrpcTransportOptions
            {
                SharedSecret = options.Peer.SharedSecret,
                PeerTls = tls.Peer is { } secured ? secured.ClientOptions : null,
                Locate = addresses.Of,
            },
            loggers.CreateLogger(RaftCategory));
    }

    public Scheduler Scheduler { get; }

    public GrpcRaftTransport Transport { get; }

    /// <summary>
    /// After the stop: whether the directory is to be set aside. The state is read once more, because the API has
    /// worked until the end. It has every change that was acknowledged.
    /// </summary>
    public bool MayLeave => Scheduler.Leaving.IsCompleted && Scheduler.State.IsEmpty
        && _raft.Membership.Members.Length == 1;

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
        var formed = _directory.InitialMembership;
        var trace = new PeersTrace(_around.Loggers.CreateLogger<PeersTrace>());
        var seat = new SeatCheck(_around.Identity, _channels, _around.Addresses, _around.Peer, _around.Clock, trace);
        if (formed is null)
            await JoinClusterAsync(trace, cancellationToken);
        else
            await seat.WaitAsync(_storedMembers, why => Scheduler.Readiness.Stage = why, cancellationToken);
        Scheduler.Readiness.Stage = "starting";
        var logger = _around.Loggers.CreateLogger(RaftCategory);
        _node = await RaftNode.StartAsync(
            _directory, PartOptions.Raft(_options), Scheduler.State, Transport, logger, cancellationToken);
        _raft.Attach(_node, _directory.InitialMembership?.Epoch ?? 0);
        Scheduler.Measure(_metrics, _node, _firingMeters, _machine);
        Scheduler.Firing.StartTiming();
        var access = Scheduler.ApiParts.State;
        var zones = new ZoneUpdates(Scheduler.State, access.Replica, access.Time, _logger);
        _loops =
        [
            .. Scheduler.Start(_stopping.Token),
            _raft.WatchAsync(_stopping.Token),
            ConfirmSeatAsync(seat),
            zones.RunAsync(_stopping.Token),
            Scheduler.Readiness.ReportAsync(_logger, _stopping.Token),
        ];
        WarnOfConfiguration(formed);
    }

    /// <summary>
    /// Completes if this node leaves its cluster. Throws the exception of a part that fails; the process must then end.
    /// </summary>
    public async Task EndsAsync() => await await Task.WhenAny(
        _node!.Completion, Scheduler.Firing.Failure, FirstFailure.OfAsync(_loops), Scheduler.Leaving);

    /// <param name="atOnce">Stops waiting for callbacks.</param>
    public async Task StopAsync(CancellationToken atOnce)
    {
        await Scheduler.StopAsync(atOnce);
        await _stopping.CancelAsync();
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_node is not null)
            await _node.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Scheduler.DisposeAsync();
        if (_node is not null)
            await _node.DisposeAsync();
        await _machine.DisposeAsync();
        await _rates.DisposeAsync();
        _channels.Dispose();
        _metrics.Dispose();
        _directory.Dispose();
        _stopping.Dispose();
    }

    private async Task ConfirmSeatAsync(SeatCheck seat)
    {
        await seat.WatchAsync(_raft, _stopping.Token);
        _addressMark.Set();
    }

    private async Task JoinClusterAsync(PeersTrace trace, CancellationToken cancellationToken)
    {
        var (identity, peer, readiness) = (_around.Identity, _around.Peer, Scheduler.Readiness);
        Membership membership;
        if (peer.Join.Count > 0)
        {
            readiness.Stage = "looking for the cluster of [peer] join";
            var search = new ClusterSearch(identity, peer.Join, _channels, peer, _around.Clock, _around.Random, trace);
            membership = await search.RunAsync(cancellationToken);
        }
        else
        {
            const string Waiting = "waiting for the other nodes in peer_hosts to form the cluster";
            readiness.Stage = Waiting;
            var formation = new ClusterFormation(identity, _channels, peer, _around.Clock, _around.Random, trace)
            {
                Disagreeing = why => readiness.Stage = why ?? Waiting,
            };
            membership = await formation.RunAsync(cancellationToken);
        }

        if (membership.Find(_directory.NodeId) is null)
        {
            // Before the write, so that a single node learns as early as possible that it must keep its cluster.
            identity.Told = membership;
            _directory.Join(membership);
        }
        else
        {
            _directory.Form(membership);
            identity.InitialMembership = membership;
        }
    }

    /// <param name="formed">The first membership, if this node already had one when the process started.</param>
    private void WarnOfConfiguration(Membership? formed)
    {
        var members = _raft.Membership.Members;
        if (!_options.IsPeerPortGuarded && !_options.IsMeantForMany && members.Length > 1)
            _logger.PeersAreOpen();
        if (formed is null || _around.Identity.Lone is { IsUndecided: true })
            return;

        var known = formed.Members.Concat(members).Select(static member => member.Address);
        if (_options.Peer.PeerHosts.Except(known).ToArray() is { Length: > 0 } others)
            _logger.PeerHostsIgnored(string.Join(", ", others), formed.ToString());
    }

    /// <summary>A Guid has its bits from the system, without OpenSSL.</summary>
    private static ulong NewIncarnation()
    {
        var bytes = Guid.NewGuid().ToByteArray();
        return (BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes, 8)) | 1; // never 0
    }
}

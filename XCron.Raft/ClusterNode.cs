using System.Diagnostics.Metrics;
using System.Net;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc;
using XCron.Raft.Hosting;
using XCron.Raft.Runtime;

namespace XCron.Raft;

/// <summary>
/// A Raft node that finds its cluster by itself. It forms the cluster or joins it, gets its vote, takes the place of a
/// node that has lost its data, and follows members that move. Get one from AddRaft, or host it yourself with <see
/// cref="Open"/>. All members are thread-safe.
/// </summary>
public sealed class ClusterNode : IAsyncDisposable
{
    private readonly ClusterOptions _options;
    private readonly MemberOptions _memberOptions;
    private readonly ILogger _logger;
    private readonly ClusterTrace _trace;
    private readonly AddressBook _addresses = new();
    private readonly PeerChannels _channels;
    private readonly KnownMachines _machines;
    private readonly GrpcRaftTransport _transport;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();

    // The node when it runs, or null when it never will.
    private readonly TaskCompletionSource<RaftNode?> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Guarded by the gate. Each is set once.
    private Task? _starting;
    private Task? _disposing;

    // Set by the start, in this order. The dispose waits for the start, and requests read the volatile ones.
    private volatile RaftDirectory? _directory;
    private volatile bool _hasUnfinishedRestore;
    private volatile MembershipHost? _host;
    private volatile RaftNode? _node;
    private volatile Task _listening = Task.CompletedTask;
    private Meter? _gauges;
    private Task _loops = Task.CompletedTask;

    /// <summary>Reads nothing, so that a container can create it even if the directory is damaged.</summary>
    internal ClusterNode(ClusterOptions options, ILoggerFactory? loggers)
    {
        options = options.WithOwnLists();
        options.ThrowIfInvalid(needsAddress: options.Peers.Count + options.Join.Count > 0);
        (_options, _memberOptions, _logger) = (options, MemberOptions.Of(options), LoggerOf(loggers));
        _trace = new ClusterTrace(_logger);
        var transport = options.ToTransport(_addresses.Of, () => _host);
        _channels = new PeerChannels(_memberOptions, transport, _addresses, _trace)
        {
            Members = () => _host?.Identity.Raft?.Membership,
        };
        _machines = new KnownMachines(KnownHosts, AskForMembersAsync, transport);
        _transport = new GrpcRaftTransport(transport, _logger, _machines);
    }

    /// <summary>The id of this node. With AddRaft, it is none until the application has started.</summary>
    public NodeId Id => _directory?.NodeId ?? NodeId.None;

    /// <summary>
    /// Why this node rejects proposals and read barriers and runs no <see cref="LeaderService"/>, or null. <see
    /// cref="WhyNotReady"/> then says the same.
    /// </summary>
    public Unfitness? Unfit => _host?.Fitness.Problem;

    /// <summary>The Raft node, with its status and leadership. Null until this node has found its cluster.</summary>
    public RaftNode? Node => _node;

    /// <summary>Why this node should get no requests, as text for an operator. Null if it is ready.</summary>
    public string? WhyNotReady =>
        _stopping.IsCancellationRequested || Completion.IsCompleted || _node?.Completion.IsCompleted == true
            ? "the node has stopped"
            : _host is { } host ? WithRefusal(host.WhyNotReady(StatusAfterStart)) : "starting";

    /// <summary>
    /// Not null while a node that first ran alone does not know whether it keeps its cluster. If you override <see
    /// cref="ClusterRules.IsEmpty"/>, add no data in this time, so that what the node tells others stays true.
    /// </summary>
    public string? WhyUndecided => _host?.Lone.WhyUndecided;

    /// <summary>
    /// Not null while another cluster has a member at this node's address, and for a minute after its last call. This
    /// node may be that member after the loss of its disk. The text says what to do.
    /// </summary>
    public string? WhySecondCluster => _host?.WhySecondCluster;

    /// <summary>The processes that have claimed a seat here for 10 s, and count for nothing. Usually empty.</summary>
    public IReadOnlyList<SeatClaim> Claims => _host?.Claims.Lasting ?? [];

    /// <summary>Whether this node stays out until an operator acts. <see cref="WhyNotReady"/> says more.</summary>
    public Exclusion Exclusion => _host?.Exclusion ?? Exclusion.None;

    /// <summary>
    /// Completes if this node gives up its own cluster (<see cref="ClusterRules.IsEmpty"/>). Dispose it then. If it is
    /// still empty and alone, call <see cref="RaftRecovery.Leave"/> and start anew. Valid after the start.
    /// </summary>
    public Task Leaving => Host.Lone.Leaving;

    /// <summary>Completes when the node has stopped. If it or its start fails, end the process.</summary>
    public Task Completion => _ended.Task;

    internal Task<RaftNode?> Started => _started.Task;

    internal TimeProvider Time => _options.Raft.TimeProvider;

    /// <summary>Null while this node answers no other. After a failed restore, none may take it for new.</summary>
    internal MembershipHost? Answering =>
        _stopping.IsCancellationRequested || _hasUnfinishedRestore ? null : _host;

    /// <summary>Null unless the node was started with an <see cref="IVersionedStateMachine"/>.</summary>
    internal VersionRules? Versions => _host?.Identity.Rules as VersionRules;

    internal ServerServiceDefinition[] Services =>
    [
        _transport.Service,
        ClusterPeer.BindService(new MemberService(_options.Secrets, _transport.Gate, () => Answering)),
    ];

    /// <summary>Null until the loops run too, because they check whether this node may take part.</summary>
    private RaftStatus? StatusAfterStart => _started.Task.IsCompleted ? _node?.Status : null;

    /// <summary>Null while a request should wait for the start.</summary>
    private RaftNode? Running => _listening.IsCompleted ? _node : null;

    private MembershipHost Host => _host ?? throw new InvalidOperationException("The node has not started.");

    /// <summary>
    /// Opens and locks the directory, and throws like <see cref="RaftDirectory.Open"/>. Next, serve <see
    /// cref="ClusterHosting.MapRaft"/> at this node's address and call <see cref="StartAsync"/>.
    /// </summary>
    /// <param name="options">The directory and the addresses.</param>
    /// <param name="loggers">The log for operators. Null: no logging.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public static ClusterNode Open(ClusterOptions options, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new ClusterNode(options, loggers).Use(RaftDirectory.Open(options.Directory));
    }

    /// <summary>
    /// Finds the cluster and starts the Raft node. The first start waits for all peers, without a limit; <see
    /// cref="WhyNotReady"/> says for what. Throws like <see cref="RaftNode.StartAsync"/>. Call it once.
    /// </summary>
    /// <param name="stateMachine">It must be empty, or an <see cref="IPersistentStateMachine"/>.</param>
    /// <param name="rules">Null: every node that can call this one may join and vote.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="FormationException">The options are wrong, or the directory is a copy.</exception>
    /// <exception cref="LogDamagedException">A file is damaged. Dispose this node, and use <see
    /// cref="Quarantine"/>.</exception>
    public Task StartAsync(
        IStateMachine stateMachine, ClusterRules? rules = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return Begin(new Start(stateMachine, rules ?? new(), _channels, _transport), cancellationToken);
    }

    /// <summary>
    /// Like <see cref="RaftNode.ProposeAsync(ReadOnlyMemory{byte}, ProposalUrgency)"/>. If this node does not run yet,
    /// it first waits for that, up to <see cref="RaftOptions.RequestTimeout"/>.
    /// </summary>
    /// <inheritdoc cref="RaftNode.ProposeAsync(ReadOnlyMemory{byte}, ProposalUrgency)" path="/param"/>
    public ValueTask<ProposeOutcome> ProposeAsync(
        ReadOnlyMemory<byte> command, ProposalUrgency urgency = ProposalUrgency.Ordinary) =>
        Running is { } node ? node.ProposeAsync(command, urgency) : ProposeLaterAsync(command.ToArray(), urgency);

    /// <summary>Like <see cref="RaftNode.ReadBarrierAsync"/>, and waits for the start like a proposal.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        (Running ?? await AwaitNodeAsync(cancellationToken).ConfigureAwait(false)) is { } node
        && await node.ReadBarrierAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Adds the running node at this address. A node that has the secret asks by itself, and needs this only if it was
    /// removed. Without a secret, this also lets in a new or moved node on another machine. Like the next two, it works
    /// on every node, and ends within the request timeout.
    /// </summary>
    /// <param name="address">Its <see cref="ClusterOptions.Address"/>.</param>
    /// <param name="cancellationToken">Ends the wait, not the change.</param>
    public Task<MemberOutcome> AddAsync(string address, CancellationToken cancellationToken = default) =>
        ChangeAsync(MemberRequest.Types.Action.Add, address, cancellationToken);

    /// <summary>
    /// Removes a member for good. Refused if the cluster would lose its majority, and if the address is not that of a
    /// member, as after an earlier call whose outcome was unknown.
    /// </summary>
    /// <inheritdoc cref="AddAsync" path="/param"/>
    public Task<MemberOutcome> RemoveAsync(string address, CancellationToken cancellationToken = default) =>
        ChangeAsync(MemberRequest.Types.Action.Remove, address, cancellationToken);

    /// <summary>Makes a voter the leader.</summary>
    /// <inheritdoc cref="AddAsync" path="/param"/>
    public Task<MemberOutcome> TransferLeadershipAsync(string address, CancellationToken cancellationToken = default) =>
        ChangeAsync(MemberRequest.Types.Action.TransferLeader, address, cancellationToken);

    /// <summary>Asks which node is at exactly this address, and waits up to 1 s. Valid after the start.</summary>
    /// <param name="address">The address, as "host:port".</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="PeerCallException">There was no answer.</exception>
    public Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken = default) =>
        Member.IsAddressWithPort(address)
            ? Task.Run(() => Host.IdentifyAsync(address, cancellationToken), cancellationToken)
            : Task.FromException<NodeDescription>(new PeerCallException(NoAddress(address), refused: false));

    /// <summary>
    /// Calls a gRPC service of your own that a member serves at its address. It uses this node's TLS options, finds a
    /// member that has moved, and calls no other node at that address. Your service must check its callers: compare
    /// the secret, and call <see cref="CheckCallerAsync"/>.
    /// </summary>
    /// <typeparam name="TReply">The reply.</typeparam>
    /// <param name="address">The member's address in the membership.</param>
    /// <param name="call">Starts the call.</param>
    /// <param name="cancellationToken">Cancels the call, which has no other limit once it is connected.</param>
    /// <exception cref="PeerCallException">The call failed.</exception>
    public Task<TReply> CallAsync<TReply>(
        string address,
        Func<CallInvoker, CallOptions, AsyncUnaryCall<TReply>> call,
        CancellationToken cancellationToken = default) => _channels.CallAsync(address, call, cancellationToken);

    /// <summary>
    /// Whether an address is one of this machine, of a member, of <see cref="ClusterOptions.Peers"/> or <see
    /// cref="ClusterOptions.Join"/>, or of a member that one of these nodes lists or is adding. Before it says no, it
    /// looks up their names and asks them again. That happens at most once a second, and takes less than a second.
    /// A container's own address does not count, because rootless Podman forwards all callers from it.
    /// </summary>
    /// <param name="address">The IP address of a caller.</param>
    public ValueTask<bool> KnowsMachineAsync(IPAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return _machines.IncludeAsync(address);
    }

    /// <summary>
    /// For a gRPC service of your own: checks the caller's address as the node's services do. While the node has a
    /// secret, it accepts all, and you must compare the secret.
    /// </summary>
    /// <param name="call">The call.</param>
    /// <exception cref="RpcException">The caller is not trusted. Let this end the call.</exception>
    public ValueTask CheckCallerAsync(ServerCallContext call)
    {
        ArgumentNullException.ThrowIfNull(call);
        return _transport.Gate.CheckAsync(call);
    }

    /// <summary>Stops the node like <see cref="RaftNode.DisposeAsync"/>, and releases the directory.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
            return new ValueTask(_disposing ??= Task.Run(StopAsync));
    }

    internal static ILogger LoggerOf(ILoggerFactory? loggers) =>
        loggers?.CreateLogger("XCron.Raft") ?? NullLogger.Instance;

    /// <summary>Takes the directory over. Call this once, before the start.</summary>
    internal ClusterNode Use(RaftDirectory directory)
    {
        _directory = directory;
        return this;
    }

    /// <summary>Also makes sure that the state machine starts empty. Only a dispose ends this start.</summary>
    /// <param name="stateMachine">The state machine.</param>
    /// <param name="dialer">Null: gRPC.</param>
    /// <param name="transport">Null: gRPC.</param>
    internal Task StartCheckedAsync(
        IStateMachine stateMachine, IMemberDialer? dialer = null, IRaftTransport? transport = null) => Begin(
        new Start(stateMachine, new(), dialer ?? _channels, transport ?? _transport) { EnsuresEmptyState = true },
        CancellationToken.None);

    private static string NoAddress(string address) =>
        $"the address is \"{address}\"; must be host:port, with a port from 1 to 65535";

    private IEnumerable<string> KnownHosts() =>
        [.. _host?.Identity.KnownHosts ?? [], .. _transport.PeerHosts, .. _options.Peers, .. _options.Join];

    private Task<string[]?> AskForMembersAsync(string host) =>
        _channels.AskForMembersAsync(host, _memberOptions, Time, _stopping.Token);

    private string? WithRefusal(string? whyNotReady) =>
        whyNotReady is not null && _channels.WhyUntrusted is { } refusal ? $"{refusal}; {whyNotReady}" : whyNotReady;

    private Task Begin(Start start, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposing is not null, this);
            if (_starting is not null || _directory is not { } directory)
                throw new InvalidOperationException("The node has already been started, or AddRaft starts it.");

            var identity = new PeerIdentity(directory.NodeId, _options.Address, _options.Peers)
            {
                InitialMembership = directory.HasJoined ? null : directory.InitialMembership,
                Told = directory.HasJoined ? directory.InitialMembership : null,
                Incarnation = RaftDirectory.Draw(),
                Rules = start.StateMachine is IVersionedStateMachine versioned
                    ? new VersionRules(versioned, start.Rules, this, _options.Raft, _trace)
                    : start.Rules,
                Addresses = _addresses,
            };
            _hasUnfinishedRestore = directory.HasUnfinishedRestore;
            _host = new MembershipHost(
                identity, _memberOptions, start.Dialer, new Seat(directory.Disk, _memberOptions, _trace),
                new AdmissionMarker(directory.Disk, _trace), Time, new Random(_options.Raft.Seed), _trace);
            return _starting = BackgroundTasks.RunDetached(() => RunAsync(directory, start, cancellationToken));
        }
    }

    private async Task RunAsync(RaftDirectory directory, Start start, CancellationToken cancellation)
    {
        try
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping.Token);
            var formed = directory.InitialMembership;
            start.Transport.Origin = await Host.PrepareAsync(directory, either.Token).ConfigureAwait(false);
            var node = await RaftNode.StartNodeAsync(
                directory, _options.Raft, start.StateMachine, start.Transport, _logger, Host.Fitness,
                start.EnsuresEmptyState, either.Token).ConfigureAwait(false);
            var access = new NodeAccess(node, start.Transport, directory.InitialMembership!.Epoch);
            if (start.Transport == _transport) // no other cluster can call on the transport of a test
                _listening = Host.ListenAsync(access, either.Token);

            // Before the loops, because they ask the rules at once, and those may read Node.
            _node = node;
            _gauges = NodeGauges.Observe(() => node.Status, () => node.SnapshotAge);
            Task[] loops = [.. Host.Start(access, _stopping.Token), .. access.Watch(_stopping.Token)];
            _loops = SuperviseAsync(node, [.. loops, RaiseVersionAsync(node, access)]);
            if (formed is not null)
                Host.WarnOfNewPeers(formed, access.Membership);
            await _listening.ConfigureAwait(false);
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested && !_stopping.IsCancellationRequested)
        {
            _ended.TrySetException(failure);
            throw;
        }
        finally
        {
            _started.SetResult(_node);
        }
    }

    private async Task RaiseVersionAsync(RaftNode node, NodeAccess access)
    {
        await _listening.ConfigureAwait(false);
        await (Versions?.RunAsync(node, access, _stopping.Token) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Reports the first failure at once, and stops the node: a copy, for example, must not vote.</summary>
    private async Task SuperviseAsync(RaftNode node, Task[] loops)
    {
        await foreach (var ended in Task.WhenEach([node.Completion, .. loops]).ConfigureAwait(false))
        {
            if (ended.IsCompletedSuccessfully || (ended.IsCanceled && _stopping.IsCancellationRequested))
                continue;

            var failure = ended.Exception?.InnerException ?? new TaskCanceledException(ended);
            Host.Seat.Failed(failure);
            _ended.TrySetException(failure);
            await _stopping.CancelAsync().ConfigureAwait(false);
            await node.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task StopAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await (_starting ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _started.TrySetResult(null);
        if (_node is { } node)
            await node.DisposeAsync().ConfigureAwait(false);
        await _loops.ConfigureAwait(false);
        await _transport.DisposeAsync().ConfigureAwait(false);
        _channels.Dispose();
        _gauges?.Dispose();
        _directory?.Dispose();
        _ended.TrySetResult();
    }

    private Task<MemberOutcome> ChangeAsync(
        MemberRequest.Types.Action action, string address, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(address);
        if (action == MemberRequest.Types.Action.Add && !Member.IsAddressWithPort(address))
            return Task.FromResult<MemberOutcome>(new MemberOutcome.Refused(NoAddress(address)));

        return _host is { } host
            ? Task.Run(() => host.ChangeAsync(action, address, cancellationToken), CancellationToken.None)
            : Task.FromResult<MemberOutcome>(new MemberOutcome.NoLeader());
    }

    private async ValueTask<ProposeOutcome> ProposeLaterAsync(ReadOnlyMemory<byte> command, ProposalUrgency urgency) =>
        await AwaitNodeAsync(CancellationToken.None).ConfigureAwait(false) is { } node
            ? await node.ProposeAsync(command, urgency).ConfigureAwait(false)
            : new ProposeOutcome.Rejected(
                _started.Task.IsCompleted ? RejectReason.Stopping
                : _hasUnfinishedRestore ? RejectReason.RestoreUnfinished
                : RejectReason.NoLeader);

    private async Task<RaftNode?> AwaitNodeAsync(CancellationToken cancellationToken)
    {
        if (_hasUnfinishedRestore)
            return null;

        Task waiting = _started.Task.WaitAsync(_options.Raft.RequestTimeout, Time, cancellationToken);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return _node;
    }

    private sealed record Start(
        IStateMachine StateMachine, ClusterRules Rules, IMemberDialer Dialer, IRaftTransport Transport)
    {
        public bool EnsuresEmptyState { get; init; }
    }
}

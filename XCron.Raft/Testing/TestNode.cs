using System.Diagnostics.CodeAnalysis;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Testing;

/// <summary>One machine of a <see cref="TestCluster{TState}"/>. Its disk outlives the processes on it.</summary>
/// <typeparam name="TState">The state machine.</typeparam>
[SuppressMessage("Design", "CA1001", Justification = "The node disposes its transport, and the cluster the node.")]
public sealed class TestNode<TState>
    where TState : IStateMachine
{
    private const int SegmentBytes = 64 << 10;
    private const int SnapshotLogBytes = 4 << 10;

    private readonly TestCluster<TState> _cluster;
    private readonly Func<Replica<TState>> _create;
    private MemoryDisk _disk = new();
    private Replica<TState> _replica = null!; // set before anybody sees the cluster

    // Null while no process runs. Written by the test, read by the other nodes.
    private volatile DirectTransport? _transport;

    internal TestNode(TestCluster<TState> cluster, string address, Func<Replica<TState>> create) =>
        (_cluster, Address, _create) = (cluster, address, create);

    /// <summary>Its address in the membership.</summary>
    public string Address { get; }

    /// <summary>What your services get from AddRaft. Each start has a new one.</summary>
    public ClusterNode Node { get; private set; } = null!; // set before anybody sees the cluster

    /// <summary>The state machine of the last start.</summary>
    public TState State => _replica.State;

    internal bool IsRunning => _transport is not null;

    /// <summary>Ends the node without a handover, as kill -9 does. Throws the exception of a failed node.</summary>
    public async Task KillAsync()
    {
        if (_transport is not { } transport)
            return;

        _transport = null;
        transport.Die();
        _cluster.ReportLosses();
        await Node.DisposeAsync().ConfigureAwait(false);
        await _replica.EndAsync(Node).ConfigureAwait(false);
        await Node.Completion.ConfigureAwait(false);
    }

    /// <summary>
    /// Kills the node if it runs, and starts it with a new state machine. It then catches up in the background; wait
    /// for that with <see cref="ClusterNode.ReadBarrierAsync"/>.
    /// </summary>
    /// <param name="withEmptyDisk">Whether it has lost its data. It then needs a running peer, and gets its place after
    /// about two seconds.</param>
    /// <exception cref="TimeoutException">It has not found its cluster within 30 s.</exception>
    public async Task RestartAsync(bool withEmptyDisk = false)
    {
        await KillAsync().ConfigureAwait(false);
        _disk = withEmptyDisk ? new() : _disk;
        try
        {
            await StartAsync(Task.CompletedTask).WaitAsync(TestCluster<TState>.Patience).ConfigureAwait(false);
        }
        catch
        {
            await KillAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>When this returns its task, the node answers the others.</summary>
    /// <param name="network">Calls to the other nodes wait for this.</param>
    internal Task StartAsync(Task network)
    {
        var options = new ClusterOptions
        {
            Directory = Address,
            Address = Address,
            Peers = _cluster.Addresses,
            Raft = new RaftOptions { SegmentBytes = SegmentBytes, SnapshotLogBytes = SnapshotLogBytes },
        };
        _replica = _create();
        Node = new ClusterNode(options, _cluster.Loggers).Use(RaftDirectory.OpenOn(Address, _disk));
        var transport = _transport = new DirectTransport(Address, _cluster.Transports)
        {
            IsCutFrom = other => _cluster.IsCut(Address, other),
        };
        return Node.StartCheckedAsync(_replica, new Dialer(this, network), transport);
    }

    internal Task ThrowIfFailedAsync() => IsRunning && Node.Completion.IsFaulted ? KillAsync() : Task.CompletedTask;

    private sealed class Dialer(TestNode<TState> self, Task network) : IMemberDialer
    {
        public async Task<IdentifyReply> IdentifyAsync(
            string address, IdentifyRequest request, CancellationToken cancellationToken) =>
            (await FindAsync(address, cancellationToken).ConfigureAwait(false)).Answer(request);

        public async Task<MemberReply> ChangeMembersAsync(
            string address, MemberRequest request, CancellationToken cancellationToken) =>
            await (await FindAsync(address, cancellationToken).ConfigureAwait(false))
                .AnswerAsync(request.Clone(), cancellationToken).ConfigureAwait(false);

        private async Task<MembershipHost> FindAsync(string address, CancellationToken cancellationToken)
        {
            await network.WaitAsync(cancellationToken).ConfigureAwait(false);
            var other = self._cluster.Nodes.FirstOrDefault(node => node.Address == address && node.IsRunning);
            return other?.Node.Answering is { } host && !self._cluster.IsCut(self.Address, address)
                ? host
                : throw new PeerCallException($"{address}: no answer", refused: false);
        }
    }
}

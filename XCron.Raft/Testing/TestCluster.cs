using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace XCron.Raft.Testing;

/// <summary>Starts a cluster for a unit test.</summary>
public static class TestCluster
{
    private const int MaxNodes = 15;

    /// <summary>Returns when the cluster has a leader, which takes some milliseconds.</summary>
    /// <typeparam name="TState">The state machine.</typeparam>
    /// <param name="nodes">How many nodes; from 1 to 15.</param>
    /// <param name="create">Creates the state machine for the node with this index, at each of its starts. The
    /// checks at the end call it a few more times, and dispose what they get.</param>
    /// <param name="loggers">Gets the log of all nodes. Null: no logging.</param>
    public static async Task<TestCluster<TState>> StartAsync<TState>(
        int nodes, Func<int, TState> create, ILoggerFactory? loggers = null)
        where TState : IStateMachine
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(nodes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, MaxNodes);
        ArgumentNullException.ThrowIfNull(create);
        var cluster = new TestCluster<TState>(nodes, create, loggers);
        try
        {
            await cluster.FormAsync().ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.KillAllAsync().ConfigureAwait(false);
            throw;
        }
    }
}

/// <summary>
/// Real nodes with their disks and their network in memory. They use real threads and the default timeouts, and take a
/// snapshot after every 4 KiB of commands. <see cref="DisposeAsync"/> checks the state machines. Call the members of
/// this class from one thread at a time.
/// </summary>
/// <typeparam name="TState">The state machine.</typeparam>
public sealed class TestCluster<TState> : IAsyncDisposable
    where TState : IStateMachine
{
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(2);

    private readonly Replicas<TState> _replicas;
    private bool _isDisposed;

    // The addresses on one side of the partition. Replaced by the test, read by the nodes.
    private volatile string[] _cutOff = [];

    internal TestCluster(int nodes, Func<int, TState> create, ILoggerFactory? loggers)
    {
        Addresses = [.. Enumerable.Range(0, nodes).Select(static index => $"node{index}.invalid:1")];
        _replicas = new Replicas<TState>(create, state => Describe?.Invoke(state));
        Nodes = [.. Addresses.Select((address, i) => new TestNode<TState>(this, address, () => _replicas.Next(i)))];
        Loggers = loggers;
    }

    /// <summary>All nodes, also those that were killed.</summary>
    public IReadOnlyList<TestNode<TState>> Nodes { get; }

    /// <summary>
    /// Returns a text that is equal for equal states, which the checks then compare. Null, the default: they compare
    /// snapshots, and ignore the order of their content. You must set it if snapshots have a time or a nonce. Called
    /// while no node uses the state machine.
    /// </summary>
    public Func<TState, string>? Describe { get; set; }

    internal string[] Addresses { get; }

    internal ILoggerFactory? Loggers { get; }

    internal ConcurrentDictionary<NodeId, DirectTransport> Transports { get; } = new();

    /// <summary>
    /// Waits until a majority confirms a leader, and returns it. If all members know a newer version (<see
    /// cref="IVersionedStateMachine"/>), the leader has raised the version by then.
    /// </summary>
    /// <exception cref="TimeoutException">There was none within 30 s.</exception>
    /// <exception cref="Exception">A node has failed with this exception, for example in its state machine.</exception>
    public async Task<TestNode<TState>> LeaderAsync()
    {
        var time = TimeProvider.System;
        for (var began = time.GetTimestamp(); time.GetElapsedTime(began) < Patience;)
        {
            foreach (var node in Nodes)
            {
                await node.ThrowIfFailedAsync().ConfigureAwait(false);
                if (!Leads(node) || !await node.Node.ReadBarrierAsync().ConfigureAwait(false))
                    continue;

                if (node.Node.Versions is { } versions)
                    await versions.RaiseAsync(node.Node.Node!, CancellationToken.None).ConfigureAwait(false);
                if (Leads(node))
                    return node;
            }

            await Task.Delay(LookInterval, time).ConfigureAwait(false);
        }

        throw new TimeoutException($"No leader after {Patience.TotalSeconds} s. Is a majority running and connected?");
    }

    /// <summary>
    /// Cuts these nodes off from the others, instead of those of an earlier call. A leader without a majority goes on
    /// for about a second, as a real one does. The others elect a new one at once.
    /// </summary>
    /// <param name="side">The nodes on one side.</param>
    public void Partition(params IEnumerable<TestNode<TState>> side)
    {
        ArgumentNullException.ThrowIfNull(side);
        _cutOff = [.. side.Select(static node => node.Address)];
        ReportLosses();
    }

    /// <summary>Ends the partition.</summary>
    public void Heal() => Partition();

    /// <summary>
    /// Stops all nodes, and throws the exception of a node that has failed, so that no test misses it. Then applies all
    /// commands to a new state machine, compares the nodes with it, and restores snapshots.
    /// </summary>
    /// <exception cref="InvalidOperationException">The replicas differ, a snapshot is not restored, or the replicas
    /// cannot be compared without <see cref="Describe"/>.</exception>
    public async ValueTask DisposeAsync()
    {
        bool[] wasRunning = [.. Nodes.Select(static node => node.IsRunning)];
        var isFirst = !_isDisposed;
        _isDisposed = true;
        await KillAllAsync().ConfigureAwait(false);
        if (isFirst)
            await _replicas.CheckAsync(wasRunning).ConfigureAwait(false);
    }

    internal Task KillAllAsync() => Task.WhenAll(Nodes.Select(static node => node.KillAsync()));

    internal async Task FormAsync()
    {
        foreach (var address in Addresses)
            await _replicas.AddAsync(address).ConfigureAwait(false);

        // All nodes exist before the first one asks for the others, so none has to ask again.
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task[] starts;
        try
        {
            starts = [.. Nodes.Select(node => node.StartAsync(open.Task))];
        }
        finally
        {
            open.SetResult();
        }

        foreach (var start in starts)
            await start.ConfigureAwait(false);
        Nodes[0].Node.Node!.Campaign();
        await LeaderAsync().ConfigureAwait(false);
    }

    internal bool IsCut(string one, string other) =>
        _cutOff is var side && side.Contains(one) != side.Contains(other);

    internal void ReportLosses()
    {
        foreach (var transport in Transports.Values)
            transport.ReportLosses();
    }

    /// <summary>Leaves out a leader that is cut off, because asking it would take a timeout.</summary>
    private bool Leads(TestNode<TState> node) => node.IsRunning
        && node.Node.Node is { Leadership.Role: RaftRole.Leader, Status.Membership: var members }
        && members.Voters.Count(id => id == node.Node.Id || !Transports[node.Node.Id].CannotReach(id))
        > members.Voters.Length / 2;
}

using XCron.Raft.Testing;
using XCron.Raft.Tests.Cluster;

namespace XCron.Raft.Tests.Runtime;

/// <summary>
/// A cluster of one in memory, whose state machine hangs in its first command. So it leads, and its reads time out
/// when the test moves the clock.
/// </summary>
internal sealed class LaggingNode : IAsyncDisposable
{
    private readonly HangingMachine _machine = new();

    private LaggingNode()
    {
        Options = new()
        {
            Directory = "data",
            Address = "a:1",
            Raft = new() { SegmentBytes = 64 << 10, TimeProvider = Time },
        };
        Node = new ClusterNode(Options, loggers: null).Use(RaftDirectory.OpenOn("data", new MemoryDisk()));
    }

    public ManualTime Time { get; } = new();

    public ClusterOptions Options { get; }

    public ClusterNode Node { get; }

    public SumMachine State => _machine;

    /// <summary>Returns when a command that adds 1 is committed and not applied.</summary>
    public static async Task<LaggingNode> StartAsync(CancellationToken cancellation)
    {
        var lagging = new LaggingNode();
        var node = lagging.Node;
        await node.StartCheckedAsync(lagging.State, new InMemoryDialer(), new DirectTransport("a:1", new()));
        await node.Node!.WatchLeadershipAsync(cancellation)
            .AnyAsync(static change => change.Role == RaftRole.Leader, cancellation);
        await Task.WhenAny(node.ProposeAsync(new byte[] { 1 }).AsTask(), lagging._machine.Hangs.Task)
            .WaitAsync(cancellation);
        return lagging;
    }

    public void CatchUp() => _machine.Gate.Set();

    public async ValueTask DisposeAsync()
    {
        CatchUp();
        await Node.DisposeAsync();
        _machine.Gate.Dispose();
    }

    private sealed class HangingMachine : SumMachine, IStateMachine
    {
        public TaskCompletionSource Hangs { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim Gate { get; } = new();

        void IStateMachine.Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
        {
            Hangs.TrySetResult();
            Gate.Wait();
            Apply(batch, results);
        }
    }
}

using System.Collections.Concurrent;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>A learner that does not get to the end of its leader's snapshot.</summary>
[Category("EndToEnd")]
internal sealed class InterruptedRestoreTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Test]
    public async Task A_stop_cancels_a_restore_and_waits_for_it()
    {
        var machine = new EndlessRestore(CancellationToken.None);

        await RestoreAsync(machine, static learner => learner.DisposeAsync().AsTask());

        Assert.That(machine.HasEnded);
    }

    [Test]
    public void A_restore_that_cancels_itself_is_a_failure() => Assert.That(
        () => RestoreAsync(new EndlessRestore(new CancellationToken(true)), static learner => learner.Completion),
        Throws.InstanceOf<OperationCanceledException>());

    private static async Task RestoreAsync(EndlessRestore machine, Func<RaftNode, Task> meanwhile)
    {
        var hosts = new ConcurrentDictionary<NodeId, DirectTransport>();
        using var single = new SingleNode();
        await single.RunAsync(new SumMachine(), 1, 0, 1, 0);
        await using var leader = await RaftNode.StartAsync(
            single.Directory, new(), new SumMachine(), new DirectTransport("127.0.0.1:1", hosts));
        Assert.That(await leader.ReadBarrierAsync());
        await leader.SnapshotAsync();
        using var folder = new TemporaryDirectory();
        using var directory = RaftDirectory.Open(folder.Path);
        directory.Join(leader.Status.Membership);
        await using var learner =
            await RaftNode.StartAsync(directory, new(), machine, new DirectTransport("127.0.0.1:2", hosts));

        await leader.AddLearnerAsync(new Member(learner.Id, "127.0.0.1:2"));
        await machine.Began.Task.WaitAsync(Limit);
        await meanwhile(learner).WaitAsync(Limit);
        await learner.Completion;
    }

    private sealed class EndlessRestore(CancellationToken own) : IStateMachine
    {
        public TaskCompletionSource Began { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasEnded { get; private set; }

        public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results) =>
            throw new NotSupportedException();

        public ISnapshotView Capture() => throw new NotSupportedException();

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
        {
            Began.SetResult();
            try
            {
                own.ThrowIfCancellationRequested();
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
            }
            finally
            {
                HasEnded = true;
            }
        }
    }
}

using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Cluster;

internal sealed class WriteMonitorTests
{
    private static readonly byte[] Ordinary = TaskCommands.EncodeProbe();
    private static readonly byte[] Renewal = TaskCommands.EncodeRenew(new());

    /// <summary>
    /// A letter for each second: a create fails (x), succeeds (o), meets a node that stops (s), or there is none.
    /// Renewals succeed all the time.
    /// </summary>
    [TestCase("xxxxxxxxxx", ExpectedResult = false)]
    [TestCase("xxxxxxxxxxx", ExpectedResult = true)]
    [TestCase("xxoxxoxxoxxo", ExpectedResult = true)]
    [TestCase("xooxooxooxooxoox", ExpectedResult = false)]
    [TestCase("sssssssssssss", ExpectedResult = false)]
    [TestCase("x...........x", ExpectedResult = false)]
    [TestCase("x...........x...........x...........", ExpectedResult = true)]
    [TestCase("xx........................................xx", ExpectedResult = false)]
    [TestCase("xxxxxxxxxxx..........", ExpectedResult = true)]
    [TestCase("xxxxxxxxxxx...........", ExpectedResult = false)]
    [TestCase("xxxxxxxxxxxo.....", ExpectedResult = false)]
    [TestCase("xxxxxxxxxxxoooooxxx", ExpectedResult = false)]
    [TestCase("xxxxxxxxxxx...........oxxx", ExpectedResult = false)]
    public async Task<bool> Writes_fail_if_most_of_one_kind_have_failed_for_ten_seconds(string seconds)
    {
        var (clock, replica) = (new ManualClock(1_800_000_000_000), new ScriptedReplica());
        var watch = WatchOf(replica, clock);
        foreach (var letter in seconds)
        {
            clock.Advance(1000);
            await watch.RunOnceAsync();
            replica.Next = Task.FromResult(OutcomeOf('o'));
            await watch.ProposeAsync(Renewal);
            replica.Next = Task.FromResult(OutcomeOf(letter));
            if (letter != '.')
                await watch.ProposeAsync(Ordinary);
        }

        return watch.Read() is not null;
    }

    [Test]
    public void Only_the_first_proposal_of_a_look_allocates()
    {
        var replica = new ScriptedReplica { Next = new TaskCompletionSource<ProposeOutcome>().Task };
        var watch = WatchOf(replica, new ManualClock(0));

        Assert.That(BytesOfProposal(), Is.Positive);
        Assert.That(BytesOfProposal(), Is.Zero);

        long BytesOfProposal()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            _ = watch.ProposeAsync(Ordinary).AsTask();
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    private static WriteMonitor WatchOf(IReplica replica, TimeProvider clock) =>
        new(replica, new OneOfSeveral(), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3), clock);

    private static ProposeOutcome OutcomeOf(char letter) => letter switch
    {
        'o' => new ProposeOutcome.Applied(default, default, default),
        's' => new ProposeOutcome.Rejected(RejectReason.Stopping),
        _ => new ProposeOutcome.Unknown(),
    };

    private sealed class OneOfSeveral : ILocalMembership
    {
        public bool IsAlone => false;
    }

    private sealed class ScriptedReplica : IReplica
    {
        public Task<ProposeOutcome> Next { get; set; } = null!;

        public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) => new(Next);

        public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => new(true);
    }
}

using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Claiming;

/// <summary>What is claimed while the log answers late. All else of claims is in FiringCircleTests.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ClaimBatcherTests : IDisposable
{
    private const long Now = 1_700_000_000_000;
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    private readonly ManualClock _clock = new(Now);
    private readonly MemoryLog _log = new();
    private readonly DueTaskBuffer _due = new();
    private readonly TimingInbox _timing = new(Self);
    private readonly SlowReplica _proposer = new();
    private readonly ClaimBatcher _claims;

    public ClaimBatcherTests()
    {
        _log.AssignAll(Self);
        _claims = new ClaimBatcher(
            _log.Tasks, _proposer, static () => true, Self,
            new FiringOptions(), _due, _timing, Sample.Inbox(_clock).Load, _clock,
            new Random(1), new CountingMetrics(), NullLogger.Instance);
    }

    public void Dispose() => _timing.Dispose();

    [Test]
    public async Task What_falls_due_while_a_flush_takes_long_is_claimed_without_waiting_for_its_end()
    {
        for (var id = 1; id <= 5; id++)
        {
            await ClaimAsync(id);
            Assert.That(_proposer.UnderWay, Has.Count.EqualTo(id), "each waits for the log, and for no other");
        }
    }

    [Test]
    public async Task Only_so_many_are_on_their_way_and_the_next_follows_when_one_has_ended()
    {
        for (var id = 1; id < 32; id++)
            await ClaimAsync(id);
        var last = Claim(32);
        _clock.Advance(60_000);
        var isHeldBack = !last.IsCompleted;

        _proposer.UnderWay[0].SetResult(new ProposeOutcome.Unknown());
        await last;

        Assert.That(isHeldBack);
    }

    private async Task ClaimAsync(int id)
    {
        var claiming = Claim(id);
        _clock.Advance(100);
        await claiming.WaitAsync(TimeSpan.FromSeconds(10));
    }

    private Task<bool> Claim(int id)
    {
        _log.Create(id, Now, Sample.OneShot());
        _due.Add([new DueTask(id)]);
        return _claims.RunOnceAsync();
    }

    private sealed class SlowReplica : IReplica
    {
        public List<TaskCompletionSource<ProposeOutcome>> UnderWay { get; } = [];

        public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
        {
            UnderWay.Add(new TaskCompletionSource<ProposeOutcome>(TaskCreationOptions.RunContinuationsAsynchronously));
            return new ValueTask<ProposeOutcome>(UnderWay[^1].Task);
        }

        public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => ValueTask.FromResult(true);
    }
}

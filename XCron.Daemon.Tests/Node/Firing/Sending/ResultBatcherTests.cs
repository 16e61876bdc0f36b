using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ResultBatcherTests
{
    private const long StartMs = 1_700_000_000_000;
    private const int MaxPerCommand = 100;
    private const int MaxWaiting = 200;
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    private readonly MemoryLog _log = new();
    private readonly AttemptInbox _attempts;
    private readonly ResultBatcher _batcher;

    public ResultBatcherTests()
    {
        var clock = new ManualClock(StartMs);
        var options = new FiringOptions { MaxResultsPerCommand = MaxPerCommand, MaxResultsWaiting = MaxWaiting };
        _attempts = Sample.Inbox(clock);
        _batcher = new ResultBatcher(
            _log.Tasks, new MemoryProposer(_log), Self, options, _attempts, clock, new Random(1),
            new CountingMetrics(), NullLogger.Instance);
        _log.AssignAll(Self);
    }

    [TestCase(16, MaxPerCommand, ExpectedResult = 20)]
    [TestCase(15, MaxPerCommand, ExpectedResult = 0)]
    [TestCase(16, MaxPerCommand - 1, ExpectedResult = 0)]
    [TestCase(2 * MaxPerCommand, MaxPerCommand, ExpectedResult = 0)]
    public async Task<double> Results_are_collected_only_while_a_burst_can_fill_the_command(int ended, int unsent)
    {
        for (var id = 1; id <= ended + unsent; id++)
            Claim(id);
        for (var id = 1; id <= ended; id++)
            await AddAsync(id);

        return (await _batcher.RunOnceAsync()).TotalMilliseconds;
    }

    [Test]
    public async Task Attempts_wait_for_room_until_results_are_recorded()
    {
        for (var id = 1; id <= MaxWaiting; id++)
            await AddAsync(id);

        Task[] waiting = [AddAsync(MaxWaiting + 1), AddAsync(MaxWaiting + 2)];
        var whileFull = (waiting.Count(static task => task.IsCompleted), _batcher.Waiting);
        await _batcher.RunOnceAsync();
        await Task.WhenAll(waiting);

        Assert.That(whileFull, Is.EqualTo((0, MaxWaiting)));
        Assert.That(_batcher.Waiting, Is.EqualTo(MaxWaiting - MaxPerCommand + 2));
    }

    private void Claim(long id)
    {
        var task = _log.Create(id, StartMs, Sample.OneShot());
        var claim = new ClaimRun { TaskId = id, Revision = 1, Action = ClaimAction.Start, ScheduledMs = StartMs };
        _log.Apply(TaskCommands.EncodeClaims(Self, StartMs, [claim]));
        var record = _log.Tasks.Find(task)!;
        _attempts.Offer(record, record.Run!);
    }

    private Task AddAsync(long id)
    {
        var result = new FinishAttempt { TaskId = id, RunSequence = 1, Attempt = 1 };
        result.Outcome = AttemptOutcome.Succeeded;
        return _batcher.AddAsync(result, CancellationToken.None).AsTask();
    }
}

using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Claiming;

/// <summary>The commands after an outage of a day, in which tasks with done_within have missed their times.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DebtWorkTests : IDisposable
{
    private const long Now = 1_800_000_000_000;
    private const long DayMs = 86_400_000;
    private const int Tasks = 100;
    private const int FullLedgers = DebtWork.MaxPerCommand / Ledger.MaxDebts;
    private const string EachMinute = "0 * * * * *";
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    private readonly ManualClock _clock = new(Now);
    private readonly MemoryLog _log = new();
    private readonly DueTaskBuffer _due = new();
    private readonly TimingInbox _timing = new(Self);
    private readonly HeldReplica _replica;
    private readonly ClaimBatcher _claims;

    public DebtWorkTests()
    {
        _log.AssignAll(Self);
        _replica = new HeldReplica(_log);
        _claims = new ClaimBatcher(
            _log.Tasks, _replica, static () => true, Self, new FiringOptions(), _due, _timing,
            Sample.Inbox(_clock).Load, _clock, new Random(1), new CountingMetrics(), NullLogger.Instance);
    }

    public void Dispose() => _timing.Dispose();

    [Test]
    public async Task Claims_with_full_ledgers_are_split_in_their_order_and_another_run_passes_them()
    {
        AddWatched(EachMinute);
        Add(Tasks + 1, Now, Sample.OneShot());

        await ClaimAllAsync();

        Assert.That(Claimed().Select(static ids => ids.Length), Is.EqualTo([FullLedgers + 1, 32, 32, 4]));
        Assert.That(Claimed()[0], Does.Contain(Tasks + 1));
        Assert.That(Claimed().SelectMany(static ids => ids).Where(static id => id <= Tasks), Is.Ordered.And.Unique);
        Assert.That(_due.Count, Is.Zero);
    }

    [Test]
    public async Task No_run_passes_an_earlier_one_of_its_named_queue()
    {
        _log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = "mail" }));
        AddWatched(EachMinute, queue: "mail");
        Add(Tasks + 1, Now, new TaskDefinition(Sample.OneShot()) { Queue = "mail" });

        await ClaimAllAsync();

        Assert.That(Claimed().SelectMany(static ids => ids), Is.EqualTo(Enumerable.Range(1, Tasks + 1)));
    }

    [Test]
    public async Task Tasks_that_have_missed_only_one_time_still_share_one_command()
    {
        AddWatched("0 0 8 * * *");

        await ClaimAllAsync();

        Assert.That(Claimed().Select(static ids => ids.Length), Is.EqualTo([Tasks]));
    }

    [Test]
    public async Task While_the_log_is_slow_only_other_runs_are_claimed_and_the_rest_follows_when_it_answers()
    {
        var answer = new TaskCompletionSource();
        _replica.Answer = answer.Task;
        AddWatched(EachMinute);
        await ClaimAllAsync();
        Add(Tasks + 1, Now, Sample.OneShot());
        await ClaimAllAsync();
        await _due.WaitAsync(CancellationToken.None);
        var whileSlow = Claimed().Select(static ids => ids.Length).ToList();
        var waiting = _due.Count;
        var woken = _due.WaitAsync(CancellationToken.None).AsTask();

        answer.SetResult();
        await _claims.UnderWay.EndAsync();
        await woken.WaitAsync(TimeSpan.FromSeconds(30));
        await ClaimAllAsync();

        Assert.That(whileSlow, Is.EqualTo([FullLedgers, FullLedgers, 1]));
        Assert.That(waiting, Is.EqualTo(Tasks - (2 * FullLedgers)));
        Assert.That(Claimed().Sum(static ids => ids.Length), Is.EqualTo(Tasks + 1));
    }

    [Test]
    public async Task One_turn_of_the_watch_marks_all_tasks_in_commands_with_few_full_ledgers()
    {
        AddWatched(EachMinute);

        await new DebtMonitor(_log.Tasks, _replica, Self, _clock).RunOnceAsync(CancellationToken.None);

        Assert.That(_replica.Commands.Select(static one => one.Watch.Tasks.Count), Is.EqualTo([32, 32, 32, 4]));
        Assert.That(_log.Tasks.Debts.Outstanding, Is.EqualTo((Tasks * 1436L, Tasks)));
    }

    private long[][] Claimed() =>
        [.. _replica.Commands.Select(static one => one.Claim.Claims.Select(static claim => claim.TaskId).ToArray())];

    private async Task ClaimAllAsync()
    {
        for (var hasMore = true; hasMore;)
        {
            var claiming = _claims.RunOnceAsync();
            _clock.Advance(100);
            hasMore = await claiming;
        }
    }

    private void AddWatched(string format, string queue = "")
    {
        for (var id = 1; id <= Tasks; id++)
            Add(id, Now - DayMs, new TaskDefinition(Sample.Periodic(format)) { DoneWithinMs = 300_000, Queue = queue });
    }

    private void Add(int id, long dueMs, TaskDefinition definition)
    {
        _log.Create(id, dueMs, definition);
        _due.Add([new DueTask(id)]);
    }

    private sealed class HeldReplica(MemoryLog log) : IReplica
    {
        public List<TaskCommand> Commands { get; } = [];

        public Task Answer { get; set; } = Task.CompletedTask;

        public async ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
        {
            Commands.Add(TaskCommand.Parser.ParseFrom(command.Span));
            var applied = log.Apply(command);
            await Answer;
            return applied;
        }

        public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => ValueTask.FromResult(true);
    }
}

using System.Net;
using Google.Protobuf;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

/// <summary>What is granted and may not be sent yet: put aside, looked at, told once.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AttemptDispatcherTests : IDisposable
{
    private const long Start = 1_700_000_000_000;
    private const long HourMs = 3_600_000;

    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private static readonly OwnerSession Gone = new(new NodeId(9), 9);
    private readonly ManualClock _clock = new(Start);
    private readonly MemoryLog _log = new();
    private readonly Queue<Func<Task>> _started = new();
    private readonly List<string> _told = [];
    private readonly FiringPipeline _firing;
    private readonly MemoryProposer _proposer;
    private int _sent;
    private int _shortages;

    public AttemptDispatcherTests()
    {
        _proposer = new MemoryProposer(_log);
        var target = new FakeTarget((_, _) =>
        {
            if (_shortages-- > 0)
                throw new HttpRequestException(
                    "connecting failed", new ResourceExhaustedException("no descriptor is left"));
            _sent++;
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK));
        });
        _firing = new FiringPipeline(
            _log.Tasks, _proposer, static () => true, Self, new FiringOptions(), _clock, new CountingMetrics(),
            new Listener<FiringPipeline>(_told), 1, target, Begin);
        _log.Observe(_firing);
    }

    public void Dispose() => _firing.Dispose();

    [Test]
    public async Task What_is_not_due_by_the_own_clock_is_told_once_and_costs_no_place_until_it_is()
    {
        _log.AssignAll(Gone);
        for (var id = 1; id <= 3; id++)
        {
            _log.Create(id, Start + HourMs, Sample.OneShot());
            _log.Apply(TaskCommands.EncodeClaims(Gone, Start + HourMs, [new ClaimRun
            {
                TaskId = id,
                Revision = 1,
                Action = ClaimAction.Start,
                ScheduledMs = Start + HourMs,
            }]));
        }

        _log.AssignAll(Self);
        await RunOnceAsync();
        Assert.That((_firing.Dispatcher.Waiting, _sent), Is.EqualTo((3, 0)));

        for (var second = 1; second < 20; second++)
        {
            _clock.Advance(1000);
            await RunOnceAsync();
        }

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_sent, Is.Zero);
            Assert.That(_told.Where(static line => line.Contains("attempts are waiting")), Has.Exactly(1).Items);
            Assert.That(_proposer.Barriers, Is.LessThanOrEqualTo(1), "a look at a clock needs nobody else");
        }

        _clock.Advance(HourMs - 20_000);
        await RunOnceAsync();
        Assert.That(_sent, Is.Zero, "a second is left");
        _clock.Advance(1000);
        await RunOnceAsync();
        Assert.That((_firing.Dispatcher.Waiting, _sent), Is.EqualTo((0, 3)));
    }

    [Test]
    public async Task What_this_node_lacks_something_for_is_made_again_each_second_and_counts_as_no_attempt()
    {
        _log.AssignAll(Self);
        _log.Create(1, Start, Sample.OneShot());
        _shortages = 1000;
        await RunOnceAsync();
        Assert.That((_firing.Dispatcher.Waiting, _sent), Is.EqualTo((1, 0)));

        for (var second = 0; second < 1000; second++)
        {
            _clock.Advance(1000);
            await RunOnceAsync();
        }

        var last = _log.Tasks.Find(new TaskId(1))!.LastRun!;
        using (Assert.EnterMultipleScope())
        {
            Assert.That((_firing.Dispatcher.Waiting, _sent), Is.EqualTo((0, 1)));
            Assert.That((last.Attempt, last.Status), Is.EqualTo((1, RunStatus.Ok)));
            Assert.That(
                _told.Count(static line => line.Contains("no descriptor is left")), Is.EqualTo(17), "once a minute");
        }
    }

    [Test]
    public async Task A_run_that_waits_for_a_place_at_its_target_is_overdue_from_its_due_time_on()
    {
        _log.AssignAll(Self);
        for (var id = 1; id <= 100; id++)
            _log.Create(id, Start, Sample.OneShot());

        // All are claimed, and 64 of them hold the places of their target, since no call comes to its end.
        await ClaimAsync();
        _clock.Advance(7000);

        Assert.That(_firing.Timing.OldestOverdueMs, Is.Zero, "none waits to be claimed");
        Assert.That(_firing.Dispatcher.OldestWaitingMs(), Is.EqualTo(7000));
    }

    [Test]
    public async Task A_definition_that_cannot_be_decoded_fails_its_run_and_not_the_node()
    {
        // A header that ends too early: the state reads only the fields around it.
        const byte HeaderTag = (TaskDefinition.HeadersFieldNumber << 3) | 2;
        byte[] damaged = [.. Sample.OneShot().ToByteArray(), HeaderTag, 1, 0x0a];
        _log.AssignAll(Self);
        _log.Apply(StateFixture.PutCommand(1, damaged, Start));

        await RunOnceAsync();

        var record = _log.Tasks.Find(new TaskId(1))!;
        Assert.That(record.Phase, Is.EqualTo(TaskPhase.Failed));
        Assert.That(record.LastRun!.Error, Does.StartWith("the task's definition cannot be read"));
    }

    private Task Begin(Func<Task> work)
    {
        _started.Enqueue(work);
        return Task.CompletedTask;
    }

    private async Task ClaimAsync()
    {
        _firing.Timing.RunOnce();
        await _firing.Claims.RunOnceAsync();
        _firing.Dispatcher.Heartbeat();
        _firing.Dispatcher.RunOnce();
    }

    private async Task RunOnceAsync()
    {
        await ClaimAsync();
        while (_started.TryDequeue(out var work))
            await work();
        await _firing.Results.RunOnceAsync();
    }
}

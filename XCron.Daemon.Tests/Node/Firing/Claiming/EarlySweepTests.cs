using System.Net;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Jobs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Claiming;

internal sealed class EarlySweepTests
{
    private const int Finished = 2500;
    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private static readonly OwnerSession Other = new(new NodeId(2), 22);

    private MemoryLog _log = null!;
    private long _each;

    /// <summary>Tasks 1 to 2500 finished one after the other, the last first; task 9999 waits.</summary>
    [SetUp]
    public void SetUp()
    {
        _log = new MemoryLog();
        _log.AssignAll(Self);
        _log.Create(9999, 5000, Sample.OneShot());
        for (var id = 1; id <= Finished; id++)
            Expire(id, Sample.OneShot(), 1_000_000 - id);

        _each = TaskFrame.ToBytes(_log.Tasks.Find(new TaskId(Finished))!).Length + TaskGrowth.Timer;
    }

    [Test]
    public async Task The_oldest_finished_tasks_go_until_there_is_room_however_long_they_were_to_stay()
    {
        await SweepAsync(Self, _each * 1200);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_log.Tasks.Counters.Expired, Is.EqualTo(Finished - 1200));
            Assert.That(_log.Tasks.Find(new TaskId(Finished - 1199)), Is.Null, "finished first");
            Assert.That(_log.Tasks.Find(new TaskId(Finished - 1200)), Is.Not.Null);
        }
    }

    [Test]
    public async Task Each_node_sweeps_those_of_its_shards_and_nobody_one_that_is_not_finished()
    {
        _log.Share(Self, Other);

        await SweepAsync(Self, long.MaxValue);
        var left = _log.Tasks.Counters.Expired;
        await SweepAsync(Other, long.MaxValue);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(left, Is.InRange(Finished / 3, Finished * 2 / 3));
            Assert.That(_log.Tasks.Counters.Expired, Is.Zero);
            Assert.That(_log.Tasks.Counters.Scheduled, Is.EqualTo(1));
        }
    }

    [TestCase(59_000, 1)]
    [TestCase(61_000, 0)]
    public async Task A_task_with_a_name_stays_for_a_minute(long afterMs, int left)
    {
        var named = Sample.OneShot();
        named.Name = "pay";
        Expire(5000, named, new FiringOptions().ExpireAtMs(1000));

        await SweepAsync(Self, long.MaxValue, 1000 + afterMs);

        Assert.That(_log.Tasks.Counters.Expired, Is.EqualTo(left));
    }

    [Test]
    public async Task A_failed_task_stays_until_it_is_settled([Values("retryRun", "dismissRun")] string call)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.BadGateway) };
        await world.CreateAsync("refund", "+1s", """ "retry": {"max_attempts": 1}""");
        await world.PassAsync(70);
        var sweep = new EarlySweep(world.Tasks, world.Proposer, world.Self, new FiringOptions(), world.Clock);

        await sweep.RunAsync(long.MaxValue, CancellationToken.None);
        Assert.That(await world.StateAsync("refund"), Is.EqualTo("failed"));

        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        var time = (await world.RunsAsync("refund"))[0].GetProperty("scheduled_time");
        await world.DoAsync(call, $$"""{"name": "refund", "scheduled_time": "{{time}}"}""");
        await world.PassAsync(70);
        await sweep.RunAsync(long.MaxValue, CancellationToken.None);
        Assert.That(world.Tasks.FindByName("refund"), Is.Null);
    }

    private void Expire(long id, TaskDefinition definition, long expireAtMs)
    {
        _log.Create(id, 1000, definition);
        var claim = new ClaimRun { TaskId = id, Revision = 1, Action = ClaimAction.SkipDue, ScheduledMs = 1000 };
        (claim.ExpireAtMs, claim.Reason) = (expireAtMs, SkipReason.Deadline);
        _log.Apply(TaskCommands.EncodeClaims(Self, 1000, [claim]));
    }

    private Task SweepAsync(OwnerSession session, long bytes, long nowMs = 1000) =>
        new EarlySweep(_log.Tasks, new MemoryProposer(_log), session, new FiringOptions(), new ManualClock(nowMs))
            .RunAsync(bytes, CancellationToken.None);
}

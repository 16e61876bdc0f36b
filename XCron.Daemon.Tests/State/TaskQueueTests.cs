using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.State.StateFixture;

namespace XCron.Daemon.Tests.State;

internal sealed class TaskQueueTests
{
    private StateFixture _fixture = null!;

    [SetUp]
    public void SetUp() => _fixture = new StateFixture();

    [Test]
    public void What_is_given_of_a_queue_changes_and_the_rest_stays()
    {
        Set(new SetQueue { Name = "pay", MaxConcurrent = 3, MaxPerSecond = 2.5 });
        Set(new SetQueue { Name = "pay", Paused = true });
        var both = Limits;
        Set(new SetQueue { Name = "pay", MaxConcurrent = 0 });

        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                both, Is.EqualTo(new QueueLimits { MaxConcurrent = 3, MaxPerSecond = 2.5, IsPaused = true }));
            Assert.That(Limits, Is.EqualTo(new QueueLimits { MaxPerSecond = 2.5, IsPaused = true }));
        }
    }

    [Test]
    public void A_task_names_a_queue_that_exists()
    {
        var refused = _fixture.Apply(CreateCommand(NewTask(InQueue("pay"))));
        Set(new SetQueue { Name = "pay" });
        var created = _fixture.Apply(CreateCommand(NewTask(InQueue("pay"))));
        var moved = _fixture.Update(1, InQueue("mail"));

        Assert.That(
            (refused.Code, created.Code, moved.Code), Is.EqualTo((ResultCode.NoSuchQueue, 0, ResultCode.NoSuchQueue)));
        Assert.That(_fixture.State.Queues.Find("pay")!.Tasks, Is.EqualTo(1));
    }

    [Test]
    public void A_queue_is_deleted_once_no_task_names_it()
    {
        Set(new SetQueue { Name = "pay" });
        _fixture.Apply(PutCommand(1, InQueue("pay")));

        var early = _fixture.Apply(TaskCommands.EncodeDeleteQueue("pay"));
        _fixture.Update(1, InQueue(""));
        var then = _fixture.Apply(TaskCommands.EncodeDeleteQueue("pay"));
        var again = _fixture.Apply(TaskCommands.EncodeDeleteQueue("pay"));

        Assert.That(
            (early.Code, then.Code, again.Code), Is.EqualTo((ResultCode.QueueInUse, 0, ResultCode.NoSuchQueue)));
    }

    [Test]
    public void The_number_of_queues_is_bounded()
    {
        for (var queue = 0; queue < QueueTable.MaxQueues; queue++)
            Set(new SetQueue { Name = $"queue-{queue}" });

        var result = _fixture.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = "one-more" }));

        Assert.That(result.Code, Is.EqualTo(ResultCode.TooManyQueues));
        Set(new SetQueue { Name = "queue-1", Paused = true });
    }

    [Test]
    public void No_claim_is_granted_beyond_the_limit_or_while_the_queue_is_paused_whoever_asks()
    {
        Set(new SetQueue { Name = "pay", MaxConcurrent = 1 });
        foreach (var id in (long[])[1, 2, 3])
            _fixture.Apply(PutCommand(id, InQueue("pay")));

        var first = _fixture.Claim(Alpha, 1, ClaimAction.Start, 1000, 1000);
        var second = _fixture.Claim(Alpha, 2, ClaimAction.Start, 1000, 1000);
        _fixture.Succeed(1);
        Set(new SetQueue { Name = "pay", Paused = true });
        var paused = _fixture.Claim(Alpha, 2, ClaimAction.Start, 1000, 1000);
        Set(new SetQueue { Name = "pay", Paused = false });
        var resumed = _fixture.Claim(Alpha, 2, ClaimAction.Start, 1000, 1000);

        Assert.That((first, second, paused, resumed), Is.EqualTo((1, 0, 0, 1)));
    }

    [Test]
    public void An_attempt_whose_owner_is_gone_keeps_its_place()
    {
        Set(new SetQueue { Name = "pay", MaxConcurrent = 1 });
        foreach (var id in (long[])[1, 2])
            _fixture.Apply(PutCommand(id, InQueue("pay")));
        _fixture.Claim(Alpha, 1, ClaimAction.Start, 1000, 1000);
        _fixture.AssignAll(Beta);

        var other = _fixture.Claim(Beta, 2, ClaimAction.Start, 2000, 1000);
        var lost = _fixture.Claim(Beta, 1, ClaimAction.Reclaim, 2000);

        Assert.That((other, lost), Is.EqualTo((0, 1)));
        Assert.That(_fixture.State.Queues.Find("pay")!.Running, Is.EqualTo(1));
    }

    [Test]
    public void All_tasks_of_a_queue_have_one_owner_and_nobody_else_claims_them()
    {
        Set(new SetQueue { Name = "pay" });
        var shard = _fixture.State.Queues.Find("pay")!.Shard;
        for (var id = 1L; id <= 50; id++)
            _fixture.Apply(PutCommand(id * 4_194_301, InQueue("pay")));
        _fixture.Apply(Sessions.Renew(Beta));
        var owner = _fixture.State.Ownership.Of(shard);
        var other = owner == Beta ? Alpha : Beta;

        var tasks = Enumerable.Range(1, 50).Select(id => _fixture.Find(id * 4_194_301L)).ToList();

        Assert.That(tasks.Select(_fixture.State.Ownership.Of), Is.All.EqualTo(owner));
        Assert.That(_fixture.Claim(other, tasks[0].Id.Value, ClaimAction.Start, 1000, 1000), Is.Zero);
    }

    [Test]
    public void A_run_by_hand_waits_for_its_turn_and_no_due_time_ends_it()
    {
        Set(new SetQueue { Name = "pay" });
        _fixture.Apply(PutCommand(1, InQueue("pay")));

        var asked = _fixture.Run(1, 900);
        var again = _fixture.Run(1, 901);
        var waits = _fixture.Find(1);
        _fixture.Claim(Alpha, 1, ClaimAction.Start, 1000, 1000, 2000);
        var beside = _fixture.Find(1);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((asked.Code, again.Code), Is.EqualTo((0, ResultCode.RunGoingOn)));
            Assert.That(_fixture.Heard.Grants.Select(static grant => grant.Record.Run!.IsByHand), Is.All.False);
            Assert.That((waits.Run!.Attempt, waits.Run.State), Is.EqualTo((0, RunState.NotBegun)));
            Assert.That(waits.WakeAtMs(Alpha), Is.EqualTo(900));
            Assert.That(beside.Runs.FindNotBegun(), Is.Not.Null);
            Assert.That(beside.RunCount, Is.Zero, "none has ended");
        }
    }

    [Test]
    public async Task Queues_are_in_a_snapshot_with_what_their_tasks_say_of_them()
    {
        Set(new SetQueue { Name = "pay", MaxPerSecond = 0.5, Paused = false });
        Set(new SetQueue { Name = "mail", MaxConcurrent = 7 });
        foreach (var id in (long[])[1, 2])
            _fixture.Apply(PutCommand(id, InQueue("pay")));
        _fixture.Claim(Alpha, 1, ClaimAction.Start, 1000, 1000);
        _fixture.Claim(Alpha, 2, ClaimAction.Start, 1000, 1000);
        _fixture.Finish(Alpha, 2, AttemptOutcome.Failed);
        var command = new ClaimRuns { Session = SessionMessage.Of(Alpha) };
        command.Waits.Add(new QueueWait { Queue = "pay", Waiting = 9 });
        _fixture.Apply(new TaskCommand { Claim = command }.ToByteArray());

        var restored = await Restored(await SnapshotOf(_fixture.State));

        var pay = restored.Queues.Find("pay")!;
        using (Assert.EnterMultipleScope())
        {
            Assert.That((pay.Tasks, pay.Running, pay.Failed, pay.Waiting), Is.EqualTo((2, 1, 1, 9)));
            Assert.That(restored.Queues.All.Select(static queue => (queue.Name, queue.Limits)), Is.EqualTo(
                _fixture.State.Queues.All.Select(static queue => (queue.Name, queue.Limits))));
            Assert.That(restored.StateHash(), Is.EqualTo(_fixture.State.StateHash()));
        }
    }

    [Test]
    public async Task A_snapshot_in_progress_keeps_the_queue_of_a_task_although_another_queue_takes_its_place()
    {
        Set(new SetQueue { Name = "pay" });
        _fixture.Apply(PutCommand(1, InQueue("pay")));
        var before = await SnapshotOf(_fixture.State);
        using var view = _fixture.State.Capture();

        _fixture.Update(1, InQueue(""));
        _fixture.Apply(TaskCommands.EncodeDeleteQueue("pay"));
        Set(new SetQueue { Name = "mail" });

        Assert.That(_fixture.State.Queues.Find("mail")!.Number, Is.Zero);
        Assert.That(await BytesOf(view), Is.EqualTo(before));
    }

    private QueueLimits Limits => _fixture.State.Queues.Find("pay")!.Limits;

    private static byte[] InQueue(string queue) => Definition(queue: queue);

    private void Set(SetQueue queue) => Assert.That(_fixture.Apply(TaskCommands.EncodeQueue(queue)).Code, Is.Zero);
}

using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.State.StateFixture;

namespace XCron.Daemon.Tests.State;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class UpdateTaskHandlerTests
{
    private readonly StateFixture _fixture = new();

    [Test]
    public void An_update_of_the_callback_leaves_the_schedule_as_it_is()
    {
        _fixture.Create(7, name: "nightly");

        var result = _fixture.Update(7, Definition(name: "nightly", url: "http://y/"));

        var record = _fixture.Find(7);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(result.Code, Is.Zero);
            Assert.That(record.DefinitionBytes, Is.EqualTo(Definition(name: "nightly", url: "http://y/")));
            Assert.That((record.NextDueMs, record.Revision, record.Phase), Is.EqualTo((1000, 2, TaskPhase.Scheduled)));
            Assert.That(_fixture.State.FindByName("nightly"), Is.EqualTo(record));
            Assert.That(_fixture.Heard.Changes[^1].Record, Is.EqualTo(record));
        }
    }

    [Test]
    public void A_new_schedule_takes_the_place_of_the_old_due_time()
    {
        _fixture.Create(7);

        _fixture.Update(7, Definition(), nextDueMs: 50_000, nextDelayMs: 20);

        Assert.That(_fixture.Find(7).WakeAtMs(Alpha), Is.EqualTo(50_020));
        Assert.That(_fixture.Claim(Alpha, 7, ClaimAction.Start, 50_010, 50_000), Is.Zero, "jitter moves it later");
        Assert.That(_fixture.Claim(Alpha, 7, ClaimAction.Start, 50_020, 50_000), Is.EqualTo(1));
        Assert.That(_fixture.Find(7).Run!.DelayMs, Is.EqualTo(20));
    }

    [Test]
    public void Renaming_frees_the_old_name_and_takes_the_new_one()
    {
        _fixture.Create(7, name: "old");
        _fixture.Update(7, Definition(name: "new"));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_fixture.State.FindByName("old"), Is.Null);
            Assert.That(_fixture.State.FindByName("new"), Is.EqualTo(_fixture.Find(7)));
            Assert.That(_fixture.Create(8, name: "old").Id.Value, Is.EqualTo(8));
            _fixture.Update(7, Definition());
            Assert.That(_fixture.State.FindByName("new"), Is.Null);
            _fixture.Update(7, Definition(name: "new"));
            _fixture.Apply(TaskCommands.EncodeDelete("new"));
            Assert.That(_fixture.Find(7), Is.Null);
        }
    }

    [Test]
    public void A_name_that_is_anothers_is_refused_and_nothing_changes()
    {
        var record = _fixture.Create(7, name: "mine");
        _fixture.Create(8, name: "theirs");

        var result = _fixture.Update(7, Definition(name: "theirs"));

        Assert.That(result.Code, Is.EqualTo(ResultCode.NameTaken));
        Assert.That(ChangeResult.Decode(result.Data.Span).Id.Value, Is.EqualTo(8));
        Assert.That(_fixture.Find(7), Is.EqualTo(record));
    }

    [Test]
    public void An_attempt_on_its_way_is_not_touched_and_its_result_counts()
    {
        _fixture.Create(7);
        _fixture.Start(7, nextDueMs: 2000);

        _fixture.Update(7, Definition(url: "http://y/"), nextDueMs: 8000);

        Assert.That(_fixture.Find(7).Run!.Attempt, Is.EqualTo(1));
        Assert.That(_fixture.Succeed(7), Is.EqualTo(1));
        Assert.That(_fixture.Find(7).WakeAtMs(Alpha), Is.EqualTo(8000));
    }

    [Test]
    public void A_finished_periodic_task_that_gets_a_due_time_is_scheduled_again()
    {
        _fixture.Create(7);
        _fixture.Start(7);
        _fixture.Succeed(7);

        _fixture.Update(7, Definition(), nextDueMs: 50_000);

        var record = _fixture.Find(7);
        Assert.That((record.Phase, record.ExpireAtMs), Is.EqualTo((TaskPhase.Scheduled, 0)));
        Assert.That(_fixture.State.Counters.Scheduled, Is.EqualTo(1));
    }

    [Test]
    public void A_one_shot_whose_time_has_come_gets_no_other([Values("open", "retried", "over", "skipped")] string run)
    {
        _fixture.Create(7, TaskType.OneShot);
        if (run == "skipped")
            _fixture.Claim(Alpha, 7, ClaimAction.SkipDue, 1000, 1000, reason: SkipReason.Deadline);
        else
            _fixture.Start(7);
        if (run is "retried" or "over")
            _fixture.Finish(Alpha, 7, AttemptOutcome.Failed, retryAtMs: run == "over" ? 0 : 9000);
        var before = _fixture.Find(7);

        var result = _fixture.Update(7, Definition(TaskType.OneShot), nextDueMs: 50_000);
        var other = _fixture.Update(7, Definition(TaskType.OneShot, url: "http://y/"));

        var answer = ChangeResult.Decode(result.Data.Span);
        using (Assert.EnterMultipleScope())
        {
            Assert.That((result.Code, other.Code), Is.EqualTo((ResultCode.TimeIsOver, 0)));
            Assert.That(answer.RunSequence, Is.EqualTo(run == "skipped" ? 0 : 1));
            Assert.That(answer.Running, Is.EqualTo(run is "open" or "retried"));
            Assert.That((_fixture.Find(7).NextDueMs, _fixture.Find(7).Phase), Is.EqualTo((0, before.Phase)));
        }
    }

    [Test]
    public async Task An_open_run_keeps_the_body_that_it_began_with_also_over_a_restore()
    {
        _fixture.Apply(PutCommand(7, Definition(body: "{}")));
        _fixture.Start(7, nextDueMs: 2000);
        _fixture.Finish(Alpha, 7, AttemptOutcome.Failed, retryAtMs: 1500);

        _fixture.Update(7, Definition(body: """{"a":2}"""));
        _fixture.Update(7, Definition(body: """{"a":3}"""));
        _fixture.Claim(Alpha, 7, ClaimAction.Retry, 1500);

        var restored = (await Restored(await SnapshotOf(_fixture.State))).Find(new TaskId(7))!;
        Assert.That(_fixture.Find(7).Run!.Body, Is.EqualTo("{}"u8.ToArray()));
        Assert.That(restored.Run!.Body, Is.EqualTo("{}"u8.ToArray()));
        _fixture.Succeed(7);
        Assert.That(_fixture.Start(7, 2000).Run!.Body, Is.Null, "the next one sends the task's");
    }

    [Test]
    public void A_paused_task_stays_paused()
    {
        _fixture.Create(7);
        _fixture.Pause(7);

        _fixture.Update(7, Definition(), nextDueMs: 50_000);

        Assert.That((_fixture.Find(7).Phase, _fixture.Find(7).NextDueMs), Is.EqualTo((TaskPhase.Paused, 50_000)));
    }

    [Test]
    public void Another_type_or_an_older_look_is_refused()
    {
        var record = _fixture.Create(7);
        _fixture.Start(7, nextDueMs: 2000);
        var stale = new UpdateTask
        {
            TaskId = 7,
            Revision = record.Revision,
            Definition = Google.Protobuf.ByteString.CopyFrom(Definition()),
        };

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_fixture.Update(7, Definition(TaskType.OneShot)).Code, Is.EqualTo(ResultCode.Invalid));
            Assert.That(_fixture.Update(7, [0x22, 0x05, 0x61]).Code, Is.EqualTo(ResultCode.Invalid));
            Assert.That(_fixture.Apply(TaskCommands.EncodeUpdate(stale)).Code, Is.EqualTo(ResultCode.Changed));
        }
    }

    [Test]
    public async Task A_renamed_task_is_found_by_its_new_name_after_a_restore()
    {
        _fixture.Create(7, name: "old");
        _fixture.Update(7, Definition(name: "new"));

        var restored = await Restored(await SnapshotOf(_fixture.State));

        Assert.That(restored.FindByName("new")!.Id.Value, Is.EqualTo(7));
        Assert.That(restored.FindByName("old"), Is.Null);
    }
}

using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.State.StateFixture;

namespace XCron.Daemon.Tests.State;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[NonParallelizable]
internal sealed class CreateTasksHandlerTests
{
    private readonly StateFixture _fixture = new();

    [Test]
    public void A_created_task_is_found_by_id_and_by_name_and_waits_for_its_first_due_time()
    {
        var definition = Definition(name: "nightly");

        var result = _fixture.Apply(CreateCommand(NewTask(definition)));

        var record = _fixture.Find(1);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(result.Code, Is.Zero);
            Assert.That(Answer(result), Is.EqualTo(new ItemResult(0, new TaskId(1), false)));
            Assert.That(_fixture.State.FindByName("nightly"), Is.EqualTo(record));
            Assert.That(record.DefinitionBytes, Is.EqualTo(definition));
            Assert.That(record.CreateTimeMs, Is.EqualTo(500));
            Assert.That(record.Revision, Is.EqualTo(1));
            Assert.That(record.Phase, Is.EqualTo(TaskPhase.Scheduled));
            Assert.That(record.WakeAtMs(Alpha), Is.EqualTo(1000));
            Assert.That(AllOf(_fixture.State), Is.EqualTo(new[] { record }));
            Assert.That(_fixture.Heard.Changes, Is.EqualTo(new[] { (record.Id, (TaskRecord?)record) }));
            Assert.That(_fixture.State.Counters.Created, Is.EqualTo(1));
            Assert.That(_fixture.State.Counters.Scheduled, Is.EqualTo(1));
        }
    }

    [Test]
    public void Ids_rise_whatever_the_clock_of_a_create_says()
    {
        long[] timesMs = [1_800_000_000_000, 1_800_000_000_000, 1_700_000_000_000, 1_800_000_000_001, long.MaxValue];
        var tasks = timesMs.Select(static ms => new CreateTask(NewTask(Definition())) { CreateTimeMs = ms });

        var result = _fixture.Apply(CreateCommand(tasks));

        var ids = ItemResults.Decode(result.Data.Span).Select(static answer => answer.Id.Value).ToArray();
        Assert.That(ids, Is.Ordered.And.Unique.And.All.Positive);
        Assert.That(ids[0] >> 22, Is.EqualTo(1_800_000_000_000 - 1_577_836_800_000), "milliseconds since 2020");
        Assert.That((ids[1] - ids[0], ids[2] - ids[0]), Is.EqualTo((1, 2)));
    }

    [Test]
    public void Jitter_delays_the_first_run_by_a_part_of_the_most_that_the_id_decides()
    {
        _fixture.Apply(CreateCommand(Enumerable.Repeat(NewTask(Definition(), mostDelayMs: 300), 50)));

        var delays = AllOf(_fixture.State).Select(static task => task.NextDelayMs).ToArray();

        Assert.That(delays, Is.All.InRange(0, 300));
        Assert.That(delays.Distinct().Count(), Is.GreaterThan(20));
    }

    [Test]
    public void The_same_definition_under_a_taken_name_is_the_existing_task()
    {
        _fixture.Apply(CreateCommand(NewTask(Definition(name: "nightly"))));

        var result = _fixture.Apply(CreateCommand(NewTask(Definition(name: "nightly"))));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(result.Code, Is.Zero);
            Assert.That(Answer(result), Is.EqualTo(new ItemResult(0, new TaskId(1), true)));
            Assert.That(_fixture.State.Find(new TaskId(2)), Is.Null);
        }
    }

    [Test]
    public void Another_definition_under_a_taken_name_is_refused_with_1040()
    {
        _fixture.Apply(CreateCommand(NewTask(Definition(name: "nightly"))));

        var result = _fixture.Apply(CreateCommand(NewTask(Definition(name: "nightly", url: "http://y/"))));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(result.Code, Is.EqualTo(1040));
            Assert.That(Answer(result).Code, Is.EqualTo(1040));
            Assert.That(_fixture.State.Find(new TaskId(2)), Is.Null);
        }
    }

    [Test]
    public void Names_that_differ_in_case_are_two()
    {
        _fixture.Create(7, name: "nightly");
        _fixture.Create(8, name: "Nightly");

        Assert.That(_fixture.State.FindByName("Nightly")!.Id.Value, Is.EqualTo(8));
    }

    [Test]
    public void A_task_with_nothing_to_do_is_completed()
    {
        _fixture.Apply(CreateCommand(NewTask(Definition(), firstDueMs: 0)));

        var record = _fixture.Find(1);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(record.Phase, Is.EqualTo(TaskPhase.Completed));
            Assert.That(record.WakeAtMs(Alpha), Is.Zero);
            Assert.That(_fixture.State.Counters.Completed, Is.EqualTo(1));
        }
    }

    [Test]
    public void Of_many_each_has_its_own_answer_and_the_code_is_the_first_that_is_not_0()
    {
        var tasks = new CreateTask[40];
        for (var i = 0; i < tasks.Length; i++)
        {
            var definition = i switch
            {
                20 => Definition(name: "taken", url: "http://y/"),
                30 => Definition(TaskType.Unspecified),
                _ => Definition(name: i == 0 ? "taken" : ""),
            };
            tasks[i] = NewTask(definition);
        }

        var result = _fixture.Apply(CreateCommand(tasks));

        var answers = ItemResults.Decode(result.Data.Span);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(result.Code, Is.EqualTo(1040));
            Assert.That(answers, Has.Length.EqualTo(40));
            Assert.That(answers[20], Is.EqualTo(new ItemResult(1040, new TaskId(1), false)));
            Assert.That(answers[30].Code, Is.EqualTo(ResultCode.Invalid));
            Assert.That(answers[39], Is.EqualTo(new ItemResult(0, new TaskId(38), false)));
            Assert.That(_fixture.State.Counters.Created, Is.EqualTo(38));
        }
    }

    [Test]
    public void What_no_task_can_be_made_of_is_refused()
    {
        using (Assert.EnterMultipleScope())
        {
            foreach (var task in (CreateTask[])[NewTask([]), NewTask([0x22, 0x09]), NewTask(Definition(), 1000, -1)])
                Assert.That(_fixture.Apply(CreateCommand(task)).Code, Is.EqualTo(ResultCode.Invalid));
        }
    }

    [Test]
    public void A_single_create_allocates_little_beyond_the_record_itself()
    {
        const int Count = 1000;
        var definition = Definition(TaskType.OneShot, url: new string('u', 200));
        var commands = Enumerable.Range(1, 3 * Count).Select(_ => CreateCommand(NewTask(definition))).ToArray();
        var state = new SchedulerState();
        var entries = commands.Select((command, i) => new Raft.LogEntry(
            new Raft.LogIndex(i + 1), new Raft.Term(1), Raft.EntryKind.Command, command)).ToArray();
        var results = new Raft.ApplyResult[Count];
        state.Apply(entries.AsSpan(0, Count), results);

        var before = GC.GetAllocatedBytesForCurrentThread();
        state.Apply(entries.AsSpan(Count, Count), results);
        var perCreate = (GC.GetAllocatedBytesForCurrentThread() - before) / Count;

        // The record, its definition's array, the answer, and a share of the growth of the shards' tables.
        Assert.That(perCreate - definition.Length, Is.LessThan(400));
    }

    private static ItemResult Answer(Raft.ApplyResult result) => ItemResults.DecodeSingle(result.Data.Span);
}

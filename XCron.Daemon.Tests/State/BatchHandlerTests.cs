using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Machine;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class BatchHandlerTests
{
    /// <summary>The check must know every reason for which a handler refuses a step.</summary>
    [Test]
    [Category("Slow")]
    public async Task A_random_atomic_batch_is_applied_completely_or_not_at_all([Range(1, 4)] int seed)
    {
        var (fixture, random, applied) = (new StateFixture(), new Random(seed), 0);
        var state = fixture.State;
        for (var round = 0; round < 1000; round++)
        {
            var batch = new Batch { Atomic = true };
            batch.Steps.Add(Enumerable.Range(0, random.Next(1, 5)).Select(_ => AnyStep(random, state)).ToArray());
            var hash = state.StateHash();

            var result = fixture.Apply(TaskCommands.EncodeBatch(batch));

            if (result.Code != ResultCode.Ok)
            {
                Assert.That(result.Code, Is.EqualTo(ResultCode.Changed), $"round {round}");
                Assert.That(state.StateHash(), Is.EqualTo(hash), $"round {round}");
                continue;
            }

            applied++;
            var codes = ItemResults.Decode(result.Data.Span)
                .Where(static answer => answer.Code is not (ResultCode.NothingToPause or ResultCode.NotPaused));
            Assert.That(codes.Select(static answer => answer.Code), Is.All.Zero, $"round {round}");
            AssertLinksAndSet(state);
        }

        AssertLinksAndSet(await StateFixture.Restored(await StateFixture.SnapshotOf(state)));
        Assert.That(applied, Is.InRange(100, 900));
    }

    [TestCase(ClusterVersion.V03, ResultCode.UnknownTask)]
    [TestCase(ClusterVersion.V04, ResultCode.Changed)]
    public void An_atomic_batch_with_a_step_that_fails_is_never_ok(ClusterVersion version, int code)
    {
        var fixture = new StateFixture(version);
        TaskCommand[] steps = [new() { SetQueue = new() { Name = "bank" } }, new() { Pause = new() { TaskId = 1 } }];

        var result = fixture.Apply(TaskCommands.EncodeBatch(new Batch { Atomic = true, Steps = { steps } }));

        Assert.That(result.Code, Is.EqualTo(code));
        Assert.That(fixture.State.Queues.Count, Is.EqualTo(code == ResultCode.Changed ? 0 : 1));
    }

    private static void AssertLinksAndSet(SchedulerState state)
    {
        var tasks = StateFixture.AllOf(state);
        foreach (var task in tasks)
        {
            var after = task.Definition.After;
            Assert.That(task.Predecessor, Is.EqualTo(after is null ? default : state.FindByName(after.Name)!.Id));
            Assert.That(
                task.Followers, Is.EquivalentTo(tasks.Where(one => one.Predecessor == task.Id).Select(one => one.Id)));
        }

        Assert.That(
            state.Sets.Of("pay"),
            Is.EquivalentTo(tasks.Where(task => !task.Definition.Set.IsEmpty).Select(t => t.Id)));
    }

    private static TaskCommand AnyStep(Random random, SchedulerState state)
    {
        var name = AnyName();
        var task = state.FindByName(name);
        var definition = new TaskDefinition
        {
            Type = random.Next(20) == 0 ? TaskType.OneShot : TaskType.Periodic,
            Name = random.Next(20) == 0 ? AnyName() : name,
            Format = random.Next(2) == 0 ? "@daily" : $"@after {AnyName()}",
            Queue = random.Next(6) == 0 ? $"queue-{random.Next(100)}" : "",
            Calendar = random.Next(6) == 0 ? $"calendar-{random.Next(150)}" : "",
            Set = random.Next(2) == 0 ? "pay" : "",
        }.ToByteString();
        var id = task?.Id.Value ?? 1;
        return random.Next(10) switch
        {
            < 2 => new() { Create = new() { Tasks = { StateFixture.NewTask(definition.ToByteArray()) } } },
            < 5 => new()
            {
                Update = new()
                {
                    TaskId = id, Revision = (task?.Revision ?? 1) - random.Next(2), Definition = definition,
                    ReplacesDue = random.Next(2) == 0, NextDueMs = random.Next(5) * 1000,
                },
            },
            5 => new() { Delete = new() { TaskId = id } },
            6 when random.Next(2) == 0 => new() { Pause = new() { TaskId = id } },
            6 => new()
            {
                Resume = new()
                {
                    TaskId = id, Revision = task?.Revision ?? 1, ReplacesDue = true, NextDueMs = random.Next(5) * 1000,
                },
            },
            7 => new() { SetQueue = new() { Name = $"queue-{random.Next(100)}", MaxConcurrent = random.Next(-1, 9) } },
            _ => new() { SetCalendar = new() { Name = $"calendar-{random.Next(150)}", Weekdays = 62 } },
        };

        string AnyName() => $"name-{random.Next(6)}";
    }
}

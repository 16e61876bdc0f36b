using System.Net;
using Google.Protobuf;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;
using static XCron.Daemon.Tests.Jobs.JobWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What spares the walks along a chain changes no answer, and leaves nobody waiting.</summary>
internal sealed class LongChainTests
{
    private const string Step = """ "in_order": true, "retry": {"min_backoff": 1, "max_backoff": 2} """;
    private const string Head = $"{Step}, \"done_within\": 5";
    private const int Names = 7;

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 12 })]
    [Category("Slow")]
    public async Task After_any_change_the_same_times_are_held_and_all_others_are_sent(int seed)
    {
        using var world = new JobWorld();
        var (random, down, held) = (new Random(seed), new HashSet<string>(), 0);
        world.Respond = call =>
            Task.FromResult<HttpStatusCode?>(down.Contains(call.Task) ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        await world.CreateAsync("s0", Every10, Head);
        for (var name = 1; name < Names; name++)
            await world.CreateAsync($"s{name}", $"@after s{random.Next(name)}", Step);

        for (var change = 0; change < 60; change++)
        {
            var (name, other) = ($"s{random.Next(Names)}", $"s{random.Next(Names)}");
            const string Replace = "\"if_exists\": \"replace\"";

            // Many of these calls are refused, which is fine.
            await (random.Next(11) switch
            {
                0 => world.PostAsync("createTask", TaskOf(name, $"@after {other}", $"{Step}, {Replace}")),
                1 => world.PostAsync("createTask", TaskOf(name, $"@after {other}", Replace)),
                2 => world.PostAsync("createTask", TaskOf(name, Every10, $"{Head}, {Replace}")),
                3 => world.PostAsync("updateTask", $$"""{"name": "{{name}}", "needs": ["{{other}}"]}"""),
                4 => world.PostAsync("deleteTask", $$"""{"name": "{{name}}"}"""),
                5 => world.PostAsync("resumeTask", $$"""{"name": "{{name}}"}"""),
                6 => world.PostAsync(random.Next(2) == 0 ? "pauseTask" : "runTask", $$"""{"name": "{{name}}"}"""),
                7 => world.PostAsync("createTask", TaskOf(name, $"@after {other} ends", Replace)),
                8 => world.PostAsync("createTask", TaskOf(name, Every10, Replace)),
                _ => Task.FromResult(down.Remove(name) || down.Add(name)) as Task,
            });
            await world.PassAsync(random.Next(1, 6));
            held += Check(world, $"change {change}");
        }

        Assert.That(held, Is.Positive);
    }

    [Test]
    public async Task A_step_that_is_free_costs_the_same_in_a_long_chain()
    {
        var (few, many) = (await BytesForAStepAsync(20), await BytesForAStepAsync(400));

        Assert.That(many, Is.LessThan(2 * few));
    }

    [Test]
    public async Task Creating_a_step_costs_the_same_at_the_end_of_a_long_chain()
    {
        using var world = new JobWorld();
        await world.CreateAsync("s0", "0 0 1 1 *", Head);
        for (var step = 1; step < 400; step++)
            await world.CreateAsync($"s{step}", $"@after s{step - 1}", $"{Step}, \"needs\": [\"s{step / 2}\"]");
        var (state, bytes) = (new SchedulerState(), new List<long>());

        foreach (var (index, entry) in world.Log.Entries.Index())
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            State.StateFixture.Apply(state, index + 1, entry.Payload.ToArray());
            bytes.Add(GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.That(State.StateFixture.AllOf(state).Count(static task => task.IsFollower), Is.EqualTo(399));
        Assert.That(bytes[^20..].Sum(), Is.LessThan(2 * bytes[20..40].Sum()));
    }

    /// <summary>Returns how many due times are held.</summary>
    private static int Check(JobWorld world, string when)
    {
        var (walking, nowMs, held) = (new Order(world.Tasks), world.Clock.GetUtcNow().ToUnixTimeMilliseconds(), 0);
        foreach (var task in State.StateFixture.AllOf(world.State).Where(static task => task.IsInOrder))
        {
            for (var timeMs = StartMs; timeMs < nowMs + 20_000; timeMs += 5000)
            {
                Assert.That(
                    world.Tasks.Order.BlockingTimeOf(task, timeMs)?.ScheduledMs,
                    Is.EqualTo(walking.BlockingTimeOf(task, timeMs)?.ScheduledMs), when);
            }

            Assert.That(walking.NextStart(task).AtMs, Is.Zero.Or.GreaterThan(nowMs - 1000), $"{when}: it sleeps");
            held += task.NextDueMs is > 0 and var dueMs && walking.BlockingTimeOf(task, dueMs) is not null ? 1 : 0;
        }

        foreach (var needing in Enumerable.Range(0, Names).Select(static name => Needing($"s{name}")))
        {
            Assert.That(
                world.Tasks.Order.NewCheck().Change(null, needing).NewFaults(),
                Is.EqualTo(walking.NewCheck().Change(null, needing).NewFaults()), when);
        }

        return held;
    }

    private static byte[] Needing(string name) =>
        new TaskDefinition { Type = TaskType.Periodic, Name = "new", InOrder = true, Needs = name }.ToByteArray();

    /// <summary>A walk allocates for each step that it passes. Unlike its time, that does not vary.</summary>
    private static async Task<long> BytesForAStepAsync(int steps)
    {
        using var world = new JobWorld { Respond = Always(HttpStatusCode.OK) };
        await world.CreateAsync("s0", "0 0 1 1 *", Head);
        for (var step = 1; step < steps; step++)
            await world.CreateAsync($"s{step}", $"@after s{step - 1}", Step);

        var (order, before) = (world.Tasks.Order, GC.GetAllocatedBytesForCurrentThread());
        foreach (var task in State.StateFixture.AllOf(world.State))
        {
            Assert.That(order.BlockingTimeOf(task, StartMs), Is.Null);
            Assert.That(order.Refuses(null, Needing(task.Definition.Name)), Is.False);
            Assert.That(order.NewCheck().Created(task.Id, task.Definition).NewFaults(), Is.Empty);
        }

        return (GC.GetAllocatedBytesForCurrentThread() - before) / steps;
    }
}

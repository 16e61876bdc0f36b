using System.Net;
using System.Text.Json;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[WithAndWithoutType]
internal sealed class PastTimeTests : IDisposable
{
    private const int Hour = 3600;
    private const long Start = JobWorld.StartMs / 1000;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TestCase("createTask", "")]
    [TestCase("createTasks", "")]
    [TestCase("createTask", ""","if_exists": "replace" """)]
    public async Task It_runs_at_once_with_its_own_time_and_only_once(string call, string more)
    {
        var task = TaskOf(Hour, more);
        var body = call == "createTask" ? task : $$"""{"tasks": [{{task}}]}""";

        await _world.DoAsync(call, body);
        await _world.PassAsync(1);
        var repeated = await _world.DoAsync(call, body);
        await _world.PassAsync(1);

        Assert.That(_world.Calls.Select(static one => (one.Time, one.AtMs)), Is.EqualTo([($"{Start - Hour}", 0L)]));
        Assert.That($"{repeated}", Does.Contain("\"existing\":true"));
    }

    [Test]
    public async Task A_repeated_create_finds_its_task_or_is_refused_but_never_runs_again()
    {
        var task = TaskOf(23 * Hour);
        await _world.DoAsync("createTask", task);

        await _world.RestartAsync(downSeconds: 2 * Hour);
        var whileKept = await _world.DoAsync("createTask", task);
        await _world.RestartAsync(downSeconds: 23 * Hour);
        var afterSweep = await _world.PostAsync("createTask", task);

        Assert.That(whileKept.GetProperty("existing").ValueKind, Is.EqualTo(JsonValueKind.True));
        Assert.That(afterSweep.Text, Does.Contain("within completed_retention, 1 day"));
        Assert.That(_world.Calls, Has.Count.EqualTo(1));
    }

    [TestCase("createTask", "")]
    [TestCase("createTasks", "")]
    [TestCase("createTask", ""","if_exists": "replace" """)]
    public async Task A_task_that_was_removed_for_memory_does_not_run_again(string call, string more)
    {
        var task = TaskOf(Hour, more);
        await _world.DoAsync("createTask", task);
        await _world.PassAsync(70);
        await new EarlySweep(_world.Tasks, _world.Proposer, _world.Self, new FiringOptions(), _world.Clock)
            .RunAsync(long.MaxValue, CancellationToken.None);

        var repeated = await _world.PostAsync(call, call == "createTask" ? task : $$"""{"tasks": [{{task}}]}""");
        await _world.PassAsync(1);
        await _world.DoAsync("createTask", TaskOf(Hour - 1));
        await _world.CreateAsync("now", "+0s");
        await _world.PassAsync(1);

        Assert.That(repeated.Text, Does.Contain("may have run"));
        Assert.That(_world.Calls.Take(2).Select(static one => one.Time),
            Is.EqualTo([$"{Start - Hour}", $"{Start - Hour + 1}"]));
        Assert.That(_world.Calls, Has.Count.EqualTo(3));

        using var snapshot = new MemoryStream();
        using (var view = _world.State.Capture())
            await view.WriteAsync(snapshot, CancellationToken.None);
        var loaded = new SchedulerState();
        snapshot.Position = 0;
        await loaded.RestoreAsync(snapshot, CancellationToken.None);
        Assert.That(loaded.SweptDueMs, Is.EqualTo((Start - Hour) * 1000));
    }

    [Test]
    public async Task A_replacement_moves_a_waiting_task_into_the_past()
    {
        await _world.DoAsync("createTask", TaskOf(-Hour));

        await _world.DoAsync("createTask", TaskOf(Hour, ""","if_exists": "replace" """));

        Assert.That(_world.Calls.Single().Time, Is.EqualTo($"{Start - Hour}"));
    }

    [TestCase(Hour - 1, "expired")]
    [TestCase(Hour + 1, "completed")]
    public async Task The_deadline_counts_from_its_time(int deadline, string state)
    {
        await _world.DoAsync("createTask", TaskOf(Hour, $",\"deadline\": {deadline}"));

        Assert.That(await _world.StateAsync("job"), Is.EqualTo(state));
    }

    [TestCase("createTask", """{"type":1,"format":"@daily","if_past":"run"}""", "a periodic task")]
    [TestCase("updateTask", """{"name":"job","if_past":"run"}""", "an option of a create")]
    public async Task It_is_only_for_the_create_of_a_one_time_task(string call, string body, string message) =>
        Assert.That((await _world.PostAsync(call, body)).Text, Does.Contain("if_past").And.Contains(message));

    public void Dispose() => _world.Dispose();

    private static string TaskOf(int secondsAgo, string more = "") => $$"""
        {"type": 2, "name": "job", "format": "{{Start - secondsAgo}}", "if_past": "run",
         "callback": {"url": "http://shop.test/job"} {{more}} }
        """;
}

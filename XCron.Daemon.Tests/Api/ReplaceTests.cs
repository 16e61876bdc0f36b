using System.Net;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Api;

[WithAndWithoutType]
internal sealed class ReplaceTests
{
    private const string Replace = "\"if_exists\": \"replace\"";

    private JobWorld _world = null!;

    [SetUp]
    public void SetUp() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TearDown]
    public void TearDown() => _world.Dispose();

    [Test]
    public async Task A_waiting_task_is_updated_and_a_delay_starts_again()
    {
        var first = await _world.CreateAsync("a", "+5s", $"{Replace}, \"title\": \"old\"");
        await _world.PassAsync(3);
        await _world.CreateAsync("a", "+5s", Replace);
        await _world.PassAsync(3);

        var last = await _world.CreateAsync("a", "+5s", Replace);
        await _world.PassAsync(10);

        Assert.That(
            last.GetRawText(),
            Is.EqualTo($$"""{"task_id":"{{first.GetProperty("task_id")}}","replaced":true}"""));
        Assert.That(_world.Calls.Select(static call => call.AtMs), Is.EqualTo(new[] { 11_000 }));
        Assert.That(_world.Tasks.FindByName("a")!.Definition.Title, Is.Empty);
    }

    [Test]
    public async Task A_finished_task_makes_way_for_a_new_one_that_keeps_its_followers()
    {
        await _world.CreateAsync("a", "+1s");
        await _world.CreateAsync("b", "@after a");
        await _world.PassAsync(2);

        await _world.CreateAsync("a", "+1s", Replace);
        await _world.PassAsync(2);

        Assert.That(_world.Calls.Select(static call => call.Task), Is.EqualTo(new[] { "a", "b", "a", "b" }));
        Assert.That(_world.Calls.Select(static call => call.RunId), Is.Unique);
    }

    [TestCase("")]
    [TestCase(Replace)]
    public async Task The_same_request_with_an_absolute_time_never_runs_twice_and_says_so(string option)
    {
        var request = JobWorld.TaskOf("a", "1800000001", option);
        await _world.DoAsync("createTask", request);
        var waiting = await _world.DoAsync("createTask", request);
        await _world.PassAsync(2);
        var justFinished = await _world.DoAsync("createTask", request);
        await _world.PassAsync(10);

        var late = (await _world.DoAsync("createTasks", $"{{\"tasks\": [{request}]}}")).GetProperty("results")[0];

        Assert.That(waiting.GetRawText(), Does.EndWith("\"existing\":true,\"state\":\"scheduled\"}"));
        Assert.That(
            new[] { justFinished.GetRawText(), late.GetRawText() },
            Has.All.Contain("\"existing\":true,\"state\":\"completed\"").And.All.Contain("nothing will run"));
        Assert.That(_world.Calls, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_one_time_task_with_an_open_run_is_not_replaced()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.CreateAsync("a", "+1s");
        await _world.PassAsync(1.5);

        var answer = await _world.PostAsync("createTask", JobWorld.TaskOf("a", "+1h", Replace));

        Assert.That(answer.Code, Is.EqualTo(1040));
        Assert.That(answer.Message, Does.Contain("is in progress"));
    }

    [Test]
    public async Task A_periodic_task_keeps_its_id_set_and_pause_and_can_become_a_one_time_task()
    {
        await _world.CreateAsync("a", "@daily", "\"set\": \"pay\"");
        await _world.DoAsync("pauseTask", """{"name": "a"}""");
        var id = _world.Tasks.FindByName("a")!.Id;

        await _world.CreateAsync("a", "@hourly", Replace);
        var (inSet, state) = (_world.Tasks.Sets.Of("pay"), await _world.StateAsync("a"));
        await _world.CreateAsync("a", "+1h", Replace);

        Assert.That(inSet, Is.EqualTo(new[] { id }));
        Assert.That((state, await _world.StateAsync("a")), Is.EqualTo(("paused", "scheduled")));
        Assert.That(_world.Tasks.Find(id), Is.Null);
    }

    [Test]
    public async Task In_createTasks_each_has_its_own_result_and_the_last_of_a_name_stays()
    {
        await _world.CreateAsync("a", "@daily");
        string[] tasks =
        [
            JobWorld.TaskOf("a", "@hourly", Replace), JobWorld.TaskOf("a", "@daily", Replace),
            JobWorld.TaskOf("a", "@weekly"), JobWorld.TaskOf("a", "@daily", $"{Replace}, \"queue\": \"none\""),
            JobWorld.TaskOf("a", "@after a", Replace), JobWorld.TaskOf("b", "@daily", Replace),
            $$$"""{"type": 1, "format": "@daily", {{{Replace}}}, "callback": {"url": "http://a.test"}}""",
        ];

        var answer = await _world.DoAsync("createTasks", $"{{\"tasks\": [{string.Join(',', tasks)}]}}");

        Assert.That(
            answer.GetProperty("results").EnumerateArray().Select(static result =>
                $"{result.GetProperty("code")}{(result.TryGetProperty("replaced", out _) ? " replaced" : "")}"),
            Is.EqualTo(new[] { "0 replaced", "0 replaced", "1040", "1000", "1010", "0", "1000" }));
        Assert.That(_world.Tasks.FindByName("a")!.Definition.Spec.Format, Is.EqualTo("@daily"));
    }
}

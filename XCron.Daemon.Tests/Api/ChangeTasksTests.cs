using System.Net;
using System.Text.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;

namespace XCron.Daemon.Tests.Api;

internal sealed class ChangeTasksTests
{
    private const string ListX = """{"action": "delete", "name_prefix": "x/", "dry_run": true, "list_ids": true}""";

    [TestCase("\"state\": \"scheduled\"", 2)]
    [TestCase("\"type\": 1", 1)]
    [TestCase("\"tag\": \"team:pay\"", 1)]
    [TestCase("\"tag\": [\"team:pay\", \"tier:1\"]", 0)]
    [TestCase("\"name_prefix\": \"pay/\"", 1)]
    [TestCase("\"url_prefix\": \"http://shop.test/\"", 2)]
    [TestCase("\"q\": \"结算\"", 1)]
    [TestCase("\"last_run\": \"failed\"", 0)]
    [TestCase("\"queue\": \"default\", \"set\": \"pay\"", 1)]
    [TestCase("\"calendar\": \"cn\"", 0)]
    public async Task It_takes_the_filters_of_listTasks(string filter, int count)
    {
        using var world = new JobWorld();
        await world.CreateAsync("pay/a", "@daily", """ "title": "结算", "set": "pay", "tags": {"team": "pay"} """);
        await world.CreateAsync("b", "+1h");

        var answer = await world.DoAsync("changeTasks", $"{{\"action\": \"pause\", {filter}}}");

        Assert.That(CountsOf(answer), Is.EqualTo((count, 0, 0)));
        Assert.That(world.Tasks.Counters.Paused, Is.EqualTo(count));
    }

    [TestCase("""{"action": "delete"}""", "has no filter")]
    [TestCase("""{"action": "delete", "tag": [], "q": null}""", "tag is empty")]
    [TestCase("""{"action": "delete", "url_prefix": ""}""", "url_prefix is \"\"")]
    [TestCase("""{"action": "stop", "type": 1}""", "action is \"stop\"")]
    [TestCase("""{"type": 1}""", "\"action\" is missing")]
    [TestCase("""{"action": "delete", "task_ids": ["12:xyz"]}""", "task_ids is \"12:xyz\"")]
    [TestCase("""{"action": "delete", "task_ids": "12"}""", "task_ids is \"12\"")]
    [TestCase("""{"action": "delete", "type": 1, "list_ids": true}""", "dry_run must be true")]
    public async Task It_needs_an_action_and_a_filter(string body, string message)
    {
        var answer = await new ApiHost().PostAsync("/xcron/changeTasks", body);

        Assert.That(answer.Code, Is.EqualTo(1000));
        Assert.That(answer.Message, Does.Contain(message));
    }

    [Test]
    public async Task A_resume_follows_the_misfire_of_each_task()
    {
        using var world = new JobWorld();
        await world.CreateAsync("late", "@every 10s");
        await world.CreateAsync("skips", "@every 10s", "\"misfire\": \"skip\"");
        await world.DoAsync("changeTasks", """{"action": "pause", "type": 1}""");
        await world.PassAsync(12);
        await world.CreateAsync("other", "@daily");

        var answer = await world.DoAsync("changeTasks", """{"action": "resume", "type": 1}""");

        Assert.That(CountsOf(answer), Is.EqualTo((2, 1, 0)));
        Assert.That(world.Calls.Select(static call => call.Task), Is.EqualTo(new[] { "late" }));
    }

    [Test]
    public async Task Whole_chains_are_deleted_and_what_must_stay_is_named([Values] bool isDryRun)
    {
        using var world = new JobWorld();
        await world.CreateAsync("x0", "@daily");
        for (var n = 1; n < 30; n++)
            await world.CreateAsync($"x{n}", $"@after x{n - 1}");
        await world.CreateAsync("outside", "@after x1");
        await world.CreateAsync("xjob", "+1s", "\"async\": {\"timeout\": 60}");
        await world.PassAsync(2);

        var answer = await world.DoAsync(
            "changeTasks", $$"""{"action": "delete", "name_prefix": "x", "dry_run": "{{isDryRun}}"}""");

        Assert.That(CountsOf(answer), Is.EqualTo((28, 0, 3)));
        Assert.That(
            answer.GetProperty("errors").EnumerateArray().Select(static task => task.GetProperty("name").GetString()),
            Is.EquivalentTo(new[] { "x0", "x1", "xjob" }));
        Assert.That(StateFixture.AllOf(world.Tasks), Has.Count.EqualTo(isDryRun ? 32 : 4));
    }

    [Test]
    public async Task Many_tasks_are_small_entries_and_a_call_that_stops_says_how_far_it_got()
    {
        const string Delete = """{"action": "delete", "type": 1}""";
        var state = ApiHost.NewState();
        var task = StateFixture.NewTask(StateFixture.Definition(TaskType.Periodic));
        StateFixture.Apply(state, 1, StateFixture.CreateCommand(Enumerable.Repeat(task, 1700)));
        var host = new ApiHost(state: state);
        host.Replica.EndingAfter = (2, new ProposeOutcome.Rejected(RejectReason.NoLeader));

        var stopped = await host.PostAsync("/xcron/changeTasks", Delete);
        host.Replica.EndingAfter = null;
        var repeated = await host.PostAsync("/xcron/changeTasks", Delete);

        Assert.That((stopped.Code, CountsOf(stopped.Data)), Is.EqualTo((1050, (1000, 0, 0))));
        Assert.That(stopped.Reason, Is.EqualTo("partly_written"));
        Assert.That(stopped.Message, Does.StartWith("1000 tasks were changed"));
        Assert.That((CountsOf(repeated.Data), host.SendBarriers), Is.EqualTo(((700, 0, 0), 2)));
        Assert.That(CommandUrgency.Of(host.Replica.Proposed[0]), Is.EqualTo(ProposalUrgency.Elevated));
    }

    [TestCase("updateTask", """{"name": "x/a", "callback": {"headers": {"Key": "new"}}}""", 2, 0, 1)]
    [TestCase("updateTask", """{"name": "x/once", "format": "+1h"}""", 2, 0, 1)]
    [TestCase("pauseTask", """{"name": "x/a"}""", 2, 0, 1)]
    [TestCase("deleteTask", """{"name": "x/a"}""", 2, 1, 0)]
    [TestCase("runTask", """{"name": "x/a"}""", 3, 0, 0)]
    public async Task Listed_tasks_change_unless_they_were_edited_and_runs_are_no_edit(
        string call, string body, int changed, int unchanged, int refused)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.CreateAsync("x/a", "@every 1s");
        await world.CreateAsync("x/once", "+1h");
        await world.CreateAsync("x/soon", "+1s");
        var plan = await world.DoAsync("changeTasks", ListX);
        await world.PassAsync(2);
        await world.CreateAsync("x/new", "@daily");
        await world.DoAsync(call, body);

        var answer = await world.DoAsync("changeTasks", DeleteOf(IdsOf(plan)));

        Assert.That(CountsOf(answer), Is.EqualTo((changed, unchanged, refused)));
        Assert.That(answer.GetProperty("errors").ToString(), refused == 0 ? Is.EqualTo("[]") : Does.Contain("edited"));
        Assert.That(StateFixture.AllOf(world.Tasks), Has.Count.EqualTo(1 + refused));
        Assert.That(world.Tasks.FindByName("x/new"), Is.Not.Null);
    }

    [Test]
    public async Task An_edit_between_the_check_and_the_log_saves_its_task_and_what_that_follows()
    {
        var host = new ApiHost(state: ApiHost.NewState());
        foreach (var (name, format) in new[] { ("x/p", "@daily"), ("x/f", "@after x/p"), ("x/other", "@daily") })
            await host.PostAsync("/xcron/createTask", JobWorld.TaskOf(name, format));
        var plan = await host.PostAsync("/xcron/changeTasks", ListX);
        var gate = host.Replica.Gate = new TaskCompletionSource();
        var slow = host.PostAsync("/xcron/changeTasks", DeleteOf(IdsOf(plan.Data)));
        host.Replica.Gate = null;
        await host.PostAsync("/xcron/updateTask", """{"name": "x/f", "title": "still needed"}""");

        gate.SetResult();

        var answer = (await slow).Data;
        Assert.That(CountsOf(answer), Is.EqualTo((1, 0, 2)));
        Assert.That(answer.GetProperty("errors").ToString(), Does.Contain("edited").And.Contain("run after this one"));
    }

    [Test]
    public async Task A_long_chain_is_deleted_in_several_calls_in_the_order_of_the_list([Values] bool isListed)
    {
        const int Length = 1100;
        var host = new ApiHost(state: ApiHost.NewState());
        var chain = Enumerable.Range(0, Length)
            .Select(static n => Item($"x/{n}", n == 0 ? "@daily" : $"@after x/{n - 1}"));
        await host.PostAsync("/xcron/apply", Request("", chain));
        var ids = IdsOf((await host.PostAsync("/xcron/changeTasks", ListX)).Data);

        var deleted = 0;
        foreach (var body in isListed ? ids.Chunk(1000).Select(DeleteOf) : ["""{"action": "delete", "set": "pay"}"""])
            deleted += CountsOf((await host.PostAsync("/xcron/changeTasks", body)).Data).Changed;

        Assert.That(deleted, Is.EqualTo(Length));
        var tooMany = DeleteOf([.. Enumerable.Repeat("1", 100_001)]);
        Assert.That((await host.PostAsync("/xcron/changeTasks", tooMany)).Message, Does.Contain("too many"));
    }

    [Test]
    public async Task An_empty_list_matches_no_task()
    {
        using var world = new JobWorld();
        await world.CreateAsync("a", "@daily");

        var answer = await world.DoAsync("changeTasks", """{"action": "delete", "type": 1, "task_ids": []}""");

        Assert.That(CountsOf(answer), Is.EqualTo((0, 0, 0)));
    }

    private static string[] IdsOf(JsonElement plan) =>
        [.. plan.GetProperty("task_ids").EnumerateArray().Select(static id => id.GetRawText())];

    private static string DeleteOf(string[] ids) =>
        $$"""{"action": "delete", "task_ids": [{{string.Join(',', ids)}}]}""";

    private static (int Changed, int Unchanged, int Refused) CountsOf(JsonElement data) => (
        data.GetProperty("changed").GetInt32(), data.GetProperty("unchanged").GetInt32(),
        data.GetProperty("refused").GetInt32());
}

using System.Net;
using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Api.Operations.Teams;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A failed one-time task outlasts completed_retention, and is in nobody's way.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class KeptFailureTests : IDisposable
{
    private const string Name = "order/1001/cancel";
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const int Day = 86_400;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    private bool IsThere => _world.Tasks.FindByName(Name) is not null;

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task It_stays_for_failed_retention_and_its_removal_is_a_notice_for_a_week()
    {
        await FailAsync();

        await _world.RestartAsync(12 * Day);
        var kept = await KindsAsync();
        await _world.RestartAsync(Day);
        var dropped = await KindsAsync();
        await _world.RestartAsync(7 * Day + 1);

        Assert.That(
            (kept, dropped, await KindsAsync(), IsThere), Is.EqualTo(("tasks_failing", "failures_dropped", "", false)));
    }

    [TestCase("pay/", "shop/order/{0}/cancel", 120)]
    [TestCase("team/eu/pay/", "team/eu/shop/{0}", 1100, Category = "Slow")]
    [TestCase("team/pay/", "{0}", 1100, Category = "Slow")]
    public async Task A_team_is_told_of_its_removal_however_many_others_lose(string team, string others, int count)
    {
        await _world.CreateAsync($"{team}refund/1", "+1s", Once);
        await _world.PassAsync(2);
        await _world.RestartAsync(Day);
        await FailManyAsync(_world, others, count);
        await _world.RestartAsync(13 * Day);
        await _world.PassAsync(30);
        await _world.RestartAsync(Day);
        await _world.PassAsync(30);

        var context = ApiHost.Request("GET", "/xcron/status");
        context.Request.Headers[ApiKeys.KeyHeader] = "read";
        await new ApiEndpoints(_world.Parts with { Keys = new([TeamHost.Hash("read", team)]) }).HandleAsync(context);

        var notice = (await ApiHost.ReadAsync(context)).Data.GetProperty("notices").EnumerateArray().Single();
        var dropped = _world.Tasks.Dropped.Read()!;
        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            notice.GetProperty("tasks").EnumerateArray().Select(static task => $"{task.GetProperty("name")}"),
            Is.EqualTo([$"{team}refund/1"]));
        Assert.That(dropped.Count, Is.EqualTo(count + 1));
        Assert.That(dropped.Latest, Has.Count.AtMost(DroppedFailures.MaxNamed));
    }

    [Test]
    public async Task In_a_log_from_before_0_11_only_the_latest_hundred_are_named()
    {
        using var old = new JobWorld(ClusterVersion.V09) { Respond = _world.Respond };
        await FailManyAsync(old, "order/{0}", 120);

        await old.RestartAsync(14 * Day);
        await old.PassAsync(5);

        var dropped = old.Tasks.Dropped.Read()!;
        Assert.That((dropped.Count, dropped.Latest.Count), Is.EqualTo((120, 100)));
    }

    [Test]
    public async Task A_repair_ends_it_without_a_notice([Values("retryRun", "dismissRun")] string call)
    {
        await FailAsync();
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await _world.DoAsync(call, $$"""{"name": "{{Name}}", "scheduled_time": "{{_world.Calls[0].Time}}"}""");
        var staysForNow = IsThere;
        await _world.RestartAsync(Day + 1);

        Assert.That((staysForNow, IsThere, await KindsAsync()), Is.EqualTo((true, false, "")));
    }

    [Test]
    public async Task Whatever_needs_its_name_gets_it(
        [Values("create", "same create", "replace", "rename", "apply", "import")] string how)
    {
        using var other = new JobWorld();
        other.Clock.Advance(1);
        await other.CreateAsync(Name, "+30d");
        var id = (await _world.CreateAsync("other", "+30d")).GetProperty("task_id");
        await FailAsync();
        var former = _world.Tasks.FindByName(Name)!.Id;

        await (how switch
        {
            "create" => _world.CreateAsync(Name, "+1h"),
            "same create" => _world.CreateAsync(Name, "+1s", Once),
            "replace" => _world.CreateAsync(Name, "+1h", "\"if_exists\": \"replace\""),
            "rename" => _world.DoAsync("updateTask", $$"""{"task_id": "{{id}}", "name": "{{Name}}"}"""),
            "apply" => _world.DoAsync("apply", $$"""{"set": "a", "tasks": [{{JobWorld.TaskOf(Name, "@every 1h")}}]}"""),
            _ => _world.DoAsync("import?paused=false", await other.BackupAsync()),
        });

        Assert.That((IsThere, _world.Tasks.Find(former) is null), Is.EqualTo((true, true)));
        Assert.That(await KindsAsync(), Is.EqualTo("failures_dropped"));
    }

    [Test]
    public async Task A_create_that_is_refused_does_not_remove_it()
    {
        await FailAsync();

        var answer = await _world.PostAsync("createTask", JobWorld.TaskOf(Name, "+1h", "\"queue\": \"none\""));

        Assert.That((answer.Code == 0, await KindsAsync()), Is.EqualTo((false, "tasks_failing")));
    }

    [Test]
    public async Task Its_queue_can_be_deleted_unless_another_task_uses_it([Values] bool isUsed)
    {
        await _world.DoAsync("setQueue", """{"name": "q"}""");
        await _world.CreateAsync("other", "+30d", isUsed ? "\"queue\": \"q\"" : "");
        await FailAsync(""", "queue": "q" """);

        var answer = await _world.PostAsync("deleteQueue", """{"name": "q"}""");

        Assert.That((answer.Code == 0, IsThere), Is.EqualTo((!isUsed, isUsed)));
    }

    [Test]
    public async Task Short_memory_removes_it_after_nameless_successes_and_before_those_that_guard_a_name()
    {
        await FailAsync();
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("done", "+1s");
        await _world.DoAsync("createTask", """{"type":2,"format":"+1s","callback":{"url":"http://shop.test/"}}""");
        await _world.PassAsync(1);
        await _world.RestartAsync(100);
        var sweep = new EarlySweep(_world.Tasks, _world.Proposer, _world.Self, new FiringOptions(), _world.Clock);

        List<(bool, bool)> left = [];
        for (var turn = 0; turn < 3; turn++)
        {
            await sweep.RunAsync(bytes: 1, CancellationToken.None);
            left.Add((IsThere, _world.Tasks.FindByName("done") is not null));
        }

        Assert.That(left, Is.EqualTo([(true, true), (false, true), (false, false)]));
        Assert.That(await KindsAsync(), Is.EqualTo("failures_dropped"));
    }

    [Test]
    public async Task Bulk_retries_leave_it_out_after_its_deadline([Values] bool hasDeadline)
    {
        await FailAsync(hasDeadline ? """, "deadline": 60""" : "");

        var bulk = await _world.DoAsync("runFailed", """{"since": 1, "same_id": true}""");
        var named = await _world.DoAsync(
            "runFailed", $$"""{"run_ids": ["{{_world.Calls[0].RunId}}"], "same_id": true}""");

        Assert.That((Started(bulk), Started(named)), Is.EqualTo((hasDeadline ? 0 : 1, 1)));

        static int Started(JsonElement answer) => answer.GetProperty("started").GetInt32();
    }

    [Test]
    public async Task It_is_in_a_backup_and_does_not_fail_the_restore([Values] bool isNameTaken)
    {
        await FailAsync();
        using var other = new JobWorld();
        other.Clock.Advance(2000L * Day);
        if (isNameTaken)
            await other.CreateAsync(Name, "+1h");

        await other.DoAsync("import?paused=false", await _world.BackupAsync());

        Assert.That(await other.StateAsync(Name), Is.EqualTo(isNameTaken ? "scheduled" : "failed"));
    }

    private static async Task FailManyAsync(JobWorld world, string names, int count)
    {
        foreach (var numbers in Enumerable.Range(1, count).Chunk(500))
        {
            var tasks = numbers.Select(number => JobWorld.TaskOf(names.Replace("{0}", $"{number}"), "+1s", Once));
            await world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', tasks)}}]}""");
            await world.PassAsync(5);
        }
    }

    private async Task FailAsync(string options = "")
    {
        await _world.CreateAsync(Name, "+1s", Once + options);
        await _world.PassAsync(1);
        await _world.RestartAsync(Day + 1);
    }

    private async Task<string> KindsAsync() =>
        string.Join(' ', (await _world.FindingsAsync()).Select(static one => one.GetProperty("kind")));
}

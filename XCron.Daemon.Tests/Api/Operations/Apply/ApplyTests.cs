using System.Net;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.State;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;

namespace XCron.Daemon.Tests.Api.Operations.Apply;

[WithAndWithoutType]
internal sealed class ApplyTests
{
    private const string Prune = "\"prune\": true";
    private const string Daily = "0 1 * * *";

    private JobWorld _world = null!;

    [SetUp]
    public void SetUp() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TearDown]
    public void TearDown() => _world.Dispose();

    [Test]
    public async Task Items_come_in_any_order_and_are_one_log_entry()
    {
        var request = Request(
            """ "queues": [{"name": "bank", "max_concurrent": 2}], "calendars": [{"name": "cn"}] """,
            Item("c", "@after b"),
            Item("b", "@after a", "\"queue\": \"bank\""),
            Item("a", Daily, "\"calendar\": \"cn\""));
        var entries = _world.LogLength;

        var first = await _world.PostAsync("apply", request);
        var second = await _world.PostAsync("apply", request);

        Assert.That(ChangesOf(first.Data), Is.EqualTo("create cn; create bank; create a; create b; create c"));
        Assert.That(second.Data.GetRawText(), Is.EqualTo("""{"dry_run":false,"changes":[],"unchanged":5}"""));
        Assert.That(_world.LogLength, Is.EqualTo(entries + 1));
    }

    [TestCase("@every 7s", "\"jitter\": 2")]
    [TestCase("@delay 3s", "")]
    [TestCase("quartz(0 0 9 ? * 2-6)", "")]
    [TestCase("CRON_TZ=Europe/Berlin 0 1 * * *", "")]
    [TestCase("@every 7s", "\"start_at\": \"2020-01-01T00:00Z\", \"keep_runs\": 20, \"queue\": \"default\"")]
    [TestCase("@every 7s", "\"start_at\": \"+1s\", \"end_at\": \"+1h\"")]
    [TestCase("@every 2s", "\"end_at\": 1800000005")]
    [TestCase("@every 2s", "\"max_runs\": 2")]
    [TestCase("@every 2s", "\"paused\": true")]
    [TestCase("@every 2s", "\"retry\": {\"min_backoff\": 600}")]
    public async Task A_later_apply_of_the_same_request_changes_nothing(string format, string options)
    {
        await _world.ApplyAsync("", Item("a", format, options));
        await _world.PassAsync(10);

        Assert.That(await _world.ApplyAsync(Prune, Item("a", format, options)), Is.Empty);
    }

    [Test]
    public async Task A_finished_task_stays_in_its_set_so_that_it_never_starts_again()
    {
        var task = Item("a", "@every 1s", "\"max_runs\": 1");
        await _world.ApplyAsync("", task);
        await _world.PassAsync(2);
        await _world.RestartAsync(downSeconds: 7 * 86_400);
        using var imported = new JobWorld();
        await imported.DoAsync("import?paused=false", await _world.BackupAsync("export"));

        var answer = await _world.DoAsync("apply", Request("", task));

        Assert.That(ChangesOf(answer), Is.Empty);
        Assert.That(answer.GetProperty("warnings")[0].GetString(), Does.StartWith("task a: The task has finished"));
        Assert.That(await imported.ApplyAsync("", task), Is.Empty);
        await _world.ApplyAsync("", Item("a", "@every 1s", "\"max_runs\": 2"));
        await _world.PassAsync(5);
        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [Test]
    public async Task A_removed_option_gets_its_default_and_the_task_keeps_its_id_history_and_phase()
    {
        await _world.ApplyAsync("", Item(
            "a", "@every 10s", "\"title\": \"结算\", \"max_runs\": 9, \"tags\": {\"x\": \"1\"}", "\"timeout\": 5"));
        var id = _world.Tasks.FindByName("a")!.Id;
        await _world.PassAsync(13);

        var changes = await _world.ApplyAsync("", Item("a", "@every 10s"));
        await _world.PassAsync(10);

        Assert.That(changes, Is.EqualTo("update a callback.timeout title max_runs tags.x"));
        Assert.That(_world.Tasks.FindByName("a")!.Id, Is.EqualTo(id));
        Assert.That(_world.Calls.Select(static call => call.AtMs), Is.EqualTo(new[] { 10_000, 20_000 }));
        Assert.That(await _world.StatusesAsync("a"), Is.EqualTo("ok ok"));
    }

    [Test]
    public async Task A_dry_run_shows_the_values_and_the_next_run_but_no_header_and_writes_nothing()
    {
        var created = await _world.PostAsync(
            "apply", Request("", Item("a", "@every 1m", "", """ "headers": {"Authorization": "secret 1"} """)));
        var entries = _world.LogLength;

        var answer = await _world.PostAsync("apply", Request(
            "\"dry_run\": true", Item("a", "@every 5m", "", """ "headers": {"Authorization": "secret 2"} """)));

        Assert.That(created.Text, Does.Not.Contain("secret"));
        Assert.That(answer.Data.GetProperty("changes")[0].GetRawText(), Is.EqualTo("""
            {"kind":"task","name":"a","action":"update",
            "fields":["format","callback.headers.Authorization"],
            "before":{"format":"@every 1m","callback.headers.Authorization":"***"},
            "after":{"format":"@every 5m","callback.headers.Authorization":"***"},
            "next_run_before":"1800000060","next_run_after":"1800000300"}
            """.ReplaceLineEndings("")));
        Assert.That(_world.LogLength, Is.EqualTo(entries));
    }

    [TestCase("", "\"body\": {}", "")]
    [TestCase("\"body\": {\"a\": \"é\"}", "\"body\": {\n\"a\":\"\\u00e9\" }", "")]
    [TestCase("\"body\": {\"a\": 1.5}", "\"body\": {\"a\": 1.50}", "update a callback.body")]
    [TestCase("\"body\": [1]", "\"text\": \"1\"", "update a callback.text callback.body")]
    [TestCase("\"body\": {}", "\"method\": \"GET\"", "update a callback.method callback.body")]
    [TestCase("\"expect\": {}", "", "update a callback.expect")]
    public async Task Only_the_spacing_and_escapes_of_JSON_are_no_change(string before, string after, string changes)
    {
        await _world.ApplyAsync("", Item("a", Daily, "", before));

        Assert.That(await _world.ApplyAsync("", Item("a", Daily, "", after)), Is.EqualTo(changes));
    }

    [Test]
    public async Task The_pause_of_an_operator_stays_and_that_of_the_request_follows_the_request()
    {
        await _world.ApplyAsync("", Item("a", Daily), Item("b", Daily));
        await _world.DoAsync("pauseTask", """{"name": "a"}""");

        var paused = await _world.ApplyAsync("", Item("a", "@hourly"), Item("b", Daily, "\"paused\": true"));
        var whilePaused = await _world.StateAsync("b");
        var resumed = await _world.ApplyAsync("", Item("a", "@hourly"), Item("b", "@hourly"));

        Assert.That((paused, whilePaused), Is.EqualTo(("update a format; update b paused", "paused")));
        Assert.That(resumed, Is.EqualTo("update b format paused"));
        Assert.That((await _world.StateAsync("a"), await _world.StateAsync("b")), Is.EqualTo(("paused", "scheduled")));
    }

    [Test]
    public async Task A_queue_loses_a_limit_that_is_left_out_but_not_its_pause_and_is_never_pruned()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "max_per_second": 5, "paused": true}""");

        var changes = await _world.ApplyAsync(""" "queues": [{"name": "bank", "max_concurrent": 2}] """);

        Assert.That(changes, Is.EqualTo("update bank max_concurrent max_per_second"));
        Assert.That(await _world.ApplyAsync(Prune), Is.Empty);
        Assert.That(
            _world.Tasks.Queues.Find("bank")!.Limits,
            Is.EqualTo(new QueueLimits { MaxConcurrent = 2, IsPaused = true }));
    }

    [Test]
    public async Task A_chain_can_be_turned_around_renamed_and_pruned()
    {
        await _world.CreateAsync("other", Daily);
        await _world.ApplyAsync("", Item("a", Daily), Item("b", "@after a"), Item("c", "@after b"));

        var turned = await _world.ApplyAsync(Prune, Item("a", "@after b"), Item("b", "@after c"), Item("c", Daily));
        var renamed = await _world.ApplyAsync(
            Prune, Item("a", "@after y"), Item("y", "@after z"), Item("z", "@every 1s"));
        await _world.PassAsync(1.5);
        var pruned = await _world.ApplyAsync(Prune, Item("rest", Daily));

        Assert.That(turned, Is.EqualTo("update a format; update b format; update c format"));
        Assert.That(
            renamed, Is.EqualTo("update a format; delete b; delete c; create y; create z"));
        Assert.That(_world.Calls.Select(static call => call.Task), Is.EqualTo(new[] { "z", "y", "a" }));
        Assert.That(pruned, Is.EqualTo("delete a; create rest; delete y; delete z"));
        Assert.That(StateFixture.AllOf(_world.Tasks), Has.Count.EqualTo(2));
    }

    [TestCase("")]
    [TestCase(""", "tasks": [], "queues": [{"name": "bank"}] """)]
    [TestCase(""", "dry_run": true """)]
    public async Task Prune_without_tasks_is_refused_until_the_set_is_deleted_on_purpose(string more)
    {
        var empty = $$"""{"set": "gone", "prune": true {{more}} }""";
        await _world.CreateAsync("other", Daily);
        await _world.CreateAsync("a", Daily, "\"set\": \"gone\"");
        await _world.CreateAsync("b", "@after a", "\"set\": \"gone\"");
        var entries = _world.LogLength;

        var refused = await _world.PostAsync("apply", empty);
        Assert.That((refused.Code, _world.LogLength), Is.EqualTo((1040, entries)));
        Assert.That(refused.Message, Does.Contain("changeTasks"));
        await _world.DoAsync("changeTasks", """{"action": "delete", "set": "gone"}""");

        await _world.DoAsync("apply", empty);
        Assert.That(StateFixture.AllOf(_world.Tasks), Has.Count.EqualTo(1));
    }

    [Test]
    public async Task Only_a_task_of_no_set_can_be_adopted()
    {
        await _world.CreateAsync("free", Daily);
        await _world.CreateAsync("foreign", Daily, "\"set\": \"shop\"");
        await _world.CreateAsync("once", "+1h");
        string[] tasks = [Item("free", Daily), Item("foreign", Daily), Item("once", Daily)];

        var without = await _world.PostAsync("apply", Request("", tasks));
        var with = await _world.PostAsync("apply", Request("\"adopt\": true", tasks));
        var adopted = await _world.ApplyAsync("\"adopt\": true", tasks[0]);

        Assert.That((without.Code, ErrorsOf(without).Count()), Is.EqualTo((1040, 3)));
        Assert.That(ErrorsOf(with), Is.EqualTo(new[] { "task 1 foreign name", "task 2 once name" }));
        Assert.That(adopted, Is.EqualTo("update free set"));
        Assert.That((await _world.GetAsync("listTasks?set=pay")).GetProperty("tasks").GetArrayLength(), Is.EqualTo(1));
        Assert.That((await _world.CreateAsync("free", Daily)).GetProperty("existing").GetBoolean());
    }

    [Test]
    public async Task A_refusal_has_every_error_and_changes_nothing()
    {
        var entries = _world.LogLength;

        var answer = await _world.PostAsync("apply", Request(
            """ "queues": [{"name": "bad", "max_concurrent": 0}], "calendars": [{"name": "cn", "off": ["x"]}] """,
            Item("good", Daily, "\"queue\": \"bad\", \"calendar\": \"cn\""),
            Item("typos", Daily, "\"jiter\": 1, \"keep_runs\": 0", "\"timeout\": \"x\""),
            """{"name": "both", "format": "61 * * * *", "callback": {"url": "ftp://a"}}""",
            Item("good", Daily),
            Item("follows", "@after typos"),
            Item("lost", "@after nobody"),
            Item("x", "@after y"),
            Item("y", "@after x"),
            Item("queued", Daily, "\"queue\": \"none\""),
            Item("once", "1900000000"),
            Item("zone", Daily, "\"timezone\": \"Mars\""),
            """{"format": "@daily", "callback": {"url": "http://a.test"}}""",
            "7"));

        Assert.That(ErrorsOf(answer), Is.EqualTo(new[]
        {
            "calendar 0 cn off", "queue 0 bad max_concurrent", "task 1 typos jiter", "task 1 typos keep_runs",
            "task 1 typos callback.timeout", "task 2 both format", "task 2 both callback.url", "task 3 good name",
            "task 5 lost format", "task 6 x format", "task 8 queued queue", "task 9 once type", "task 10 zone timezone",
            "task 11  name", "task 12",
        }));
        Assert.That(answer.Field, Is.EqualTo("calendars[0].off"));
        Assert.That(answer.Message, Does.EndWith("14 more"));
        Assert.That(_world.LogLength, Is.EqualTo(entries));
    }

    [Test]
    public async Task Prune_is_refused_for_a_task_with_a_follower_or_a_worker()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.ApplyAsync(
            "", Item("a", Daily), Item("b", "@after a"), Item("job", "@every 1s", "\"async\": {\"timeout\": 60}"));
        await _world.CreateAsync("outside", "@after a");
        await _world.PassAsync(2);

        var answer = await _world.PostAsync("apply", Request(Prune, Item("rest", Daily)));

        Assert.That(ErrorsOf(answer), Is.EquivalentTo(new[] { "task  a", "task  job" }));
        Assert.That(answer.Text, Does.Contain("run after it: outside;").And.Contain("a worker has run"));
        Assert.That(_world.Tasks.FindByName("b"), Is.Not.Null);
    }

    [TestCase(2000, 0)]
    [TestCase(2001, 1000)]
    public async Task A_request_has_up_to_2000_tasks_whatever_max_request_bytes_says(int count, int code)
    {
        var host = new ApiHost(state: ApiHost.NewState());
        var body = $"\"body\": {{\"note\": \"{new string('x', 1000)}\"}}";
        var chain = Enumerable.Range(0, count)
            .Select(n => Item($"t{n}", n == 1999 ? Daily : $"@after t{n + 1}", "", body));

        var answer = await host.PostAsync("/xcron/apply", Request("", chain));

        Assert.That(answer.Code, Is.EqualTo(code));
        Assert.That(StateFixture.AllOf(host.Parts.State.Tasks), Has.Count.EqualTo(code == 0 ? count : 0));
    }

    [Test]
    public async Task Without_memory_an_apply_can_only_keep_or_shrink_the_set()
    {
        var host = new ApiHost(state: ApiHost.NewState());
        await host.PostAsync("/xcron/apply", Request("", Item("a", Daily), Item("b", Daily)));
        host.MaxTaskBytes = host.Parts.State.Tasks.TaskBytes + 10_000;

        var grown = await host.PostAsync("/xcron/apply", Request("", Item("a", Daily, "\"keep_runs\": 2000")));
        host.MaxTaskBytes = 1;
        var shrunk = await host.PostAsync("/xcron/apply", Request(Prune, Item("a", "0 2 * * *")));

        Assert.That((grown.Code, ChangesOf(shrunk.Data)), Is.EqualTo((1051, "update a format; delete b")));
    }

    [Test]
    public async Task A_prune_is_answered_only_when_no_callback_of_its_tasks_can_start()
    {
        var host = new ApiHost(state: ApiHost.NewState());
        await host.PostAsync("/xcron/apply", Request("", Item("a", Daily), Item("b", Daily)));

        var pruned = await host.PostAsync("/xcron/apply", Request(Prune, Item("a", Daily)));

        Assert.That((ChangesOf(pruned.Data), host.SendBarriers), Is.EqualTo(("delete b", 1)));
    }
}

using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>"Redo merchant 7". The task has no body, so its own runs send {}.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OwnBodyTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Seven = """{"merchant": 7}""";
    private const string Whole = "{}";

    private readonly JobWorld _world = new();
    private readonly HashSet<string> _failing = [];

    public OwnBodyTests() => _world.Respond = call =>
        Task.FromResult<HttpStatusCode?>(_failing.Contains(call.Body) ? HttpStatusCode.Conflict : HttpStatusCode.OK);

    private IEnumerable<string> Bodies => _world.CallsOf("job").Select(static call => call.Body);

    [Test]
    public async Task Every_attempt_sends_the_body_after_an_update_a_failover_and_a_restore([Values] bool isExport)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.ServiceUnavailable);
        await _world.DoAsync("setQueue", """{"name": "pay", "max_concurrent": 1}""");
        await _world.CreateAsync("job", "@daily", """ "queue": "pay", "retry": {"max_attempts": 9} """);
        await _world.PostAsync("runTask", $$"""{"name": "job", "body": {{Seven}} }""");

        await _world.PostAsync("updateTask", """{"name": "job", "callback": {"body": {"all": 1}}}""");
        await _world.SendAndDieAsync();
        await _world.OnJobAsync("updateTask", """ "callback": {"body": {"all": 2}} """);
        await _world.PassAsync(5);
        using var restored = new JobWorld();
        await restored.DoAsync("setQueue", """{"name": "pay", "max_concurrent": 1}""");
        await restored.DoAsync("import?paused=false", await _world.BackupAsync(isExport ? "export" : "backup"));
        await restored.PassAsync(40);

        Assert.That(_world.Calls, Has.Count.AtLeast(3));
        Assert.That(
            _world.Calls.Append(restored.Calls.Single()).Select(static call => (call.RunId, call.Body)).Distinct(),
            Is.EqualTo([(_world.Calls[0].RunId, Seven)]));
        Assert.That((await restored.RunsAsync("job")).Single().GetProperty("own_body").GetBoolean());
    }

    [TestCase("retryRun", """{"run_id": "ID"}""", true)]
    [TestCase("retryRun", """{"name": "job", "scheduled_time": "TIME"}""", true)]
    [TestCase("runFailed", """{"since": "1", "same_id": true}""", true)]
    [TestCase("runFailed", """{"since": "1"}""", false)]
    [TestCase("runTask", """{"name": "job", "again": "ID"}""", false)]
    public async Task A_failure_outlasts_later_successes_and_is_repaired_with_its_body(
        string call, string request, bool keepsId)
    {
        await _world.CreateAsync("job", Every10, $"{Once}, \"keep_runs\": 1");
        var failed = await FailAsync(Seven);
        await _world.PassAsync(22);
        Assert.That(await OpenFailureAsync(), Is.EqualTo(failed.RunId));
        Assert.That(_world.Tasks.Alerts.Incidents.Single().Closed, Is.Zero);

        _failing.Clear();
        await _world.DoAsync(call, About(failed, request));

        Assert.That(Bodies, Is.EqualTo([Seven, Whole, Whole, Seven]));
        Assert.That(_world.Calls[^1].RunId == failed.RunId, Is.EqualTo(keepsId));
        Assert.That(await OpenFailureAsync(), Is.Null);
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task Without_its_body_nothing_repeats_the_run([Values(1, 100)] int keptRuns, [Values] bool becomesGet)
    {
        await _world.CreateAsync("job", "@daily", $"{Once}, \"keep_runs\": {keptRuns}");
        var failed = await FailAsync(Seven);
        if (becomesGet)
            await _world.OnJobAsync("updateTask", """ "callback": {"method": "GET"} """);
        for (var merchant = 0; !becomesGet && merchant < OwnBodies.MaxKept; merchant++)
            await FailAsync($"[{merchant}]");
        var calls = _world.Calls.Count;

        foreach (var (call, request) in ((string, string)[])
        [
            ("retryRun", """{"run_id": "ID"}"""), ("retryRun", """{"name": "job", "scheduled_time": "TIME"}"""),
            ("runTask", """{"name": "job", "again": "ID"}"""),
            ("runTask", """{"name": "job", "scheduled_time": "TIME"}"""),
        ])
        {
            var answer = await _world.PostAsync(call, About(failed, request));
            Assert.That((answer.Code, answer.Text.Contains("body_forgotten")), Is.EqualTo((1040, true)), answer.Text);
        }

        foreach (var keepsId in (string[])["true", "false"])
        {
            var result = await _world.DoAsync(
                "runFailed", $$"""{"run_ids": ["{{failed.RunId}}"], "same_id": {{keepsId}} }""");
            Assert.That($"{result.GetProperty("errors")[0].GetProperty("reason")}", Is.EqualTo("body_forgotten"));
        }

        var rows = (await _world.GetAsync("listRuns?name=job&status=failed")).GetProperty("runs").EnumerateArray();
        Assert.That($"{rows.Last().GetProperty("repair")}", Is.EqualTo("none"));
        Assert.That((await QueryAsync()).TryGetProperty("next_repair", out _), Is.EqualTo(!becomesGet));
        Assert.That(_world.Calls, Has.Count.EqualTo(calls));
    }

    [Test]
    public async Task Successes_are_forgotten_before_a_failure_and_their_ids_never_come_back()
    {
        await _world.CreateAsync("job", "@daily", $"{Once}, \"keep_runs\": 1");
        var failed = await FailAsync(Seven);
        for (var merchant = 0; merchant < OwnBodies.MaxKept + 1; merchant++)
            await RunAsync($"[{merchant}]");

        await _world.DoAsync("retryRun", About(failed, """{"run_id": "ID"}"""));
        await _world.OnJobAsync("runTask", $"\"scheduled_time\": \"{_world.Calls[1].Time}\"");

        Assert.That(Bodies.TakeLast(2), Is.EqualTo([Seven, Whole]));
        Assert.That(_world.Calls[^1].RunId, Is.Not.EqualTo(_world.Calls[1].RunId));
        Assert.That(_world.Tasks.FindByName("job")!.OwnBodies!.All, Has.Length.EqualTo(OwnBodies.MaxKept));
    }

    [Test]
    public async Task It_pays_no_debt_ends_no_failure_and_starts_no_follower([Values("true", "false")] string isLatest)
    {
        _failing.Add(Whole);
        await _world.CreateAsync("job", Every10, $"{Once}, \"done_within\": 2, \"only_latest\": {isLatest}");
        await _world.CreateAsync("check", "@after job");
        await _world.CreateAsync("always", "@after job ends");
        await _world.PassAsync(13);

        await RunAsync(Seven);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed"));
        Assert.That(await OpenFailureAsync(), Is.EqualTo(_world.Calls[0].RunId));
        Assert.That(_world.CallsOf("check"), Is.Empty);
        Assert.That(_world.CallsOf("always").Select(static call => call.Time).Distinct(), Is.EqualTo([At(10)]));
    }

    [Test]
    public async Task For_a_manual_task_it_starts_the_followers()
    {
        await _world.CreateAsync("job", "@daily");
        await _world.CreateAsync("check", "@after job");
        var task = _world.Tasks.FindByName("job")!;
        var manual = new TaskDefinition(TaskDefinition.Parser.ParseFrom(task.DefinitionBytes)) { Format = "@manual" };
        await _world.Proposer.ProposeAsync(TaskCommands.EncodeUpdate(
            new() { TaskId = task.Id.Value, Revision = task.Revision, Definition = manual.ToByteString() }));

        var own = await RunAsync(Seven);
        await _world.PassAsync(1);

        Assert.That(
            _world.CallsOf("check").Select(static call => (call.AfterRunId, call.Body)),
            Is.EqualTo([(own.RunId, Whole)]));
    }

    [Test]
    public async Task One_that_has_missed_its_deadline_is_made_up_for_with_its_body()
    {
        await _world.DoAsync("setQueue", """{"name": "pay", "paused": true}""");
        await _world.CreateAsync("job", "@daily", """ "queue": "pay", "deadline": 1 """);
        await _world.OnJobAsync("runTask", $"\"body\": {Seven}");
        await _world.PassAsync(3);
        await _world.DoAsync("setQueue", """{"name": "pay", "paused": false}""");
        await _world.PassAsync(1);
        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("skipped"));

        var time = (await _world.RunsAsync("job"))[0].GetProperty("scheduled_time");
        await _world.OnJobAsync("retryRun", $"\"scheduled_time\": \"{time}\"");

        Assert.That(Bodies, Is.EqualTo([Seven]));
    }

    [Test]
    public async Task Each_alert_advises_the_repair_of_its_own_work()
    {
        _failing.Add(Whole);
        await _world.CreateAsync("job", Every10, $"{Once}, \"done_within\": 2");
        await _world.PassAsync(13);
        var own = await FailAsync(Seven);

        var alerts = AlertsNow();
        Assert.That(alerts[0].ToMessage(isNew: true, []).Body.English, Does.Contain("its own body"));
        Assert.That(alerts[0].Run?.Next?.Command, Is.EqualTo($"xcron retry {own.RunId}"));
        Assert.That(alerts[1].Run?.Next?.Command, Is.EqualTo($"xcron retry {_world.Calls[0].RunId}"));
        Assert.That(SecondsOf((await QueryAsync()).GetProperty("next_repair")), Is.EqualTo(10));

        await _world.OnJobAsync("updateTask", """ "callback": {"method": "GET"} """);
        Assert.That(AlertsNow()[0].Run?.Next?.Command, Is.EqualTo("xcron get job"));

        TaskAlert[] AlertsNow() =>
        [
            .. _world.Tasks.Alerts.Incidents.Select(incident =>
                new TaskAlert(incident, _world.Tasks, new AlertOptions(), _world.Clock.NowMs, team: null)),
        ];
    }

    [Test]
    public async Task It_leaves_a_due_time_that_a_pause_holds_back_to_the_schedule()
    {
        await _world.CreateAsync("job", Every10, """ "done_within": 100, "misfire": "fire_all" """);
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(20);

        await _world.OnJobAsync("runTask", $"\"body\": {Seven}");
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(1);

        Assert.That(Bodies, Is.EqualTo([Seven, Whole, Whole]));
        Assert.That(_world.Calls.Select(static call => call.Time), Is.Unique);
    }

    [Test]
    public async Task Each_failure_is_news_and_none_hides_another()
    {
        await _world.CreateAsync("job", Every10, Once);
        var seven = await FailAsync(Seven);
        var notifications = _world.Tasks.Alerts.News;
        var eight = await FailAsync("[8]");
        _failing.Add(Whole);
        await _world.PassAsync(19);
        Assert.That(
            _world.Tasks.Alerts.News, Is.EqualTo(notifications + 2), "merchant 8, and the first of two scheduled runs");

        _failing.Clear();
        await _world.PassAsync(10);
        Assert.That(await OpenFailureAsync(), Is.EqualTo(eight.RunId));
        await _world.DoAsync("retryRun", About(eight, """{"run_id": "ID"}"""));
        Assert.That(await OpenFailureAsync(), Is.EqualTo(seven.RunId));
        Assert.That(seven.RunId, Does.EndWith($"-{_world.Tasks.Alerts.Incidents.Single().RunSequence}"));

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{seven.Time}\"");
        Assert.That(await OpenFailureAsync(), Is.Null);
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task With_only_latest_its_failure_is_told_and_no_other_time_settles_it()
    {
        await _world.CreateAsync("job", Every10, $"{Once}, \"done_within\": 100, \"only_latest\": true");
        var failed = await FailAsync(Seven);
        _failing.Add(Whole);
        await _world.PassAsync(10);

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{At(10)}\"");
        _failing.Clear();
        await _world.PassAsync(10);

        Assert.That(await OpenFailureAsync(), Is.EqualTo(failed.RunId));
        Assert.That($"{(await QueryAsync()).GetProperty("next_repair").GetProperty("repair")}", Is.EqualTo("retry"));
        Assert.That(failed.RunId, Does.EndWith($"-{_world.Tasks.Alerts.Incidents.Single().RunSequence}"));
        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{failed.Time}\"");
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task In_order_it_ends_at_max_attempts_and_holds_nothing_back()
    {
        await _world.CreateAsync(
            "job", Every10, """ "done_within": 5, "in_order": true, "retry": {"max_attempts": 2} """);
        await FailAsync(Seven);
        await _world.PassAsync(20);

        Assert.That(Bodies.Count(static body => body == Seven), Is.InRange(1, 2));
        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok ok failed"));
    }

    [Test]
    public async Task It_does_not_move_a_delay_even_if_it_ends_after_the_scheduled_run()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", "@delay 10s", """ "async": {"timeout": 100}, "overlap": "allow" """);
        await _world.PassAsync(10);
        var scheduled = _world.Calls.Single();
        var own = await RunAsync(Seven);
        await _world.StopsAsync(scheduled, "ok");
        var dueMs = _world.Clock.NowMs + 10_000;

        await _world.PassAsync(3);
        await _world.OnJobAsync("updateTask", """ "title": "Settle" """);
        await _world.StopsAsync(own, "ok");

        Assert.That(_world.Tasks.FindByName("job")!.NextDueMs, Is.EqualTo(dueMs));
    }

    [Test]
    public async Task Gone_does_not_pause_the_task()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Gone);
        await _world.CreateAsync("job", "@daily");

        await RunAsync(Seven);

        Assert.That((await _world.StatusesAsync("job"), await _world.StateAsync("job")),
            Is.EqualTo(("failed", "scheduled")));
    }

    [Test]
    public async Task A_late_success_ends_its_failure_and_no_other()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $$"""{{Once}}, "async": {"timeout": 1}, "keep_runs": 1""");
        var own = await RunAsync(Seven);
        await _world.PassAsync(12);

        await _world.StopsAsync(own, "ok");

        Assert.That(await OpenFailureAsync(), Is.EqualTo(_world.Calls[1].RunId));
        Assert.That(_world.Tasks.FindByName("job")!.OwnBodies!.Failures, Is.Empty);
    }

    [Test]
    public async Task A_restore_that_replaces_the_task_takes_over_the_body_and_its_failure()
    {
        using var old = new JobWorld();
        await old.CreateAsync("job", "@daily", Once);
        await _world.PassAsync(1);
        await _world.CreateAsync("job", "@daily", Once);
        var failed = await FailAsync(Seven);

        await _world.DoAsync("import?paused=false&replace=true", await old.BackupAsync());
        Assert.That(await OpenFailureAsync(), Is.Not.Null.And.Not.EqualTo(failed.RunId));
        await _world.OnJobAsync("retryRun", $"\"scheduled_time\": \"{failed.Time}\"");

        Assert.That(Bodies, Is.EqualTo([Seven, Seven]));
    }

    [Test]
    public async Task While_it_is_open_it_cannot_lose_its_body_by_an_update_or_an_edited_export()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.ServiceUnavailable);
        await _world.CreateAsync("job", "@daily");
        await RunAsync(Seven);
        var line = JsonNode.Parse((await _world.BackupAsync("export")).Split('\n')
            .Single(static line => line.Contains("own_bodies")))!.AsObject();
        line.Remove("own_bodies");
        using var other = new JobWorld();

        var update = await _world.PostAsync("updateTask", """{"name": "job", "callback": {"method": "GET"}}""");
        var import = await other.PostAsync("import?paused=false", line.ToJsonString());

        Assert.That(update.Text, Does.Contain("cannot become GET"));
        Assert.That(import.Text, Does.Contain("own_bodies must have its scheduled_time"));
    }

    [TestCase("job", """ "body": {}, "text": "" """, "both given")]
    [TestCase("job", """ "body": {}, "scheduled_time": "1" """, "must be left out")]
    [TestCase("job", """ "text": "", "again": "1-1" """, "must be left out")]
    [TestCase("job", """ "body": 7 """, "must be a JSON object or array")]
    [TestCase("job", """ "text": "LONG" """, "must have at most 65536")]
    [TestCase("once", """ "body": {} """, "one-time task")]
    [TestCase("get", """ "body": {} """, "method GET")]
    public async Task A_body_is_refused(string name, string fields, string why)
    {
        await _world.CreateAsync("job", "@daily");
        await _world.CreateAsync("once", "+1h");
        await _world.CreateAsync("get", "@daily");
        await _world.DoAsync("updateTask", """{"name": "get", "callback": {"method": "GET"}}""");

        var answer = await _world.PostAsync(
            "runTask", $$"""{"name": "{{name}}", {{fields.Replace("LONG", new string('x', 65_535))}} }""");
        await _world.StepAsync();

        Assert.That(answer.Text, Does.Contain(why));
        Assert.That(_world.Calls, Is.Empty);
    }

    [Test]
    public async Task It_needs_memory_for_the_body()
    {
        using var world = new JobWorld(adapt: static parts => parts with
        {
            Budget = new MemoryBudget
            {
                RefuseGrowth = static bytes =>
                    bytes < 1000 ? null : new ApiError(ApiCode.Overloaded, Wording.Same("full")),
                MaxTaskBytes = static () => 1000,
                MaxMessageBytes = static () => 0,
            },
        });
        await world.CreateAsync("job", "@daily");
        var request = $$"""{"name": "job", "text": "{{new string('x', 1000)}}"}""";

        var tooLarge = await world.PostAsync("runTask", request);
        await world.OnJobAsync("runTask", """ "text": "a=7\n" """);

        Assert.That(tooLarge.Code, Is.EqualTo(ApiCode.Overloaded));
        Assert.That(world.Calls.Single().Body, Is.EqualTo("a=7\n"));
    }

    [TestCase("body", """{"merchant":7}""", """{"callback.body":{"merchant":7}}""")]
    [TestCase("body", "{}", """{"callback.body":{}}""")]
    [TestCase("text", "\"a=7\"", """{"callback.text":"a=7"}""")]
    public async Task The_journal_shows_the_body(string field, string value, string after)
    {
        await _world.CreateAsync("job", "@daily");

        await _world.OnJobAsync("runTask", $"\"{field}\": {value}");

        var entry = (await _world.GetAsync("listChanges")).GetProperty("changes")[0];
        Assert.That(($"{entry.GetProperty("action")}", $"{entry.GetProperty("after")}"), Is.EqualTo(("run", after)));
    }

    public void Dispose() => _world.Dispose();

    private static string About(JobWorld.Call run, string request) =>
        request.Replace("ID", run.RunId).Replace("TIME", run.Time);

    private async Task<JobWorld.Call> RunAsync(string body)
    {
        _world.Clock.Advance(250);
        await _world.OnJobAsync("runTask", $"\"body\": {body}");
        return _world.CallsOf("job")[^1];
    }

    private Task<JobWorld.Call> FailAsync(string body)
    {
        _failing.Add(body);
        return RunAsync(body);
    }

    private Task<JsonElement> QueryAsync() => _world.GetAsync("queryTask?name=job");

    private async Task<string?> OpenFailureAsync() =>
        (await QueryAsync()).TryGetProperty("open_failure", out var run) ? $"{run.GetProperty("run_id")}" : null;
}

using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Node.History;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Api.Operations.Teams;
using XCron.Daemon.Tests.Node.History;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Which rows the history gets, and how listHistory selects them.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class ListHistoryTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-history-");
    private readonly SqliteStore _store;
    private readonly JobWorld _world;

    public ListHistoryTests()
        : this(ClusterVersions.Newest)
    {
    }

    private ListHistoryTests(ClusterVersion version)
    {
        _store = new SqliteStore(_folder.FullName);
        var (time, second) = (new WorldTime(() => _world!.Clock), TimeSpan.FromSeconds(1));
        var executor = new HistoryWriter(
            _store, new(), default, static () => HistoryNode.Cluster, second, time, NullLogger.Instance);
        _world = new JobWorld(version, adapt: parts => parts with { PastRuns = new(executor, second, time) })
        {
            Respond = static call => Task.FromResult<HttpStatusCode?>(
                call.Task.Contains("bad", StringComparison.Ordinal) ? HttpStatusCode.BadGateway : HttpStatusCode.OK),
            User = "ann",
        };
        _world.Log.Observe(executor.Recorder);
    }

    public void Dispose()
    {
        _world.Dispose();
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    [Test]
    public async Task An_order_that_has_run_is_known_after_its_task_is_gone_but_not_its_secrets()
    {
        await _world.DoAsync(
            "createTask",
            """
            {"type": 2, "name": "order/1001", "format": "+1s", "callback": {"url": "http://shop.test/c?key=secret",
             "headers": {"Authorization": "secret"}, "body": {"card": "secret"}}}
            """);
        await _world.PassAsync(2);
        await _world.DoAsync("deleteTask", """{"name": "order/1001"}""");

        var page = await _world.GetAsync("listHistory?name=order/1001");

        Assert.That(
            await RowsAsync("", "status attempt http_status url work"),
            Is.EqualTo(["ok 1 200 http://shop.test/c done"]));
        Assert.That(page.GetProperty("runs")[0].GetProperty("run_id").GetString(), Is.EqualTo(_world.Calls[0].RunId));
        Assert.That(page.GetProperty("complete").GetBoolean());
        _store.Dispose();
        Assert.That(_folder.GetFiles().Select(file => File.ReadAllText(file.FullName)), Has.None.Contain("secret"));
    }

    [Test]
    public async Task Each_failed_attempt_has_one_row_for_those_who_ask_also_around_a_retry_by_hand()
    {
        await _world.CreateAsync("bad", "+1s", """ "retry": {"max_attempts": 3, "min_backoff": 1} """);
        await _world.PassAsync(10);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await _world.PassAsync(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            await RowsAsync("attempts=true", "status attempt error"),
            Is.EqualTo(["ok 4 ", "failed 3 HTTP 502", "attempt_failed 2 HTTP 502", "attempt_failed 1 HTTP 502"]));
        Assert.That(await RowsAsync("", "status"), Is.EqualTo(["ok", "failed"]));
        Assert.That(await RowsAsync("status=attempt_failed", "attempt"), Is.EqualTo(["2", "1"]));
    }

    [Test]
    public async Task An_order_that_keeps_failing_has_rows_only_for_its_first_attempts()
    {
        await _world.CreateAsync("bad", "+1s", """ "retry": {"max_attempts": 15, "max_backoff": 1} """);
        await _world.PassAsync(40);

        Assert.That(
            await RowsAsync("attempts=true", "attempt"),
            Is.EqualTo(["15", "10", "9", "8", "7", "6", "5", "4", "3", "2", "1"]));
    }

    [Test]
    public async Task A_log_from_before_0_11_gives_no_attempt_a_row()
    {
        using var old = new ListHistoryTests(ClusterVersion.V09);

        await old._world.CreateAsync("bad", "+1s", """ "retry": {"max_attempts": 3, "min_backoff": 1} """);
        await old._world.PassAsync(10);

        Assert.That(await old.RowsAsync("attempts=true", "status attempt"), Is.EqualTo(["failed 3"]));
    }

    [Test]
    public async Task A_delete_says_who_and_why_also_for_many_and_for_a_run_that_is_retrying()
    {
        await _world.CreateAsync("paid", "+1h");
        await _world.CreateAsync("many/1", "+1h");
        await _world.CreateAsync("bad", "+1s", """ "retry": {"min_backoff": 60, "max_backoff": 60} """);
        await _world.PassAsync(2);

        await _world.DoAsync("deleteTask", """{"name": "paid", "note": "已支付"}""");
        await _world.DoAsync("changeTasks", """{"action": "delete", "name_prefix": "many/", "note": "all"}""");
        await _world.DoAsync("deleteTask", """{"name": "bad"}""");

        Assert.That(
            await RowsAsync("status=deleted", "name user note attempt http_status work"),
            Is.EqualTo(["bad ann  1 502 unknown", "many/1 ann all 0  not_started", "paid ann 已支付 0  not_started"]));
    }

    [Test]
    public async Task A_retry_by_hand_and_a_dismissal_add_rows()
    {
        await _world.CreateAsync("bad", "+1s", Once);
        await _world.PassAsync(2);
        var (run, time) = (_world.Calls[0].RunId, _world.Calls[0].Time);

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{run}}", "note": "once more"}""");
        await _world.PassAsync(1);
        await _world.DoAsync("dismissRun", $$"""{"name": "bad", "scheduled_time": {{time}}, "note": "by phone"}""");

        Assert.That(
            await RowsAsync($"run_id={run}", "status attempt note"),
            Is.EqualTo(["dismissed 0 by phone", "failed 2 once more", "failed 1 "]));
    }

    [Test]
    public async Task A_person_who_dismisses_a_retrying_run_has_not_started_it()
    {
        await _world.CreateAsync("bad", "+1s", """ "retry": {"max_attempts": 2, "min_backoff": 60} """);
        await _world.PassAsync(20);
        var time = _world.Calls[0].Time;

        await _world.DoAsync("dismissRun", $$"""{"name": "bad", "scheduled_time": {{time}}, "note": "by phone"}""");

        Assert.That(await RowsAsync("name=bad", "status note"), Is.EquivalentTo(["dismissed by phone", "failed "]));
        Assert.That(await RowsAsync("status=failed", "start_time end_time"), Is.EqualTo([$"{time} {time}"]));
    }

    [Test]
    public async Task A_chain_keeps_the_days_of_its_backfill_and_its_skips_across_a_rename()
    {
        var job = Declared("job", "job", "0 4 * * *", $"{Watched}, \"misfire\": \"skip\"");
        await _world.DoAsync("apply", SetOf(job, Declared("next", "next", "@after job")));
        await _world.BackfillAsync(-3, -1);
        await _world.RestartAsync(downSeconds: 2 * 86_400);
        await _world.PassAsync(2);
        await _world.DoAsync(
            "apply",
            SetOf(
                Declared("daily", "job", "0 4 * * *", $"{Watched}, \"renamed_from\": \"job\""),
                Declared("next", "next", "@after daily")));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await RowsAsync("name=daily", "status missed"), Is.EqualTo(["skipped 2", "ok ", "ok ", "ok "]));
        Assert.That(await RowsAsync("name=job", "name"), Has.Length.EqualTo(4));
        Assert.That(await RowsAsync($"since={On(-2)}&until={On(-1)}", "name"), Is.EqualTo(["next", "job"]));
        Assert.That(await RowsAsync($"since={On(2)}&name=job", "status"), Is.EqualTo(["skipped"]));
    }

    [Test]
    public async Task A_task_without_a_name_is_found_by_its_family()
    {
        await _world.DoAsync(
            "createTask", """{"type": 2, "format": "+1s", "callback": {"url": "http://a.test/b?id=7"}}""");
        await _world.PassAsync(2);

        Assert.That(await RowsAsync("family=http://a.test/b%3Fid%3D*", "status"), Is.EqualTo(["ok"]));
    }

    [Test]
    public async Task A_rewind_cancels_the_early_run_that_was_retrying()
    {
        await _world.CreateAsync("bad", "0 4 * * *", """ "timezone": "UTC", "retry": {"min_backoff": 60} """);
        _world.Clock.Set(On(30, 4) * 1000);
        await _world.PassAsync(1);
        _world.Clock.Set(On(0, 9) * 1000);

        await _world.DoAsync("updateTask", """{"name": "bad", "rewind": true}""");

        Assert.That(await RowsAsync("status=cancelled", "http_status user"), Is.EqualTo(["502 ann"]));
    }

    [TestCase("name_prefix=a_", "a_b/1")]
    [TestCase("name_prefix=a%25", "")]
    [TestCase("name_prefix=A", "Ab/2")]
    [TestCase("name_prefix=%27%20OR%201=1--", "")]
    [TestCase("family=a_b/*", "a_b/1")]
    [TestCase("url_prefix=http://shop.test/ax", "axb/bad")]
    [TestCase("queue=slow", "Ab/2")]
    [TestCase("queue=default&status=ok", "a_b/1")]
    [TestCase("queue=default&status=succeeded", "a_b/1")]
    [TestCase("status=failed", "axb/bad")]
    [TestCase("type=1", "")]
    [TestCase("ended_since=1800000003", "Ab/2")]
    [TestCase("limit=1", "Ab/2")]
    public async Task Filters_are_text_and_no_patterns(string filter, string names)
    {
        await CreateThreeAsync();

        Assert.That(string.Join(' ', await RowsAsync(filter, "name")), Is.EqualTo(names));
    }

    [Test]
    public async Task A_prefix_with_a_query_says_why_it_finds_nothing() => Assert.That(
        $"{await _world.GetAsync("listHistory?url_prefix=http://shop.test/a%3Fid")}", Does.Contain("keeps no queries"));

    [TestCase("", "a_b/1")]
    [TestCase("name=axb/bad", "")]
    [TestCase("name_prefix=a", "a_b/1")]
    public async Task A_team_sees_only_its_own_rows(string filter, string names)
    {
        await CreateThreeAsync();
        var request = ApiHost.Request("GET", $"/xcron/listHistory?{filter}");
        request.Request.Headers["X-Api-Key"] = "read";
        var team = new ApiEndpoints(_world.Parts with { Keys = new([TeamHost.Hash("read", "a_b/")]) });

        await team.HandleAsync(request);

        var answer = await ApiHost.ReadAsync(request);
        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(string.Join(' ', RowsOf(answer.Data, "name")), Is.EqualTo(names));
    }

    [Test]
    public async Task A_span_is_complete_only_from_the_beginning_of_the_history_and_after_a_restore(
        [Values("backup", "export")] string file)
    {
        using var lost = new JobWorld { Respond = _world.Respond };
        await lost.PassAsync(1);
        await lost.CreateAsync("job", "* * * * * *");
        await lost.PassAsync(3);
        await _world.CreateAsync("order", "+1s");
        await _world.PassAsync(10);
        string[] spans = ["", "since=1799999999", "since=1800000005", "ended_since=1800000011"];
        var before = await Task.WhenAll(spans.Select(IsCompleteAsync));

        await _world.DoAsync("import?paused=true", await lost.BackupAsync(file));

        Assert.That(before, Is.EqualTo([true, false, true, true]));
        Assert.That(await Task.WhenAll(spans.Select(IsCompleteAsync)), Is.EqualTo([false, false, false, true]));

        async Task<bool> IsCompleteAsync(string span) =>
            (await _world.GetAsync($"listHistory?{span}")).GetProperty("complete").GetBoolean();
    }

    [TestCase("status=running", "must be one of ok, failed")]
    [TestCase("cursor=1-2", "cursor")]
    [TestCase("cursor=1-2-ffffffffffffffff", "cursor")]
    [TestCase("run_id=1-1&name=a", "leave out")]
    [TestCase("name=a&task_id=1", "only one")]
    public async Task Bad_input_is_named(string query, string error)
    {
        var request = ApiHost.Request("GET", $"/xcron/listHistory?{query}");

        await _world.HandleAsync(request);

        Assert.That((await ApiHost.ReadAsync(request)).Message, Does.Contain(error));
    }

    [Test]
    public async Task A_node_without_a_history_says_so()
    {
        using var world = new JobWorld();

        var page = await world.GetAsync("listHistory");

        Assert.That(page.GetProperty("complete").GetBoolean(), Is.False);
        Assert.That($"{page.GetProperty("warnings")}", Does.Contain("keep = 0"));
    }

    [Test]
    public async Task A_failed_row_says_whether_it_was_repaired_or_dismissed_also_after_its_task_is_gone()
    {
        foreach (var name in (string[])["bad/left", "bad/retried", "bad/dismissed"])
            await _world.CreateAsync(name, "+1s", Once);
        await _world.PassAsync(2);

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.CallsOf("bad/retried")[0].RunId}}"}""");
        await _world.DoAsync("changeTasks", """{"action": "dismiss", "name_prefix": "bad/dismissed"}""");
        await _world.PassAsync(1);
        await _world.DoAsync("deleteTask", """{"name": "bad/retried"}""");

        Assert.That(
            await RowsAsync("status=failed", "name repaired dismissed"),
            Is.EquivalentTo(["bad/left  ", "bad/retried True ", "bad/dismissed  True"]));
    }

    [Test]
    public async Task A_failure_is_repaired_by_a_later_run_for_its_time_but_not_by_an_earlier_one(
        [Values("listHistory", "listRuns")] string call)
    {
        var fails = JobWorld.Always(HttpStatusCode.InternalServerError);
        _world.Respond = fails;
        await _world.CreateAsync("bad", "+1s", Once);
        await _world.PassAsync(2);

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("runFailed", """{"since": 1}""");
        await _world.PassAsync(1);
        _world.Respond = fails;
        await _world.DoAsync("runTask", """{"name": "bad"}""");
        await _world.PassAsync(1);

        Assert.That(RowsOf(await _world.GetAsync($"{call}?status=failed"), "repaired"), Is.EqualTo(["", "True"]));
    }

    [TestCase("UNPAID", "order/1/cancel")]
    [TestCase("order/*/cancel", "order/1/cancel order/2/cancel")]
    [TestCase("cancel*order", "")]
    [TestCase("ship", "order/2/ship")]
    public async Task A_search_finds_runs_by_their_title_or_family(string typed, string names)
    {
        await _world.CreateAsync("order/1/cancel", "+1s", """ "title": "Is it unpaid?" """);
        await _world.CreateAsync("order/2/cancel", "+1s");
        await _world.CreateAsync("order/2/ship", "+1s");
        await _world.PassAsync(2);

        foreach (var call in (string[])["listHistory", "listRuns"])
        {
            var found = RowsOf(await _world.GetAsync($"{call}?q={typed}"), "name");
            Assert.That(string.Join(' ', found.Order()), Is.EqualTo(names), call);
        }
    }

    [Test]
    public async Task A_title_that_very_many_tasks_have_finds_the_run_of_each()
    {
        const string Title = """ "title": "unpaid" """;
        for (var half = 0; half < 2; half++)
        {
            var waiting = Enumerable.Range(0, HistoryQuery.MaxTitledTasks)
                .Select(number => JobWorld.TaskOf($"later/{half}/{number}", "+1d", Title));
            await _world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', waiting)}}]}""");
        }

        await _world.CreateAsync("other", "+1s");
        for (var number = 0; number < 20; number++)
            await _world.CreateAsync($"order/{number}", "+1s", Title);
        await _world.PassAsync(2);

        Assert.That(await RowsAsync("q=unpaid", "name"), Has.Length.EqualTo(20).And.All.StartWith("order/"));
    }

    private static string[] RowsOf(JsonElement page, string fields) =>
    [
        .. page.GetProperty("runs").EnumerateArray().Select(row => string.Join(
            ' ', fields.Split(' ').Select(field => row.TryGetProperty(field, out var value) ? $"{value}" : ""))),
    ];

    private async Task<string[]> RowsAsync(string query, string fields) =>
        RowsOf(await _world.GetAsync($"listHistory?{query}"), fields);

    private async Task CreateThreeAsync()
    {
        await _world.DoAsync("setQueue", """{"name": "slow"}""");
        await _world.CreateAsync("a_b/1", "+1s");
        await _world.CreateAsync("axb/bad", "+2s", Once);
        await _world.CreateAsync("Ab/2", "+3s", "\"queue\": \"slow\"");
        await _world.PassAsync(5);
    }

    /// <summary>The clock of a world that does not exist yet.</summary>
    private sealed class WorldTime(Func<TimeProvider> clock) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => clock().GetUtcNow();

        public override long GetTimestamp() => 0;
    }
}

using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Tests.State;

namespace XCron.Daemon.Tests.Api;

/// <summary>The runs of the whole cluster.</summary>
internal sealed class ListRunsEndpointTests
{
    private const string Path = "/xcron/listRuns";

    private RunningHost _running = null!;

    private ApiHost Host => _running.Host;

    [SetUp]
    public void SetUp() => _running = new RunningHost();

    [Test]
    public async Task The_latest_runs_of_all_tasks_come_first_and_those_that_go_on_before_them()
    {
        var (settle, report) = (await _running.CreateAsync("settle"), await _running.CreateAsync("report"));
        _running.Run(settle);
        _running.Run(report, 503, tookMs: 700, answer: "{\"error\":\"库存不足\"}");
        _running.Start(settle);

        var runs = (await Host.GetAsync(Path)).Data.GetProperty("runs");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(NamesOf(runs), Is.EqualTo((string[])["settle running", "report failed", "settle ok"]));
            Assert.That(runs[1].GetRawText(), Is.EqualTo($$$"""
                {"task_id":"{{{report}}}","name":"report","type":1,"url":"http://shop:9001/x",
                "run_id":"{{{report}}}-1800003600000","scheduled_time":"1800003600","start_time":"1800003600.001",
                "end_time":"1800003600.701","attempt":1,"status":"failed","repair":"retry","work":"unknown",
                "http_status":503,"error":"HTTP 503","error_kind":"http_503",
                "answer":"{\"error\":\"库存不足\"}","node":"10.0.0.1:8899"}
                """.ReplaceLineEndings("")));
        }
    }

    [Test]
    public async Task A_run_that_was_given_back_before_it_was_sent_is_waiting()
    {
        var task = await _running.CreateAsync("settle");
        _running.Start(task);
        _running.Requeue(task);

        var runs = (await Host.GetAsync(Path)).Data.GetProperty("runs");

        Assert.That(NamesOf(runs), Is.EqualTo((string[])["settle waiting"]));
    }

    [TestCase("status=succeeded", new[] { "a ok", "b ok" })]
    [TestCase("status=ok", new[] { "a ok", "b ok" })]
    [TestCase("status=failed", new[] { "b failed" })]
    [TestCase("status=running", new[] { "a running" })]
    [TestCase("status=skipped", new string[] { })]
    [TestCase("url_prefix=http://b", new[] { "b failed", "b ok" })]
    [TestCase("since=1800007200", new[] { "a running", "b failed" })]
    [TestCase("until=1800007200", new[] { "a ok", "b ok" })]
    [TestCase("name=b", new[] { "b failed", "b ok" })]
    [TestCase("name=b&status=ok", new[] { "b ok" })]
    public async Task Filters_are_taken_together(string query, string[] expected)
    {
        var (a, b) = (await _running.CreateAsync("a", "http://a/"), await _running.CreateAsync("b", "http://b/"));
        _running.Run(b);
        _running.Run(a, tookMs: 30);
        _running.Run(b, 500);
        _running.Start(a);

        var answer = await Host.GetAsync($"{Path}?{query}");

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(NamesOf(answer.Data.GetProperty("runs")), Is.EqualTo(expected));
    }

    [Test]
    public async Task Coming_runs_are_listed_the_soonest_first()
    {
        await _running.CreateAsync("half", when: "\"type\":1,\"format\":\"*/30 * * * *\"");
        await _running.CreateAsync("hour", "http://b/");
        await _running.CreateAsync("twice", "http://b/", "\"type\":1,\"format\":\"@every 40m\"", ",\"max_runs\":2");
        await _running.CreateAsync("once", "http://b/", "\"type\":2,\"format\":\"+50m\"");
        await _running.CreateAsync("paused", more: ",\"paused\":true");

        var whole = await Host.GetAsync($"{Path}?status=due&until=1800010000");
        var paged = new List<string>();
        string? cursor = null;
        do
        {
            var page = await Host.GetAsync(
                $"{Path}?status=due&until=1800010000&limit=3{(cursor is null ? "" : $"&cursor={cursor}")}");
            paged.AddRange(TimesOf(page));
            cursor = page.Data.GetProperty("next_cursor").GetString();
        }
        while (cursor is not null);
        var later = await Host.GetAsync($"{Path}?status=due&since=1800003600&until=1800005401&url_prefix=http://b");
        var farOff = await Host.GetAsync($"{Path}?status=due&name=half&since=9000000000&limit=1");

        string[] all =
        [
            "half 1800001800", "twice 1800002400.250", "once 1800003000.250", "hour 1800003600", "half 1800003600",
            "twice 1800004800.250", "half 1800005400", "hour 1800007200", "half 1800007200", "half 1800009000",
        ];
        using (Assert.EnterMultipleScope())
        {
            Assert.That(TimesOf(whole), Is.EqualTo(all));
            Assert.That(paged, Is.EqualTo(all));
            Assert.That(TimesOf(later), Is.EqualTo((string[])["hour 1800003600", "twice 1800004800.250"]));
            Assert.That(TimesOf(farOff), Is.EqualTo((string[])["half 9000000000"]));
            Assert.That(whole.Data.GetProperty("runs")[3].GetRawText(), Is.EqualTo("""
                {"task_id":"1002","name":"hour","type":1,"url":"http://b/","run_id":null,"scheduled_time":"1800003600",
                "status":"due","repair":"wait"}
                """.ReplaceLineEndings("")));
        }
    }

    [Test]
    public async Task Stats_say_how_many_tasks_fail_and_since_when()
    {
        var (a, b) = (await _running.CreateAsync("a"), await _running.CreateAsync("b"));
        var none = await FailingAsync();
        _running.Run(a, 500);
        _running.Run(b);
        _running.Run(b, 500);
        _running.Run(a, 500);
        var both = await FailingAsync();
        _running.Run(a);
        var one = await FailingAsync();
        await Host.PostAsync("/xcron/deleteTask", """{"name":"b"}""");

        Assert.That(none, Is.EqualTo("""{"tasks":0,"since":null}"""));
        Assert.That(both, Is.EqualTo("""{"tasks":2,"since":"1800003600.021"}"""));
        Assert.That(one, Is.EqualTo("""{"tasks":1,"since":"1800007200.021"}"""));
        Assert.That(await FailingAsync(), Is.EqualTo(none));

        async Task<string> FailingAsync() =>
            (await Host.GetAsync("/xcron/stats")).Data.GetProperty("failing").GetRawText();
    }

    [Test]
    public async Task Page_by_page_each_run_comes_once_also_while_others_end()
    {
        var task = await _running.CreateAsync("t");
        for (var run = 0; run < 25; run++)
            _running.Run(task, run % 3 == 0 ? 500 : 200);

        var seen = new List<string>();
        string? cursor = null;
        do
        {
            var data = (await Host.GetAsync($"{Path}?limit=7{(cursor is null ? "" : $"&cursor={cursor}")}")).Data;
            seen.AddRange(
                data.GetProperty("runs").EnumerateArray().Select(run => run.GetProperty("run_id").GetString()!));
            cursor = data.GetProperty("next_cursor").GetString();
            _running.Run(task);
        }
        while (cursor is not null);

        Assert.That(
            seen,
            Is.EqualTo(Enumerable.Range(1, 25).Reverse().Select(hour => $"{task}-{1_800_000_000 + (hour * 3600)}000")));
    }

    [Test]
    public async Task Failed_runs_are_remembered_when_the_latest_are_all_successes()
    {
        var task = await _running.CreateAsync("t");
        _running.Run(task, 500);
        for (var run = 0; run < RecentRuns.MaxKeptRuns; run++)
            _running.Run(task);

        var failed = (await Host.GetAsync($"{Path}?status=failed")).Data.GetProperty("runs");
        var all = _running.Host.Parts.Runs.Read();

        Assert.That(NamesOf(failed), Is.EqualTo((string[])["t failed"]));
        Assert.That(all, Has.Count.EqualTo(RecentRuns.MaxKeptRuns + 1));
    }

    [Test]
    public async Task A_node_that_loads_its_state_knows_the_runs_that_tasks_remember()
    {
        var (a, b) = (await _running.CreateAsync("a"), await _running.CreateAsync("b"));
        for (var run = 0; run < 15; run++)
            _running.Run(run % 2 == 0 ? a : b, run % 5 == 0 ? 500 : 200, lateMs: 100 * run, tookMs: run);
        _running.Start(b);
        var before = await Host.GetAsync($"{Path}?limit=1000");

        var state = ApiHost.NewState();
        var other = new ApiHost(state: state);
        await state.RestoreAsync(new MemoryStream(await StateFixture.SnapshotOf(_running.State)), default);
        await other.Parts.Runs.Seeded;
        var after = await other.GetAsync($"{Path}?limit=1000");
        var timeline = "/xcron/timeline?from=1800000000&to=1800100000&step=3600";

        Assert.That(after.Data.GetRawText(), Is.EqualTo(before.Data.GetRawText()));
        Assert.That(other.Parts.Runs.ReadFailing(), Is.EqualTo(Host.Parts.Runs.ReadFailing()));
        Assert.That(
            (await other.GetAsync(timeline)).Data.GetRawText(),
            Is.EqualTo((await Host.GetAsync(timeline)).Data.GetRawText()));
    }

    [Test]
    public async Task After_a_restart_a_failed_run_is_listed_although_its_task_has_forgotten_it()
    {
        var running = new RunningHost();
        var task = await running.CreateAsync("settle");
        running.Run(task, httpStatus: 503);
        for (var run = 0; run < EncodedDefinition.DefaultKeptRuns; run++)
            running.Run(task);
        var before = await running.Host.GetAsync($"{Path}?status=failed");

        var state = ApiHost.NewState();
        var other = new ApiHost(state: state);
        await state.RestoreAsync(new MemoryStream(await StateFixture.SnapshotOf(running.State)), default);
        await other.Parts.Runs.Seeded;

        var after = await other.GetAsync($"{Path}?status=failed");
        Assert.That(after.Data.GetRawText(), Is.EqualTo(before.Data.GetRawText()).And.Contain("HTTP 503"));
    }

    [TestCase(
        "status=done", "status is \"done\"; must be one of ok, failed, skipped, cancelled, dismissed, running")]
    [TestCase("since=now", "since is \"now\"; must be unix seconds")]
    [TestCase("until=-1", "until is \"-1\"; must be unix seconds")]
    [TestCase("limit=0", "limit is \"0\"; must be an integer, 1 to 1000")]
    [TestCase("cursor=AAAA", "cursor is \"AAAA\"; must be the data.next_cursor")]
    [TestCase("task_id=1&name=x", "both given")]
    public async Task What_cannot_be_meant_is_refused(string query, string inMessage)
    {
        var answer = await Host.GetAsync($"{Path}?{query}");

        Assert.That(answer.Code, Is.EqualTo(1000));
        Assert.That(answer.Message, Does.Contain(inMessage));
    }

    [Test]
    public async Task Running_runs_are_not_complete_until_a_loaded_state_has_been_read()
    {
        _running.Start(await _running.CreateAsync("a"));
        var reading = new TaskCompletionSource();
        var runs = new RecentRuns(_running.State) { Start = ReadLaterAsync };
        var api = new ApiEndpoints(Host.Parts with { Runs = runs });

        runs.StateReplaced();
        var before = await ListAsync();
        reading.SetResult();
        await runs.Seeded;

        Assert.That((before, await ListAsync()), Is.EqualTo(((0, false), (1, true))));

        async Task ReadLaterAsync(Func<Task> read)
        {
            await reading.Task;
            await read();
        }

        async Task<(int Runs, bool IsComplete)> ListAsync()
        {
            var context = ApiHost.Request("GET", $"{Path}?status=running");
            await api.HandleAsync(context);
            var data = (await ApiHost.ReadAsync(context)).Data;
            return (data.GetProperty("runs").GetArrayLength(), data.GetProperty("complete").GetBoolean());
        }
    }

    private static string[] TimesOf(ApiAnswer answer) =>
    [
        .. answer.Data.GetProperty("runs").EnumerateArray().Select(run =>
            $"{run.GetProperty("name").GetString()} {run.GetProperty("scheduled_time").GetString()}"),
    ];

    private static string[] NamesOf(JsonElement runs) =>
    [
        .. runs.EnumerateArray().Select(run =>
            $"{run.GetProperty("name").GetString()} {run.GetProperty("status").GetString()}"),
    ];
}

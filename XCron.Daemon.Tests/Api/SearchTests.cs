using System.Text.Json;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Api;

/// <summary>What listTasks has for people who look for a task.</summary>
internal sealed class SearchTests
{
    private const string Path = "/xcron/listTasks";

    private RunningHost _running = null!;

    private ApiHost Host => _running.Host;

    [SetUp]
    public async Task SetUpAsync()
    {
        _running = new RunningHost();
        var settle = await _running.CreateAsync(
            "Pay/settle-night", "http://pay:9001/Settle", "\"type\":1,\"format\":\"0 3 * * *\"",
            ",\"tags\":{\"team\":\"payments\",\"城市\":\"上海\"}");
        var report = await _running.CreateAsync("report", "http://stats:9002/daily");
        await _running.CreateAsync("", "http://stock:9003/reclaim", "\"type\":2,\"format\":\"+30m\"");
        var price = await _running.CreateAsync("price", "http://shop:9004/price", more: ",\"paused\":true");
        await Host.PostAsync("/xcron/resumeTask", $$"""{"task_id":"{{price}}"}""");
        _running.Run(price, 500);
        _running.Run(price);
        _running.Run(report, 503, answer: "busy");
        await Host.PostAsync("/xcron/pauseTask", $$"""{"task_id":"{{price}}"}""");
        Assert.That(settle, Is.Positive);
    }

    [TestCase("q=SETTLE", new[] { "Pay/settle-night" })]
    [TestCase("q=y/set", new[] { "Pay/settle-night" })]
    [TestCase("q=:900", new[] { "Pay/settle-night", "report", "", "price" })]
    [TestCase("q=Reclaim", new[] { "" })]
    [TestCase("q=Payments", new[] { "Pay/settle-night" })]
    [TestCase("q=team", new[] { "Pay/settle-night" })]
    [TestCase("q=team:pay", new[] { "Pay/settle-night" })]
    [TestCase("q=m:payments", new[] { "Pay/settle-night" })]
    [TestCase("q=%E4%B8%8A%E6%B5%B7", new[] { "Pay/settle-night" })]
    [TestCase("q=nobody", new string[] { })]
    [TestCase("q=settles", new string[] { })]
    [TestCase("q=r&type=2", new[] { "" })]
    [TestCase("last_run=failed", new[] { "report" })]
    [TestCase("order=id", new[] { "Pay/settle-night", "report", "", "price" })]
    [TestCase("order=name", new[] { "Pay/settle-night", "price", "report", "" })]
    [TestCase("order=next_run", new[] { "", "report", "Pay/settle-night", "price" })]
    [TestCase("order=last_failure", new[] { "report", "price", "Pay/settle-night", "" })]
    [TestCase("order=last_failure&q=p", new[] { "report", "price", "Pay/settle-night", "" })]
    public async Task Tasks_are_found_and_ordered(string query, string[] expected)
    {
        var whole = await Host.GetAsync($"{Path}?{query}");
        Assert.That(whole.Code, Is.Zero, whole.Text);
        Assert.That(NamesOf(whole), Is.EqualTo(expected));

        // The same, a task a page.
        Assert.That((await PagesAsync($"{query}&limit=1")).SelectMany(NamesOf), Is.EqualTo(expected));
    }

    [Test]
    public async Task Failing_tasks_are_listed_in_every_order_as_a_scan_of_all_tasks_lists_them(
        [Values("id", "last_failure", "name")] string order)
    {
        var (random, tasks) = (new Random(7), new List<long>());
        for (var i = 0; i < 30; i++)
            tasks.Add(await _running.CreateAsync($"failing-{random.Next()}"));
        foreach (var task in tasks.Concat(tasks).OrderBy(_ => random.Next()))
            _running.Run(task, 500);

        var failing = await PagesAsync($"q=failing-&last_run=failed&order={order}&limit=4");

        var all = NamesOf(await Host.GetAsync($"{Path}?q=failing-&order={order}"));
        Assert.That(failing.SelectMany(NamesOf), Is.EqualTo(all).And.Exactly(30).Items);
    }

    [Test]
    public async Task A_task_that_runs_between_two_pages_is_listed_once_also_if_a_page_is_requested_again()
    {
        var ids = new List<long>();
        for (var i = 0; i < 6; i++)
            ids.Add(await _running.CreateAsync($"tick/{i}", "http://tick/", "\"type\":1,\"format\":\"* * * * *\""));

        var listed = new List<string>();
        for (var cursor = ""; cursor is not null && listed.Count <= ids.Count;)
        {
            var query = $"{Path}?name_prefix=tick/&order=next_run&limit=2{(cursor == "" ? "" : $"&cursor={cursor}")}";
            await Host.GetAsync(query);
            var page = await Host.GetAsync(query);
            listed.AddRange(NamesOf(page));
            cursor = page.Data.GetProperty("next_cursor").GetString();
            ids.ForEach(id => _running.Run(id));
        }

        Assert.That(listed, Is.EqualTo(ids.Select(static (_, i) => $"tick/{i}")));
    }

    [Test]
    public async Task A_partial_search_in_another_order_ends_in_time_and_says_so()
    {
        for (var i = 0; i < 1100; i++)
            await _running.CreateAsync($"many/{i}");
        var few = await Host.GetAsync($"{Path}?order=name&q=many&limit=2&partial=true");
        Host.Time.StepMs = 100;

        var some = await Host.GetAsync($"{Path}?order=name&q=many&limit=2&partial=true");
        var all = await Host.GetAsync($"{Path}?order=name&q=many&limit=2");

        Assert.That(some.Data.GetProperty("complete").GetBoolean(), Is.False);
        Assert.That(NamesOf(some), Has.Length.EqualTo(2));
        Assert.That(all.Data.GetRawText(), Is.EqualTo(few.Data.GetRawText()).And.Not.Contain("complete"));
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_search_that_runs_out_of_time_continues_at_its_cursor_and_finds_every_task_once()
    {
        const string Fields = """ "type":2,"format":"+1h","callback":{"url":"http://shop/"} """;
        var others = string.Join(',', Enumerable.Repeat($"{{{Fields}}}", 999));
        var batches = 5 * TaskSearch.RangeInShard * ShardId.Count / 2 / 1000;
        var needles = Enumerable.Range(0, batches).Select(static number => $"needle/{number}").ToArray();
        foreach (var name in needles)
            await Host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{others}},{"name":"{{name}}",{{Fields}}}]}""");
        var inTime = await Host.GetAsync($"{Path}?q=needle&limit=1000");
        Host.Time.StepMs = 100;

        var pages = await PagesAsync("q=needle&limit=1000");

        Assert.That(NamesOf(inTime), Is.EqualTo(needles));
        Assert.That(pages, Has.Count.EqualTo(3), "two and a half ranges");
        Assert.That(pages.SelectMany(NamesOf), Is.EqualTo(needles));
        Assert.That((await PagesAsync("q=needle&limit=50")).SelectMany(NamesOf), Is.EqualTo(needles));
    }

    [TestCase("partial=yes", "partial is \"yes\"; must be \"true\"")]
    [TestCase("q=", "q is \"\"; must be 1 to 256 characters")]
    [TestCase("last_run=ok", "last_run is \"ok\"; must be \"failed\"")]
    [TestCase("order=age", "order is \"age\"; must be one of id")]
    public async Task What_cannot_be_meant_is_refused(string query, string inMessage)
    {
        var answer = await Host.GetAsync($"{Path}?{query}");

        Assert.That(answer.Code, Is.EqualTo(1000));
        Assert.That(answer.Message, Does.Contain(inMessage));
    }

    [Test]
    public async Task A_cursor_of_another_order_is_refused()
    {
        var cursor = (await Host.GetAsync($"{Path}?order=name&limit=1")).Data.GetProperty("next_cursor").GetString();

        Assert.That((await Host.GetAsync($"{Path}?order=next_run&cursor={cursor}")).Code, Is.EqualTo(1000));
    }

    [Test]
    public async Task A_failing_task_is_still_failing_after_a_skipped_due_time()
    {
        _running.Skip(_running.State.FindByName("report")!.Id.Value);
        _running.Skip(_running.State.FindByName("Pay/settle-night")!.Id.Value);

        Assert.That(NamesOf(await Host.GetAsync($"{Path}?last_run=failed")), Is.EqualTo(new[] { "report" }));
    }

    [Test]
    public async Task A_task_shows_how_its_last_runs_ended()
    {
        var task = (await Host.GetAsync("/xcron/queryTask?name=price")).Data;

        Assert.That(task.GetProperty("recent").GetRawText(), Is.EqualTo("""["ok","failed"]"""));
    }

    [Test]
    public async Task The_answer_of_the_latest_failed_run_is_remembered_alone()
    {
        var task = await _running.CreateAsync("t");
        _running.Run(task, 500, answer: "first");
        _running.Run(task);
        _running.Run(task, 500, answer: "second");
        _running.Run(task);
        _running.Run(task);
        var afterSuccess = await AnswersAsync();
        _running.Run(task, 500, answer: "third");
        _running.Run(task, 500, answer: "");
        var afterSilence = await AnswersAsync();

        Assert.That(afterSuccess, Is.EqualTo((string[])["second"]));
        Assert.That(afterSilence, Is.Empty);

        async Task<string[]> AnswersAsync() =>
        [
            .. (await Host.GetAsync($"/xcron/listRuns?task_id={task}")).Data.GetProperty("runs").EnumerateArray()
                .Where(static run => run.TryGetProperty("answer", out _))
                .Select(static run => run.GetProperty("answer").GetString()!),
        ];
    }

    private async Task<List<ApiAnswer>> PagesAsync(string query)
    {
        List<ApiAnswer> pages = [await Host.GetAsync($"{Path}?{query}")];
        while (pages[^1].Data.GetProperty("next_cursor").GetString() is { } cursor)
            pages.Add(await Host.GetAsync($"{Path}?{query}&cursor={cursor}"));
        return pages;
    }

    private static string[] NamesOf(ApiAnswer answer) =>
    [
        .. answer.Data.GetProperty("tasks").EnumerateArray().Select(static task =>
            task.TryGetProperty("name", out JsonElement name) ? name.GetString()! : ""),
    ];
}

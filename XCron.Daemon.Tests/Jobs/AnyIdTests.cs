using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Orders whose ids xcron cannot guess are still one job.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class AnyIdTests : IDisposable
{
    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    public void Dispose() => _world.Dispose();

    [Test]
    public void A_star_is_any_text_without_a_slash()
    {
        var random = new Random(1);
        for (var turn = 0; turn < 5000; turn++)
        {
            var pattern = random.GetString("ab/**", random.Next(1, 7));
            var name = random.GetString("aab/", random.Next(1, 7));
            var expected = Regex.IsMatch(name, $"^{pattern.Replace("*", "[^/]*")}$");
            Assert.That(NamePattern.Matches(pattern, name), Is.EqualTo(expected), $"{pattern} {name}");
        }
    }

    [Test]
    public async Task An_outage_is_one_item_and_one_line_for_each_job(
        [ValueSource(typeof(RandomIds), nameof(RandomIds.Kinds))] string kind,
        [Values("order/*/{0}", "order/{0}/*", "order:*:{0}", "{0}-*")] string form,
        [Values("orders", "orders/*")] string path)
    {
        string[] jobs = [form.Replace("{0}", "cancel"), form.Replace("{0}", "ship")];
        foreach (var job in jobs)
            await CreateAsync(40, kind, job, path);
        await _world.PassAsync(2);

        var rows = (await _world.GetAsync("listFamilies?merge=true")).GetProperty("families").EnumerateArray();

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await ItemsAsync(), Is.EquivalentTo(jobs.Select(static job => $"{job} 40")));
        Assert.That(rows.Select(static row => $"{row.GetProperty("family")}"), Is.EquivalentTo(jobs));
        Assert.That(Alert().Lines.Select(static line => line.Incidents), Is.EqualTo([40, 40]));
    }

    [Test]
    [Category("Slow")]
    public async Task More_names_than_there_is_room_for_are_still_one_item()
    {
        for (var seed = 0; seed < 3; seed++)
            await CreateAsync(800, "word", "user/*/trial", "trials", seed);
        while (_world.Tasks.Counters.Failed < 2400 && _world.Clock.NowMs < JobWorld.StartMs + 60_000)
            await _world.PassAsync(1);

        Assert.That(await ItemsAsync(), Is.EqualTo(["user/*/trial 2400"]));
    }

    [Test]
    public async Task A_pattern_that_reaches_the_tasks_of_another_endpoint_is_no_action()
    {
        await CreateAsync(3, "word", "user/*/trial", "trials");
        await CreateAsync(1, "word", "user/carol/trial", "other");
        await _world.PassAsync(2);

        var merged = (await _world.FindingsAsync()).Single(static found => found.TryGetProperty("match", out _));

        Assert.That(await ItemsAsync(), Is.EquivalentTo(["user/*/trial 3", "user/carol/trial 1"]));
        Assert.That(merged.GetProperty("actions").GetArrayLength(), Is.Zero);
    }

    [Test]
    public async Task Match_reaches_all_orders_and_family_says_how_many_it_misses()
    {
        await CreateAsync(50, "nanoid", "order/*/cancel", "orders");
        await _world.CreateAsync("order/all/cancel", "@daily");
        var byFamily = await PlanAsync("family");
        var missed = 50 - byFamily.GetProperty("changed").GetInt32();

        Assert.That($"{byFamily.GetProperty("warnings")}", Does.Contain($"{missed} tasks").And.Contain("--match"));
        Assert.That((await PlanAsync("match")).GetProperty("changed").GetInt32(), Is.EqualTo(50));
        await _world.PassAsync(2);
        var runs = await _world.GetAsync("listRuns?match=order/*/cancel&limit=100");
        var retried = await _world.DoAsync("runFailed", """{"match": "order/*/cancel", "same_id": true}""");
        Assert.That(runs.GetProperty("runs").GetArrayLength(), Is.EqualTo(50));
        Assert.That(retried.GetProperty("started").GetInt32(), Is.EqualTo(50));

        Task<JsonElement> PlanAsync(string filter) =>
            _world.DoAsync("changeTasks", $$"""{"action": "pause", "{{filter}}": "order/*/cancel", "dry_run": true}""");
    }

    [Test]
    public async Task The_query_of_a_callback_is_in_no_message([Values("", "order/*")] string name)
    {
        _world.Content = static _ => new StringContent("no /cancel?token=opensesame, because opensesame is wrong");
        await CreateAsync(3, "number", name, "cancel?token=opensesame&id=*");
        await _world.PassAsync(2);

        var said = string.Concat(await _world.FindingsAsync()) + string.Concat(Alert().Lines);

        Assert.That(said, Does.Contain("is wrong").And.Contain("retry_all").And.Not.Contain("sesame"));
    }

    private AlertMessage Alert() =>
        AlertMessage.Compose(_world.Tasks.Alerts, null, new(), _world.Tasks, _world.Clock.NowMs)!;

    private async Task<IEnumerable<string>> ItemsAsync() => (await _world.FindingsAsync())
        .Select(static found => $"{found.GetProperty("name")} {found.GetProperty("count")}");

    /// <summary>A * in the name or the path stands for the id.</summary>
    private Task<JsonElement> CreateAsync(int count, string kind, string name, string path, int seed = 1)
    {
        var random = new Random(seed);
        var tasks = Enumerable.Range(0, count).Select(_ => RandomIds.Of(kind, random)).Select(id => $$$"""
            {"type": 2, "format": "+1s", {{{(name == "" ? "" : $"\"name\": \"{name}\",")}}}
             "retry": {"max_attempts": 1}, "callback": {"url": "http://shop.test/{{{path}}}"}}
            """.Replace("*", id));
        return _world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', tasks)}}]}""");
    }
}

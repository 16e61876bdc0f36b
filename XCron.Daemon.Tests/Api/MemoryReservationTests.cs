using System.Text;
using XCron.Daemon.State.Machine;

namespace XCron.Daemon.Tests.Api;

/// <summary>No call takes more task memory than there is, and what fits into a node can be restored into it.</summary>
internal sealed class MemoryReservationTests
{
    private const long Limit = 8_000_000;

    /// <summary>The pages of the store, and one task or one entry of an import.</summary>
    private const long Tolerance = 2_000_000;

    private const string Large = """
        {"type": 1, "format": "@daily", "keep_runs": 2000, "callback": {"url": "http://a.test"}}
        """;

    [Test]
    public async Task One_createTasks_takes_only_the_tasks_that_fit()
    {
        var (state, host) = NewHost();

        var answer = await host.PostAsync(
            "/xcron/createTasks", $$"""{"tasks": [{{string.Join(',', Enumerable.Repeat(Large, 1000))}}]}""");

        var codes = answer.Data.GetProperty("results").EnumerateArray().Select(static one => one.GetProperty("code"));
        Assert.That(codes.Select(static code => code.GetInt32()).Distinct(), Is.EqualTo([0, 1051]));
        AssertFull(state, host);
    }

    [Test]
    public async Task Concurrent_calls_do_not_take_the_same_memory([Values("createTask", "updateTask")] string call)
    {
        var (state, host) = NewHost();
        var small = Large.Replace("\"keep_runs\": 2000", "\"name\": \"#\"");
        var body = call == "createTask" ? Large : """{"name": "#", "keep_runs": 2000}""";
        for (var number = 0; number < 200; number++)
            await host.PostAsync("/xcron/createTask", small.Replace("#", $"{number}"));
        host.Replica.Gate = new TaskCompletionSource();

        var calls = Enumerable.Range(0, 200)
            .Select(number => host.PostAsync($"/xcron/{call}", body.Replace("#", $"{number}"))).ToArray();
        host.Replica.Gate.SetResult();

        Assert.That((await Task.WhenAll(calls)).Select(static one => one.Code).Distinct(), Is.EqualTo([0, 1051]));
        AssertFull(state, host);
    }

    [Test]
    public async Task Followers_count_with_the_watch_that_they_inherit(
        [Values("createTask", "createTasks", "apply", "updateTask", "replace", "apply the watch", "link")] string way,
        [Values] bool isChain)
    {
        const string Watch = """, "done_within": "1h" """;
        var (state, host) = NewHost();
        var followers = Enumerable.Range(1, 60).Select(number => TaskOf(
            number, $"@after t{(isChain ? number - 1 : 0)}", """, "keep_runs": 400, "async": {"timeout": 60}"""));
        var (watched, unwatched) = (TaskOf(0, "@daily", Watch), TaskOf(0, "@daily", ""));
        (string Call, string Body)[] calls = way switch
        {
            "createTask" => [.. followers.Prepend(watched).Select(task => (way, task))],
            "createTasks" or "apply" => [(way, All(watched))],
            "updateTask" => [("apply", All(unwatched)), (way, $$"""{"name": "t0" {{Watch}} }""")],
            "replace" =>
            [
                ("apply", All(unwatched)),
                ("createTask", TaskOf(0, "@daily", Watch + """, "if_exists": "replace" """)),
            ],
            "link" =>
            [
                ("apply", All(unwatched)), ("createTask", TaskOf(99, "@daily", Watch)),
                ("updateTask", """{"name": "t0", "format": "@after t99"}"""),
            ],
            _ => [("apply", All(unwatched)), ("apply", All(watched))],
        };

        var answers = new StringBuilder();
        foreach (var (call, body) in calls)
            answers.Append((await host.PostAsync($"/xcron/{call}", body)).Text);

        Assert.That(answers.ToString(), Does.Contain("memory"));
        Assert.That(state.TaskBytes, Is.LessThan(Limit * 1.05));

        string All(string first) => $$"""
            { {{(way == "createTasks" ? "" : "\"set\": \"a\",")}}
              "tasks": [{{string.Join(',', followers.Prepend(first))}}]}
            """;

        static string TaskOf(int number, string format, string options) => $$"""
            {"type": 1, "name": "t{{number}}", "format": "{{format}}",
             "callback": {"url": "http://a.test"} {{options}} }
            """;
    }

    [TestCase(0.05, true)]
    [TestCase(0.5, false)]
    [TestCase(0.55, false)]
    [TestCase(0.6, false)]
    [TestCase(0.75, false)]
    [TestCase(0.97, false)]
    [Category("Slow")]
    [Category("Release")]
    public async Task The_note_of_a_bulk_pause_takes_no_memory_that_is_short(double share, bool isInAllTasks)
    {
        const string Order = """{"type": 2, "format": "+1h", "callback": {"url": "http://a.test"}}""";
        var (note, orders) = (new string('注', 200), string.Join(',', Enumerable.Repeat(Order, 500)));

        var (without, state) = (await PauseAllAsync("a"), await PauseAllAsync(note));

        // The old frames that wait in the pages differ by a few percent.
        Assert.That(state.TaskBytes, Is.LessThan(Math.Max(Limit * 0.8, without.TaskBytes) + (Limit * 0.03)));
        var ids = Enumerable.Range(1001, (int)state.Counters.Tasks);
        Assert.That(ids.All(id => state.Find(new(id))!.Pause!.Note == note), Is.EqualTo(isInAllTasks));
        Assert.That(state.Journal.Entries[^1].Decode().Note, Is.EqualTo(note));

        async Task<SchedulerState> PauseAllAsync(string why)
        {
            var (tasks, host) = NewHost();
            while (tasks.TaskBytes < Limit * share)
                await host.PostAsync("/xcron/createTasks", $$"""{"tasks": [{{orders}}]}""");
            var answer = await host.PostAsync(
                "/xcron/changeTasks", $$"""{"action": "pause", "state": "scheduled", "note": "{{why}}"}""");
            Assert.That(answer.Data.GetProperty("changed").GetInt64(), Is.EqualTo(tasks.Counters.Tasks));
            return tasks;
        }
    }

    [Test]
    public async Task An_import_stops_at_the_limit_however_much_its_tasks_reserve()
    {
        var (state, host) = NewHost();
        var lines = Enumerable.Range(1, 256).Select(static id => $$"""{"task_id": "{{id}}", "task": {{Large}} }""");

        var answer = await host.PostAsync("/xcron/import?paused=false", string.Join('\n', lines));

        Assert.That(answer.Code, Is.EqualTo(1051));
        AssertFull(state, host);
    }

    [TestCase("fan-out", 100_000)]
    [TestCase("chain", 0)]
    [TestCase("queue", 0)]
    [Category("Slow")]
    [Category("Release")]
    public async Task The_backup_of_a_full_node_fits_into_an_equal_one(string shape, int bodyBytes)
    {
        var ((state, host), (restored, other)) = (NewHost(), NewHost());
        await host.PostAsync("/xcron/setQueue", """{"name": "bank", "max_concurrent": 1}""");
        for (var (number, code) = (0, 0); code == 0; number++)
        {
            var format = number == 0 || shape == "queue" ? "@daily" : $"@after t{(shape == "chain" ? number - 1 : 0)}";
            code = (await host.PostAsync("/xcron/createTask", $$"""
                {"type": 1, "name": "t{{number}}", "format": "{{format}}", "queue": "bank",
                 "callback": {"url": "http://a.test", "body": ["{{new string('a', bodyBytes)}}"]} }
                """)).Code;
        }

        var backup = await BackupAsync(host);
        var dry = await other.PostAsync("/xcron/import?paused=false&dry_run=true", backup);
        var real = await other.PostAsync("/xcron/import?paused=false", backup);

        Assert.That((dry.Code, real.Code), Is.EqualTo((0, 0)), dry.Text + real.Text);
        Assert.That(restored.Counters.Scheduled, Is.EqualTo(state.Counters.Scheduled));
        Assert.That(restored.Unlinked.Count, Is.Zero);
        AssertFull(restored, other);
    }

    /// <summary>The smallest tasks grow most by a pause. The second node is then above its limit.</summary>
    [TestCase(3_000_000)]
    [TestCase(Limit)]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_full_node_can_be_restored_paused_and_so_can_that_copy(long limit)
    {
        const string Small = """{"type": 2, "format": "+1d", "callback": {"url": "http://a.test"}}""";
        var (state, host) = NewHost(limit);
        var tasks = $$"""{"tasks": [{{string.Join(',', Enumerable.Repeat(Small, 500))}}]}""";
        for (var count = -1L; count < state.Counters.Tasks;)
        {
            count = state.Counters.Tasks;
            await host.PostAsync("/xcron/createTasks", tasks);
        }

        foreach (var call in (string[])["/xcron/import?paused=true", "/xcron/import?paused=false"])
        {
            var backup = await BackupAsync(host);
            (var restored, host) = NewHost(limit);
            var dry = await host.PostAsync($"{call}&dry_run=true", backup);
            var real = await host.PostAsync(call, backup);
            var repeated = await host.PostAsync(call, backup);

            Assert.That((dry.Code, real.Code, repeated.Code), Is.EqualTo((0, 0, 0)), dry.Text + real.Text);
            Assert.That(restored.Counters.Paused, Is.EqualTo(state.Counters.Tasks).And.Positive);
        }
    }

    private static (SchedulerState, ApiHost) NewHost(long limit = Limit)
    {
        var state = ApiHost.NewState();
        return (state, new ApiHost(state: state) { MaxTaskBytes = limit });
    }

    private static void AssertFull(SchedulerState state, ApiHost host)
    {
        Assert.That(state.TaskBytes, Is.InRange(Limit - Tolerance, Limit + Tolerance));
        Assert.That(host.Parts.Budget.ReservedBytes, Is.Zero);
    }

    private static async Task<string> BackupAsync(ApiHost host)
    {
        var context = ApiHost.Request("GET", "/xcron/backup");
        await host.Endpoints.HandleAsync(context);
        await context.Response.CompleteAsync();
        return Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
    }
}

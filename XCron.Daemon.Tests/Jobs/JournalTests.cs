using System.Net;
using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Api;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The journal, and the features that it meets.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class JournalTests : IDisposable
{
    private const string Failing = """ "done_within": 1, "retry": {"max_attempts": 1} """;

    /// <summary>A request of each call, and its entry. RUN is a failed run, and OPEN an open one.</summary>
    private static readonly Dictionary<string, (string Body, string Entry)> Calls = new()
    {
        ["createTask"] = (JobWorld.TaskOf("new", "@daily"), "create new"),
        ["createTasks"] = ($$"""{"tasks": [{{JobWorld.TaskOf("new", "@daily")}}]}""", "create new"),
        ["updateTask"] = ("""{"name": "job", "format": "@daily"}""", "update job"),
        ["deleteTask"] = ("""{"name": "job"}""", "delete job"),
        ["pauseTask"] = ("""{"name": "job"}""", "pause job"),
        ["resumeTask"] = ("""{"name": "paused"}""", "resume paused"),
        ["changeTasks"] = ("""{"action": "pause", "name_prefix": "job"}""", "pause job"),
        ["apply"] = ($$"""{"set": "all", "tasks": [{{JobWorld.TaskOf("new", "@daily")}}]}""", "create new"),
        ["runTask"] = ("""{"name": "job"}""", "run job"),
        ["retryRun"] = ("""{"run_id": "RUN"}""", "retry job"),
        ["dismissRun"] = ($$"""{"name": "job", "scheduled_time": {{At(10)}} }""", "dismiss job"),
        ["backfill"] = ($$"""{"name": "job", "since": {{At(-30)}}, "until": {{At(-10)}} }""", "backfill job"),
        ["runFailed"] = ("""{"run_ids": ["RUN"]}""", "run job"),
        ["cancelRun"] = ("""{"run_id": "OPEN"}""", "cancel paused"),
        ["setQueue"] = ("""{"name": "bank", "paused": true}""", "pause bank"),
        ["deleteQueue"] = ("""{"name": "bank"}""", "delete bank"),
        ["setCalendar"] = ("""{"name": "cn", "off": ["2027-02-01"]}""", "update cn"),
        ["deleteCalendar"] = ("""{"name": "cn"}""", "delete cn"),
        ["acceptLoss"] = ("""{"cluster": "5f2c81d0"}""", "dismiss cluster 5f2c81d0"),
        ["addPeer"] = ("""{"host": "10.0.0.3:8899"}""", "add 10.0.0.3:8899"),
        ["drainPeer"] = ("""{"host": "10.0.0.2:8899", "drained": true}""", "drain 10.0.0.2:8899"),
        ["removePeer"] = ("""{"host": "10.0.0.2:8899"}""", "remove 10.0.0.2:8899"),
        ["transferLeader"] = ("""{"host": "10.0.0.1:8899"}""", "lead 10.0.0.1:8899"),
        ["import"] = ($$"""{"task_id": "7", "task": {{JobWorld.TaskOf("new", "@daily")}} }""", "restore 1"),
    };

    private readonly JobWorld _world = new(
        adapt: static parts => parts with { Cluster = new FixedCluster { Lost = [new("5f2c81d0", "/x", new(1))] } })
    {
        Respond = JobWorld.Always(HttpStatusCode.InternalServerError),
    };

    private static IEnumerable<string> JournaledCalls =>
        ApiCalls.All.Where(static call => call.IsJournaled).Select(static call => call.Path["/xcron/".Length..]);

    [TestCaseSource(nameof(JournaledCalls))]
    public async Task Every_call_that_changes_something_has_one_entry_with_its_note(string call)
    {
        await _world.DoAsync("setQueue", """{"name": "bank"}""");
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        await _world.CreateAsync("job", Every10, Failing);
        await _world.CreateAsync("paused", "@daily", """ "paused": true """);
        await _world.PassAsync(12);
        var open = (await _world.DoAsync("runTask", """{"name": "paused"}""")).GetProperty("run_id").GetString();
        var before = (await ChangesAsync()).Length;
        var body = Calls[call].Body.Replace("RUN", _world.Calls[0].RunId, StringComparison.Ordinal)
            .Replace("OPEN", open, StringComparison.Ordinal);

        await (call == "import"
            ? _world.DoAsync("import?paused=false&note=why", body)
            : _world.DoAsync(call, $"{{\"note\": \"why\", {body.TrimStart()[1..]}"));

        var changes = await ChangesAsync();
        Assert.That(changes, Has.Length.EqualTo(before + 1));
        Assert.That(Describe(changes[0]), Is.EqualTo(Calls[call].Entry));
        Assert.That(changes[0].GetProperty("note").GetString(), Is.EqualTo("why"));
    }

    [Test]
    public void Only_the_calls_that_store_nothing_have_no_entry() => Assert.That(
        ApiCalls.All.Where(static call => call.ChangesNoTask).Select(static call => call.Path["/xcron/".Length..]),
        Is.EquivalentTo(["testCallback", "testAlert", "readHolidays"]));

    [Test]
    public async Task Calls_that_change_nothing_and_single_one_time_tasks_have_no_entry()
    {
        await _world.CreateAsync("job", "@daily", """ "paused": true, "done_within": 5 """);
        await _world.DoAsync("setQueue", """{"name": "bank"}""");
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        var entries = await JournalAsync();

        await _world.CreateAsync("job", "@daily", """ "paused": true, "done_within": 5 """);
        await _world.OnJobAsync("pauseTask");
        await _world.OnJobAsync("updateTask", """ "format": "@daily" """);
        await _world.OnJobAsync("dismissRun", $"\"until\": {At(-5)}");
        await _world.DoAsync("changeTasks", """{"action": "delete", "name_prefix": "job", "dry_run": true}""");
        await _world.DoAsync("setQueue", """{"name": "bank"}""");
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        await _world.DoAsync("createTasks", TasksOf(30, "+1h"));
        await _world.DoAsync("updateTask", """{"name": "pay/1", "format": "+2h"}""");
        await _world.DoAsync("deleteTask", """{"name": "pay/1"}""");

        Assert.That(await JournalAsync(), Is.EqualTo(entries));
    }

    [TestCase(""" "format": "@hourly" """, """{"format":"@daily"} {"format":"@hourly"}""")]
    [TestCase(""" "callback": {"timeout": 5} """, """{"callback.timeout":600} {"callback.timeout":5}""")]
    [TestCase(""" "misfire": "skip" """, """{"misfire":"fire_once"} {"misfire":"skip"}""")]
    [TestCase(""" "day_off": "previous" """, """{"day_off":"next"} {"day_off":"previous"}""")]
    [TestCase(""" "tags": {"a": "1", "b": "3"} """, """{"tags.b":"2"} {"tags.b":"3"}""")]
    [TestCase(""" "deadline": 60 """, """{} {"deadline":60}""")]
    [TestCase(""" "callback": {"body": {"a": 1}} """, """{} {"callback.body":{"a": 1}}""")]
    public async Task An_update_has_the_old_and_new_values_of_the_fields_that_it_changes(string fields, string values)
    {
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        await _world.CreateAsync("job", "@daily", """ "calendar":"cn", "day_off":"next", "tags":{"a":"1","b":"2"} """);

        await _world.OnJobAsync("updateTask", fields);

        var change = (await ChangesAsync())[0];
        Assert.That($"{change.GetProperty("before")} {change.GetProperty("after")}", Is.EqualTo(values));
        Assert.That(change.GetProperty("fields").GetArrayLength(), Is.EqualTo(1));
    }

    [Test]
    public async Task No_value_of_a_header_is_kept_and_a_long_value_is_cut()
    {
        await _world.CreateAsync("job", "@daily");
        var body = $"[\"{new string('好', 50_000)}\"]";

        await _world.OnJobAsync("updateTask", """ "callback": {"headers": {"Token": "secret-one"}} """);
        await _world.OnJobAsync(
            "updateTask", $$""" "callback": {"headers": {"Token": "secret-2"}, "body": {{body}} } """);
        await _world.OnJobAsync("deleteTask");

        var change = (await ChangesAsync())[1];
        Assert.That(
            change.GetProperty("fields").ToString(), Is.EqualTo("""["callback.headers.Token","callback.body"]"""));
        Assert.That(change.GetProperty("after").GetProperty("callback.body").GetString(), Does.Match("^.\"好{198}…$"));
        Assert.That(
            _world.Tasks.Journal.Entries.Select(static one => one.Encoded.ToStringUtf8()), Has.None.Contains("secret"));
        Assert.That(_world.Tasks.Journal.Bytes, Is.LessThan(4000));
    }

    [TestCase(20, "@daily", 20, "pause pay/")]
    [TestCase(21, "@daily", 1, "pause 21")]
    [TestCase(700, "@daily", 1, "pause 700")]
    [TestCase(2, "+1h", 1, "pause 2")]
    public async Task A_call_for_many_tasks_has_one_entry(int tasks, string format, int entries, string newest)
    {
        await _world.DoAsync("createTasks", TasksOf(tasks, format));
        var before = (await ChangesAsync()).Length;

        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "pay/"}""");

        Assert.That(await ChangesAsync(), Has.Length.EqualTo(before + entries));
        Assert.That(await JournalAsync(), Does.StartWith(newest));
        Assert.That(await JournalAsync("&name=pay/1"), format == "+1h" ? Is.Empty : Does.StartWith("pause"));
    }

    [Test]
    public async Task The_entries_of_a_call_become_one_when_its_later_commands_make_them_too_many()
    {
        await _world.DoAsync("createTasks", TasksOf(25, Every10, Failing));
        await _world.PassAsync(12);

        await _world.DoAsync("runFailed", """{"since": "-1h", "same_id": true}""");

        Assert.That(await JournalAsync(), Is.EqualTo("retry 25, create 25"));
        Assert.That((await ChangesAsync())[0].GetProperty("name_prefix").GetString(), Is.EqualTo("pay/"));
    }

    [TestCase("deleteTask", "", 2)]
    [TestCase("updateTask", """ "done_within": null """, 2)]
    [TestCase("dismissRun", """ "until": "+1h" """, 2)]
    public async Task An_entry_says_how_many_debts_have_ended(string call, string fields, int debts)
    {
        await _world.CreateAsync("job", Every10, Failing);
        await _world.PassAsync(22);

        await _world.OnJobAsync(call, fields);

        Assert.That((await ChangesAsync())[0].GetProperty("debts").GetInt32(), Is.EqualTo(debts));
    }

    [Test]
    public async Task Filters_and_pages_find_a_task_under_its_old_name_and_after_its_delete()
    {
        var id = (await _world.CreateAsync("old", "@daily")).GetProperty("task_id").GetString();
        await _world.CreateAsync("other", "@daily");
        await _world.PassAsync(5);
        await _world.DoAsync("updateTask", $$"""{"task_id": "{{id}}", "name": "job"}""");
        Assert.That(await JournalAsync("&name=job"), Is.EqualTo("update job, create old"));
        await _world.OnJobAsync("deleteTask");
        var cursor = (await _world.GetAsync("listChanges?limit=3")).GetProperty("next_cursor").GetString();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(await JournalAsync($"&task_id={id}"), Is.EqualTo("delete job, update job, create old"));
            Assert.That(await JournalAsync("&name=old"), Is.EqualTo("update job, create old"));
            Assert.That(await JournalAsync("&name_prefix=ot"), Is.EqualTo("create other"));
            Assert.That(await JournalAsync($"&since={At(5)}"), Is.EqualTo("delete job, update job"));
            Assert.That(await JournalAsync($"&until={At(5)}"), Is.EqualTo("create other, create old"));
            Assert.That(await JournalAsync("&by=nobody"), Is.Empty);
            Assert.That(await JournalAsync($"&cursor={cursor}"), Is.EqualTo("create old"));
            Assert.That((await ChangesAsync())[1].GetProperty("before").ToString(), Is.EqualTo("""{"name":"old"}"""));
        }
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_full_journal_forgets_entries_of_whoever_has_most_and_says_so()
    {
        await _world.CreateAsync("job", "@daily");
        Assert.That((await _world.GetAsync("listChanges")).GetProperty("complete").GetBoolean());
        var dates = Enumerable.Range(0, 3000)
            .Select(static day => $"\"{new DateOnly(2027, 1, 1).AddDays(2 * day):O}\"").ToArray();

        for (var turn = 0; turn < 500; turn++)
        {
            var off = string.Join(',', dates[(turn % 2)..]);
            await _world.DoAsync("setCalendar", $$"""{"name": "cn", "off": [{{off}}]}""");
        }

        var found = await _world.GetAsync("listChanges?name=cn");
        Assert.That(found.GetProperty("complete").GetBoolean(), Is.False);
        Assert.That(await JournalAsync("&name=job"), Is.EqualTo("create job"));
        Assert.That(_world.Tasks.Journal.Bytes, Is.InRange(Journal.MaxBytes - 20_000, Journal.MaxBytes));
        Assert.That(_world.Tasks.TaskBytes, Is.GreaterThan(_world.Tasks.Journal.Bytes));
        Assert.That(
            (await ChangesAsync())[0].GetProperty("before").ToString(), Is.EqualTo("""{"off":["2027-01-01"]}"""));
    }

    [Test]
    public async Task A_backup_brings_the_journal_and_the_pauses_once_into_any_cluster()
    {
        await _world.DoAsync("createTasks", TasksOf(21, "@daily"));
        await _world.DoAsync("updateTask", """{"name": "pay/1", "callback": {"body": [ "\ud800 好" ]}}""");
        await _world.DoAsync("pauseTask", """{"name": "pay/1", "note": "<b>对账\n"}""");
        var backup = await _world.BackupAsync();
        using var empty = new JobWorld();
        using var used = new JobWorld();
        await empty.PassAsync(1);
        await used.PassAsync(1);
        await used.CreateAsync("job", "@daily");

        await empty.DoAsync("import?paused=false", backup);
        await empty.DoAsync("import?paused=false", backup);
        await used.DoAsync("import?paused=false", backup);
        await used.DoAsync("import?paused=false", backup);

        var restored = (await empty.GetAsync("listChanges?name=pay/1")).GetProperty("changes").EnumerateArray();
        var task = await empty.GetAsync("queryTask?name=pay/1");
        Assert.That(Describe(restored.First()), Is.EqualTo("restore 21"));
        Assert.That(
            restored.Skip(1).Select(static one => one.GetRawText()),
            Is.EqualTo((await ChangesAsync()).Select(static one => one.GetRawText())));
        Assert.That(task.GetProperty("pause_note").GetString(), Is.EqualTo("<b>对账\n"));
        Assert.That(used.Tasks.Journal.Entries, Has.Count.EqualTo(_world.Tasks.Journal.Entries.Count + 2));
    }

    [TestCase("""{"name": "job" , "note": "a, b" }""", "a, b")]
    [TestCase("""{"note": null, "name": "job"}""", null)]
    public async Task A_paused_task_says_when_and_why_until_it_is_resumed(string body, string? note)
    {
        await _world.CreateAsync("job", "+1h");
        await _world.PassAsync(3);

        await _world.DoAsync("pauseTask", body);
        await _world.OnJobAsync("pauseTask", """ "note": "too late" """);

        var task = await _world.GetAsync("queryTask?name=job");
        Assert.That(SecondsOf(task, "pause_time"), Is.EqualTo(3));
        Assert.That(task.TryGetProperty("pause_note", out var kept) ? kept.GetString() : null, Is.EqualTo(note));
        await _world.OnJobAsync("resumeTask");
        Assert.That((await _world.GetAsync("queryTask?name=job")).ToString(), Does.Not.Contain("pause"));
    }

    [Test]
    public async Task A_service_that_is_gone_pauses_its_task_as_http_410()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Gone);
        await _world.CreateAsync("job", Every10);
        await _world.CreateAsync("other", "@daily", """ "paused": true """);

        await _world.PassAsync(11);

        var tasks = (await _world.GetAsync("listTasks?paused_by=http_410")).GetProperty("tasks");
        Assert.That(tasks.EnumerateArray().Single().GetProperty("name").GetString(), Is.EqualTo("job"));
    }

    [TestCase(ClusterVersion.V09, ExpectedResult = "")]
    [TestCase(ClusterVersion.V011, ExpectedResult = "pause job 10")]
    public async Task<string> A_pause_by_410_has_one_entry_once_all_nodes_write_it(ClusterVersion version)
    {
        using var world = new JobWorld(version) { Respond = JobWorld.Always(HttpStatusCode.Gone) };
        await world.CreateAsync("job", Every10);
        await world.CreateAsync("order", "+1s");

        await world.PassAsync(11);
        await world.DoAsync("runTask", """{"name": "job"}""");
        await world.PassAsync(1);

        var changes = (await world.GetAsync("listChanges?by=http_410")).GetProperty("changes").EnumerateArray();
        return string.Join(", ", changes.Select(static change =>
            $"{change.GetProperty("action")} {change.GetProperty("name")} {SecondsOf(change, "time"):0}"));
    }

    [TestCase("""{"name": "job", "note": ["why"]}""", "at most 200 characters")]
    [TestCase("""{"name": "job", "note": "LONG"}""", "at most 200 characters")]
    [TestCase("""{"name": "job", "note": "a", "note": "b"}""", "given twice")]
    [TestCase("""{"note": "a"}""", "both missing")]
    [TestCase("""{"name": "job", "note": "a",}""", "JSON")]
    public async Task A_wrong_note_is_refused(string body, string error)
    {
        await _world.CreateAsync("job", "@daily");

        var answer = await _world.PostAsync(
            "pauseTask", body.Replace("LONG", new string('好', 201), StringComparison.Ordinal));

        Assert.That((answer.Code, await _world.StateAsync("job")), Is.EqualTo((ApiCode.BadRequest, "scheduled")));
        Assert.That(answer.Message, Does.Contain(error));
    }

    public void Dispose() => _world.Dispose();

    private static string TasksOf(int count, string format, string options = "")
    {
        var tasks = Enumerable.Range(0, count).Select(number => JobWorld.TaskOf($"pay/{number}", format, options));
        return $$"""{"tasks": [{{string.Join(',', tasks)}}]}""";
    }

    private static string Describe(JsonElement change) => $"{change.GetProperty("action")} "
        + (change.TryGetProperty("count", out var count) ? count : change.GetProperty("name"));

    private async Task<JsonElement[]> ChangesAsync(string query = "") =>
        [.. (await _world.GetAsync($"listChanges?limit=1000{query}")).GetProperty("changes").EnumerateArray()];

    private async Task<string> JournalAsync(string query = "") =>
        string.Join(", ", (await ChangesAsync(query)).Select(Describe));
}

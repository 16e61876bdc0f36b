using System.Net;
using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Tests.Api.Operations.Teams;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;

namespace XCron.Daemon.Tests.Api.Operations.Apply;

/// <summary>Warnings about runs that nobody meant to lose or to send. It is Friday, 2027-01-15, 16:00.</summary>
[WithAndWithoutType]
internal sealed class UnmeantWorkTests
{
    private const string Monthly = "0 9 25 * *";
    private const string OnCalendar = "\"calendar\": \"cn\"";
    private const string Dropped = "2027-04-25, 2027-07-25, 2027-09-25, 2027-12-25";
    private const string Calendar = """ "calendars": [{"name": "cn"}] """;

    private JobWorld _world = null!;

    [SetUp]
    public void SetUp() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TearDown]
    public void TearDown() => _world.Dispose();

    [Test]
    public async Task Each_call_refuses_to_drop_a_month_unless_it_chooses_day_off(
        [Values("create", "dry run", "batch", "replace", "update", "apply")] string call,
        [Values("", "skip", "next")] string dayOff)
    {
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        await _world.CreateAsync("old", Monthly);
        var options = OnCalendar + (dayOff == "" ? "" : $", \"day_off\": \"{dayOff}\"");

        var (path, body) = call switch
        {
            "create" => ("createTask", JobWorld.TaskOf("a", Monthly, options)),
            "dry run" => ("createTask", JobWorld.TaskOf("a", Monthly, $"{options}, \"dry_run\": true")),
            "batch" => ("createTasks", $$"""{"tasks": [{{JobWorld.TaskOf("a", Monthly, options)}}]}"""),
            "replace" => ("createTask", JobWorld.TaskOf("old", Monthly, $"{options}, \"if_exists\": \"replace\"")),
            "update" => ("updateTask", $$"""{"name": "old", {{options}} }"""),
            _ => ("apply", Request("", Item("a", Monthly, options))),
        };
        var answer = await _world.PostAsync(path, body);

        Assert.That(
            answer.Text,
            dayOff == ""
                ? Does.Contain("\"code\":1000").And.Contain("2027-04").And.Contain("previous")
                : Does.Not.Contain("\"code\":1000").And.Not.Contain("2027-04"));
    }

    [Test]
    public async Task A_preview_names_the_dropped_dates_unless_it_chooses_day_off([Values("", "skip")] string dayOff)
    {
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");

        var data = await _world.GetAsync(
            $"previewSchedule?format={Monthly}&calendar=cn" + (dayOff == "" ? "" : $"&day_off={dayOff}"));

        Assert.That(WarningsOf(data), dayOff == "" ? Does.Contain(Dropped).And.Contain("\"previous\"") : Is.Empty);
    }

    [TestCase("0 9 * * *", "", "")]
    [TestCase("*/5 * * * 1-5", "", "")]
    [TestCase("0 9 * 10 1-5", "", "")]
    [TestCase("@every 1h", "", "")]
    [TestCase("0 9 * * *", ", \"working_days\": [1]", "")]
    [TestCase(Monthly, ", \"end_at\": \"2027-04-01T00:00Z\"", "")]
    [TestCase("0 9 * * 1", "", "2027-10-04.")]
    [TestCase("0 9 1-3,21-23 * *", "", "2027-10-01")]
    [TestCase("@every 168h", "", "cron expression")]
    public async Task Only_a_whole_period_without_a_run_gets_a_warning(string format, string options, string expected)
    {
        var off = string.Join(',', Enumerable.Range(1, 8).Select(static day => $"\"2027-10-0{day}\""));
        await _world.DoAsync("setCalendar", $$"""{"name": "cn", "off": [{{off}}]}""");

        var data = await _world.CreateAsync("a", format, OnCalendar + options);

        Assert.That(WarningsOf(data), expected == "" ? Is.Empty : Does.Contain(expected));
    }

    [Test]
    public async Task Later_changes_warn_only_of_the_periods_that_they_drop()
    {
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        await _world.CreateAsync("a", Monthly, $"{OnCalendar}, \"day_off\": \"skip\"");

        var update = await _world.DoAsync("updateTask", """{"name": "a", "keep_runs": 5}""");
        var load = await _world.DoAsync("setCalendar", """{"name": "cn", "off": ["2027-05-25"]}""");

        Assert.That(WarningsOf(update), Is.Empty);
        Assert.That(WarningsOf(load), Does.StartWith("a: ").And.Contain("2027-05-25").And.Not.Contain("04-25"));
    }

    [Test]
    public async Task A_day_that_is_closed_by_hand_warns_and_so_does_the_apply_that_reopens_it()
    {
        var request = Request(Calendar, Item("a", "0 17 * * *", OnCalendar));
        await _world.DoAsync("apply", request);

        var load = await _world.DoAsync("setCalendar", """{"name": "cn", "off": ["2027-01-15"]}""");
        await _world.StepAsync();
        await _world.RestartAsync(downSeconds: 2 * 3600);
        var apply = await _world.DoAsync("apply", request);

        Assert.That(WarningsOf(load), Does.Contain("The set pay has declared").And.Contain("next apply undoes"));
        Assert.That(
            WarningsOf(apply),
            Does.Contain("reopens 2027-01-15").And.Contain("at once").And.Contain("undoes the latest change"));
    }

    [TestCase("\"max_concurrent\": 5", "The set pay has declared this queue")]
    [TestCase("\"max_concurrent\": 2", "")]
    [TestCase("\"paused\": true", "")]
    public async Task A_limit_that_is_changed_by_hand_warns(string change, string expected)
    {
        await _world.DoAsync("apply", WithQueue("pay", 2));

        var data = await _world.DoAsync("setQueue", $$"""{"name": "t/bank", {{change}} }""");

        Assert.That(WarningsOf(data), expected == "" ? Is.Empty : Does.StartWith(expected));
    }

    [Test]
    public async Task Without_an_entry_in_the_journal_the_warning_says_that_xcron_cannot_know()
    {
        await _world.DoAsync("apply", WithQueue("pay", 2));
        var journal = _world.Parts.State.Tasks.Journal;
        foreach (var entry in journal.Entries)
            journal.Remove(entry);

        var data = await _world.DoAsync("setQueue", """{"name": "t/bank", "max_concurrent": 5}""");

        Assert.That(WarningsOf(data), Does.Contain("set pay use this queue").And.Contain("cannot know"));
    }

    [Test]
    public async Task A_restore_declares_nothing()
    {
        await _world.DoAsync("setQueue", """{"name": "t/bank"}""");
        await _world.ApplyAsync("", Item("a", Monthly, "\"queue\": \"t/bank\""));
        using var other = new JobWorld();
        await other.DoAsync("import?paused=false", await _world.BackupAsync());

        var data = await other.DoAsync("setQueue", """{"name": "t/bank", "max_concurrent": 5}""");

        Assert.That(WarningsOf(data), Does.Contain("cannot know"));
    }

    [Test]
    public async Task An_apply_names_the_other_set_only_if_it_changes_what_they_share()
    {
        await _world.DoAsync("apply", WithQueue("pay", 1));
        var own = await _world.DoAsync("apply", WithQueue("pay", 2));
        var same = await _world.DoAsync("apply", WithQueue("shop", 2));
        var other = await _world.DoAsync("apply", WithQueue("shop", 3));
        var back = await _world.DoAsync("apply", WithQueue("pay", 2));

        Assert.That(WarningsOf(own) + WarningsOf(same), Is.Empty);
        Assert.That(WarningsOf(other), Does.StartWith("queue t/bank: The set pay ").And.Not.Contain("shop"));
        Assert.That(WarningsOf(back), Does.Contain("set shop ").And.Contain("undoes the latest change"));
    }

    [Test]
    public async Task A_team_does_not_learn_the_name_of_another_set([Values("t/a", "a")] string task)
    {
        await _world.DoAsync("apply", WithQueue("secret", 2, task));
        var team = new ApiEndpoints(_world.Parts with { Keys = new([TeamHost.Hash("write", "t/")]) });
        var request = ApiHost.Request("POST", "/xcron/apply", WithQueue("t/own", 3));
        request.Request.Headers["X-Api-Key"] = "write";

        await team.HandleAsync(request);

        var answer = await ApiHost.ReadAsync(request);
        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(answer.Text, Does.Not.Contain("secret"));
    }

    [Test]
    public async Task A_new_default_timezone_moves_no_task(
        [Values("apply", "create", "replace")] string call, [Values] bool givesZone)
    {
        var options = call == "replace" ? "\"if_exists\": \"replace\"" : "\"keep_runs\": 5";
        var path = call == "apply" ? "apply" : "createTask";
        await _world.DoAsync(path, BodyWith(options));
        var moved = new ApiEndpoints(
            _world.Parts with { Settings = _world.Parts.Settings with { DefaultTimezone = "UTC" } });
        var request = ApiHost.Request(
            "POST", $"/xcron/{path}", BodyWith(givesZone ? $"{options}, \"timezone\": \"UTC\"" : options));

        await moved.HandleAsync(request);

        var answer = await ApiHost.ReadAsync(request);
        var zone = (await _world.GetAsync("queryTask?name=a")).GetProperty("timezone").GetString();
        Assert.That(answer.Code == 0, Is.EqualTo(call != "create" || !givesZone), answer.Text);
        Assert.That(zone, Is.EqualTo(givesZone && call != "create" ? "UTC" : "Asia/Shanghai"));

        string BodyWith(string fields) =>
            call == "apply" ? Request("", Item("a", Monthly, fields)) : JobWorld.TaskOf("a", Monthly, fields);
    }

    private static string WithQueue(string set, int limit, string? task = null) => $$"""
        {"set": "{{set}}", "queues": [{"name": "t/bank", "max_concurrent": {{limit}} }],
         "tasks": [{{Item(task ?? $"{set}/a", Monthly, "\"queue\": \"t/bank\"")}}]}
        """;

    private static string WarningsOf(JsonElement data) =>
        data.TryGetProperty("warnings", out var warnings) ? string.Join('\n', warnings.EnumerateArray()) : "";
}

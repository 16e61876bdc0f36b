using System.Net;
using System.Text.Json.Nodes;
using XCron.Daemon.Api.Http;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What a task gets for the fields that it leaves out, and which of them it must give.</summary>
internal sealed class DefaultsTests
{
    private const string LongJob = """ "async": {"timeout": 60, "heartbeat": 10} """;
    private const string Payroll = "0 9 25 * *";
    private const string WithCalendar = """ "calendar": "work" """;

    [TestCase("0 1 * * *", "", 600)]
    [TestCase("@manual", "", 600)]
    [TestCase("@after often", "", 600)]
    [TestCase("*/5 * * * * *", "", 600)]
    [TestCase("@every 90s", "", 600)]
    [TestCase("@delay 3m", "", 600)]
    [TestCase("0 1 * * *", LongJob, 30)]
    [TestCase("0 1 * * *", """ "queue": "slow" """, 600)]
    [TestCase("+1h", "", 120)]
    [TestCase("+1h", """ "queue": "slow" """, 120)]
    [TestCase("+1h", LongJob, 30)]
    public async Task The_default_timeout_depends_on_the_kind_of_task(string format, string options, int seconds)
    {
        using var world = new JobWorld();
        await world.DoAsync("setQueue", """{"name": "slow", "max_concurrent": 1}""");
        await world.CreateAsync("often", "* * * * *");

        await world.CreateAsync("job", format, options);

        Assert.That((int)(await OptionsAsync(world))["callback"]!["timeout"]!, Is.EqualTo(seconds));
    }

    [TestCase("1900000000", 30, 120)]
    [TestCase("* * * * *", 60, 600)]
    [TestCase("@delay 10s", 30, 600)]
    public async Task A_task_keeps_the_default_timeout_of_an_earlier_release_until_it_is_replaced(
        string format, int before, int after)
    {
        using var world = new JobWorld();
        await world.CreateAsync("job", format);
        await world.OnJobAsync("updateTask", $$""" "callback": {"timeout": {{before}} } """);

        var repeated = await world.CreateAsync("job", format);
        var kept = (int)(await OptionsAsync(world))["callback"]!["timeout"]!;
        await world.CreateAsync("job", format, "\"if_exists\": \"replace\"");

        Assert.That((repeated.GetProperty("existing").GetBoolean(), kept), Is.EqualTo((true, before)));
        Assert.That((int)(await OptionsAsync(world))["callback"]!["timeout"]!, Is.EqualTo(after));
    }

    [TestCase("", """ "format": "0 1 * * *" """, 600)]
    [TestCase(LongJob, """ "async": null """, 600)]
    [TestCase(LongJob, """ "async": null, "callback": {"timeout": 5} """, 5)]
    [TestCase(LongJob, """ "format": "0 1 * * *" """, 30)]
    public async Task An_update_leaves_the_work_enough_time(string options, string update, int seconds)
    {
        using var world = new JobWorld();
        await world.CreateAsync("job", "* * * * *", options);

        await world.OnJobAsync("updateTask", update);

        Assert.That((int)(await OptionsAsync(world))["callback"]!["timeout"]!, Is.EqualTo(seconds));
    }

    [Test]
    public async Task A_login_page_does_not_finish_a_long_job()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

        await world.CreateAsync("job", "+1s", LongJob);
        await world.PassAsync(2);

        Assert.That(await world.StatusesAsync("job"), Is.Not.EqualTo("ok"));
    }

    [Test]
    public async Task A_task_with_the_defaults_of_0_10_is_found_by_a_repeat_and_an_apply_gives_it_the_new_ones()
    {
        using var world = new JobWorld();
        string[] tasks = [JobWorld.TaskOf("job", "0 1 * * *"), JobWorld.TaskOf("long", "0 1 * * *", LongJob)];
        await world.DoAsync("apply", SetOf(tasks));
        const string Former = """ "retry": {"max_attempts": 5}, "callback": {"timeout": 30} """;
        await world.DoAsync("updateTask", $$"""{"name": "job", {{Former}} }""");
        await world.DoAsync("updateTask", $$"""{"name": "long", {{Former}}, "async": {"must_report": false} }""");
        var before = await OptionsAsync(world);

        foreach (var task in tasks)
            Assert.That((await world.DoAsync("createTask", task)).GetProperty("existing").GetBoolean());
        Assert.That((await OptionsAsync(world)).ToJsonString(), Is.EqualTo(before.ToJsonString()));
        await world.DoAsync("apply", SetOf(tasks));

        var after = await OptionsAsync(world);
        using (Assert.EnterMultipleScope())
        {
            Assert.That((int)before["retry"]!["max_attempts"]!, Is.EqualTo(5));
            Assert.That((int)before["callback"]!["timeout"]!, Is.EqualTo(30));
            Assert.That(((int)after["retry"]!["for"]!, (int)after["callback"]!["timeout"]!), Is.EqualTo((3600, 600)));
            Assert.That((string?)after["next_run_time"], Is.EqualTo((string?)before["next_run_time"]));
            Assert.That((bool)(await OptionsAsync(world, "long"))["async"]!["must_report"]!, Is.False);
        }
    }

    [Test]
    public async Task An_existing_task_keeps_its_zone_and_a_new_one_must_name_it_while_the_nodes_differ()
    {
        using var world = new JobWorld(adapt: static parts => WithOtherZone(parts));
        await world.DoAsync("apply", SetOf(JobWorld.TaskOf("job", "0 1 * * *", """ "timezone": "Asia/Tokyo" """)));
        var bare = JobWorld.TaskOf("job", "0 1 * * *");

        var repeated = await world.DoAsync("createTask", bare);
        await world.DoAsync("apply", SetOf(JobWorld.TaskOf("job", "0 2 * * *")));
        await world.CreateAsync("job", "0 3 * * *", """ "if_exists": "replace" """);
        var refused = await world.PostAsync("createTask", JobWorld.TaskOf("new", "0 1 * * *"));
        await world.CreateAsync("anywhere", "*/5 * * * *");
        await world.CreateAsync("interval", "@every 1d");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(repeated.GetProperty("existing").GetBoolean());
            Assert.That((string?)(await OptionsAsync(world))["timezone"], Is.EqualTo("Asia/Tokyo"));
            Assert.That(refused.Code, Is.EqualTo(1000));
            Assert.That(refused.Message, Does.Contain("b:7000"));
        }
    }

    [TestCase(9, 0)]
    [TestCase(300, 1040)]
    public async Task A_delay_under_the_name_of_a_finished_task_is_a_repeat_for_ten_minutes(int minutes, int code)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.CreateAsync("job", "+1s");
        await world.PassAsync(2);
        await world.RestartAsync(minutes * 60);

        var single = await world.PostAsync("createTask", JobWorld.TaskOf("job", "+1s"));
        var many = await world.DoAsync("createTasks", $$"""{"tasks": [{{JobWorld.TaskOf("job", "+1s")}}]}""");
        await world.CreateAsync("job", "+1s", """ "if_exists": "replace" """);
        await world.PassAsync(2);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(single.Code, Is.EqualTo(code));
            Assert.That(many.GetProperty("results")[0].GetProperty("code").GetInt32(), Is.EqualTo(code));
            Assert.That(world.Calls.Select(static call => call.RunId).Distinct().Count(), Is.EqualTo(2));
        }
    }

    [TestCase(Payroll, "", true)]
    [TestCase("0 9 25 5 *", "", true)]
    [TestCase("0 9 1,2 * *", "", true)]
    [TestCase(Payroll, """, "day_off": "skip" """, false)]
    [TestCase(Payroll, """, "day_off": "previous" """, false)]
    [TestCase(Payroll, """, "end_at": "2027-03-31T00:00:00Z" """, false)]
    [TestCase("0 9 1-3 * *", "", false)]
    [TestCase("0 9 * * MON", "", false)]
    [TestCase("0 9 * * *", "", false)]
    public async Task A_calendar_that_drops_a_month_needs_day_off(string format, string options, bool isRefused)
    {
        using var world = await WithCalendarAsync();

        var answer = await world.PostAsync("createTask", JobWorld.TaskOf("job", format, WithCalendar + options));

        Assert.That(answer.Code, Is.EqualTo(isRefused ? 1000 : 0), answer.Text);
    }

    [Test]
    public async Task A_stored_task_keeps_a_calendar_that_drops_a_month_until_its_days_change()
    {
        // Releases before 0.11 did not store the skip, so their exports lack it.
        using var old = await WithCalendarAsync();
        await old.DoAsync("apply", SetOf(JobWorld.TaskOf("job", Payroll, WithCalendar + """, "day_off": "skip" """)));
        var export = (await old.BackupAsync("export")).Replace(",\"day_off\":\"skip\"", "");
        using var world = await WithCalendarAsync();
        await world.DoAsync("import?paused=false", export);
        Assert.That((await OptionsAsync(world))["day_off"], Is.Null);

        await world.CreateAsync("job", Payroll, WithCalendar);
        await world.DoAsync("apply", SetOf(JobWorld.TaskOf("job", Payroll, WithCalendar + """, "title": "a" """)));
        await world.CreateAsync("job", Payroll, WithCalendar + """, "title": "b", "if_exists": "replace" """);
        await world.OnJobAsync("updateTask", $"\"format\": \"{Payroll}\", \"title\": \"c\"");
        var moved = await world.PostAsync("updateTask", """{"name": "job", "format": "0 9 26 * *"}""");
        await world.OnJobAsync("updateTask", """ "day_off": "skip" """);
        await world.OnJobAsync("updateTask", """ "format": "0 9 26 * *" """);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(moved.Code, Is.EqualTo(1000));
            Assert.That(await world.BackupAsync("export"), Does.Contain("\"day_off\":\"skip\""));
        }
    }

    [TestCase("0 0 9 ? * 2-6", false)]
    [TestCase("0 0 9 ? * MON-FRI", true)]
    [TestCase("quartz(0 0 9 ? * 2-6)", true)]
    public async Task A_numbered_weekday_beside_a_question_mark_needs_a_dialect(string format, bool isAccepted)
    {
        using var world = new JobWorld();

        var answer = await world.PostAsync("createTask", JobWorld.TaskOf("job", format));

        Assert.That(answer.Code == 0, Is.EqualTo(isAccepted), answer.Text);
    }

    /// <summary>The oracle is <see cref="WithDefaults"/>, which restates the manual.</summary>
    [Test]
    public async Task Every_way_in_gives_the_same_task_with_its_defaults_left_out_or_written([Range(1, 40)] int seed)
    {
        var bare = RandomTask(new Random(seed), out var timeout);
        var written = WithDefaults(bare, timeout);
        using var first = await WithCalendarAsync();
        await first.DoAsync("createTask", written.ToJsonString());
        var expected = await DefinitionAsync(first);
        var line = (await first.BackupAsync("export")).Split('\n').Single(static one => one.Contains("\"task\":"));

        foreach (var task in (JsonObject[])[bare, written])
        {
            foreach (var (way, calls) in WaysIn(task, line))
            {
                using var world = await WithCalendarAsync();
                foreach (var (call, body) in calls)
                    await world.DoAsync(call, body);

                var where = $"{way} of {task.ToJsonString()}";
                Assert.That(await DefinitionAsync(world), Is.EqualTo(expected), where);
                foreach (var repeat in (JsonObject[])[bare, written])
                {
                    var answer = await world.DoAsync("createTask", repeat.ToJsonString());
                    Assert.That(answer.GetProperty("existing").GetBoolean(), where);
                }
            }
        }
    }

    private static IEnumerable<(string Way, (string Call, string Body)[] Calls)> WaysIn(JsonObject task, string line)
    {
        var json = task.ToJsonString();
        var isOnce = IsOnce(task);
        var other = $$"""
            {"name": "job", "format": "{{(isOnce ? "+9h" : "*/7 * * * *")}}", "retry": {"max_attempts": 3},
             "callback": {"url": "http://shop.test/other", "timeout": 7} }
            """;
        yield return ("create", [("createTask", json)]);
        yield return ("batch", [("createTasks", $$"""{"tasks": [{{json}}]}""")]);
        yield return ("replace", [("createTask", other), ("createTask", With(task, "if_exists", "replace"))]);

        // In an update, null asks for the default.
        var update = task.DeepClone().AsObject();
        update.TryAdd("retry", null);
        update["callback"]!.AsObject().TryAdd("timeout", null);
        yield return ("update", [("createTask", other), ("updateTask", update.ToJsonString())]);

        // An export of 0.10 has no must_report if it is false, so a line must write it.
        var imported = JsonNode.Parse(line)!;
        imported["task"] = task.DeepClone();
        if (task["async"] is null || task["async"]!["must_report"] is not null)
            yield return ("import", [("import?paused=false", imported.ToJsonString())]);
        if (isOnce)
            yield break;
        yield return ("apply", [("apply", SetOf(json))]);
        yield return ("second apply", [("apply", SetOf(other)), ("apply", SetOf(json))]);
    }

    private static JsonObject RandomTask(Random random, out int timeout)
    {
        (string Format, int Timeout)[] formats =
        [
            ("0 1 * * *", 600), ("15 * * * *", 600), ("*/5 * * * *", 600), ("0 9 * * MON", 600), ("@every 2h", 600),
            ("@every 10s", 600), ("@delay 3h", 600), ("@manual", 600), ("1900000000", 120), ("1900000001", 120),
        ];
        (var format, timeout) = formats[random.Next(formats.Length)];
        var callback = new JsonObject { ["url"] = "http://shop.test/job" };
        var task = new JsonObject { ["name"] = "job", ["format"] = format, ["callback"] = callback };
        Maybe(callback, "timeout", random.GetItems([5, 30, 600], 1)[0]);
        Maybe(callback, "expect", "done");
        Maybe(task, "queue", "slow");
        Maybe(task, "async", new JsonObject { ["timeout"] = 60 });
        Maybe(task, "deadline", 3600);
        Maybe(task, "retry", random.Next(2) == 0 ? new JsonObject { ["max_attempts"] = 5 } : new() { ["for"] = 7200 });
        if (task["async"] is JsonObject job)
            Maybe(job, "must_report", false);
        if (format.Contains('*', StringComparison.Ordinal))
        {
            Maybe(task, "timezone", "Asia/Tokyo");
            Maybe(task, "calendar", "work");
            Maybe(task, "only_latest", true);
        }

        return task;

        void Maybe(JsonObject parent, string name, JsonNode value)
        {
            if (random.Next(3) == 0)
                parent[name] = value;
        }
    }

    private static JsonObject WithDefaults(JsonObject bare, int timeout)
    {
        var task = bare.DeepClone().AsObject();
        var isOnce = IsOnce(task);
        var callback = task["callback"]!.AsObject();
        task.TryAdd("type", isOnce ? 2 : 1);
        task.TryAdd("retry", new JsonObject { ["for"] = isOnce ? 86_400 : 3600 });
        task.TryAdd("keep_runs", 20);
        task.TryAdd("alert", true);
        callback.TryAdd("method", "POST");
        callback.TryAdd("timeout", task["async"] is null ? timeout : 30);
        task["async"]?.AsObject().TryAdd("must_report", callback["expect"] is null);
        task.TryAdd("queue", "default");
        if (!isOnce)
            task.TryAdd("overlap", "queue");
        return task;
    }

    private static bool IsOnce(JsonObject task) => ((string)task["format"]!).All(char.IsAsciiDigit);

    private static string With(JsonObject task, string name, string value)
    {
        var changed = task.DeepClone();
        changed[name] = value;
        return changed.ToJsonString();
    }

    /// <summary>The definition as it is exported, without the set, which only an apply gives.</summary>
    [Test]
    public async Task A_stored_task_without_a_calendar_cannot_get_a_skip(
        [Values("updateTask", "createTask", "apply")] string call)
    {
        const string Skip = """ "day_off": "skip" """;
        using var world = new JobWorld();
        await world.DoAsync("apply", SetOf(JobWorld.TaskOf("job", Payroll, "")));

        var answer = await world.PostAsync(call, call switch
        {
            "updateTask" => $$"""{"name": "job", {{Skip}} }""",
            "createTask" => JobWorld.TaskOf("job", Payroll, Skip + """, "if_exists": "replace" """),
            _ => SetOf(JobWorld.TaskOf("job", Payroll, Skip)),
        });

        Assert.That(answer.Text, Does.Contain("day_off is set, but calendar is not"));
    }

    private static async Task<string> DefinitionAsync(JobWorld world)
    {
        var line = (await world.BackupAsync("export")).Split('\n').Single(static one => one.Contains("\"task\":"));
        var task = JsonNode.Parse(line)!["task"]!.AsObject();
        task.Remove("set");
        return task.ToJsonString();
    }

    private static async Task<JsonObject> OptionsAsync(JobWorld world, string name = "job") =>
        JsonObject.Create(await world.GetAsync($"queryTask?name={name}"))!;

    private static async Task<JobWorld> WithCalendarAsync()
    {
        var world = new JobWorld();
        await world.DoAsync("setCalendar", """{"name": "work"}""");
        await world.DoAsync("setQueue", """{"name": "slow", "max_concurrent": 1}""");
        return world;
    }

    private static ApiParts WithOtherZone(ApiParts parts) =>
        parts with { Settings = parts.Settings with { FindMemberWithOtherZone = static () => "b:7000" } };
}

using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract.Json;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api;

/// <summary>What a new user tries without the manual works, or is right after one refusal.</summary>
internal sealed partial class GuessTests
{
    private const string Create = "/xcron/createTask";
    private const string Callback = """ "callback": {"url": "http://a.test/x"} """;
    private const string Daily = $$""" "format": "0 1 * * *", {{Callback}} """;

    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => _host = new ApiHost();

    [TestCase("0 1 * * *", TaskType.Periodic)]
    [TestCase("0 1 1 1 1", TaskType.Periodic)]
    [TestCase("@every 5m", TaskType.Periodic)]
    [TestCase("rate(5 minutes)", TaskType.Periodic)]
    [TestCase("CRON_TZ=UTC 0 1 1 1 1", TaskType.Periodic)]
    [TestCase("+30m", TaskType.OneShot)]
    [TestCase("1924300800", TaskType.OneShot)]
    [TestCase("2030-12-24T08:00:00+08:00", TaskType.OneShot)]
    [TestCase("Tue Dec 24 2030 08:00:00 GMT+0800 (China Standard Time)", TaskType.OneShot)]
    public async Task The_type_follows_from_the_format(string format, TaskType type)
    {
        var task = $$"""{"format": "{{format}}", {{Callback}}}""";

        var one = await _host.PostAsync(Create, task);
        Assert.That(one.Code, Is.Zero, one.Text);
        Assert.That(_host.LastDefinition().Type, Is.EqualTo(type));
        Assert.That(one.Text, Does.Not.Contain("warnings"));

        var many = await _host.PostAsync("/xcron/createTasks", $$"""{"tasks": [{{task}}]}""");
        Assert.That(many.Data.GetProperty("results")[0].GetProperty("code").GetInt32(), Is.Zero, many.Text);
    }

    [TestCase("once", "+1h", 2)]
    [TestCase("Periodic", "@daily", 1)]
    public async Task A_type_can_be_a_word_and_responses_keep_the_number(string word, string format, int number)
    {
        await _host.PostAsync(Create, $$"""{"type": "{{word}}", "format": "{{format}}", {{Callback}}}""");

        var listed = await _host.GetAsync($"/xcron/listTasks?type={word}");

        Assert.That(listed.Data.GetProperty("tasks")[0].GetProperty("type").GetInt32(), Is.EqualTo(number));
    }

    [TestCase("", true)]
    [TestCase("\"type\": 2,", false)]
    public async Task A_bare_delay_without_a_type_warns_that_it_runs_once(string type, bool warns)
    {
        var answer = await _host.PostAsync(Create, $$"""{{{type}} "format": "30m", {{Callback}}}""");

        Assert.That((answer.Code, answer.Text.Contains("@every 30m")), Is.EqualTo((0, warns)), answer.Text);
    }

    [Test]
    public async Task A_line_that_is_imported_by_hand_needs_no_type()
    {
        using var world = new Jobs.JobWorld();

        await world.DoAsync(
            "import?paused=false", $$$"""{"task_id": "7", "task": {"format": "+1h", {{{Callback}}} }}""");

        Assert.That((await world.GetAsync("queryTask?task_id=7")).GetProperty("type").GetInt32(), Is.EqualTo(2));
    }

    [TestCase("")]
    [TestCase("\"type\": 1,")]
    [TestCase("\"type\": 2,")]
    public async Task An_imported_timestamp_counts_from_its_create_time_whatever_the_type_says(string type)
    {
        using var world = new Jobs.JobWorld();
        var task = $$"""{{{type}} "format": "1799999000", {{Callback}} }""";

        var import = await world.DoAsync(
            "import?paused=false", $$"""{"task_id":"7","create_time":"1799990000","task":{{task}}}""");

        Assert.That(world.Calls.Select(static call => call.Time), Is.EqualTo(["1799999000"]), import.ToString());
    }

    [TestCase($$""" "cron": "0 1 * * *", {{Callback}} """, """ "format": "0 1 * * *" """)]
    [TestCase($$""" "run_at": "2030-12-24T08:00Z", {{Callback}} """, """ "format": "2030-12-24T08:00Z" """)]
    [TestCase($$""" "Upstash-Delay": "30m", {{Callback}} """, """ "format": "+30m" """)]
    [TestCase($$""" "delaySeconds": 90, {{Callback}} """, """ "format": "+90s" """)]
    [TestCase($$""" "interval": "5m", {{Callback}} """, """ "format": "@every 5m" """)]
    [TestCase($$""" "format": "in 30 minutes", {{Callback}} """, """ "format": "+30m" """)]
    [TestCase($$""" "format": "@daily 8:00", {{Callback}} """, """ "format": "0 8 * * *" """)]
    [TestCase($$""" "format": "every 5 minutes", {{Callback}} """, """ "format": "@every 5m" """)]
    [TestCase($$""" "format": "now", {{Callback}} """, """ "format": "+0s" """)]
    [TestCase($$""" "type": 1, "format": "30m", {{Callback}} """, """ "format": "@every 30m" """)]
    [TestCase($$""" {{Daily}}, "max_retries": 3 """, """ "retry": {"max_attempts": 4} """)]
    [TestCase($$""" {{Daily}}, "max_retires": 0 """, """ "retry": {"max_attempts": 1} """)]
    [TestCase($$""" {{Daily}}, "attempts": 3 """, """ "retry": {"max_attempts": 3} """)]
    [TestCase($$""" {{Daily}}, "maxAttempts": 3 """, """ "retry": {"max_attempts": 3} """)]
    [TestCase($$""" {{Daily}}, "timeout_ms": 5000 """, """ "callback": {"timeout": "5000ms"} """)]
    [TestCase($$""" {{Daily}}, "jitter_seconds": 5 """, """ "jitter": "5s" """)]
    [TestCase($$""" {{Daily}}, "enabled": false """, """ "paused": true """)]
    [TestCase($$""" {{Daily}}, "id": "pay/settle" """, """ "name": "pay/settle" """)]
    [TestCase(""" "format": "+1h", "callback": "http://a.test/x" """, """ "callback": {"url": "http://a.test/x"} """)]
    [TestCase(
        """ "schedule": "@daily", "url": "http://a.test", "method": "put", "tz": "Asia/Shanghai", "retries": 2 """,
        """ "timezone": "Asia/Shanghai" """)]
    [TestCase(
        $$""" {{Daily}}, "concurrencyPolicy": "Forbid", "startingDeadlineSeconds": 60, "suspend": true """,
        """ "overlap": "skip" """)]
    [TestCase(
        $$"""
        "scheduleConf": "0 0 1 * * ?", "jobDesc": "日结", "misfireStrategy": "DO_NOTHING", "executorTimeout": 60,
        "executorBlockStrategy": "SERIAL_EXECUTION", "executorFailRetryCount": 1, {{Callback}}
        """,
        """ "title": "日结" """)]
    public async Task The_advice_of_one_refusal_makes_a_create_right(string fields, string advice)
    {
        var refused = await _host.PostAsync(Create, $"{{{fields}}}");
        var accepted = await _host.PostAsync(Create, Follow($"{{{fields}}}", refused.Message));

        Assert.That(refused.Message, Does.Contain($"write {advice.Trim()}"));
        Assert.That(accepted.Code, Is.Zero, $"{refused.Message}\n{accepted}");
    }

    [Test]
    public async Task Every_value_that_the_table_advises_for_a_task_is_accepted()
    {
        string[] values = ["3", "true", "\"90s\"", "\"0 2 * * *\"", "\"2030-12-24T08:00Z\"", "\"http://b.test\""];
        var followed = 0;
        foreach (var word in FieldSuggestions.All.SelectMany(static guess => guess.Words.Split(' ')).Distinct())
        {
            foreach (var value in values)
            {
                var host = new ApiHost();
                var request = $$"""{ {{Daily}}, "{{word}}": {{value}} }""";
                var refused = await host.PostAsync(Create, request);
                if (refused.Code == 0 || !Advice().IsMatch(refused.Message) || NeedsOthers().IsMatch(refused.Message))
                    continue;
                var accepted = await host.PostAsync(Create, Follow(request, refused.Message));
                Assert.That(accepted.Code, Is.Zero, $"{refused.Message}\n{accepted}");
                followed++;
            }
        }

        Assert.That(followed, Is.GreaterThan(150));
    }

    [TestCase(""" "delay": 5000 """, "write \"format\": … with a delay and its unit")]
    [TestCase(""" "timeout": 5000 """, "write \"callback\": {\"timeout\": …} with a duration and its unit")]
    [TestCase(""" "priority": 1 """, "xcron has no priorities")]
    [TestCase(""" "command": "ls" """, "xcron runs no commands")]
    [TestCase(""" "concurrency": 5 """, "a queue has such limits")]
    [TestCase(""" "min_runs": 5 """, "known are type")]
    [TestCase(""" "retry": 3 """, "write \"retry\": {\"max_attempts\": …}")]
    [TestCase(""" "retry": {"delay": "5s"} """, "\"retry.delay\"; write \"min_backoff\": \"5s\"")]
    [TestCase(""" "retry": {"timezone": "UTC"} """, "write \"timezone\": \"UTC\" outside of retry")]
    [TestCase(""" "async": {"timeout_seconds": 60} """, "write \"timeout\": \"60s\"")]
    [TestCase(""" "opts": {"attempts": 3} """, "\"opts.attempts\"; write \"retry\": {\"max_attempts\": 3}")]
    [TestCase(""" "httpRequest": {"httpMethod": "GET"} """, "\"httpRequest.httpMethod\"; write \"method\": \"GET\"")]
    [TestCase(""" "jitter": "x", "tz": "UTC" """, "Also: unknown field \"tz\"")]
    [TestCase(""" "maxRuns": 1, "tz": "UTC" """, "did you mean \"max_runs\"? Also: unknown")]
    [TestCase(""" "timezone": "CST" """, "perhaps Asia/Shanghai or America/Chicago")]
    public async Task A_refusal_says_what_xcron_has_instead(string field, string advice) =>
        Assert.That((await _host.PostAsync(Create, $"{{{Daily}, {field}}}")).Message, Does.Contain(advice));

    [Test]
    public async Task A_format_of_neither_type_gets_both_forms() => Assert.That(
        (await _host.PostAsync(Create, $$"""{"format": "tomorrow", {{Callback}}}""")).Message,
        Does.Contain("\"0 8 * * *\"").And.Contain("\"+30m\""));

    [TestCase(""" "url": "http://me:hunter2@a.test" """)]
    [TestCase(""" "callback": "http://a.test?token=hunter2" """)]
    [TestCase(""" "body": "hunter2", "text": "hunter2", "headers": {"Key": "hunter2"}, "token": "hunter2" """)]
    [TestCase(""" "callback": {"headers": "Key: hunter2", "payload": "hunter2"} """)]
    public async Task Advice_repeats_no_secret(string fields) =>
        Assert.That((await _host.PostAsync(Create, $"{{{fields}}}")).Text, Does.Not.Contain("hunter2"));

    [TestCase("deleteTask", """{"id": "1001"}""", "write \"task_id\": \"1001\"")]
    [TestCase("pauseTask", """{"id": "pay"}""", "write \"name\": \"pay\"")]
    [TestCase("updateTask", """{"name": "a", "enabled": false}""", "use pauseTask or resumeTask")]
    [TestCase("retryRun", """{"id": "7-1"}""", "write \"run_id\": \"7-1\"")]
    [TestCase("runTask", """{"name": "a", "payload": {}}""", "write \"body\": …")]
    [TestCase("setQueue", """{"name": "q", "concurrency": 5}""", "write \"max_concurrent\": 5")]
    [TestCase("createTasks", """{"tasks": [{"cron": "@daily", "tz": "UTC"}]}""", "write \\\"timezone\\\": \\\"UTC")]
    [TestCase("listTasks?page=2&status=paused", null, "next_cursor of the previous page. Also:")]
    [TestCase("listTasks?status=paused", null, "write state=paused")]
    [TestCase("queryTask?id=7", null, "write task_id=7")]
    [TestCase("previewSchedule?cron=@daily", null, "write format=%40daily")]
    public async Task Other_calls_teach_too(string call, string? body, string advice)
    {
        var answer = await _host.SendAsync(ApiHost.Request(body is null ? "GET" : "POST", $"/xcron/{call}", body));

        Assert.That(answer.Code == 0 ? answer.Text : answer.Message, Does.Contain(advice));
    }

    [TestCase("GET /healthz", "GET /readyz on port")]
    [TestCase("GET /livez", "GET /livez on port")]
    [TestCase("GET /metrics", "GET /metrics on port")]
    [TestCase("GET /openapi.json", "GET /openapi/v2.json")]
    [TestCase("GET /openapi/v1.json", "GET /openapi/v2.json")]
    [TestCase("GET /swagger/index.html", "GET /openapi/v2.json")]
    [TestCase("GET /docs", "open /manual in a browser")]
    [TestCase("GET /xcron/getTask", "GET /xcron/queryTask")]
    [TestCase("GET /xcron/getTasks", "GET /xcron/listTasks")]
    [TestCase("POST /xcron/addTask", "POST /xcron/createTask")]
    [TestCase("POST /xcron/CreateTask/", "POST /xcron/createTask")]
    [TestCase("POST /create_task", "POST /xcron/createTask")]
    [TestCase("POST /xcron/craeteTask", "POST /xcron/createTask")]
    [TestCase("GET /status", "GET /xcron/status")]
    [TestCase("GET /api/v1/tasks", "GET /xcron/listTasks")]
    [TestCase("POST /jobs", "POST /xcron/createTask")]
    [TestCase("GET /jobs/7", "GET /xcron/queryTask")]
    [TestCase("DELETE /tasks/7", "POST /xcron/deleteTask")]
    [TestCase("POST /tasks/7/trigger", "POST /xcron/runTask")]
    [TestCase("GET /tasks/7/runs", "GET /xcron/listRuns")]
    [TestCase("GET /xcron/getRun", "GET /xcron/listRuns")]
    [TestCase("POST /xcron/stopRun", "POST /xcron/cancelRun")]
    [TestCase("POST /xcron/createQueue", "POST /xcron/setQueue")]
    [TestCase("POST /xcron/cancelTask", "POST /xcron/deleteTask with the JSON fields task_id, name")]
    [TestCase("PATCH /tasks/7", "POST /xcron/updateTask with the JSON fields task_id, ")]
    [TestCase("GET /xcron/dlq", "GET /xcron/listRuns?status=failed")]
    [TestCase("POST /xcron/batchCreateTasks", "POST /xcron/createTasks with the JSON fields tasks")]
    [TestCase("GET /zzz", "paths under /xcron/ are createTask, ")]
    public async Task An_unknown_path_names_the_right_one(string request, string advice)
    {
        var answer = await _host.SendAsync(ApiHost.Request(request.Split(' ')[0], request.Split(' ')[1]));

        Assert.That((answer.Status, answer.Code), Is.EqualTo((404, 1031)));
        Assert.That(answer.Message, Does.Contain(advice));
    }

    [Test]
    public async Task A_wrong_method_names_the_parameters_of_the_right_one()
    {
        var answer = await _host.PostAsync("/xcron/listTasks", """{"pageSize": 2}""");

        Assert.That(answer.Message, Does.Contain("must be GET with the query parameters").And.Contain("limit"));
    }

    [TestCase($$""" "cron": "@daily", "tags": ["a"], {{Callback}} """)]
    [TestCase($$""" "tags": ["a"], "cron": "@daily", {{Callback}} """)]
    public async Task A_list_in_place_of_a_map_is_named_once_beside_an_unknown_field(string fields)
    {
        var message = (await _host.PostAsync(Create, $"{{{fields}}}")).Message;

        Assert.That(message, Does.Contain("unknown field \"cron\""));
        Assert.That(message.Split("tags is an array"), Has.Length.EqualTo(2), message);
    }

    /// <summary>Does what the message says: removes each unknown field, and writes each advised one.</summary>
    private static string Follow(string request, string message)
    {
        var task = JsonNode.Parse(request)!.AsObject();
        foreach (Match unknown in Unknown().Matches(message))
            task.Remove(unknown.Groups[1].Value);
        foreach (Match advice in Advice().Matches(message))
        {
            var (name, value) = JsonNode.Parse($"{{{advice.Groups[1]}}}")!.AsObject().Single();
            if (value is JsonObject inner && task[name] is JsonObject existing)
                existing[inner.Single().Key] = inner.Single().Value!.DeepClone();
            else
                task[name] = value!.DeepClone();
        }

        return task.ToJsonString();
    }

    [GeneratedRegex("unknown field \"([^\"]+)\"")]
    private static partial Regex Unknown();

    [GeneratedRegex("""write ("\w+": (\{"\w+": ("[^"]*"|\w+)\}|"[^"]*"|\w+))""")]
    private static partial Regex Advice();

    /// <summary>Advice that needs another task, a queue, a calendar, another field or another type.</summary>
    [GeneratedRegex("write (\"format\": \"@after|\"queue\"|\"calendar\"|\"async\"|\"retry\": \\{\"for\")")]
    private static partial Regex NeedsOthers();
}

using System.Diagnostics;
using System.Text;
using XCron.Daemon.Cli;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli.Apply;

/// <summary>Each test has a set and a prefix of its own. No task is due before 2090.</summary>
[Category("EndToEnd")]
internal sealed class ApplyCommandTests : SharedNode
{
    private const string Format = "0 0 9 1 1 * 2090";

    private string Url => $"{Node.HttpAddress}/job";

    [Test]
    public async Task Output_writes_a_whole_file_and_one_that_a_shell_has_garbled_is_refused()
    {
        await SucceedAsync(Shell, "apply", Save("tasks.toml", Toml("out", "a") + "title = \"日结\""), "--yes");
        var path = Save("listed.toml", "old");

        var failed = await Shell.RunAsync("list", "--toml", "--type", "once", "--output", path);
        Assert.That((failed.Output, await File.ReadAllTextAsync(path)), Is.EqualTo(("", "old")));
        var listed = await SucceedAsync(Shell, "list", "--toml", "--prefix", "out/", "--output", path);
        await SucceedAsync(Shell, "apply", path, "--check");

        var garbled = Encoding.Latin1.GetString(await File.ReadAllBytesAsync(path));
        var refused = await Shell.RunAsync("apply", Save("garbled.toml", garbled), "--yes");
        Assert.That(listed.Output, Is.Empty);
        Assert.That(refused.Errors, Does.Contain("is garbled").And.Contain("--output"));
    }

    [Test]
    public async Task The_file_of_the_guide_is_refused_by_a_cluster_with_another_env(
        [Values("--yes", "--dry-run")] string option)
    {
        var shell = Shell with { Variables = new(Shell.Variables) { ["PAY_URL"] = Url, ["PAY_TOKEN"] = "secret" } };
        var file = DocumentedCodeTests.Blocks("docs/guides/apply.md", "toml").First();

        var other = await shell.RunAsync("apply", Save("other.toml", file.Replace("product", "staging")), option);
        var own = await SucceedAsync(shell, "apply", Save("own.toml", file), "--dry-run");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(other.Exit, Is.EqualTo(ExitCode.Usage));
        Assert.That(other.Errors, Does.Contain("toml:2: env is \"staging\", but this node has env = \"product\""));
        Assert.That(own.Output, Does.Contain("3 to create"));
    }

    [Test]
    public async Task Advice_for_a_guessed_field_is_in_the_syntax_of_the_file()
    {
        var toml = await Shell.RunAsync("apply", Save("guess.toml", $"""
            set = "guess"
            timezone = "UTC"
            [[tasks]]
            name = "guess/a"
            cron = "{Format}"
            url = "{Url}"
            max_retries = 3
            """));
        var json = await Shell.RunAsync(
            "apply", Save("guess.json", """{"set": "guess", "tasks": [{"name": "guess/a", "retries": 3}]}"""));

        Assert.That(
            toml.Errors,
            Does.Contain($"guess.toml:5: task guess/a: unknown field \"cron\"; write format = \"{Format}\"")
                .And.Contain($"write callback.url = \"{Url}\"").And.Contain("write retry.max_attempts = 4")
                .And.Contain("write it below [[tasks]]"));
        Assert.That(json.Errors, Does.Contain("write \"retry\": {\"max_attempts\": 4}"));
    }

    [Test]
    public async Task A_file_without_a_set_changes_nothing_and_shows_its_other_errors_too()
    {
        var right = Toml("unset", "a").Replace("set = \"unset\"", "", StringComparison.Ordinal);

        var onlySet = await Shell.RunAsync("apply", Save("unset.toml", right), "--yes");
        var both = await Shell.RunAsync("apply", Save("unset.toml", right + "retries = 3"), "--yes");

        Assert.That(onlySet.Errors, Does.Contain("such as set = \"shop\"").And.Contain("found 1 error"));
        Assert.That(both.Errors, Does.Contain("write retry.max_attempts = 4").And.Contain("found 2 errors"));
        Assert.That((await Shell.RunAsync("get", "unset/a")).Errors, Does.Contain("there is no task"));
    }

    [Test]
    public async Task The_plan_shows_what_changes_and_the_cluster_becomes_the_file()
    {
        var shell = Shell with { Variables = new() { ["TOKEN"] = "hunter2" } };
        var path = Save("tasks.toml", Toml("plan", "a", "b", "gone") + """
            callback.method = "PUT"
            [[queues]]
            name = "plan/q"
            max_concurrent = 2
            """);
        await SucceedAsync(shell, "apply", path, "--yes");
        await CallAsync("updateTask", """
            {"name": "plan/a", "jitter": 5, "callback": {"body": {"keep": 1, "sum": 10.5}, "headers": {"Key": "old"}}}
            """);
        Save("tasks.toml", Toml("plan", "b", "new", "a") + """
            title = "结算✅🧾\u202e"
            callback.body = { keep = 1, sum = 10.50 }
            callback.headers.Key = "${TOKEN}"
            """);

        var differs = await shell.RunAsync("apply", path, "--check", "--prune", "--yes");
        var applied = await SucceedAsync(shell with { Width = 80, Input = "y\n" }, "apply", path, "--prune");
        var after = await SucceedAsync(shell, "apply", path, "--check", "--prune");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(differs.Exit, Is.EqualTo(ExitCode.Differs), differs.Errors);
            Assert.That(differs.Lines, Is.SupersetOf((string[])
            [
                "~ update task plan/a",
                "    - callback.body.sum = 10.5",
                "    + callback.body.sum = 10.50",
                "    ~ callback.headers.Key = (another hidden value)",
                "    + title = \"结算✅🧾\\u202E\"",
                "    - jitter = 5s",
                "- delete task plan/gone",
                "+ create task plan/new",
                "Plan: 1 to create, 1 to update, 1 to delete, 1 unchanged.",
            ]));
            Assert.That(differs.Output + differs.Errors, Does.Not.Contain("hunter2").And.Not.Contain("keep"));
            Assert.That(applied.Lines[^1], Is.EqualTo("Applied: 1 created, 1 updated, 1 deleted, 1 unchanged."));
            Assert.That(after.Lines[^1], Is.EqualTo("No changes: 3 unchanged."));
            Assert.That((await CallAsync("queryTask?name=plan/a")).ToString(), Does.Contain("hunter2"));
        }
    }

    [Test]
    public async Task The_plan_shows_a_new_name_for_the_same_job_as_a_rename()
    {
        await SucceedAsync(Shell, "apply", Save("tasks.toml", Toml("moved", "old")), "--yes");

        var plan = await SucceedAsync(Shell, "apply", Save("tasks.toml", Toml("moved", "new")), "--dry-run");

        Assert.That(plan.Lines, Is.SupersetOf((string[])["~ rename task moved/old", "    + name = \"moved/new\""]));
    }

    [Test]
    public async Task Nothing_changes_without_a_yes()
    {
        var path = Save("tasks.toml", Toml("ask", "a"));
        var dryFile = Save("dry.toml", "dry_run = true\n" + Toml("ask", "a"));

        int[] exits =
        [
            (await Shell.RunAsync("apply", path)).Exit,
            (await (Shell with { Width = 80, Input = "\n" }).RunAsync("apply", path)).Exit,
            (await Shell.RunAsync("apply", path, "--dry-run", "--yes")).Exit,
            (await Shell.RunAsync("apply", dryFile, "--yes")).Exit,
        ];

        var applied = await SucceedAsync(Shell with { Input = Toml("ask", "a") }, "apply", "-", "--yes", "--json");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(exits, Is.EqualTo([ExitCode.Usage, ExitCode.Failed, ExitCode.Ok, ExitCode.Ok]));
            Assert.That(applied.Json.GetProperty("dry_run").GetBoolean(), Is.False);
            Assert.That(applied.Json.GetProperty("changes")[0].GetProperty("action").GetString(), Is.EqualTo("create"));
        }
    }

    [Test]
    public async Task A_task_that_joins_the_set_while_the_question_is_open_is_not_pruned()
    {
        var shell = Shell with
        {
            Width = 80,
            Input = "y\n",
            Meanwhile = () => SucceedAsync(Shell, "apply", Save("theirs.toml", Toml("race", "theirs")), "--yes"),
        };

        var outcome = await shell.RunAsync("apply", Save("mine.toml", Toml("race", "mine")), "--prune");

        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That((await CallAsync("listTasks?set=race")).ToString(), Does.Contain("theirs").And.Not.Contain("mine"));
    }

    [Test]
    public async Task A_file_without_tasks_deletes_nothing_and_names_the_command_that_does()
    {
        var chain = Toml("empty", "a") + Toml("empty", "b").Split('\n', 2)[1].Replace(Format, "@after empty/a");
        await SucceedAsync(Shell, "apply", Save("full.toml", chain), "--yes");

        var refused = await Shell.RunAsync("apply", Save("empty.toml", Toml("empty")), "--prune", "--yes");
        Assert.That(refused.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(refused.Errors, Does.Contain("xcron delete --set empty"));
        Assert.That((await CallAsync("listTasks?set=empty")).GetProperty("tasks").GetArrayLength(), Is.EqualTo(2));
        await SucceedAsync(Shell with { Width = 80, Input = "y\n" }, "delete", "--set", "empty");

        Assert.That((await CallAsync("listTasks?set=empty")).GetProperty("tasks").GetArrayLength(), Is.Zero);
    }

    [Test]
    public async Task All_errors_come_at_once_with_their_lines()
    {
        var path = Save("tasks.toml", $$"""
            set = "bad"
            prun = true
            [[tasks]]
            name = "bad/url"
            format = "{{Format}}"
            callback.url = "${BASE}/job"
            [[tasks]]
            name = "bad/format"
            callback.url = "{{Url}}"
            format = "61 * * * *"
            [[tasks]]
            name = "bad/a"
            format = "{{Format}}"
            callback.url = "{{Url}}"
            [tasks.retry]
            max_atempts = 3
            [[tasks]]
            name = "bad/a"
            [[queues]]
            name = "bad/q"
            max_concurrent = 0
            """);

        var outcome = await Shell.RunAsync("apply", path, "--yes", "--json");

        var errors = outcome.Json.GetProperty("errors").EnumerateArray()
            .Select(error => $"{error.GetProperty("line")} {error.GetProperty("item")}".Trim());
        using (Assert.EnterMultipleScope())
        {
            Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Usage));
            Assert.That(
                string.Join(", ", errors),
                Is.EqualTo("2, 6 task bad/url, 10 task bad/format, 16 task bad/a, 18 task bad/a, 21 queue bad/q"));
            Assert.That(outcome.Errors, Does.Contain(".toml:18: task bad/a: name is also that of the task in line 11"));
        }
    }

    [Test]
    public async Task What_list_writes_changes_no_definition()
    {
        await CallAsync("setQueue", """{"name": "list/q", "max_concurrent": 3, "max_per_second": 0.5}""");
        await CallAsync("setCalendar", """{"name": "list", "off": ["2090-01-02"], "through": "2090-12-31"}""");
        await CreateAsync(
            """ "headers": {"Authorization": "Bearer hunter2", "Content-Type": "text/json"}, "body": {"a": null} """,
            """
            "name": "list/all", "title": "结算 ${x} \"q\"", "timezone": "Asia/Shanghai", "misfire": "skip",
            "overlap": "allow", "deadline": 1.5, "jitter": 2, "start_at": "3786912000.25", "end_at": "3900000000",
            "max_runs": 7, "calendar": "list", "day_off": "next", "alert": false, "queue": "list/q", "keep_runs": 50,
            "retry": {"max_attempts": 2, "min_backoff": 400, "max_backoff": 500}, "tags": {"a.b c": "${d}", "e": ""},
            "async": {"timeout": 60, "heartbeat": 5}
            """);
        await CreateAsync(
            """ "headers": {"authorization": "Bearer hunter2"}, "text": "a=1\r\n\u001b", "expect": {"code": 0} """,
            """ "name": "list/text", "paused": true """);
        await CreateAsync(""" "body": { "sum": 10.50, "id": 9007199254740993 } """, """ "name": "list/body" """);
        await CreateAsync(""" "method": "GET", "timeout": 5 """, """ "name": "list/get" """);
        await CreateAsync(""" "body": {} """, """ "name": "list/empty" """);
        await CreateAsync(""" "body": [] """, """ "queue": "list/q" """);

        var listed = await SucceedAsync(Shell, "list", "--toml", "--prefix", "list/");
        var secrets = await SucceedAsync(Shell, "list", "--toml", "--secrets", "--queue", "list/q");
        var shell = Shell with { Variables = new() { ["HEADER_AUTHORIZATION"] = "Bearer hunter2" } };
        var applied = await SucceedAsync(shell, "apply", Save("tasks.toml", listed.Output), "--yes", "--json");
        var again = await SucceedAsync(Shell, "list", "--toml", "--set", "list/tasks");

        using (Assert.EnterMultipleScope())
        {
            var fields = applied.Json.GetProperty("changes").EnumerateArray().Select(one => one.GetProperty("fields"));
            Assert.That(fields.Select(one => one.ToString()), Is.EqualTo(Enumerable.Repeat("[\"set\"]", 5)));
            Assert.That(applied.Json.GetProperty("unchanged").GetInt32(), Is.EqualTo(2), "the queue and the calendar");
            Assert.That(listed.Output, Does.Not.Contain("hunter2").And.Not.Contain("fire_once"));
            Assert.That(listed.Errors, Does.Contain("are paused: list/text"));
            Assert.That(secrets.Output, Does.Contain("Authorization = \"Bearer hunter2\""));
            Assert.That(secrets.Errors, Does.Contain("apply needs a name"));
            Assert.That(listed.Lines.Except(again.Lines).Single(), Does.StartWith("adopt = true"));
        }
    }

    [TestCase("report", "@manual", null)]
    [TestCase("plain", "@manual", "OK")]
    [TestCase("list", "30 9 * * *; 0 15 * * *", "[成功] ${x}")]
    [TestCase("object", "@manual", """{\"code\": 0}""")]
    [TestCase("quoted", "@manual", """\"OK\" it's""")]
    public async Task A_listed_file_keeps_the_schedule_an_expected_text_and_must_report(
        string name, string format, string? expect)
    {
        await CallAsync(
            "createTask",
            $$"""
            {"type": 1, "name": "forms-{{name}}/a", "format": "{{format}}", "paused": true,
             "callback": {"url": "http://127.0.0.1:1/"{{(expect is null ? "" : $", \"expect\": \"{expect}\"")}} },
             "async": {"timeout": 60, "must_report": {{(expect is null ? "true" : "false")}} } }
            """);

        var listed = await SucceedAsync(Shell, "list", "--toml", "--prefix", $"forms-{name}/");
        var applied = await SucceedAsync(Shell, "apply", Save("forms.toml", listed.Output), "--yes", "--json");

        var change = applied.Json.GetProperty("changes").EnumerateArray().Single();
        Assert.That(change.GetProperty("fields").ToString(), Is.EqualTo("[\"set\"]"), listed.Output);
    }

    [Test]
    public async Task A_listed_file_keeps_the_pauses_of_a_file_and_leaves_out_those_of_an_operator()
    {
        var path = Save("tasks.toml", Toml("held", "byHand", "byFile") + "paused = true");
        await SucceedAsync(Shell, "apply", path, "--yes");
        await CallAsync("pauseTask", """{"name": "held/byHand"}""");

        var listed = await SucceedAsync(Shell, "list", "--toml", "--set", "held");
        var check = await Shell.RunAsync("apply", Save("listed.toml", listed.Output), "--check");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(check.Exit, Is.Zero, check.Output);
            Assert.That(listed.Errors, Does.EndWith("are paused: held/byHand\n"));
        }
    }

    [Test]
    public async Task A_listed_file_lacks_the_tasks_that_could_not_be_created_again()
    {
        await CallAsync("setCalendar", """{"name": "over"}""");
        (string Name, string Fields)[] tasks =
        [
            ("once", """ "type": 2, "format": "2090-01-01T00:00:00Z" """),
            ("ends", """ "type": 1, "format": "@daily", "end_at": "2080-01-01T00:00:00Z", "paused": true """),
            ("neverAgain", """ "type": 1, "format": "0 0 9 2 1 * 2090", "calendar": "over", "paused": true """),
            ("afterEnds", """ "type": 1, "format": "@after over/ends" """),
            ("afterAfter", """ "type": 1, "format": "@after over/afterEnds fails" """),
            ("afterOnce", """ "type": 1, "format": "@after over/once" """),
            ("paused", """ "type": 1, "format": "@delay 1h", "paused": true, "start_at": "2089-01-01T00:00:00Z" """),
            ("afterPaused", """ "type": 1, "format": "@after over/paused" """),
        ];
        foreach (var (name, fields) in tasks)
            await CallAsync("createTask", $$"""{"name":"over/{{name}}", "callback":{"url":"{{Url}}"}, {{fields}}}""");
        await CallAsync("setCalendar", """{"name": "over", "off": ["2090-01-02"]}""");

        var listed = await SucceedAsync(Shell with { Time = new In2085() }, "list", "--toml", "--prefix", "over/");

        // Under other names, the tasks are as new to this cluster as they are to an empty one.
        var renamed = Save("new.toml", listed.Output.Replace("over/", "new/", StringComparison.Ordinal));
        var plan = await SucceedAsync(Shell, "apply", renamed, "--dry-run", "--json");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                plan.Json.GetProperty("changes").EnumerateArray().Select(one => one.GetProperty("name").GetString()),
                Is.EquivalentTo(["new/paused", "new/afterPaused"]));
            Assert.That(listed.Errors, Does.Contain("has ended, which prune would delete: over/ends, over/neverAgain"));
            Assert.That(listed.Errors, Does.Contain("would delete: over/afterOnce, over/afterEnds, over/afterAfter"));
        }
    }

    [Test]
    [Category("Slow")]
    public async Task The_real_program_applies_lists_and_restores()
    {
        var path = Path.Combine(Folder, "tasks.toml");
        await File.WriteAllTextAsync(path, Toml("real", "a").ReplaceLineEndings("\r\n"), Encoding.Unicode);
        var backup = Path.Combine(Folder, "backup.gz");

        Assert.That(await RunAsync("apply", path, "--yes"), Does.Contain("Applied: 1 created"));
        Assert.That(await RunAsync("list", "--toml", "--set", "real"), Does.Contain("name = \"real/a\""));
        Assert.That(await RunAsync("calendar", "load", "real", Save("d", "2090-01-02")), Does.Contain("+ off 2090"));
        Assert.That(await RunAsync("backup", backup, "--json"), Does.Contain("\"bytes\""));
        await CallAsync("deleteTask", """{"name": "real/a"}""");
        Assert.That(await RunAsync("restore", backup, "--yes"), Does.Contain("To create: 1 task."));
    }

    private async Task<string> RunAsync(params string[] arguments)
    {
        string[] command = [.. DaemonProcess.ThisVersion, .. arguments, "--url", Node.HttpAddress];
        var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true };
        using var process = Process.Start(start)!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.That(process.ExitCode, Is.Zero, output);
        return output;
    }

    private string Toml(string set, params string[] names) => $"set = \"{set}\"\n" + string.Concat(names.Select(name =>
        $"[[tasks]]\nname = \"{set}/{name}\"\nformat = \"{Format}\"\ncallback.url = \"{Url}\"\n"));

    private async Task CreateAsync(string callback, string fields) => await CallAsync(
        "createTask",
        $$"""{"type": 1, "format": "{{Format}}", "callback": {"url": "{{Url}}", {{callback}}}, {{fields}}}""");

    private sealed class In2085 : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => new(2085, 1, 1, 0, 0, 0, TimeSpan.Zero);
    }
}

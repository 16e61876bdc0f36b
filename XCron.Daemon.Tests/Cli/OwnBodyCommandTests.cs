using XCron.Daemon.Cli;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>Runs with a body of their own, tasks without a schedule, and what workers report about a run.</summary>
[Category("EndToEnd")]
internal sealed class OwnBodyCommandTests : CommandFixture
{
    private const string Body = """{"sum": 19.90, "id": 12345678901234567890, "商户": "a+b"}""";

    protected override string[] Settings => ["--log_url", "https://logs.example/?q={run_id}"];

    [Test]
    public async Task A_body_is_sent_as_written_and_the_journal_has_it([Values("argument", "file", "input")] string way)
    {
        var id = await CreateAsync($"body/{way}");
        var path = Path.Combine(Node.Directory, "body.json");
        await File.WriteAllTextAsync(path, $"{Body}\n");
        var value = way switch { "file" => $"@{path}", "input" => "-", _ => Body };

        var run = await (Pipe with { Input = Body }).RunAsync("run", id, "--wait", "--note", "redo", "--body", value);
        var changes = await Pipe.RunAsync("changes", id);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(run.Exit, Is.Zero, run.Errors);
        Assert.That(BodiesOf(id), Is.EqualTo([Body]));
        Assert.That(changes.Lines[1], Does.Contain("callback.body: {").And.Contain("12345678901234567890"));
        Assert.That((await Pipe.RunAsync("runs", id)).Lines[1], Does.Contain("own body"));
    }

    [TestCase("must be a JSON object or array", "--body", "7")]
    [TestCase("is not valid JSON", "--body", """{"a": 1}, "again": "1-1" """)]
    [TestCase("there is no such file", "--body", "@missing.json")]
    [TestCase("not both", "--body", "{}", "--text", "a")]
    [TestCase("takes no --at", "--text", "a", "--at", "2024-02-29 09:00")]
    [TestCase("takes no --at", "--body", "{}", "--again")]
    public async Task A_wrong_body_is_refused_before_anything_is_sent(string error, params string[] options)
    {
        var outcome = await Pipe.RunAsync(["run", await CreateAsync("wrong"), .. options]);

        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Usage));
        Assert.That(outcome.Errors, Does.Contain(error));
    }

    [Test]
    public async Task A_question_and_a_dry_run_show_the_text_and_a_retry_sends_it_again()
    {
        var id = await CreateAsync("asked", "/fail");
        await Pipe.RunAsync("run", id, "--wait");

        var tried = await Pipe.RunAsync("run", id, "--text", "@m=7", "--dry-run", "--json");
        var refused = await (Terminal with { Input = "n\n" }).RunAsync("run", id, "--text", "@m=7");
        var run = await Pipe.RunAsync("run", id, "--text", "@m=7", "--wait", "--json");
        var retry = await Pipe.RunAsync("retry", run.Json.GetProperty("run_id").GetString()!, "--wait");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(tried.Json.GetProperty("text").GetString(), Is.EqualTo("@m=7"));
        Assert.That(refused.Errors, Does.Contain("with the text \"@m=7\" anyway?").And.Contain("no scheduled run"));
        Assert.That(retry.Output, Does.Contain("with its own body"), retry.Errors);
        Assert.That(BodiesOf(id), Is.EqualTo(["{}", "@m=7", "@m=7"]));
    }

    [Test]
    public async Task No_command_advises_or_repeats_a_run_whose_body_is_forgotten()
    {
        var id = await CreateAsync("forgotten", "/fail");
        var run = await Pipe.RunAsync("run", id, "--body", Body, "--wait", "--json");
        var runId = run.Json.GetProperty("run_id").GetString()!;
        await PostAsync("updateTask", """{"name": "forgotten", "callback": {"method": "GET"}}""");

        var latest = await Pipe.RunAsync("retry", id);
        var named = await Pipe.RunAsync("retry", runId);
        var again = await Pipe.RunAsync("run", runId, "--again");
        var all = await Pipe.RunAsync("retry", id, "--all", "--yes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((string[])[latest.Errors, named.Errors, again.Errors], Has.All.Contain("with --body or --text"));
        Assert.That(all.Output, Does.Contain("Nothing was started"));
        Assert.That((await Pipe.RunAsync("get", id)).Output, Does.Not.Contain("xcron retry"));
        Assert.That((await Pipe.RunAsync("get", runId)).Output, Does.Not.Contain("xcron retry"));
        Assert.That(BodiesOf(id), Is.EqualTo([Body]));
    }

    [Test]
    public async Task A_manual_job_shows_its_worker_log_and_link_as_plain_text()
    {
        await PostAsync(
            "createTask",
            $$"""
            {"type": 1, "name": "manual", "format": "@manual", "retry": {"max_attempts": 1},
             "async": {"timeout": 600, "must_report": true}, "callback": {"url": "{{Receiver.Url}}/job"} }
            """);
        var runId = (await Pipe.RunAsync("run", "manual", "--json")).Json.GetProperty("run_id").GetString()!;
        await Eventually.HoldsAsync(
            async () => (await Pipe.RunAsync("get", runId, "--json")).Json.TryGetProperty("accept_time", out _),
            static () => "the job was not accepted");
        var token = Receiver.Callbacks.Single(call => call.RunId == runId).Headers["X-Xcron-Report-Token"];
        var frames = string.Concat(Enumerable.Range(1, 30).Select(static line => $@"\r\n\tat Settle.java:{line}"));
        await PostAsync(
            "reportRun",
            $$"""{"token": "{{token}}", "status": "failed", "worker": "pay-2", "log": "{{FailureText}}{{frames}}"}""");

        var task = await Terminal.RunAsync("get", "manual");
        var run = await Terminal.RunAsync("get", runId);
        var followed = await Terminal.RunAsync("run", runId, "--wait");

        using var scope = Assert.EnterMultipleScope();
        foreach (var output in (string[])[task.Output, run.Output, followed.Output])
        {
            Assert.That(output, Does.Match("worker +pay-2").And.Contain($"https://logs.example/?q={runId}\n"));
            Assert.That(output, Does.Contain("    no\\u009B2J money\\u202E\n        at Settle.java:1\n"));
        }

        Assert.That(task.Output, Does.Contain("all 31 lines").And.Contain("must_report true"));
        Assert.That(task.Output, Does.Not.Contain("next run").And.Not.Contain("java:30"));
        Assert.That(run.Output, Does.Contain("java:30"));
        Assert.That((await Pipe.RunAsync("runs", "manual")).Lines[1], Does.Contain("pay-2"));
        Assert.That((await Pipe.RunAsync("list", "--prefix", "manual")).Lines[1], Does.EndWith("@manual"));
        Assert.That((await Pipe.RunAsync("preview", "@manual")).Lines, Has.Length.EqualTo(1));
    }

    private IEnumerable<string> BodiesOf(string id) =>
        Receiver.Callbacks.Where(call => call.TaskId == id).Select(static call => call.Body);
}

using System.Text.Json;
using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
internal sealed class CreateTaskCommandTests : CommandFixture
{
    [Test]
    public async Task A_cron_task_shows_its_next_runs_and_is_created_only_once()
    {
        string[] create =
        [
            "create", "leap", "0 1 29 2 *", Receiver.Url, "--timezone", "Asia/Shanghai", "--done-within", "5h",
            "--in-order", "--attempts", "8", "--timeout", "90", "--title", "闰日", "--note", "first",
        ];

        var (first, second) = (await Pipe.RunAsync(create), await Pipe.RunAsync(create));
        var task = await TaskAsync("leap");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((first.Exit, second.Exit), Is.EqualTo((0, 0)), first.Errors + second.Errors);
        Assert.That(first.Lines[0], Is.EqualTo($"Created leap ({task.GetProperty("task_id")})."));
        Assert.That(first.Lines.Count(static line => line.Contains("-02-29 01:00:00 +08:00")), Is.EqualTo(3));
        Assert.That(second.Lines[0], Does.EndWith("exists already."));
        Assert.That(task.GetProperty("done_within").GetInt32(), Is.EqualTo(5 * 3600));
        Assert.That(task.GetProperty("in_order").GetBoolean(), Is.True);
        Assert.That(task.GetProperty("retry").GetProperty("max_attempts").GetInt32(), Is.EqualTo(8));
        Assert.That(task.GetProperty("callback").GetProperty("timeout").GetInt32(), Is.EqualTo(90));
        Assert.That(task.GetProperty("title").GetString(), Is.EqualTo("闰日"));
    }

    [TestCase("+30m", 2, "Next run: ")]
    [TestCase("2130-12-24 08:00", 2, "Next run: 2130-12-24 08:00:00")]
    [TestCase("2130-12-24T00:00:00Z", 2, "Next run: 2130-12-24 08:00:00")]
    [TestCase("@every 500h", 1, "in 20")]
    [TestCase("@manual", 1, "hand")]
    [TestCase("quartz(0 0 9 29 2 ?)", 1, "-02-29 09:00:00")]
    public async Task The_schedule_says_whether_the_task_is_periodic(string schedule, int type, string shown)
    {
        var name = $"kind/{Guid.NewGuid()}";

        var outcome = await Pipe.RunAsync("create", name, schedule, Receiver.Url);

        Assert.That(string.Join('\n', outcome.Lines), Does.Contain(shown), outcome.Errors);
        Assert.That((await TaskAsync(name)).GetProperty("type").GetInt32(), Is.EqualTo(type));
    }

    [Test]
    public async Task The_body_and_the_headers_arrive_as_written()
    {
        const string Body = """{"sum": 19.90, "商户": "a+b"}""";
        await Pipe.RunAsync(
            "create", "written", "@manual", $"{Receiver.Url}/written", "--body", Body, "--method", "put",
            "--header", "X-Shop: a:b", "--header", "X-Other:c");

        var run = await Pipe.RunAsync("run", "written", "--wait");

        Assert.That(run.Exit, Is.Zero, run.Errors);
        var sent = Receiver.Callbacks.Single(static callback => callback.Path == "/written");
        Assert.That(
            (sent.Method, sent.Body, sent.Headers["X-Shop"], sent.Headers["X-Other"]),
            Is.EqualTo(("PUT", Body, "a:b", "c")));
    }

    [Test]
    public async Task Another_task_with_the_name_is_replaced_only_on_request()
    {
        await Pipe.RunAsync("create", "taken", "0 1 29 2 *", Receiver.Url);

        var refused = await Pipe.RunAsync("create", "taken", "0 2 29 2 *", Receiver.Url);
        var kept = await TaskAsync("taken");
        var replaced = await Pipe.RunAsync("create", "taken", "0 2 29 2 *", Receiver.Url, "--replace");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(refused.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(kept.GetProperty("format").GetString(), Is.EqualTo("0 1 29 2 *"));
        Assert.That(replaced.Lines[0], Does.StartWith("Replaced taken"));
        Assert.That((await TaskAsync("taken")).GetProperty("format").GetString(), Is.EqualTo("0 2 29 2 *"));
    }

    [Test]
    public async Task A_paused_task_shows_no_runs()
    {
        var outcome = await Pipe.RunAsync("create", "held", "0 1 * * *", Receiver.Url, "--paused");

        Assert.That(outcome.Lines[1..], Is.EqualTo(["It is paused until \"xcron resume held\"."]));
    }

    [TestCase(ExitCode.Ok, "", "0 1 * * *", "--dry-run")]
    [TestCase(ExitCode.Ok, "", "+1h", "--dry-run", "--json")]
    [TestCase(ExitCode.Failed, "fields", "0 1 * *")]
    [TestCase(ExitCode.Failed, "2130-13-24", "2130-13-24 08:00")]
    [TestCase(ExitCode.Failed, "--attempts is", "+1h", "--attempts", "many")]
    [TestCase(ExitCode.Usage, "NAME:VALUE", "+1h", "--header", "secret")]
    [TestCase(ExitCode.Usage, "twice", "+1h", "--header", "A:1", "--header", "A:2")]
    [TestCase(ExitCode.Usage, "is not valid JSON", "+1h", "--body", """{}, "paused": true""")]
    public async Task A_dry_run_or_a_mistake_creates_nothing(
        int exit, string error, string schedule, params string[] options)
    {
        var outcome = await Pipe.RunAsync(["create", "nothing", schedule, Receiver.Url, .. options]);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(outcome.Exit, Is.EqualTo(exit), outcome.Errors);
        Assert.That(outcome.Errors, Does.Contain(error));
        Assert.That((await Pipe.RunAsync("get", "nothing")).Exit, Is.EqualTo(ExitCode.Failed));
    }

    private async Task<JsonElement> TaskAsync(string name) =>
        JsonElement.Parse((await Pipe.RunAsync("get", name, "--json")).Lines.Single());
}

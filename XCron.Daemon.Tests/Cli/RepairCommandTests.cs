using XCron.Daemon.Cli;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RepairCommandTests : CommandFixture
{
    private const string Earlier = "2020-02-29 09:00";
    private const string Later = "2024-02-29 09:00";

    [Test]
    public async Task A_dismissed_run_is_shown_as_such_and_is_sent_only_after_a_yes()
    {
        var id = await CreateAsync("booked", "/fail");
        var run = await RunAsync(id, Later);

        var dismissed = await Pipe.RunAsync("dismiss", id, "--yes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(dismissed.Exit, Is.Zero, dismissed.Errors);
        (string[] Command, int Exit)[] refusals =
        [
            (["retry", id, "--yes"], 1), (["retry", id, "--all", "--yes"], 0), (["run", id, "--again", "--yes"], 1),
            (["retry", run], 2), (["retry", id, "--at", Later], 2), (["run", run, "--again"], 2),
            (["run", id, "--at", Later], 1), (["run", id, "--at", Later, "--again"], 2),
        ];
        foreach (var (command, exit) in refusals)
            Assert.That((await Pipe.RunAsync(command)).Exit, Is.EqualTo(exit), string.Join(' ', command));
        foreach (var command in (string[][])[["get", id], ["get", run], ["runs", id], ["list", "--prefix", "booked"]])
            Assert.That((await Pipe.RunAsync(command)).Output, Does.Contain("dismissed").And.No.Contain("xcron retry"));
        Assert.That((await Pipe.RunAsync("status")).Output, Does.Not.Contain("booked"));
        Assert.That(SentOf(id), Is.EqualTo([run]));

        await (Terminal with { Input = "y\n" }).RunAsync("retry", run, "--wait");
        Assert.That(SentOf(id), Is.EqualTo([run, run]));
    }

    [Test]
    public async Task A_second_retry_sends_nothing()
    {
        await PostAsync("setQueue", """{"name": "twice"}""");
        var id = await CreateAsync("twice", "/fail", """ "queue": "twice", """);
        await RunAsync(id, Earlier);
        var run = await RunAsync(id, Later);
        await PostAsync("setQueue", """{"name": "twice", "paused": true}""");

        var first = await Pipe.RunAsync("retry", id);
        var second = await Pipe.RunAsync("retry", id);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(first.Output, Does.StartWith("Started").And.Contain(run));
        Assert.That(second.Output, Does.StartWith("Nothing was started").And.Contain(run));
    }

    [Test]
    public async Task A_time_that_the_chain_never_had_is_refused()
    {
        await CreateAsync("first");
        var id = await CreateAsync("payout");
        await PostAsync("updateTask", """{"name": "payout", "format": "@after first"}""");

        var outcome = await Pipe.RunAsync("retry", id, "--at", "2024-02-29 01:00", "--yes");
        var run = await (Terminal with { Input = "n\n" }).RunAsync("run", id, "--at", "2024-02-29 01:00");

        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(outcome.Errors, Does.Contain("Nearest"));
        Assert.That(run.Errors, Does.Contain("was not due").And.Contain("not confirmed"));
    }

    [Test]
    public async Task A_run_that_only_the_failed_list_has_is_found_by_its_id_and_by_its_second()
    {
        var id = await CreateAsync("dropped", "/fail", """ "keep_runs": 1, """);
        var run = await RunAsync(id, "2019-01-01T00:00:08.313Z");
        await RunAsync(id, Earlier);
        await RunAsync(id, Later);

        var shown = await Pipe.RunAsync("get", run);
        await Pipe.RunAsync("retry", run, "--wait");
        await Pipe.RunAsync("retry", id, "--at", "2019-01-01 08:00:08", "--wait");

        Assert.That(shown.Output, Does.Contain("HTTP 500"));
        Assert.That(SentOf(id).Skip(3), Is.EqualTo([run, run]));
    }

    [Test]
    public async Task All_goes_oldest_first_waits_for_room_and_leaves_out_what_is_dismissed_or_in_doubt()
    {
        await PostAsync("setQueue", """{"name": "month"}""");
        var id = await CreateAsync("month", "/timeout", """ "queue": "month", """);
        await RunAsync(id, Earlier);
        await MoveAsync(id, "/fail");
        var runs = new List<string>();
        for (var day = 29; day > 10; day--)
            runs.Insert(0, await RunAsync(id, $"2021-01-{day}"));
        await MoveAsync(id, "/ok");
        await PostAsync("setQueue", """{"name": "month", "paused": true}""");

        var unasked = await Pipe.RunAsync("retry", id, "--all");
        using var command = Pipe.Start("retry", id, "--all", "--yes", "--wait");
        await Eventually.HoldsAsync(
            () => Task.FromResult(command.Errors.Contains("no room", StringComparison.Ordinal)), () => command.Errors);
        await Pipe.RunAsync("dismiss", id, "--at", "2021-01-29");
        await PostAsync("setQueue", """{"name": "month", "paused": false}""");
        var outcome = await command.EndAsync();

        using var _ = Assert.EnterMultipleScope();
        Assert.That((unasked.Exit, outcome.Exit), Is.EqualTo((ExitCode.Usage, ExitCode.Failed)));
        Assert.That(outcome.Output, Does.Match("2020-02-29 .* left out"));
        Assert.That(
            outcome.Lines[^1],
            Is.EqualTo("Started 18 runs of month. Left out, and still unresolved: 1. "
                + "Not started, because they have changed meanwhile: 1."));
        Assert.That(SentOf(id).Skip(runs.Count + 1), Is.EqualTo(runs[..^1]));
    }

    [Test]
    public async Task A_dismissal_does_not_advise_dismissing_steps_that_owe_nothing()
    {
        var id = await CreateAsync("head", "/fail");
        await CreateAsync("tail");
        await PostAsync("updateTask", """{"name": "tail", "format": "@after head"}""");
        await RunAsync(id, Later);

        var outcome = await Pipe.RunAsync("dismiss", id, "--yes");

        Assert.That(outcome.Errors, Does.Contain("No next step starts.").And.No.Contain("--chain"));
    }

    private async Task MoveAsync(string id, string path) =>
        await PostAsync("updateTask", $$"""{"task_id": "{{id}}", "callback": {"url": "{{Receiver.Url}}{{path}}"} }""");

    private async Task<string> RunAsync(string id, string at) =>
        (await Pipe.RunAsync("run", id, "--at", at, "-y", "-w", "--json")).Json.GetProperty("run_id").GetString()!;

    private string[] SentOf(string id) =>
        [.. Receiver.Callbacks.Select(call => call.RunId).Where(run => run.StartsWith(id, StringComparison.Ordinal))];
}

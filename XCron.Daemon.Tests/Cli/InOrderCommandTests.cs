using System.Net;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>Each test imports four nights of January 2020 that wait, so that none waits for the clock.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class InOrderCommandTests : CommandFixture
{
    private int _lastId;

    [Test]
    public async Task A_retry_fails_while_the_step_before_is_running()
    {
        Receiver.KeepsOpen = static callback => callback.Path == "/slow/night";
        await ImportChainAsync("slow");
        await Pipe.RunAsync("resume", "slow/night");
        await Eventually.HoldsAsync(
            () => Task.FromResult(Receiver.Callbacks.Any(Receiver.KeepsOpen)), static () => "no callback");

        var retried = await Pipe.RunAsync("retry", "slow/check");
        await Pipe.RunAsync("delete", "--prefix", "slow/", "--yes");

        Assert.That((retried.Exit, retried.Output), Is.EqualTo((1, "")), retried.Errors);
        Assert.That(retried.Errors, Does.Contain("slow/check waits for another task"));
    }

    [Test]
    public async Task The_time_that_holds_back_three_tasks_is_named_once_and_retried_from_any_of_them()
    {
        await ImportChainAsync("bank");
        await ImportAsync("pay/month", "0 3 4 1 *", "04T03", """ "needs": ["bank/check"], """);
        var team = Pipe with { Variables = new() { ["XCRON_API_KEY"] = TeamKey } };

        var status = await Pipe.RunAsync("status");
        var shown = await Pipe.RunAsync("get", "pay/month");
        var listed = await Pipe.RunAsync("runs", "bank/check");
        var hidden = await team.RunAsync("retry", "pay/month");
        var paused = await Pipe.RunAsync("retry", "pay/month");
        var early = await Pipe.RunAsync("run", "bank/night", "--at", "2020-01-03 09:00");
        var stuck = await Pipe.RunAsync("retry", "bank/night", "--all", "--wait");
        Receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await Pipe.RunAsync("resume", "bank/night");
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!(await Pipe.RunAsync("get", "bank/night")).Output.Contains("To try now", StringComparison.Ordinal))
            await Task.Delay(20, patience.Token);
        Receiver.Answer = static _ => HttpStatusCode.OK;
        var retried = await Pipe.RunAsync("retry", "pay/month", "--wait");
        var caughtUp = await Pipe.RunAsync("retry", "pay/month", "--all", "--wait");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(status.Output.Split("Next: xcron resume bank/night"), Has.Length.EqualTo(2), status.Output);
        Assert.That(status.Output, Does.Contain("blocks 4 runs of bank/night, pay/month."));
        Assert.That(
            (string[])[shown.Output, listed.Errors, paused.Errors, early.Errors, stuck.Errors],
            Has.All.Contains("bank/night is paused. The run of Wed 1 Jan 01:00 (UTC)"));
        Assert.That(shown.Output, Does.Match("in_order +true").And.Match("needs +bank/check"));
        Assert.That(hidden.Errors, Does.Contain("Another team's task").And.Not.Contain("bank/"));
        Assert.That((int[])[hidden.Exit, paused.Exit, early.Exit, stuck.Exit], Is.All.EqualTo(1));
        Assert.That(retried.Output, Does.Contain("Started bank/night for 2020-01-01 01:00:00 +00:00."));
        Assert.That((retried.Exit, caughtUp.Exit), Is.EqualTo((0, 0)), retried.Errors + caughtUp.Errors);
        Assert.That(Receiver.Callbacks.Select(static call => call.Path), Has.One.EqualTo("/pay/month"));
    }

    [Test]
    public async Task A_retry_cuts_the_backoff_short_although_the_task_is_not_failing_and_nothing_waits()
    {
        Receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await PostAsync(
            "createTask",
            $$"""
            {"type": 1, "name": "sole/night", "format": "@every 1s", "max_runs": 1, "done_within": 3600,
            "in_order": true, "retry": {"min_backoff": 3600, "max_backoff": 3600},
            "callback": {"url": "{{Receiver.Url}}/sole/night"} }
            """);
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!(await Pipe.RunAsync("runs", "sole/night")).Output.Contains("HTTP 502", StringComparison.Ordinal))
            await Task.Delay(20, patience.Token);
        Receiver.Answer = static _ => HttpStatusCode.OK;

        var retried = await Pipe.RunAsync("retry", "sole/night", "--wait");

        Assert.That(retried.Exit, Is.Zero, retried.Errors);
        Assert.That(retried.Output, Does.Contain("(attempt 2)"));
    }

    [Test]
    public async Task A_failed_night_is_not_shown_as_its_own_result()
    {
        Receiver.Answer = static _ => HttpStatusCode.InternalServerError;
        await PostAsync(
            "createTask",
            $$"""
            {"name": "lost/night", "format": "@every 1s", "max_runs": 1, "done_within": 3600, "in_order": true,
            "retry": {"max_attempts": 1}, "callback": {"url": "{{Receiver.Url}}/lost/night"} }
            """);
        await Eventually.HoldsAsync(
            async () => (await Pipe.RunAsync("runs", "lost/night")).Output.Contains("HTTP 500"), static () => "no run");

        var status = await Pipe.RunAsync("status");
        await Pipe.RunAsync("delete", "lost/night", "--yes");

        Assert.That(status.Lines, Has.One.Contains("lost/night failed"), status.Output);
    }

    [Test]
    public async Task A_missing_need_is_a_problem_that_no_retry_mends()
    {
        await ImportAsync("lone/month", "0 3 4 1 *", "04T03", """ "needs": ["lone/gone"], """);

        var status = await Pipe.RunAsync("status");
        var retried = await Pipe.RunAsync("retry", "lone/month");

        Assert.That((status.Exit, retried.Exit), Is.EqualTo((1, 1)));
        Assert.That((string[])[status.Output, retried.Errors], Has.All.Contains("lone/gone is missing"));
    }

    [Test]
    public async Task A_dismissal_needs_skip_for_untried_times_and_can_be_completed_for_the_chain()
    {
        await ImportChainAsync("shop");
        string[] until = ["dismiss", "shop/night", "--until", "2020-01-02 09:00"];
        string[] last = ["dismiss", "shop/check", "--at", "2020-01-04 09:00", "--skip", "--chain"];

        var script = await Pipe.RunAsync([.. until, "--yes"]);
        var refused = await (Terminal with { Input = "n\n" }).RunAsync(until);
        var agreed = await (Terminal with { Input = "y\n" }).RunAsync(until);
        var completed = await Pipe.RunAsync([.. until, "--skip", "--chain"]);
        var (first, second) = (await Pipe.RunAsync(last), await Pipe.RunAsync(last));
        var wrong = await Pipe.RunAsync("dismiss", "shop/night", "--at", "2020-01-03 10:00", "--chain");
        var due = await Pipe.RunAsync("runs", "shop/night", "--status", "due", "--since", "2020-01-03");
        await ImportAsync("shop/month", "0 3 4 1 *", "04T03", """ "needs": ["shop/check"], """);
        await Pipe.RunAsync("resume", "shop/night");
        var caughtUp = await Pipe.RunAsync("retry", "shop/month", "--all", "--wait");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((script.Exit, refused.Exit, wrong.Exit), Is.EqualTo((1, 1, 1)));
        Assert.That(due.Output, Does.Contain("2020-01-03").And.Match("2020-01-04 01:00:00 \\+00:00 +due, dismissed"));
        Assert.That(script.Errors, Does.Contain("add --skip"));
        Assert.That(
            agreed.Output.ReplaceLineEndings(" "),
            Does.Contain("will never run for 2020-01-01 01:00:00 +00:00, 2020-01-02 01:00:00 +00:00."));
        Assert.That(first.Output, Does.Contain("Dismissed shop/night, shop/check for 2020-01-04"));
        Assert.That(completed.Errors + first.Errors + second.Errors + caughtUp.Errors, Is.Empty);
        Assert.That((int[])[agreed.Exit, completed.Exit, first.Exit, second.Exit, caughtUp.Exit], Is.All.Zero);
        Assert.That(
            Receiver.Callbacks.Select(static call => call.Path).Where(static path => path[1..5] == "shop"),
            Is.EqualTo(["/shop/night", "/shop/check", "/shop/month"]));
    }

    private async Task ImportChainAsync(string team)
    {
        await ImportAsync($"{team}/night", "0 1 * * *", "01T01", state: "paused");
        await PostAsync(
            "import?paused=false",
            $$"""
            {"task_id": "{{++_lastId}}", "create_time": "2019-12-01T00:00:00Z", "ledger": {"done_within": 60},
            "task": {"type": 1, "name": "{{team}}/check", "format": "@after {{team}}/night", "in_order": true,
            "callback": {"url": "{{Receiver.Url}}/{{team}}/check"} } }
            """.ReplaceLineEndings(" "));
    }

    private async Task ImportAsync(string name, string format, string due, string more = "", string state = "scheduled")
    {
        await PostAsync(
            "import?paused=false",
            $$"""
            {"task_id": "{{++_lastId}}", "state": "{{state}}", "due_time": "2020-01-{{due}}:00:00Z",
            "ledger": {"done_within": 60}, "task": {"type": 1, "name": "{{name}}", "format": "{{format}}", {{more}}
            "end_at": "2020-01-04T12:00:00Z", "done_within": 60, "in_order": true,
            "retry": {"min_backoff": 3600, "max_backoff": 3600}, "callback": {"url": "{{Receiver.Url}}/{{name}}"} } }
            """.ReplaceLineEndings(" "));
    }
}

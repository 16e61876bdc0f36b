using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class OutstandingCommandTests : CommandFixture
{
    [Test]
    public async Task Outstanding_times_are_shown_made_up_and_dismissed()
    {
        // Three days of a paused task, as a backup has them, so that the test waits for no deadline.
        await PostAsync(
            "import?paused=false",
            $$$"""
            {"task_id": "7", "state": "paused", "due_time": "4102444800", "ledger": {"done_within": 60}, "debts": [
            {{{string.Join(',', ((int[])[1, 2, 3]).Select(DebtOf))}}}], "task": {"type": 1, "name": "pay/settle",
            "format": "@every 24h", "done_within": 60, "callback": {"url": "{{{Receiver.Url}}}/ok"} } }
            """.ReplaceLineEndings(" "));
        var team = Terminal with { Variables = new() { ["XCRON_API_KEY"] = TeamKey } };

        var status = await team.RunAsync("status");
        var listed = await Pipe.RunAsync("runs", "--status", "outstanding", "--prefix", "pay/");
        var unclear = await Pipe.RunAsync("dismiss", "pay/settle");
        var wrong = await team.RunAsync("dismiss", "pay/settle", "--at", "2020-01-01 09:00");
        var one = await team.RunAsync("dismiss", "pay/settle", "--at", "2020-01-01 08:00", "--note", "by hand");
        var madeUp = await Pipe.RunAsync("retry", "pay/settle", "--at", "2020-01-02 08:00", "--wait");
        var last = await Pipe.RunAsync("dismiss", "pay/settle", "--yes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((status.Exit, unclear.Exit, wrong.Exit), Is.EqualTo((1, ExitCode.Usage, 1)));
        Assert.That(status.Output, Does.Contain("3 runs of pay/settle are outstanding").And.Contain("was skipped"));
        Assert.That(listed.Lines[^1], Does.Match("^2020-01-03 08:00:00 +pay/settle +skipped .*work not_started"));
        Assert.That((one.Exit, madeUp.Exit, last.Exit), Is.EqualTo((0, 0, 0)), one.Errors + madeUp.Errors);
        Assert.That(last.Output, Does.Contain("2020-01-03 00:00:00 +00:00. Still outstanding: 0."));

        static string DebtOf(int day) => $$"""
            {"scheduled_time": "2020-01-0{{day}}T00:00:00.250Z", "deadline": "2020-01-0{{day}}T00:01:00.250Z",
             "state": "outstanding", "status": "skipped"}
            """;
    }

    [Test]
    public async Task A_pause_is_a_notice_and_a_resume_says_what_it_starts()
    {
        await PostAsync(
            "import?paused=false",
            $$$"""
            {"task_id": "8", "state": "paused", "due_time": "2020-02-29T01:00:00Z", "task": {"type": 1,
            "name": "shop/leap", "format": "0 1 29 2 *", "callback": {"url": "{{{Receiver.Url}}}/ok"} } }
            """.ReplaceLineEndings(" "));

        var status = await Pipe.RunAsync("status");
        var named = await Pipe.RunAsync("resume", "shop/leap", "--dry-run");
        var filtered = await Pipe.RunAsync("resume", "--prefix", "shop/leap", "--dry-run");
        var done = await Pipe.RunAsync("resume", "shop/leap");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(status.Output, Does.Match(@"are paused\s+Affected task: shop/leap"));
        Assert.That(
            (string[])[named.Output, filtered.Output, done.Output],
            Has.All.Match(
                @"The run for 20\d\d-02-29 (01:00:00 \+00|09:00:00 \+08):00 starts at once. Skipped: \d+ run"));
    }

    [Test]
    public async Task After_a_failure_run_asks_a_person_and_warns_a_script()
    {
        await CreateAsync("shop/failing", "/fail");
        await Pipe.RunAsync("run", "shop/failing", "--wait");

        var asked = await (Terminal with { Input = "n\n" }).RunAsync("run", "shop/failing");
        var script = await Pipe.RunAsync("run", "shop/failing");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((asked.Exit, script.Exit), Is.EqualTo((1, 0)));
        Assert.That(asked.Errors, Does.Contain("Run shop/failing anyway?").And.Contain("not confirmed"));
        Assert.That(script.Errors, Does.Contain("xcron retry shop/failing"));
    }
}

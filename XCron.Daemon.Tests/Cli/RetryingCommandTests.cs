using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RetryingCommandTests : CommandFixture
{
    [Test]
    public async Task A_retrying_order_is_shown_as_such_and_can_be_retried_paused_and_dismissed()
    {
        await DoAsync("create", "order/1", "+0s", $"{Receiver.Url}/fail", "--retry-for", "24h");
        await ShowsAsync("retrying", "get", "order/1");
        await ShowsAsync("next attempt", "get", "order/1");
        await ShowsAsync("retrying", "list", "--prefix", "order/1");
        await ShowsAsync("next attempt", "runs", "--status", "retrying");
        await ShowsAsync("order/1", "list", "--state", "retrying");

        await DoAsync("pause", "order/1", "--yes");
        await ShowsAsync("paused", "get", "order/1");
        Assert.That((await Pipe.RunAsync("list", "--state", "retrying")).Output, Does.Not.Contain("order/1"));
        var run = await Pipe.RunAsync("run", "order/1", "--yes");
        await DoAsync("retry", "order/1", "--yes");
        await DoAsync("dismiss", "order/1", "--yes");

        Assert.That(run.Errors, Does.Contain("twice"));
        await ShowsAsync("failed, dismissed", "runs", "order/1");
    }

    [Test]
    public async Task An_order_that_waits_for_its_first_attempt_says_so([Values("retry", "dismiss")] string command)
    {
        await PostAsync("setQueue", """{"name": "held", "paused": true}""");
        await DoAsync("create", $"held/{command}", "+0s", Receiver.Url, "--retry-for", "1h", "--queue", "held");
        await ShowsAsync("waiting", "get", $"held/{command}");

        var result = await Pipe.RunAsync(command, $"held/{command}", "--yes");

        Assert.That(result.Errors, Does.Contain("no attempt yet").And.Contain("xcron delete"));
    }

    [Test]
    public async Task An_update_changes_how_a_task_retries()
    {
        await DoAsync("create", "order/2", "+1h", $"{Receiver.Url}/ok", "--attempts", "3");

        await DoAsync("update", "order/2", "--retry-for", "1h", "--yes");
        await ShowsAsync("for 1h", "get", "order/2");
        await DoAsync("update", "order/2", "--unset", "retry-for", "--yes");
        await ShowsAsync("for 1d", "get", "order/2");

        Assert.That((await Pipe.RunAsync("update", "order/2", "--retry-for", "31d")).Errors,
            Does.Contain("--retry-for is"));
    }

    private async Task DoAsync(params string[] command)
    {
        var result = await Pipe.RunAsync(command);
        Assert.That(result.Exit, Is.Zero, $"{string.Join(' ', command)}: {result.Errors}");
    }

    /// <summary>A run is "running" for a moment during each attempt.</summary>
    private Task ShowsAsync(string text, params string[] command)
    {
        var output = "";
        return Eventually.HoldsAsync(
            async () => (output = (await Pipe.RunAsync(command)).Output).Contains(text, StringComparison.Ordinal),
            () => $"no \"{text}\" in {output}");
    }
}

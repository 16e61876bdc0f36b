using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
internal sealed class MatchAdviceTests : CommandFixture
{
    [Test]
    public async Task Status_advises_a_pattern_only_while_it_selects_the_same_tasks()
    {
        await FailAsync("order/1");
        await FailAsync("order/2");
        var exact = await Pipe.RunAsync("status");
        await FailAsync("order/report", "/timeout");
        var wider = await Pipe.RunAsync("status");

        Assert.That(exact.Output, Does.Contain("Next: xcron retry --match 'order/*' --failing"));
        Assert.That(wider.Output, Does.Contain("Next: xcron retry --family 'order/*' --failing"));
    }

    private async Task FailAsync(string name, string path = "/fail")
    {
        await Pipe.RunAsync("create", name, "+0s", $"{Receiver.Url}{path}", "--attempts", "1");
        await Eventually.HoldsAsync(
            async () => (await Pipe.RunAsync("list", "--failing")).Output.Contains(name, StringComparison.Ordinal),
            static () => "the task has not failed");
    }
}

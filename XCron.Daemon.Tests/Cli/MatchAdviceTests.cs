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
        await StatusSaysAsync("Next: xcron retry --match 'order/*' --failing");

        await FailAsync("order/report", "/timeout");
        await StatusSaysAsync("Next: xcron retry --family 'order/*' --failing");
    }

    /// <summary>On a busy machine, a node reuses its last search for some seconds.</summary>
    private async Task StatusSaysAsync(string advice)
    {
        var output = "";
        await Eventually.HoldsAsync(
            async () =>
            {
                output = (await Pipe.RunAsync("status")).Output;
                return output.Contains(advice, StringComparison.Ordinal);
            },
            () => $"status does not say \"{advice}\": {output}");
    }

    private async Task FailAsync(string name, string path = "/fail")
    {
        await Pipe.RunAsync("create", name, "+0s", $"{Receiver.Url}{path}", "--attempts", "1");
        await Eventually.HoldsAsync(
            async () => (await Pipe.RunAsync("list", "--failing")).Output.Contains(name, StringComparison.Ordinal),
            static () => "the task has not failed");
    }
}

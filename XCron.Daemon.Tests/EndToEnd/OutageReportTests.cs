namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>What a single node reports after it was down.</summary>
[Category("EndToEnd")]
internal sealed class OutageReportTests : DaemonFixture
{
    [Test]
    public async Task Runs_that_are_late_after_an_outage_are_told_although_they_are_sent_at_once()
    {
        var daemon = await Daemons.StartOneAsync(["--alerts.to", $"{Receiver.Url}/hook", "--alerts.late_after", "1"]);
        await daemon.CreateOneShotAsync((NowMs / 1000) + 3, Receiver.Url);
        await daemon.KillAsync();
        await Task.Delay(TimeSpan.FromSeconds(4.5), TimeProvider.System);

        daemon.Start();

        await Eventually.HoldsAsync(
            () => Task.FromResult(
                Receiver.Callbacks.Any(static call => call.Body.Contains("runs_late", StringComparison.Ordinal))),
            () => daemon.Output);
    }
}

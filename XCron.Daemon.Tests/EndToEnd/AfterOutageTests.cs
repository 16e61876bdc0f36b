using System.Net;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>What happens after the node or a service was down.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class AfterOutageTests : DaemonFixture
{
    [Test]
    public async Task All_failed_runs_of_one_task_are_repeated_once_although_two_calls_ask_at_the_same_time()
    {
        var daemon = await Daemons.StartOneAsync();
        Receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await daemon.PostAsync("/xcron/createTask", $$$"""
            {"type":1,"format":"@every 9h","name":"a","retry":{"max_attempts":1},
             "callback":{"url":"{{{Receiver.Url}}}"}}
            """);
        var times = Enumerable.Range(1_700_000_000, 45).ToArray();
        foreach (var (before, time) in times.Index())
        {
            await daemon.PostAsync("/xcron/runTask", $$"""{"name":"a","scheduled_time":"{{time}}"}""");
            await HasEndedAsync(before + 1);
        }

        // With max_attempts 1, runs whose work may be done are sent only if their error selects them.
        const string Filter = """{"since":"1","error":"HTTP 502"}""";
        Receiver.Answer = static _ => HttpStatusCode.OK;
        var answers = await Task.WhenAll(
            Enumerable.Range(0, 2).Select(_ => daemon.PostAsync("/xcron/runFailed", Filter)));
        await HasEndedAsync(2 * times.Length);

        var started = answers.Sum(static answer => answer.GetProperty("data").GetProperty("started").GetInt32());
        Assert.That(started, Is.EqualTo(times.Length));
        Assert.That(Receiver.Callbacks.Skip(started).Select(call => call.ScheduledSeconds), Is.EquivalentTo(times));

        Task HasEndedAsync(int runs) => Eventually.HoldsAsync(
            async () => (await daemon.GetAsync("/xcron/queryTask?name=a"))
                .GetProperty("data").GetProperty("run_count").GetInt32() >= runs,
            () => daemon.Output);
    }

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

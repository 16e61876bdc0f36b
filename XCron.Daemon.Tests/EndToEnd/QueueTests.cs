using System.Globalization;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Queues of a real cluster, as the service behind them sees it.</summary>
[Category("EndToEnd")]
[Parallelizable(ParallelScope.None | ParallelScope.Children)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
internal sealed class QueueTests : DaemonFixture
{
    private const int Queued = 4000;
    private const int Others = 1000;

    [Test]
    public async Task A_queue_of_200_a_second_sends_so_many_and_delays_nobody_else()
    {
        var daemon = await Daemons.StartOneAsync();
        await daemon.PostAsync("/xcron/setQueue", """{"name":"pay","max_per_second":200}""");
        var due = (NowMs / 1000) + 6;
        await CreateAsync(daemon, due, Queued, "/queued", "pay");
        await CreateAsync(daemon, due, Others, "/other", "default");

        await Task.Delay(TimeSpan.FromMilliseconds((due * 1000) + 10_500 - NowMs), TimeProvider.System);
        var calls = Receiver.Callbacks.ToLookup(static call => call.Path, static call => call.ReceivedMs);
        var queues = (await daemon.GetAsync("/xcron/listQueues")).GetProperty("data").GetProperty("queues");

        var inTenSeconds = calls["/queued"].Count(ms => ms < (due * 1000) + 10_000);
        var lastOther = calls["/other"].Max() - (due * 1000);
        TestContext.Out.WriteLine($"{inTenSeconds} of the queue in ten seconds; the last other after {lastOther} ms");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(inTenSeconds, Is.InRange(1800, 2100));
            Assert.That(calls["/other"].Count(), Is.EqualTo(Others));
            Assert.That(lastOther, Is.LessThan(2000), "the others went out undelayed");
            Assert.That(queues[1].GetProperty("waiting").GetInt32(), Is.Positive);
        }
    }

    [Test]
    public async Task A_paused_sender_keeps_its_place_in_the_queue_and_a_killed_one_loses_it()
    {
        await Daemons.StartThreeAsync();
        Receiver.Delay = TimeSpan.FromMinutes(1);
        await Daemons[0].PostAsync("/xcron/setQueue", """{"name":"pay","max_concurrent":1}""");
        await CreateAsync(Daemons[0], (NowMs / 1000) + 1, 500, "/queued", "pay");
        await Eventually.HoldsAsync(() => Task.FromResult(Receiver.Callbacks.Count > 0), () => "no callback");
        var runs = await Daemons[0].GetAsync($"/xcron/listRuns?task_id={Receiver.Callbacks.First().TaskId}");
        var address = runs.GetProperty("data").GetProperty("runs")[0].GetProperty("node").GetString();
        var sender = Daemons.All.Single(daemon => daemon.Address == address);

        await sender.SignalAsync("STOP");
        await Task.Delay(TimeSpan.FromSeconds(5), TimeProvider.System);
        var whilePaused = Receiver.Callbacks.Count;
        Receiver.Delay = TimeSpan.Zero;
        await sender.KillAsync();

        Assert.That(whilePaused, Is.EqualTo(1));
        await Receiver.WaitForAsync(2, TimeSpan.FromSeconds(15)); // the timeout of the first one is 30 s
    }

    private async Task CreateAsync(DaemonProcess daemon, long due, int count, string path, string queue)
    {
        var task = string.Create(
            CultureInfo.InvariantCulture,
            $$$"""
            {"type":2,"format":"{{{due}}}","queue":"{{{queue}}}","callback":{"url":"{{{Receiver.Url}}}{{{path}}}"}}
            """);
        for (; count > 0; count -= 500)
        {
            var tasks = string.Join(',', Enumerable.Repeat(task, 500));
            var answer = await daemon.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{tasks}}]}""");
            Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero);
        }
    }
}

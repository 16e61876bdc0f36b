using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real daemons whose wall clock somebody sets wrong.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class WrongClockTests : DaemonFixture
{
    private const long HourMs = 3_600_000;

    private DirectoryInfo _folder = null!;
    private SkewedClock _clock = null!;

    [SetUp]
    public void MakeClock()
    {
        if (!SkewedClock.IsAvailable)
            Assert.Ignore("libfaketime is not there");
        _folder = Directory.CreateTempSubdirectory("xcron-clock-");
        _clock = new SkewedClock(Path.Combine(_folder.FullName, "clock"));
    }

    [TearDown]
    public void DeleteFolder() => _folder?.Delete(recursive: true);

    [Test]
    public async Task A_node_with_a_wrong_clock_computes_delays_by_the_clocks_of_the_others()
    {
        await Daemons.StartThreeAsync(prepare: (daemon, place) => _clock.AddTo(place == 0 ? daemon.Environment : []));
        _clock.Set(-HourMs);
        await Eventually.HoldsAsync(
            () => Task.FromResult(Daemons[0].Output.Contains("clock", StringComparison.Ordinal)),
            () => Daemons[0].Output);

        var createdMs = NowMs;
        await Daemons[0].PostAsync(
            "/xcron/createTask", $$"""{"type":2,"format":"+3s","callback":{"url":"{{Receiver.Url}}"} }""");
        await Receiver.WaitForAsync(1);

        Assert.That(Receiver.Callbacks.Single().ReceivedMs - createdMs, Is.GreaterThan(2000));
    }

    [TestCase(0, "/periodic")]
    [TestCase(HourMs, "/periodic", "/later")]
    public async Task A_node_that_starts_an_hour_later_believes_it_unless_its_clock_is_set_back_within_seconds(
        long aheadMs, params string[] called)
    {
        var daemon = await Daemons.StartOneAsync(prepare: daemon => _clock.AddTo(daemon.Environment));
        await daemon.CreateOneShotAsync((NowMs / 1000) + 1800, $"{Receiver.Url}/later");
        await daemon.PostAsync(
            "/xcron/createTask",
            $$"""{"type":1,"format":"* * * * * *","callback":{"url":"{{Receiver.Url}}/periodic"} }""");
        await daemon.KillAsync();

        _clock.Set(HourMs);
        daemon.Start();
        await Task.Delay(TimeSpan.FromSeconds(6), TimeProvider.System);
        _clock.Set(aheadMs);
        var calls = await Receiver.WaitForAsync(Receiver.Callbacks.Count + 4, TimeSpan.FromSeconds(30));

        Assert.That(calls.Select(static call => call.Path).Distinct(), Is.EquivalentTo(called));
    }

    [Test]
    public async Task A_clock_that_was_an_hour_ahead_for_six_seconds_silences_no_repeating_task()
    {
        var daemon = await Daemons.StartOneAsync(prepare: daemon => _clock.AddTo(daemon.Environment));
        await daemon.PostAsync(
            "/xcron/createTask", $$"""{"type":1,"format":"* * * * * *","callback":{"url":"{{Receiver.Url}}"} }""");
        await Receiver.WaitForAsync(3);

        _clock.Set(HourMs);
        await Task.Delay(TimeSpan.FromSeconds(6), TimeProvider.System);
        _clock.Set(0);
        await Task.Delay(TimeSpan.FromSeconds(2), TimeProvider.System);
        var rightMs = NowMs;
        await Eventually.HoldsAsync(() => Task.FromResult(AfterMs(rightMs).Length >= 5), () => daemon.Output);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(AfterMs(rightMs)[4].ReceivedMs - rightMs, Is.LessThan(20_000), "it goes on within seconds");
            Assert.That(AfterMs(rightMs).Min(static call => call.ReceivedMs - (call.ScheduledSeconds * 1000)),
                Is.Not.Negative, "nothing is early by the right clock");
            Assert.That(Receiver.Callbacks.Select(static call => call.ScheduledSeconds), Is.Unique);
        }

        Callback[] AfterMs(long ms) => [.. Receiver.Callbacks.Where(call => call.ReceivedMs > ms)];
    }
}

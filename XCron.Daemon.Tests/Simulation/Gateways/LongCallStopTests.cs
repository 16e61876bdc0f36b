namespace XCron.Daemon.Tests.Simulation.Gateways;

/// <summary>A node gets SIGTERM 15 s into the call of a night. A price is due every five seconds.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LongCallStopTests
{
    private const int MinuteMs = 60_000;
    private const int SignalMs = 15_000;

    private SimulatedCluster _cluster = null!;
    private long _dueMs;

    private List<TargetCall> Nights => _cluster.History.Calls.FindAll(static call => call.Story == 1);

    private List<TargetCall> Prices =>
        _cluster.History.Calls.FindAll(call => call.Story == 2 && call.ScheduledMs >= _dueMs);

    [TestCase(1, false)]
    [TestCase(3, false)]
    [TestCase(3, true)]
    public void The_call_ends_and_due_runs_are_sent_meanwhile(int nodes, bool stopsAll)
    {
        const int NightMs = 3 * MinuteMs;
        var sender = Start(nodes, NightMs, priceMs: 5);

        var stopped = stopsAll ? [.. _cluster.World.Machines] : (SimulatedMachine[])[sender];
        Array.ForEach(stopped, static machine => machine.Process!.Stop());
        _cluster.GoOnUntil(() => stopped.All(static machine => machine.Process is null), NightMs);
        var prices = Prices;
        Array.ForEach(stopped, static machine => machine.TryStart());
        _cluster.GoOnTo(_dueMs + (11 * MinuteMs));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Nights.Select(static call => call.Status), Is.EqualTo((int[])[200]));
        Assert.That(prices, Has.Count.AtLeast(NightMs / 5000));
        Assert.That(prices.Select(static call => call.StartMs - call.ScheduledMs), Is.All.LessThan(1500));
    }

    [Test]
    public void A_single_node_lets_its_later_calls_end_too()
    {
        var sender = Start(nodes: 1, nightMs: 32_000, priceMs: 4000);

        sender.Process!.Stop();
        _cluster.GoOnUntil(() => sender.Process is null, 20_000);

        Assert.That(Prices.Select(static call => call.Status), Has.Exactly(7).Items.And.All.EqualTo(200));
    }

    [Test]
    public void A_call_is_cut_off_after_ten_minutes_and_waits_for_its_timeout([Values(1, 3)] int nodes)
    {
        var sender = Start(nodes, nightMs: 15 * MinuteMs, priceMs: 5, timeout: "20m");

        sender.Process!.Stop();
        _cluster.GoOnUntil(() => sender.Process is null, (10 * MinuteMs) + 5000);
        sender.TryStart();
        _cluster.GoOnTo(_dueMs + (21 * MinuteMs));

        Assert.That(Nights[0].HungUpMs - _dueMs - SignalMs, Is.EqualTo(10 * MinuteMs).Within(2000));
        Assert.That(Nights.Select(call => (call.StartMs - _dueMs) / MinuteMs), Is.EqualTo((long[])[0, 20]));
    }

    /// <returns>The node that sends the night.</returns>
    private SimulatedMachine Start(int nodes, int nightMs, int priceMs, string timeout = "10m")
    {
        _cluster = SimulatedCluster.Form(seed: 1, nodes);
        _cluster.World.Target.Shop = call => (200, call.Story == 1 ? nightMs : priceMs);
        _dueMs = ((_cluster.NowMs / MinuteMs) + 1) * MinuteMs;
        _cluster.Ask("createTask", 1, $$"""
            {"format":"1 0 * * *","timezone":"UTC","callback":{"url":"http://shop.test/a/1","timeout":"{{timeout}}"} }
            """);
        _cluster.Ask("createTask", 2, """{"format":"*/5 * * * * *","callback":{"url":"http://shop.test/b/2"}}""");
        _cluster.GoOnTo(_dueMs + SignalMs);
        return _cluster.World.Machines.Single(machine => machine.Process!.Session == Nights[0].Sender);
    }
}

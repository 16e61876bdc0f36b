using XCron.Daemon.Tests.Gateways;
using static XCron.Daemon.Tests.Simulation.Gateways.GatewayPlan;

namespace XCron.Daemon.Tests.Simulation.Gateways;

/// <summary>Tasks with default settings behind gateways, judged by the service's own record.</summary>
[Category("Slow")]
internal sealed class GatewayTests
{
    private static readonly Gateway Direct = Named("none");
    private static readonly Gateway Nginx = Named("nginx");

    private static IEnumerable<string> Gateways => Gateway.All.Select(static gateway => gateway.Name);

    [Test]
    public void A_night_outlasts_a_deployment([ValueSource(nameof(Gateways))] string gateway)
    {
        var plan = new GatewayPlan(Named(gateway), Nodes: 1, 5 * MinuteMs)
            .AddJob("settle", 10_000, workMs: 2000, isNightly: true).AddDowntime(9000, 30_000);

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_night_that_outlasts_its_gateway_is_started_five_times(
        [Values("nginx", "Apache", "Varnish", "HAProxy for TCP")] string gateway)
    {
        var plan = new GatewayPlan(Named(gateway), Nodes: 1, 80 * MinuteMs)
            .AddJob("settle", 10_000, workMs: 90_000, isNightly: true);

        Assert.That(MinutesOfStarts(Judge(plan)), Is.EqualTo((double[])[0, 10, 25, 47.5, 60]).Within(20).Percent);
    }

    [Test]
    public void Work_of_40_s_is_done_once([Values] bool isNightly, [Values] bool isQueued)
    {
        var plan = new GatewayPlan(Direct, Nodes: 1, 5 * MinuteMs).AddJob("mail", 10_000, 40_000, isNightly, isQueued);

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_mailing_that_always_outlasts_its_timeout_is_started_about_35_times_in_its_day()
    {
        var plan = new GatewayPlan(Direct, Nodes: 1, 25 * HourMs).AddJob("mail", 10_000, 300_000, isNightly: false);

        Assert.That(Judge(plan).Work, Has.Count.InRange(32, 39));
    }

    [Test]
    public void The_last_attempt_of_one_mailing_does_not_start_the_others_again()
    {
        var plan = new GatewayPlan(Nginx, Nodes: 1, 25 * HourMs);
        foreach (var (index, family) in "abcdef".Index())
            plan.AddJob($"mail{family}", (1 + index) * 5 * MinuteMs, workMs: 90_000, isNightly: false);

        Assert.That(Judge(plan).Work, Has.Count.InRange(6 * 32, 6 * 39));
    }

    [Test]
    public void A_night_is_not_started_beside_itself_when_its_node_dies(
        [Values(1, 3)] int nodes, [Values] bool isQueued, [Values] bool losesPower)
    {
        var plan = new GatewayPlan(Direct, nodes, 15 * MinuteMs)
            .AddJob("settle", 10_000, workMs: 90_000, isNightly: true, isQueued);
        plan.Deaths.Add(new(44_000, DownMs: 5000, losesPower));

        Assert.That(MinutesOfStarts(Judge(plan)), Is.EqualTo((long[])[0, 10]));
    }

    [Test]
    public void An_order_that_always_fails_waits_longer_and_longer(
        [Values(0, 404, 503)] int status, [Values(1, 3)] int nodes)
    {
        var plan = new GatewayPlan(Nginx, nodes, 11 * MinuteMs) { StatusOfBadRun = status }
            .AddOrders(everyMs: 1000, count: 660, badAtMs: 20_000);

        Assert.That(Judge(plan).Work.Count(static work => work.Run.Trait == Trait.Bad), Is.InRange(14, 16));
    }

    [Test]
    public void A_sale_that_began_and_ended_in_an_outage_ends_with_the_later_price(
        [Values(20, 1000)] int items, [Values(1, 3)] int nodes, [Values(30, 600)] int downSeconds)
    {
        var downMs = 1000 * downSeconds;
        var plan = new GatewayPlan(Nginx, nodes, downMs + (2 * MinuteMs))
            .AddSale(items, downMs / 5, downMs * 3 / 5).AddDowntime(0, downMs);

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(2 * items));
    }

    [Test]
    public void So_does_a_sale_behind_a_gateway_that_takes_seconds_to_refuse_a_call([Range(1, 3)] int seed)
    {
        const int DownMs = 5 * MinuteMs;
        var plan = new GatewayPlan(Named("HAProxy for TCP"), Nodes: 3, DownMs + (2 * MinuteMs)) { Seed = seed }
            .AddSale(200, DownMs / 5, DownMs * 3 / 5).AddDowntime(0, DownMs);

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(400));
    }

    [Test]
    public void So_does_a_sale_behind_a_gateway_whose_errors_have_Retry_After([Range(1, 3)] int seed)
    {
        const int DownMs = 200_000;
        var plan = new GatewayPlan(Named("Varnish"), Nodes: 3, DownMs + (2 * MinuteMs)) { Seed = seed }
            .AddSale(20, DownMs / 5, DownMs * 3 / 5).AddDowntime(0, DownMs);

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(40));
    }

    /// <summary>The node dies before or after the end of the sale is due. It is back just after the service.</summary>
    [Test]
    public void So_does_a_sale_whose_only_node_restarts_as_the_outage_ends(
        [Values(20, 1000)] int items, [Values(30, 600)] int downSeconds, [Values(50, 80)] int deathAtPercent)
    {
        var downMs = 1000 * downSeconds;
        var deathMs = downMs * deathAtPercent / 100;
        var plan = new GatewayPlan(Nginx, Nodes: 1, downMs + (2 * MinuteMs))
            .AddSale(items, downMs / 5, downMs * 3 / 5).AddDowntime(0, downMs);
        plan.Deaths.Add(new(deathMs, DownMs: downMs - deathMs + 1000));

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(2 * items));
    }

    /// <summary>The orders lead to snapshots, so the log no longer has the failures of the sale.</summary>
    [Test]
    public void So_does_a_sale_whose_failures_are_only_in_a_snapshot([Range(1, 3)] int seed)
    {
        const int DownMs = 30 * MinuteMs;
        var plan = new GatewayPlan(Nginx, Nodes: 1, DownMs + (7 * MinuteMs)) { Seed = seed, SnapshotLogBytes = 1 }
            .AddSale(10, MinuteMs, DownMs - 10_000).AddOrders(everyMs: 10_000, count: 180).AddDowntime(0, DownMs);
        plan.Deaths.Add(new(DownMs - 20_000, DownMs: 21_000));

        Assert.That(Judge(plan).Work, Has.Count.EqualTo(20 + 180));
    }

    [Test]
    public void A_sale_begins_before_its_end_is_due_if_the_service_hangs_for_40_minutes([Range(1, 3)] int seed)
    {
        var plan = new GatewayPlan(Nginx, Nodes: 1, 65 * MinuteMs) { Seed = seed }
            .AddSale(20, startMs: 0, endMs: HourMs).AddDowntime(0, 40 * MinuteMs, isMachineOff: true);

        var starts = Judge(plan).Work.FindAll(static work => work.Run.After is null);

        Assert.That(starts.Select(static work => work.StartMs), Has.Exactly(20).Items.And.All.LessThan(56 * MinuteMs));
    }

    /// <summary>At 112 s, the next attempt fails between the start of the alert and its message.</summary>
    [Test]
    public void A_person_hears_of_a_gateway_that_gave_up_just_before_an_outage([Values(105, 112, 118)] int dueSeconds)
    {
        var plan = new GatewayPlan(Nginx with { LimitMs = 10_000 }, Nodes: 1, 25 * MinuteMs)
            .AddOrders(everyMs: 2000, count: 300).AddJob("mail", dueSeconds * 1000, workMs: 40_000, isNightly: false)
            .AddDowntime((dueSeconds + 59) * 1000, 20 * MinuteMs);

        Assert.That(Judge(plan).Messages, Has.Some.Contain("gateway gave up"));
    }

    [Test]
    public void A_person_hears_of_the_gateway_although_an_outage_has_caused_timeouts_before()
    {
        var plan = new GatewayPlan(Direct with { LimitMs = 30_000 }, Nodes: 1, 25 * MinuteMs)
            .AddJob("mail", 10_000, workMs: 40_000, isNightly: false).AddDowntime(0, 200_000, isMachineOff: true);

        Assert.That(Judge(plan).Messages, Has.Some.Contain("callback.timeout").And.Some.Contain("gateway gave up"));
    }

    [Test]
    public void Orders_go_on_soon_after_a_machine_was_off_for_eight_hours()
    {
        const int DownMs = 8 * HourMs;
        var plan = new GatewayPlan(Nginx, Nodes: 1, DownMs + HourMs)
            .AddOrders(everyMs: MinuteMs, count: 500).AddDowntime(0, DownMs, isMachineOff: true);

        var waited = Judge(plan).Work.FindAll(static work => work.Run.DueMs < DownMs);

        Assert.That(waited, Has.Count.EqualTo(479));
        Assert.That(waited.Max(static work => work.StartMs), Is.LessThan(DownMs + (4 * MinuteMs)));
    }

    /// <summary>For more seeds, use <c>SeedsCommand</c>.</summary>
    [TestCase(1, 8)]
    [TestCase(9, 92, Category = "Release")]
    public void Random_stories_meet_the_expectations(int from, int seeds) =>
        Assert.That(Enumerable.Range(from, seeds).SelectMany(GatewayStory.Judge), Is.Empty);

    private static Gateway Named(string name) => Gateway.All.Single(gateway => gateway.Name == name);

    private static long[] MinutesOfStarts(ServiceRecord record) =>
        [.. record.Work.Select(static work => (work.StartMs - work.Run.DueMs) / MinuteMs)];

    private static ServiceRecord Judge(GatewayPlan plan)
    {
        var record = GatewayStory.Run(plan);
        Assert.That(new Expectations(record).Judge(), Is.Empty);
        return record;
    }
}

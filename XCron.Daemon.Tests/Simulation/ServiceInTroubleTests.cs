using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State.Store;
using static XCron.Daemon.Tests.Simulation.ModelService;
using static XCron.Daemon.Tests.Simulation.ShopFiring;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>How retries with retry.for treat a service that is down, full, or wrong about single runs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ServiceInTroubleTests : IDisposable
{
    /// <summary>A success pays for itself, and for two and a half retries that are refused.</summary>
    private const double RetriesPerSuccess = 3.5;

    private static readonly Dictionary<string, Func<Random, Take>> Take400ASecond = new()
    {
        ["2 workers"] = static _ => Workers(2, static () => 5),
        ["20 workers"] = static _ => Workers(20, static () => 50),
        ["a large token bucket"] = static _ => TokenBucket(400, burst: 400, workMs: 1),
        ["a small token bucket"] = static _ => TokenBucket(400, burst: 10, workMs: 50),
        ["a fixed window"] = static _ => FixedWindow(400, workMs: 1),
        ["8 workers with uneven work"] = static random => Workers(8, () => -20 * Math.Log(1 - random.NextDouble())),
    };

    private readonly ShopFiring _shop = new();

    private static IEnumerable<string> Kinds => Take400ASecond.Keys;

    public void Dispose() => _shop.Dispose();

    [Test]
    public void A_dead_service_gets_its_new_runs_and_one_retry_a_second([Values("", "q")] string queue)
    {
        _shop.SetQueue(new() { Name = "q", MaxConcurrent = 100 });
        _shop.Respond = static _ => (503, 1);
        var orders = _shop.Create(2400, static i => i * 50, task => task.Queue = queue);

        _shop.GoOnTo(120_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(orders.Select(_shop.LatenessOf), Is.All.Zero);
            Assert.That(_shop.RetriesBetween(20_000, 120_000), Has.Count.InRange(99, 101));
            Assert.That(_shop.Firing.OldestOverdueMs, Is.Zero, "retries do not count for runs_late");
            Assert.That(_shop.Firing.Endpoints.CountInTrouble(), Is.EqualTo((0, 1)));
        }
    }

    [Test]
    public void Each_queue_and_each_endpoint_has_its_own_budget()
    {
        _shop.SetQueue(new() { Name = "q" });
        _shop.Respond = static call => (call.Task <= 100 ? 503 : 200, 1);
        _shop.Create(50, static _ => 0);
        _shop.Create(50, static _ => 0, static task => task.Queue = "q");
        _shop.Create(600, static i => i * 100, static task => task.Queue = "q");
        _shop.Create(600, static i => i * 100, static task => task.Url = "http://shop/price");

        _shop.GoOnTo(60_000);

        var retries = _shop.RetriesBetween(20_000, 60_000);
        Assert.That(retries.Count(static call => call.Task <= 50), Is.InRange(39, 41));
        Assert.That(retries.Count(static call => call.Task > 50), Is.AtLeast(50), "each run of the queue");
        Assert.That(
            _shop.RetriesBetween(0, 5000).Count(static call => call.Task > 50), Is.GreaterThan(50),
            "the budget of the queue has paid for more than the free retry in each second");
    }

    [Test]
    public void A_backlog_grows_back_to_the_rate_of_its_service([ValueSource(nameof(Kinds))] string kind)
    {
        const int BackMs = 20_500;
        const int LeastMs = 6000;
        const int RampUpMs = 8000;
        _shop.Serve(DownUntil(BackMs, Take400ASecond[kind](new Random(1))));
        var orders = _shop.Create(2400, static i => i * 8);

        _shop.GoOnTo(BackMs + (LeastMs * 13 / 10) + RampUpMs);
        var left = orders.Count(id => _shop.PhaseOf(id) != TaskPhase.Completed);
        _shop.GoOnTo(60_000);

        using (Assert.EnterMultipleScope())
        {
            // A bucket for 25 ms of work also refuses retries that merely arrive together, and each then waits again.
            Assert.That(left, Is.AtMost(2400 * (kind == "a small token bucket" ? 2 : 1) / 100));
            Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
            Assert.That(_shop.RetriesBetween(BackMs, 60_000), Has.Count.AtMost(2400 * RetriesPerSuccess));
            Assert.That(_shop.Firing.Endpoints.CountInTrouble(), Is.EqualTo((0, 0)));
        }
    }

    [Test]
    public void A_backlog_that_the_service_no_longer_wants_ends_quickly()
    {
        _shop.Respond = static call => (call.AtMs < 5000 ? 503 : 410, 10);
        var orders = _shop.Create(1000, static _ => 0);

        _shop.GoOnTo(10_000);

        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Failed));
    }

    [Test]
    public void A_burst_reaches_a_full_service_once_and_its_retries_keep_it_busy()
    {
        _shop.Serve(Workers(20, static () => 50));
        var orders = _shop.Create(5000, static _ => 0);

        _shop.GoOnTo(26_500);

        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(_shop.RetriesBetween(0, 26_500), Has.Count.LessThan(5000 * RetriesPerSuccess));
    }

    [Test]
    public void A_service_that_queues_is_not_driven_into_its_timeouts([Values(1, 4, 8)] int workers)
    {
        _shop.Serve(Queue(workers, workMs: 25 * workers));
        var orders = _shop.Create(500, static _ => 0, static task => task.TimeoutMs = 1000);

        _shop.GoOnTo(15_000);

        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(_shop.Calls, Has.Count.LessThan(550));
    }

    [Test]
    [Category("Slow")]
    public void Three_nodes_do_not_drive_a_service_that_queues_into_its_timeouts()
    {
        const double workMs = 12_500;

        var factors = Enumerable.Range(1, 5).Select(static seed => BacklogMs(seed) / workMs).Order().ToArray();

        // The first burst wastes a third. No node sees the limits of the others, so together they can overshoot again.
        Assert.That(factors[2], Is.LessThan(1.4), "the median");
        Assert.That(factors[^1], Is.LessThan(1.5), "the slowest");

        static long BacklogMs(int seed)
        {
            var (cluster, service) = (SimulatedCluster.Form(seed), Queue(workers: 4, workMs: 100));
            var dueMs = ((cluster.NowMs / 1000) + 5) * 1000;
            cluster.World.Target.Shop = call => (200, (int)(service(call.StartMs).EndMs - call.StartMs));
            foreach (var order in Enumerable.Range(1, 500))
            {
                cluster.Ask("createTask", order, $$$"""
                    {"type":2,"format":"{{{dueMs / 1000}}}","retry":{"for":"1h"},
                     "callback":{"url":"http://shop1.test/{{{order}}}","timeout":1}}
                    """);
            }

            cluster.GoOnTo(dueMs + 20_000);
            var successes = cluster.History.Calls.Where(static call => call.IsOk).ToArray();
            Assert.That(successes, Has.Length.EqualTo(500));
            return successes.Max(static call => call.AnsweredMs) - dueMs;
        }
    }

    [Test]
    public void The_run_with_the_fewest_attempts_goes_first_and_none_starves()
    {
        _shop.Respond = static _ => (500, 1);
        var old = _shop.Create(20, static _ => 0);
        _shop.Create(400, static _ => 60_000);

        _shop.GoOnTo(240_000);

        var retries = _shop.RetriesBetween(70_000, 150_000);
        Assert.That(
            retries.Where(call => !old.Contains(call.Task)).Select(static call => call.Number), Is.All.EqualTo(2));
        Assert.That(retries.Count(call => old.Contains(call.Task)), Is.InRange(1, retries.Count / 8));
    }

    [Test]
    public void A_queue_goes_on_with_other_services_and_keeps_its_rate()
    {
        _shop.SetQueue(new() { Name = "q", MaxPerSecond = 50 });
        _shop.Respond = static call => call is { Path: not "/price", AtMs: < 40_000 } ? (503, 1) : (200, 5);
        var orders = _shop.Create(1000, static _ => 0, static task => task.Queue = "q");
        var prices = _shop.Create(60, static i => 25_000 + (i * 500), static task =>
            (task.Queue, task.Url) = ("q", "http://other/price"));

        _shop.GoOnTo(70_000);

        Assert.That(prices.Select(_shop.LatenessOf), Is.All.LessThan(100));
        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(
            _shop.Calls.CountBy(static call => call.AtMs / 10_000).Max(static one => one.Value), Is.AtMost(525));
    }

    [Test]
    public void A_run_succeeds_if_its_service_works_in_the_last_tenth([Values] bool hasDeadline)
    {
        _shop.Respond = static call => call.AtMs < 90_000 ? (503, 1) : (200, 5);
        var orders = _shop.Create(180, static _ => 0, task =>
            (task.RetryForMs, task.DeadlineMs) = hasDeadline ? (DayMs, 100_000) : (100_000, 0));

        _shop.GoOnTo(101_000);

        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void Last_attempts_are_spread_and_limited([Values(100, 1000)] int count)
    {
        _shop.Respond = static _ => (503, 1);
        var orders = _shop.Create(count, static _ => 0, static task => task.DeadlineMs = 200_000);

        _shop.GoOnTo(210_000);

        var last = _shop.RetriesBetween(180_000, 210_000);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(last.DistinctBy(static call => call.Task).Count(), Is.AtLeast(Math.Min(count, 380)));
            Assert.That(last.CountBy(static call => call.AtMs / 1000).Max(static one => one.Value), Is.AtMost(21));
            Assert.That(last[^1].AtMs, Is.AtMost(200_000));
            Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Failed));
        }
    }

    [Test]
    public void Retries_that_hang_leave_a_place_for_a_last_attempt()
    {
        _shop.Respond = static call => call.Task <= 100 ? (Hangs, 0) : (call.AtMs < 209_000 ? 503 : 200, 5);
        _shop.Create(100, static _ => 0);
        var sales = _shop.Create(10, static _ => 200_000, static task => task.DeadlineMs = 10_000);

        _shop.GoOnTo(211_000);

        Assert.That(sales.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [TestCase("86400", 60_000, 54_000, 60_000)]
    [TestCase("1800000000", 60_000, 54_000, 60_000)]
    [TestCase("86400", DayMs, 3_600_000, 3_605_000)]
    [TestCase("99999999999999", DayMs, 3_600_000, 3_605_000)]
    [TestCase("600", DayMs, 600_000, 605_000)]
    public void A_maintenance_page_loses_no_order(string retryAfter, long retryForMs, long fromMs, long toMs)
    {
        _shop.RetryAfter = retryAfter;
        _shop.Respond = static call => (call.AtMs < 2000 ? 503 : 200, 5);
        var orders = _shop.Create(60, static _ => 0, task => task.RetryForMs = retryForMs);

        _shop.GoOnTo(toMs);

        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(_shop.RetriesBetween(0, fromMs), Is.Empty);
    }

    [Test]
    public void A_new_owner_keeps_to_the_budget_and_makes_the_last_attempts()
    {
        _shop.Respond = static call => call.Task > 1000 && call.AtMs >= 45_000 ? (200, 5) : (503, 1);
        _shop.Create(1000, static _ => 0);
        var sales = _shop.Create(10, static _ => 5, static task => task.DeadlineMs = 50_000);
        _shop.GoOnTo(30_000);

        _shop.ReplaceNode(downMs: 3000);
        _shop.GoOnTo(51_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_shop.RetriesBetween(33_000, 45_000), Has.Count.InRange(12, 23));
            Assert.That(_shop.Firing.OldestOverdueMs, Is.Zero);
            Assert.That(sales.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        }
    }

    [Test]
    public void Tasks_with_a_path_of_their_own_share_one_endpoint()
    {
        _shop.Respond = static call => call.AtMs < 30_000 ? (503, 1) : (200, 5);
        var next = 0;
        var orders = _shop.Create(5000, static _ => 0, task => task.Url = $"http://shop/{LettersOf(next++)}");

        _shop.GoOnTo(30_000);
        var endpoints = _shop.Firing.Endpoints.Count;
        _shop.GoOnTo(40_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(endpoints, Is.AtMost(Endpoints.MaxIdle + Endpoints.MaxPerTarget + 1));
            Assert.That(_shop.RetriesBetween(0, 30_000), Has.Count.LessThan(30 * (Endpoints.MaxPerTarget + 1)));
            Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        }

        static string LettersOf(int number) => string.Concat($"{number}".Select(static digit => (char)(digit + 49)));
    }
}

using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Simulation.ShopFiring;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>With retry.for, a first attempt never waits because other runs have failed.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class FirstAttemptTests : IDisposable
{
    private readonly ShopFiring _shop = new();

    [Flags]
    internal enum Fails
    {
        ByRun = 1,
        ByTenant = 2,
        AtRandom = 4,
        ByLoad = 8,
        InAllWays = ByRun | ByTenant | AtRandom | ByLoad,
    }

    public void Dispose() => _shop.Dispose();

    [Test]
    public void They_are_no_later_than_with_counted_attempts([Values] Fails fails, [Values(1, 2)] int seed)
    {
        const int RoundOfRequestsMs = 100;
        using var counting = new ShopFiring();

        var (orders, counted) = (Tell(_shop, fails, seed, DayMs), Tell(counting, fails, seed, retryForMs: 0));

        var laterMs = orders.Zip(counted, (one, twin) => _shop.LatenessOf(one) - counting.LatenessOf(twin));
        Assert.That(laterMs.Max(), Is.AtMost(RoundOfRequestsMs));
        Assert.That(_shop.Calls, Has.Count.GreaterThan(orders.Count + 100), "there were retries");
    }

    [Test]
    public void Two_percent_that_hang_delay_no_order()
    {
        _shop.Respond = static call => (call.Task % 50 == 0 ? Hangs : 200, 20);
        var orders = _shop.Create(6000, static i => i * 100);

        _shop.GoOnTo(601_000);

        Assert.That(orders.Select(_shop.LatenessOf), Is.All.Zero);
        Assert.That(_shop.Firing.InFlight, Is.InRange(14, 14 + 6), "the retries, and the newest that hang");
    }

    [Test]
    public void Orders_that_hang_to_their_end_leave_most_places_to_a_burst([Values(15, 200)] int hanging)
    {
        const int EndMs = 1_800_000;
        _shop.Respond = call => (call.Task <= hanging ? Hangs : 200, 100);
        _shop.Create(hanging, static _ => 0, static task => task.RetryForMs = EndMs);
        _shop.Create(1, static _ => 600_000);
        var bursts = _shop.Create(48 * 12, static i => 700_000 + (i / 48 * 100_000));

        _shop.GoOnTo(EndMs + 1000);

        Assert.That(bursts.Select(_shop.LatenessOf), Is.All.Zero);
    }

    [Test]
    public void A_timeout_that_ends_its_run_does_not_pass_for_a_slow_answer([Values] bool isRetriedByHand)
    {
        const int TimeoutMs = 2000;
        _shop.Respond = static call => (call.AtMs < 10_000 ? 500 : Hangs, 1);
        var ending = _shop.Create(1, _ => isRetriedByHand ? 0 : 10_000, task =>
        {
            task.TimeoutMs = TimeoutMs;
            (task.DeadlineMs, task.RetryForMs) = isRetriedByHand ? (1000, DayMs) : (0, TimeoutMs / 2);
        })[0];
        var orders = _shop.Create(100, static i => 12_000 + (i * 200), static task => task.TimeoutMs = TimeoutMs);
        _shop.GoOnTo(10_000);
        if (isRetriedByHand)
        {
            var retry = new RetryRun { TaskId = ending, RunSequence = 1, NowMs = _shop.Firing.NowMs };
            _shop.Firing.Log.Apply(TaskCommands.EncodeRetry(retry));
        }

        _shop.GoOnTo(33_000);

        Assert.That(_shop.Find(ending).LastRun!.Error, Does.StartWith("timed out"));
        Assert.That(orders.Select(_shop.LatenessOf), Is.All.Zero);
    }

    [Test]
    public void A_tenant_that_is_refused_delays_no_other()
    {
        _shop.Respond = static call => (call.Path == "/tenants/41/hook" ? 429 : 200, 5);
        _shop.Create(300, static _ => 0, static task => task.Url = "http://shop/tenants/41/hook");
        var others = _shop.Create(20, static i => 1000 + (i * 500), static task =>
            task.Url = "http://shop/tenants/42/hook");

        _shop.GoOnTo(12_000);

        Assert.That(others.Select(_shop.LatenessOf), Is.All.Zero);
    }

    [Test]
    public void Prices_keep_their_deadline_behind_the_same_script_as_failing_orders()
    {
        _shop.Respond = static call => (call.Path == "/index.php?r=price/change" ? 200 : 503, 5);
        _shop.Create(1000, static _ => 0, static task => task.Url = "http://shop/index.php?r=order/cancel");
        var prices = _shop.Create(20, static _ => 5000, static task =>
            (task.Url, task.DeadlineMs) = ("http://shop/index.php?r=price/change", 1000));

        _shop.GoOnTo(7000);

        Assert.That(prices.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void Retries_that_begin_to_hang_leave_places_to_them()
    {
        _shop.Respond = static call => call.Task > 3000 || (call.AtMs >= 10_000 && call.Task <= 1000) ? (200, 10)
            : call.AtMs < 10_000 ? (503, 1)
            : (Hangs, 0);
        _shop.Create(3000, static _ => 0);
        var orders = _shop.Create(100, static i => 10_000 + (i * 1000));

        _shop.GoOnTo(30_000);
        var beforeTimeouts = _shop.Firing.InFlight;
        _shop.GoOnTo(110_500);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(orders.Select(_shop.LatenessOf), Is.All.Zero);
            Assert.That((beforeTimeouts, _shop.Firing.InFlight), Is.EqualTo((56, 14)));
            Assert.That(_shop.Firing.Waiting, Is.Zero, "those that were claimed wait in their lines again");
        }
    }

    [Test]
    public void Retries_that_hang_at_many_endpoints_share_a_quarter_of_the_host()
    {
        var next = 0;
        _shop.Respond = static _ => (Hangs, 0);
        _shop.Create(120, static _ => 0, task => task.Url = $"http://shop/{(char)('k' + (next++ % 6))}");

        _shop.GoOnTo(300_000);

        Assert.That(_shop.Firing.InFlight, Is.InRange(14, 16));
    }

    [Test]
    public void Retries_that_hang_do_not_fill_their_queue()
    {
        _shop.SetQueue(new() { Name = "q", MaxConcurrent = 4 });
        _shop.Respond = static call => (call.Task <= 8 ? Hangs : 200, 10);
        _shop.Create(8, static _ => 0, static task => task.Queue = "q");
        var orders = _shop.Create(100, static i => 70_000 + (i * 1000), static task => task.Queue = "q");

        _shop.GoOnTo(171_000);

        Assert.That(orders.Select(_shop.LatenessOf), Is.All.Zero);
        Assert.That(_shop.RetriesBetween(70_000, 171_000), Has.Count.InRange(3, 4));
    }

    [Test]
    public void They_go_before_a_backlog_of_retries([Values("", "q")] string queue)
    {
        _shop.SetQueue(new() { Name = "q", MaxConcurrent = 64 });
        _shop.Respond = static call => call.AtMs < 5000 ? (503, 1) : (200, 100);
        _shop.Create(5000, static _ => 0, task => task.Queue = queue);
        var burst = _shop.Create(1280, static _ => 9000, task => task.Queue = queue);

        _shop.GoOnTo(12_000);

        Assert.That(_shop.RetriesBetween(8000, 9000), Has.Count.GreaterThan(500));
        Assert.That(
            burst.Max(_shop.LatenessOf), Is.AtMost(queue == "" ? 2100 : 2300),
            "20 rounds, and the retries that were claimed or have an eighth of a queue");
    }

    [Test]
    public void An_endpoint_that_hangs_delays_the_others_of_its_host_once([Values] bool retriesForTime)
    {
        _shop.Respond = static call => call.Path == "/price" ? (200, 10) : (Hangs, 0);
        _shop.Create(2000, static i => i * 10, task => task.RetryForMs = retriesForTime ? DayMs : 0);
        var prices = _shop.Create(200, static i => i * 1000, static task => task.Url = "http://shop/price");

        _shop.GoOnTo(201_000);

        Assert.That(prices.Take(32).Select(_shop.LatenessOf), Is.All.AtMost(30_000));
        Assert.That(prices.Skip(32).Select(_shop.LatenessOf), Is.All.Zero);
        Assert.That(_shop.Firing.InFlight, Is.InRange(1, 32));
    }

    [Test]
    public void A_slow_endpoint_shares_its_host_with_a_quick_one()
    {
        _shop.Respond = static call => (200, call.Path == "/price" ? 10 : 2000);
        _shop.Create(5000, static i => i);
        var prices = _shop.Create(1000, static _ => 10_000, static task => task.Url = "http://shop/price");

        _shop.GoOnTo(14_000);

        Assert.That(prices.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void A_slow_service_that_is_healthy_keeps_all_its_places()
    {
        var random = new Random(1);
        _shop.Respond = _ => (200, random.Next(20_000));
        var orders = _shop.Create(2000, static _ => 0);

        _shop.GoOnTo(2000 * 10_000 / 64 * 11 / 10);

        Assert.That(orders.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void A_run_that_gets_no_place_until_its_deadline_fails_and_is_never_sent([Values] bool losesNode)
    {
        _shop.Respond = static _ => (Hangs, 0);
        var sales = _shop.Create(500, static _ => 0, static task => task.DeadlineMs = 20_000);

        _shop.GoOnTo(19_000);
        if (losesNode)
            _shop.ReplaceNode(downMs: 3000);
        _shop.GoOnTo(40_000);

        var unsent = sales.Where(id => _shop.CallsOf(id).Count == 0).Select(id => _shop.Find(id).LastRun!);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_shop.Calls.Select(static call => call.AtMs), Is.All.AtMost(20_000));
            Assert.That(sales.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Failed));
            Assert.That(unsent.Count(static run => run.Work == Work.NotStarted), Is.GreaterThan(300));
        }
    }

    /// <summary>Two minutes of orders, one by one and in bursts. The same seed gives the same orders.</summary>
    private static List<long> Tell(ShopFiring shop, Fails fails, int seed, long retryForMs)
    {
        var (random, workers) = (new Random(seed), ModelService.Workers(10, static () => 50));
        var orders = shop.Create(
            1500, i => i % 3 == 0 ? random.Next(4) * 30_000 : random.Next(120_000), SetOptions);
        shop.Respond = call =>
            fails.HasFlag(Fails.ByRun) && call.Task % 100 == 1 ? (Hangs, 0)
            : fails.HasFlag(Fails.ByRun) && call.Task % 10 == 2 ? (500, 50)
            : fails.HasFlag(Fails.ByTenant) && call.Task % 4 == 0 ? (429, 1)
            : fails.HasFlag(Fails.AtRandom) && random.Next(3) == 0 ? (502, 1)
            : fails.HasFlag(Fails.ByLoad) ? ResponseOf(workers, call)
            : (200, 50);
        shop.GoOnTo(125_000);
        return orders;

        void SetOptions(TaskDefinition task) => (task.RetryForMs, task.TimeoutMs) = (retryForMs, 10_000);
    }
}

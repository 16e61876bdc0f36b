using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Prices with retry.for share a queue, and their service is slow or partly broken.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PriceQueueTests : IDisposable
{
    private static readonly DrawnService AfterOutage = new(1)
    {
        Prices = 1000, Slots = 50, Workers = 100, WorkMs = 50, OutageMs = 5000, BadInstances = 0, BadItems = 0,
        BadPlace = DrawnService.Place.Front,
    };

    private readonly ShopFiring _shop = new();

    public void Dispose() => _shop.Dispose();

    [Test]
    public void One_bad_instance_of_three_does_not_stall_a_backlog([Values] bool hasLongJobs) => Assert.That(
        (AfterOutage with { BadInstances = 1 / 3.0, OfBadInstance = 502, HasLongJobs = hasLongJobs }).Run().Seconds,
        Is.AtMost(20));

    [Test]
    public void Bad_items_in_front_do_not_stall_it([Values(404, 410)] int status, [Values] bool hasLongJobs) =>
        Assert.That(
            (AfterOutage with { BadItems = 0.3, OfBadItem = (status, 50), HasLongJobs = hasLongJobs }).Run().Seconds,
            Is.AtMost(12));

    [Test]
    public void A_backlog_whose_jobs_all_give_up_ends_quickly()
    {
        _shop.Respond = call => call.AtMs < 5000 ? (503, 1) : _shop.Accept(call, 410, 50);
        var prices = Create(500, slots: 50, static _ => 0, hasLongJobs: true);

        _shop.GoOnTo(8000);

        Assert.That(prices.Select(_shop.PhaseOf), Is.All.EqualTo(TaskPhase.Failed));
    }

    [TestCase(10, 0)]
    [TestCase(50, 0)]
    [TestCase(0, 100)]
    public void Retries_get_an_eighth_of_the_turns_of_a_busy_queue(int slots, int perSecond)
    {
        var random = new Random(1);
        _shop.Respond = call => call is { Task: <= 200, Number: 1 } ? (500, 1) : (200, 10 * slots + random.Next(3));
        Create(1500, slots, static _ => 0);
        _shop.SetQueue(new() { Name = "q", MaxPerSecond = perSecond });

        _shop.GoOnTo(12_000);

        var calls = _shop.Calls.Count(static call => call.AtMs >= 4000);
        Assert.That(_shop.RetriesBetween(4000, 12_000), Has.Count.InRange((calls / 8) - 7, calls / 7));
    }

    [Test]
    public void Retries_that_fail_slowly_leave_three_quarters_of_the_queue(
        [Values(504, 500, ShopFiring.Hangs)] int status, [Values] bool hasLongJobs, [Values(1, 4)] int endpoints)
    {
        _shop.Respond = call =>
        {
            var (answer, afterMs) = call.Task <= 100 ? (status, 8000) : (200, 50);
            return hasLongJobs ? _shop.Accept(call, answer, afterMs) : (answer, afterMs);
        };
        Create(100, slots: 50, static _ => 0, hasLongJobs, endpoints);
        var healthy = Create(38 * 8, slots: 50, static i => 45_000 + (i / 38 * 7000), hasLongJobs, endpoints);

        _shop.GoOnTo(100_000);

        Assert.That(healthy.Select(_shop.LatenessOf), Is.All.AtMost(50));
        Assert.That(_shop.RetriesBetween(45_000, 100_000), Has.Count.InRange(50, 12 * 7));
    }

    [Test]
    public void A_retry_that_hangs_takes_a_quarter_of_the_time_of_a_single_slot()
    {
        _shop.Respond = static call => call.Task == 1 ? (ShopFiring.Hangs, 0) : (200, 100);
        Create(1000, slots: 1, static _ => 0);

        Assert.That(_shop.GoOnUntilDone(999, maxSeconds: 200), Is.AtMost(151));
        Assert.That(_shop.CallsOf(1), Has.Count.AtLeast(4));
    }

    [TestCase(200, 256, 64, ExpectedResult = 200)]
    [TestCase(1000, 256, 64, ExpectedResult = 1000)]
    [TestCase(5000, 256, 64, ExpectedResult = 1096)]
    [TestCase(200, 256, 32, ExpectedResult = 32)]
    [TestCase(200, 256, 256, ExpectedResult = 200)]
    [TestCase(200, 300, 64, ExpectedResult = 113)]
    [TestCase(500, 1334, 64, ExpectedResult = 500)]
    [TestCase(0, 256, 256, ExpectedResult = 96)]
    [TestCase(0, 683, 256, ExpectedResult = 256)]
    public int A_queue_reaches_its_limit_unless_a_setting_caps_it(int slots, int maxConcurrent, int maxPerHost)
    {
        using var shop = new ShopFiring(new() { MaxConcurrent = maxConcurrent, MaxPerHost = maxPerHost });
        shop.Respond = static _ => (200, 5000);
        shop.SetQueue(new() { Name = "q", MaxConcurrent = slots });
        shop.Create(1200, static _ => 0, static task => task.Queue = "q");
        var other = shop.Create(1, static _ => 500, static task => task.Url = "http://other/price");

        shop.GoOnTo(1000);

        Assert.That(shop.LatenessOf(other[0]), Is.Zero);
        return shop.Calls.Count - 1;
    }

    [Test]
    public void A_host_gets_no_more_than_its_largest_queue_and_its_other_tasks_keep_their_limit()
    {
        _shop.Respond = static _ => (200, 1000);
        Create(1000, slots: 200, static _ => 0);
        _shop.Create(1000, static _ => 0);

        _shop.GoOnTo(20_000);

        var rounds = _shop.Calls.GroupBy(static call => call.AtMs / 1000).ToList();
        Assert.That(rounds.Max(static calls => calls.Count()), Is.EqualTo(200));
        Assert.That(rounds[1..15].Select(static calls => calls.Count(call => call.Task > 1000)), Is.All.EqualTo(64));
    }

    [Test]
    public void A_slow_service_that_does_not_queue_gets_its_places_back(
        [Values(600, 800, 900)] int tookMs, [Values(0, 80)] int spreadMs, [Values(10, 10_000)] int quickOneIn)
    {
        var random = new Random(1);
        _shop.Respond = call => (200, call.Task % quickOneIn == 1 ? 10 : tookMs + random.Next(-spreadMs, spreadMs));
        _shop.Create(2500, static _ => 0, static task => task.TimeoutMs = 1000);

        _shop.GoOnTo(20 * tookMs);

        Assert.That(_shop.Calls.Count(call => call.AtMs >= 10 * tookMs), Is.AtLeast(10 * 60));
    }

    [Test]
    public void The_root_certificates_are_asked_for_seconds_ahead([Values("http", "HTTPS")] string scheme)
    {
        var asked = 0;
        using var shop = new ShopFiring(new() { ExpectsHttps = () => asked++ });
        shop.Create(100, static _ => 600_000, task => task.Url = $"{scheme}://shop/price");

        shop.GoOnTo(590_000);
        var early = asked;
        shop.GoOnTo(597_000);

        Assert.That((early, asked), Is.EqualTo((0, scheme == "http" ? 0 : 1)));
    }

    private List<long> Create(int count, int slots, Func<int, long> dueMs, bool hasLongJobs = false, int endpoints = 1)
    {
        var number = 0;
        _shop.SetQueue(new() { Name = "q", MaxConcurrent = slots });
        return _shop.Create(count, dueMs, SetOptions);

        void SetOptions(TaskDefinition task)
        {
            (task.Queue, task.Url) = ("q", $"http://shop/{(char)('k' + (number++ % endpoints))}");
            (task.TimeoutMs, task.AsyncTimeoutMs) = (10_000, hasLongJobs ? 10_000 : 0);
        }
    }
}

using static XCron.Daemon.Tests.Node.Firing.Pacing.ModelService;

namespace XCron.Daemon.Tests.Node.Firing.Pacing;

/// <summary>The pace alone against the usual kinds of overload, in virtual time.</summary>
internal sealed class PaceModelTests
{
    private const long TimeoutMs = 30_000;

    private static readonly Dictionary<string, Func<Random, Take>> Take400ASecond = new()
    {
        ["2 workers"] = static random => Workers(2, () => 4.5 + random.NextDouble()),
        ["20 workers"] = static _ => Workers(20, static () => 50),
        ["8 workers with uneven work"] = static random => Workers(8, () => -20 * Math.Log(1 - random.NextDouble())),
        ["a large token bucket"] = static _ => TokenBucket(400, burst: 400, workMs: 1),
        ["a small token bucket"] = static _ => TokenBucket(400, burst: 10, workMs: 50),
        ["a fixed window"] = static _ => FixedWindow(400, workMs: 1),
    };

    private static IEnumerable<string> Kinds => Take400ASecond.Keys;

    [Test]
    public void A_service_that_refuses_is_kept_busy_and_refuses_little(
        [ValueSource(nameof(Kinds))] string kind, [Values(0, 20_500)] int backMs)
    {
        var random = new Random(1);
        var backlog = new ModelBacklog(DownUntil(backMs, Take400ASecond[kind](random)), 5000, 1, TimeoutMs, random);

        var tookMs = backlog.Run() - backMs;

        Assert.That(tookMs / 12_500, Is.LessThan(1.3));
        Assert.That(WastedShare(backlog, backMs), Is.LessThan(0.1));
    }

    [Test]
    public void A_service_that_queues_is_not_driven_into_its_timeouts([Values(1, 4, 8)] int workers)
    {
        var backlog = new ModelBacklog(Queue(workers, workers * 25), 500, 1, timeoutMs: 1000, new Random(1));

        Assert.That(backlog.Run() / 12_500, Is.LessThan(1.3));
        Assert.That(WastedShare(backlog), Is.LessThan(0.1));
    }

    [Test]
    public void The_longer_an_overload_lasts_the_less_often_its_level_is_tried([Values(1, 3)] int nodes)
    {
        var random = new Random(1);
        var service = Workers(20, () => 45 + (10 * random.NextDouble()));
        var backlog = new ModelBacklog(service, 90_000, nodes, TimeoutMs, random);

        Assert.That(backlog.Run() / 225_000, Is.LessThan(1.2));
        Assert.That(WastedShare(backlog, fromMs: 120_000), Is.LessThan(0.01));
    }

    [Test]
    public void A_service_that_refuses_a_share_at_any_load_is_not_starved([Values(0.02, 0.1, 0.33, 0.5)] double share)
    {
        var random = new Random(1);
        var backlog = new ModelBacklog(Flaky(share, workMs: 50, random), 20_000, 1, TimeoutMs, random);

        var leastMs = 20_000 * 50 / ModelBacklog.MaxPerHost;
        Assert.That(backlog.Run() / leastMs, Is.LessThan(share < 0.5 ? 2.5 : 10));
    }

    [Test]
    public void A_slow_service_that_is_healthy_keeps_all_its_places()
    {
        var random = new Random(1);
        var backlog = new ModelBacklog(Workers(500, () => 20_000 * random.NextDouble()), 2000, 1, TimeoutMs, random);

        Assert.That(backlog.Run() / (2000 * 10_000.0 / ModelBacklog.MaxPerHost), Is.LessThan(1.1));
    }

    private static double WastedShare(ModelBacklog backlog, double fromMs = 0) =>
        backlog.Requests.Where(request => request.StartMs >= fromMs).Average(static request => request.IsOk ? 0 : 1);
}

using XCron.Daemon.Node.Firing.Throttling;

namespace XCron.Daemon.Tests.Node.Firing.Throttling;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AdaptiveConcurrencyLimitTests
{
    private const int Slots = 64;
    private const int TimeoutMs = 1000;

    private readonly AdaptiveConcurrencyLimit _limit = new(Slots);
    private readonly BegunRequest[] _requests;

    public AdaptiveConcurrencyLimitTests() =>
        _requests = [.. Enumerable.Range(1, Slots).Select(atOnce => _limit.Begin(Slots, atOnce, 0))];

    [Test]
    public void Timeouts_alone_never_apply_it()
    {
        TimeOut(0, Slots);

        Assert.That(_limit.Limit, Is.EqualTo(Slots));
    }

    [Test]
    public void A_service_that_queues_gets_three_quarters_of_what_it_answers_within_one_timeout()
    {
        Succeed(0, 40, static number => 25 * (number + 1));

        Assert.That(_limit.Limit, Is.EqualTo(30));
    }

    [Test]
    public void A_service_that_is_always_slow_keeps_its_slots()
    {
        Succeed(0, Slots, static number => 850 + number);

        Assert.That(_limit.Limit, Is.EqualTo(Slots));
    }

    [Test]
    public void One_slow_success_among_quick_ones_limits_nothing()
    {
        Succeed(1, Slots, static _ => 10);
        _limit.Succeeded(_requests[0], TimeoutMs, inFlight: 1, nowMs: 990);

        Assert.That(_limit.Limit, Is.EqualTo(Slots));
    }

    [Test]
    public void Requests_that_time_out_in_a_queue_keep_their_places_until_successes_free_them()
    {
        _limit.Apply(TimeoutMs, 900);
        TimeOut(0, Slots);
        var flooded = _limit.Limit;

        _limit.Succeeded(_limit.Begin(Slots, atOnce: 1, 5000), TimeoutMs, inFlight: 0, 5100);

        Assert.That((flooded, _limit.Limit), Is.EqualTo((1, 2)));
    }

    [Test]
    public void A_request_that_later_ones_have_overtaken_was_not_in_a_queue()
    {
        _limit.Apply(TimeoutMs, 0);
        Succeed(Slots - 1, Slots, static _ => 10);

        TimeOut(0, Slots - 1);

        Assert.That(_limit.Limit, Is.EqualTo(Slots));
    }

    [TestCase(10_899, 1)]
    [TestCase(10_900, Slots)]
    public void It_is_released_ten_timeouts_after_the_last_slow_success(int atMs, int expected)
    {
        _limit.Apply(TimeoutMs, 900);
        TimeOut(0, Slots);

        _limit.Begin(Slots, atOnce: 1, atMs);

        Assert.That(_limit.Limit, Is.EqualTo(expected));
    }

    private void Succeed(int first, int end, Func<int, double> endMs)
    {
        for (var number = first; number < end; number++)
            _limit.Succeeded(_requests[number], TimeoutMs, inFlight: Slots - number - 1, endMs(number));
    }

    private void TimeOut(int first, int end)
    {
        foreach (var request in _requests[first..end])
            _limit.TimedOut(request, TimeoutMs);
    }
}

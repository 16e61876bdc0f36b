using XCron.Daemon.Node.Firing.Throttling;

namespace XCron.Daemon.Tests.Node.Firing.Queues;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class QueueLimiterTests
{
    private const int Many = 1_000_000;

    private readonly ManualClock _clock = new(1_700_000_000_000);
    private readonly QueueLimiter _limiter;
    private readonly long _since;

    public QueueLimiterTests() => (_limiter, _since) = (new QueueLimiter(_clock), _clock.GetTimestamp());

    [TestCase(0, 0, ExpectedResult = int.MaxValue)]
    [TestCase(100, 0, ExpectedResult = 0)]
    [TestCase(100, 125, ExpectedResult = 12)]
    [TestCase(100, 60_000, ExpectedResult = 26)]
    [TestCase(4, 60_000, ExpectedResult = 2)]
    [TestCase(1.9, 60_000, ExpectedResult = 1)]
    [TestCase(0.5, 1999, ExpectedResult = 0)]
    [TestCase(0.5, 2000, ExpectedResult = 1)]
    public int A_bucket_starts_empty_and_holds_a_quarter_of_a_second(double perSecond, int afterMs)
    {
        _clock.Advance(afterMs);

        return Ready(perSecond);
    }

    [TestCase(1, Many, ExpectedResult = 1000)]
    [TestCase(0.25, Many, ExpectedResult = 4000)]
    [TestCase(1000, Many, ExpectedResult = 20)]
    [TestCase(1000, 5, ExpectedResult = 5)]
    public int An_empty_bucket_waits_for_the_tokens_of_one_turn(double perSecond, int waiting)
    {
        _limiter.Ready(perSecond, _since, turns: 0, waiting, out var waitMs);

        return waitMs;
    }

    [TestCase(0, 10, ExpectedResult = 16)]
    [TestCase(10, 0, ExpectedResult = 16)]
    [TestCase(13, 13, ExpectedResult = 0)]
    public int Tokens_are_kept_for_runs_that_are_claimed_or_being_claimed(int claimed, int turns)
    {
        Fill(100);
        Claim(claimed);

        return Ready(100, turns);
    }

    [Test]
    public void A_session_that_gets_the_queue_again_starts_with_an_empty_bucket()
    {
        Fill(100);

        Assert.That(_limiter.Ready(100, _clock.GetTimestamp(), turns: 0, Many, out _), Is.Zero);
    }

    [TestCase(50, 50, ExpectedResult = 26)]
    [TestCase(50, 3000, ExpectedResult = 26)]
    [TestCase(3000, 50, ExpectedResult = 26)]
    [TestCase(1000, 2000, ExpectedResult = 26 + 150)]
    [TestCase(60_000, 60_000, ExpectedResult = 26 + 500)]
    public int Runs_are_claimed_ahead_after_two_slow_claims(int firstMs, int secondMs)
    {
        Fill(100);
        _limiter.ClaimTook(TimeSpan.FromMilliseconds(firstMs));
        _limiter.ClaimTook(TimeSpan.FromMilliseconds(secondMs));

        return Ready(100);
    }

    [TestCase(0, ExpectedResult = 0.0)]
    [TestCase(1, ExpectedResult = 0.0)]
    [TestCase(2, ExpectedResult = 0.25)]
    [TestCase(3, ExpectedResult = 0.5)]
    [TestCase(4, ExpectedResult = null)]
    public double? A_callback_waits_up_to_half_a_second_for_its_token(int takenBefore)
    {
        Fill(4);
        Claim(takenBefore + 1);
        for (var i = 0; i < takenBefore; i++)
            _limiter.TakeToken();

        return _limiter.TakeToken()?.TotalSeconds;
    }

    [TestCase(true, ExpectedResult = 25)]
    [TestCase(false, ExpectedResult = 26)]
    public int Only_a_spent_token_is_missing_after_the_attempt(bool isSpent)
    {
        Fill(100);
        Claim(1);
        _limiter.TakeToken();
        if (!isSpent)
            _limiter.ReturnToken();
        var open = _limiter.Open;
        _limiter.Ended(hasToken: isSpent);

        Assert.That((open, _limiter.Open), Is.EqualTo((1, 0)));
        return Ready(100);
    }

    [TestCase(26, 100, ExpectedResult = false)]
    [TestCase(27, 100, ExpectedResult = true)]
    [TestCase(26, 10, ExpectedResult = true)]
    [TestCase(1, 0.1, ExpectedResult = false)]
    public bool More_claims_than_a_burst_are_too_many(int claimed, double perSecond)
    {
        Fill(100);
        Claim(claimed);

        return _limiter.IsOverbooked(perSecond);
    }

    [TestCase(0, ExpectedResult = 0)]
    [TestCase(125, ExpectedResult = 12)]
    [TestCase(1000, ExpectedResult = 26)]
    public int Attempts_that_wait_for_a_slow_host_stop_holding_tokens(int waitedMs)
    {
        Fill(100);
        Claim(26);
        _clock.Advance(waitedMs);

        return Ready(100);
    }

    [TestCase(0, ExpectedResult = 100)]
    [TestCase(1, ExpectedResult = 1)]
    [TestCase(100, ExpectedResult = 41)]
    public int Requests_that_are_ready_at_once_are_written_little_ahead_of_the_rate(double perSecond)
    {
        Fill(perSecond);

        return Enumerable.Range(0, 100).Count(_ => _limiter.TryWrite());
    }

    private int Ready(double perSecond, int turns = 0) => _limiter.Ready(perSecond, _since, turns, Many, out _);

    private void Fill(double perSecond)
    {
        _clock.Advance(60_000);
        Ready(perSecond);
    }

    private void Claim(int runs)
    {
        for (var i = 0; i < runs; i++)
            _limiter.Claimed();
    }
}

using XCron.Daemon.Node.Firing.Pacing;

namespace XCron.Daemon.Tests.Node.Firing.Pacing;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RetryBudgetTests
{
    private const int Many = 1000;

    private readonly RetryBudget _budget = new();

    [Test]
    public void It_begins_with_ten_retries_and_earns_one_a_second([Values(0, 5500, 86_400_000)] int startMs)
    {
        int[] taken = [.. ((int[])[0, 400, 1000, 4000]).Select(laterMs => _budget.Take(Many, startMs + laterMs))];

        Assert.That(taken, Is.EqualTo([10, 0, 1, 3]));
    }

    [Test]
    public void Four_successes_earn_five_retries()
    {
        _budget.Take(Many, 0);

        int[] taken = [.. Enumerable.Range(0, 8).Select(_ => EarnAndTake())];

        Assert.That(taken, Is.EqualTo([1, 1, 1, 2, 1, 1, 1, 2]));

        int EarnAndTake()
        {
            _budget.Earn(0);
            return _budget.Take(Many, 0);
        }
    }

    [TestCase(9999, 110)]
    [TestCase(10_000, 10)]
    public void What_it_has_earned_lapses_after_ten_seconds(int atMs, int expected)
    {
        for (var success = 0; success < 80; success++)
            _budget.Earn(0);

        Assert.That(_budget.Take(Many, atMs), Is.EqualTo(expected));
    }

    [Test]
    public void The_oldest_earnings_are_spent_first()
    {
        for (var success = 0; success < 160; success++)
            _budget.Earn(success < 80 ? 0 : 5000);

        _budget.Take(101, 9000);

        Assert.That(_budget.Take(Many, 10_000), Is.EqualTo(110));
    }

    [Test]
    public void Last_attempts_exceed_it_by_twenty_in_any_second()
    {
        _budget.Take(Many, 0);

        int[] taken =
        [
            _budget.TakeForLastAttempts(15, 100), _budget.TakeForLastAttempts(Many, 900),
            _budget.TakeForLastAttempts(Many, 1099), _budget.TakeForLastAttempts(Many, 1100),
        ];

        Assert.That(taken, Is.EqualTo([15, 5, 1, 15]));
    }
}

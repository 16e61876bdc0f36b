using XCron.Daemon.Node.Firing.Throttling;

namespace XCron.Daemon.Tests.Node.Firing.Throttling;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RetryBudgetTests
{
    private const int Many = 1000;

    private readonly RetryBudget _budget = new();

    [Test]
    public void One_retry_a_second_is_free_and_does_not_accumulate([Values(0, 5500, 86_400_000)] int startMs)
    {
        int[] taken = [.. ((int[])[0, 400, 1000, 4000]).Select(laterMs => _budget.Take(Many, startMs + laterMs))];
        for (var retry = 0; retry < 3; retry++)
            _budget.Settle(wasTaken: true);

        Assert.That(taken, Is.EqualTo([1, 0, 1, 1]));
        Assert.That(_budget.Take(Many, startMs + 4000), Is.Zero, "a free retry returns nothing");
    }

    [TestCase(1, false, ExpectedResult = 1 + 2)]
    [TestCase(1, true, ExpectedResult = 1 + 31, Description = "The last 19 do not cover the higher cost")]
    [TestCase(Many, false, ExpectedResult = 1 + 250)]
    public int Successes_pay_for_retries_also_a_day_later(int successes, bool areTaken)
    {
        Earn(successes);

        var retries = 0;
        for (var nowMs = 86_400_000; nowMs < 86_401_000; nowMs++)
        {
            for (; _budget.Take(1, nowMs) == 1; retries++)
                _budget.Settle(areTaken);
        }

        return retries;
    }

    [Test]
    public void The_last_eight_go_one_after_another()
    {
        Earn(successes: 4);

        int[] whileBusy = [.. ((int[])[0, 99, 100]).Select(nowMs => _budget.Take(Many, nowMs))];
        for (var retry = 0; retry < whileBusy.Sum(); retry++)
            _budget.Settle(wasTaken: false);
        var waitMs = _budget.WaitMs(105);
        int[] afterwards = [.. ((int[])[119, 120]).Select(nowMs => _budget.Take(Many, nowMs))];

        Assert.That(whileBusy, Is.EqualTo([1 + 2, 0, 1]));
        Assert.That(waitMs, Is.EqualTo(15));
        Assert.That(afterwards, Is.EqualTo([0, 1]));
    }

    [TestCase(1, 3, ExpectedResult = 1 + 3 + 2)]
    [TestCase(1, Many, ExpectedResult = 1 + 8 + 2)]
    [TestCase(0, Many, ExpectedResult = 1, Description = "Failures earn nothing")]
    public int Each_of_the_last_failures_excuses_one_refusal(int successes, int failures)
    {
        _budget.Take(1, 0);
        _budget.Settle(wasTaken: false);
        Earn(successes);
        for (var failure = 0; failure < failures; failure++)
            _budget.NoteFailure();

        var retries = 1;
        for (var nowMs = 0; nowMs < 1000; nowMs++)
        {
            for (; _budget.Take(1, nowMs) == 1; retries++)
                _budget.Settle(wasTaken: false);
        }

        return retries;
    }

    [Test]
    public void A_retry_that_was_never_sent_costs_nothing()
    {
        Earn(successes: 4);
        _budget.Take(Many, 0);

        _budget.RefundUnsent(underWay: 0);

        Assert.That(_budget.Take(Many, 0), Is.EqualTo(2));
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

    private void Earn(int successes)
    {
        for (var success = 0; success < successes; success++)
            _budget.Earn();
    }
}

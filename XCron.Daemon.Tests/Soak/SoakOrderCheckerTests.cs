namespace XCron.Daemon.Tests.Soak;

/// <summary>
/// The checks of order must be able to fail. In the right history, the days 8 and 10 and the month 10 are due, and the
/// first day needs two attempts.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SoakOrderCheckerTests
{
    private readonly List<OrderedCall> _calls =
    [
        Ok(OrderedTask.Day, 8000) with { IsOk = false }, Ok(OrderedTask.Day, 8000), Ok(OrderedTask.Check, 8000),
        Ok(OrderedTask.Day, 10_000), Ok(OrderedTask.Check, 10_000), Ok(OrderedTask.Month, 10_000),
    ];

    [Test]
    public void The_right_history_is_accepted_also_if_an_old_time_arrives_again()
    {
        _calls.Add(Ok(OrderedTask.Day, 8000));

        Assert.That(Judge(), Is.Empty);
    }

    [TestCase(1, "Check: 8000 started before Day 8000 succeeded")]
    [TestCase(2, "Day: 10000 started before Check 8000 succeeded")]
    [TestCase(4, "Month: 10000 started before Check 10000 succeeded")]
    public void A_call_that_overtakes_another_is_found(int overtaken, string finding)
    {
        _calls.Reverse(overtaken, 2);

        Assert.That(Judge(), Is.EqualTo([finding]));
    }

    [Test]
    public void A_time_that_never_succeeds_is_found()
    {
        _calls[^1] = _calls[^1] with { IsOk = false };

        Assert.That(Judge(), Has.One.Contains("Month: 1 times never succeeded"));
    }

    [Test]
    public void A_time_after_the_end_is_found()
    {
        _calls.Add(Ok(OrderedTask.Day, 12_000));

        Assert.That(Judge(), Has.One.Contains("12000 was sent, and is no due time"));
    }

    [Test]
    public void A_retry_under_another_id_is_found()
    {
        _calls[0] = _calls[0] with { RunId = "another" };

        Assert.That(Judge(), Has.One.Contains("8000 has 2 run ids"));
    }

    private static OrderedCall Ok(OrderedTask task, long timeMs) => new(task, $"{task}-{timeMs}", timeMs, IsOk: true);

    private List<string> Judge() => [.. new SoakOrderChecker(startMs: 7000, endMs: 11_000).Check(_calls)];
}

namespace XCron.Daemon.Tests.Soak;

/// <summary>The checker of the soak's queue finds each broken promise.</summary>
internal sealed class QueueCheckerTests
{
    private const int PerSecond = 10;
    private const int AtOnce = 2;

    [Test]
    public void Calls_within_the_limits_are_fine()
    {
        QueueCall[] calls = [Call(1, 0, 400), Call(2, 100, 500), Call(3, 400, 800)];

        Assert.That(Check(calls, "1", "2", "3"), Is.Empty);
    }

    [Test]
    public void More_runs_at_once_than_allowed_are_found()
    {
        QueueCall[] calls = [Call(1, 0, 400), Call(2, 100, 500), Call(2, 399, 800)];

        Assert.That(Check(calls), Has.One.Contains("3 runs of the queue were in progress at once"));
    }

    [Test]
    public void A_higher_rate_than_allowed_is_found()
    {
        var calls = Enumerable.Range(0, 106).Select(static i => Call(i, i * 90, (i * 90) + 10)).ToArray();

        Assert.That(Check(calls[..105]), Is.Empty);
        Assert.That(Check(calls), Has.One.Contains("106 callbacks of the queue within 10000 ms"));
    }

    [Test]
    public void A_call_in_a_pause_and_a_task_without_a_call_are_found()
    {
        var findings = new QueueChecker([Call(1, 700, 800)], PerSecond, AtOnce).Check(["1", "2"], [(500, 900)]);

        Assert.That(findings, Is.EqualTo(new[]
        {
            "1 tasks of the queue were never called, for example 2",
            "1 was called 200 ms after its queue was paused",
        }));
    }

    private static QueueCall Call(int task, long fromMs, long toMs) => new($"{task}", $"{task}-1", fromMs, toMs);

    private static List<string> Check(QueueCall[] calls, params string[] created) =>
        new QueueChecker(calls, PerSecond, AtOnce).Check(created, []);
}

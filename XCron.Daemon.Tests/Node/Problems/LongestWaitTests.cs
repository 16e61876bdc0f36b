using XCron.Daemon.Node.Problems;

namespace XCron.Daemon.Tests.Node.Problems;

internal sealed class LongestWaitTests
{
    private const long StartMs = 1_800_000_000_000;
    private const long LookMs = 1000;
    private const long HourMs = 3_600_000;

    /// <summary>The model knows when each run was set free. Some looks miss all runs, but never two in a row.</summary>
    [Test]
    public void No_wait_is_hidden_and_none_is_older_than_the_backlog([Range(1, 20)] int seed)
    {
        var (random, wait) = (new Random(seed), new LongestWait());
        List<(long DueMs, long FreeMs)> runs = [];
        var (emptyMs, hasMissed) = (StartMs, false);
        wait.Measure(0, StartMs - LookMs);
        wait.Measure(0, StartMs);

        for (var nowMs = StartMs + LookMs; nowMs < StartMs + HourMs; nowMs += LookMs)
        {
            runs.RemoveAll(_ => random.Next(40) == 0);
            emptyMs = runs.Count == 0 && random.Next(2) == 0 ? nowMs : emptyMs;
            if (emptyMs < nowMs - LookMs && random.Next(20) == 0)
                runs.Add((nowMs - (random.Next(2) * HourMs), nowMs));
            hasMissed = !hasMissed && random.Next(10) == 0;
            var overdueMs = hasMissed || runs.Count == 0 ? 0 : nowMs - runs.Min(static run => run.DueMs);

            var waitMs = wait.Measure(overdueMs, nowMs);

            var trueMs = overdueMs == 0 ? 0 : nowMs - runs.Min(static run => run.FreeMs);
            Assert.That(waitMs, Is.InRange(trueMs, nowMs - emptyMs + LookMs), $"at {nowMs - StartMs} ms");
        }
    }

    [Test]
    public void A_wait_counts_after_the_clock_was_set_back()
    {
        var wait = new LongestWait();
        wait.Measure(0, StartMs + HourMs);
        wait.Measure(0, StartMs + HourMs + LookMs);

        wait.Measure(0, StartMs);

        Assert.That(wait.Measure(70_000, StartMs + 70_000), Is.EqualTo(70_000));
    }
}

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>On random days, every alert is deserved, no trouble is silent, and each all-clear is true.</summary>
[Category("Slow")]
internal sealed class AlertDaysTests
{
    /// <summary>To read a day that fails, use <c>AlertDaysCommand</c> with --story.</summary>
    [TestCase(1, 12)]
    [TestCase(13, 88, Category = "Release")]
    public void The_alerts_of_random_days_keep_the_rules(int from, int seeds)
    {
        var days = Enumerable.Range(from, seeds)
            .Select(static seed => (Seed: seed, Verdict: new DayVerdict(SimulatedDay.Run(seed)))).ToList();

        var violations =
            days.SelectMany(static day => day.Verdict.Violations.Select(text => $"seed {day.Seed}: {text}"));
        using var _ = Assert.EnterMultipleScope();
        Assert.That(string.Join('\n', violations), Is.Empty);
        Assert.That(days.Count(static day => day.Verdict.IsQuietDay), Is.AtLeast(seeds / 4), "quiet days");
        Assert.That(days.Sum(static day => day.Verdict.FailingServices), Is.Positive, "failing services");
        Assert.That(days.Sum(static day => day.Verdict.JudgedAllClears), Is.Positive, "all-clears");
    }

    [Test]
    public void A_seed_tells_the_same_day_again()
    {
        var first = DayStory.Of(SimulatedDay.Run(1));

        Assert.That(DayStory.Of(SimulatedDay.Run(1)), Is.EqualTo(first));
    }
}

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The budget and the adaptive limits on random services, against the same firing without them.</summary>
[Category("Slow")]
internal sealed class DrawnServiceTests
{
    /// <summary>What the firing of release 0.8 takes behind the gateway of each seed, from seed 1 on.</summary>
    private static readonly int[] SecondsOf08 =
        [46, 58, 50, 35, 22, 39, 137, 81, 36, 56, 37, 68, 20, 38, 69, 38, 29, 24, 28, 27, 204, 42, 47, 33];

    /// <summary>XCRON_SEED chooses the first seed.</summary>
    [TestCase(20)]
    [TestCase(100, Category = "Release")]
    public void A_backlog_takes_little_longer_than_without_them_and_first_attempts_no_longer(int seeds)
    {
        var first = int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEED"), out var chosen) ? chosen : 101;
        var drawn = Enumerable.Range(first, 2 * seeds).Select(static seed => (seed, new DrawnService(seed)));
        List<string> slow = [];
        foreach (var (seed, service) in drawn.Where(static one => !one.Item2.LooksFull).Take(seeds))
        {
            var baseline = service.Run(sparesService: false);
            var limit = (baseline.Seconds * 3 / 2) + 15;
            var outcome = service.Run(maxSeconds: limit + 1);

            if (outcome.Seconds > limit)
                slow.Add($"seed {seed} takes over {limit} s: {service}");
            Assert.That(
                outcome.FirstAttemptsMs, Is.AtMost((baseline.FirstAttemptsMs * 1.1) + service.WorkMs),
                $"seed {seed}: {service}");
        }

        Assert.That(slow, Has.Count.AtMost(seeds / 20), string.Join('\n', slow));
    }

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 30 })]
    public void A_service_that_is_only_full_gets_few_calls_for_each_success(int seed) =>
        Assert.That(new DrawnService(seed).OnlyFull().Run().CallsPerSuccess, Is.AtMost(4.5));

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 24 })]
    public void A_service_that_is_overloaded_behind_a_gateway_recovers_no_later_than_with_08(int seed) =>
        Assert.That(new DrawnService(seed).BehindGateway().Run().Seconds, Is.AtMost(SecondsOf08[seed - 1]));
}

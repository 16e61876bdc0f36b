using XCron.Daemon.State;

namespace XCron.Daemon.Tests.State;

internal sealed class TaskIdTests
{
    /// <summary>Otherwise, a GroupBy over many tasks takes quadratic time.</summary>
    [TestCase(1, 1)]
    [TestCase(1000, 1)]
    [TestCase(1000, 3)]
    [TestCase(100, 16)]
    public void A_million_ids_spread_over_the_buckets_of_a_lookup(int perBatch, int stepMs)
    {
        const int Buckets = (1 << 20) - 1;
        const long StartMs = 1_800_000_000_000;
        var sequence = new TaskIdSequence();
        var filled = new int[Buckets];

        for (var number = 0; number < 1_000_000; number++)
            filled[(sequence.Next(StartMs + (number / perBatch * stepMs)).GetHashCode() & int.MaxValue) % Buckets]++;

        Assert.That(filled.Max(), Is.AtMost(16));
    }
}

using bench.Compare;
using bench.Harness;

namespace XCron.Daemon.Tests;

/// <summary>The verdicts of "bench compare".</summary>
internal sealed class ComparisonTests
{
    [TestCase(Unit.Microseconds, new double[] { 10, 11, 12 }, new double[] { 13, 14, 15 }, "worse")]
    [TestCase(Unit.PerSecond, new double[] { 10, 11, 12 }, new double[] { 13, 14, 15 }, "better")]
    [TestCase(Unit.PerSecond, new double[] { 13, 14, 15 }, new double[] { 10, 11, 12 }, "worse")]
    [TestCase(Unit.Microseconds, new double[] { 10, 11, 14 }, new double[] { 13, 14, 15 }, "same")]
    [TestCase(Unit.Microseconds, new double[] { 100, 101, 102 }, new double[] { 103, 104, 105 }, "same")]
    [TestCase(Unit.Milliseconds, new double[] { 1, 1, 1 }, new double[] { 2, 2, 2 }, "same")]
    [TestCase(Unit.Number, new double[] { 0, 0, 0 }, new double[] { 0, 0, 0 }, "same")]
    [TestCase(Unit.Number, new double[] { 0, 0, 0 }, new double[] { 1, 3, 2 }, "worse")]
    public void A_figure_has_changed_only_beyond_its_noise(Unit unit, double[] before, double[] now, string verdict)
    {
        var figure = new Comparison("a figure", unit, before, now);

        Assert.That((figure.IsWorse, figure.IsBetter), Is.EqualTo((verdict == "worse", verdict == "better")));
    }
}

using bench.Harness;

namespace bench.Compare;

/// <summary>One figure of two builds, with its value in each turn.</summary>
internal sealed record Comparison(string Name, Unit Unit, double[] Before, double[] Now)
{
    private const double MinRatio = 1.1;

    /// <summary>How many times worse the median has become. Below 1 it is better.</summary>
    public double Ratio => IsMoreBetter ? Before.Median() / Now.Median() : Now.Median() / Before.Median();

    public bool IsWorse => Ratio >= MinRatio && IsBeyondNoise;

    public bool IsBetter => Ratio <= 1 / MinRatio && IsBeyondNoise;

    private bool IsMoreBetter => Unit is Unit.PerSecond or Unit.Share;

    /// <summary>The turns of the two builds do not overlap, and the medians differ measurably.</summary>
    private bool IsBeyondNoise => (Now.Min() > Before.Max() || Now.Max() < Before.Min())
        && Math.Abs(Now.Median() - Before.Median()) > Resolution;

    private double Resolution => Unit switch
    {
        Unit.Milliseconds or Unit.Megabytes => 2,
        Unit.Seconds => 0.02,
        _ => 0,
    };
}

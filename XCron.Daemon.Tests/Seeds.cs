namespace XCron.Daemon.Tests;

/// <summary>The fixed seeds of a slow test. All but the first quarter are left to ".ci/release seeds".</summary>
internal static class Seeds
{
    public static IEnumerable<TestCaseData> UpTo(int last) => Enumerable.Range(1, last).Select(seed =>
        seed <= (last + 3) / 4 ? new TestCaseData(seed) : new TestCaseData(seed).SetCategory("Release"));
}

using System.Globalization;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// <c>gateways 1 200</c> judges the random stories of 200 seeds.
/// </summary>
internal static class SeedsCommand
{
    public const string Usage = "usage: gateways|crowds FIRST_SEED SEEDS";

    private const int MaxShownOfSeed = 5;

    /// <returns>The process's exit code.</returns>
    public static int Run(Func<int, List<string>> judge, string first, string count)
    {
        var seeds = Enumerable.Range(
            int.Parse(first, CultureInfo.InvariantCulture), int.Parse(count, CultureInfo.InvariantCulture));
        var failed = 0;
        foreach (var wrongs in seeds.AsParallel().WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(judge))
        {
            failed += wrongs.Count > 0 ? 1 : 0;
            foreach (var wrong in wrongs.Take(MaxShownOfSeed))
                Console.WriteLine(wrong);
        }

        Console.WriteLine($"{count} seeds from {first}, {failed} failed");
        return failed == 0 ? 0 : 1;
    }
}

using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Simulation.Gateways.Grid;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Prints one line for each cell of the grid, so that two builds can be compared. <c>grid 1 'Hanging-2400s'</c> runs
/// the cells whose line matches the pattern, with the seed 1. What the judge objects to goes to standard error.
/// </summary>
internal static class GridCommand
{
    public const string Usage = "usage: grid SEED [PATTERN]";

    public static void Run(string seed, string pattern)
    {
        Console.WriteLine(GridResult.Header);
        var results =
            from world in Partitioner.Create(GridWorld.All, EnumerablePartitionerOptions.NoBuffering).AsParallel()
                .WithMergeOptions(ParallelMergeOptions.NotBuffered)
            let cells = Array.FindAll(GridCell.Of(world), cell => Regex.IsMatch($"{cell}", pattern))
            where cells.Length > 0
            from result in GridStory.Run(world, cells, int.Parse(seed, CultureInfo.InvariantCulture))
            select result;
        foreach (var result in results)
        {
            Console.WriteLine(result);
            foreach (var wrong in new GridJudge(result).Judge())
                Console.Error.WriteLine(wrong);
        }
    }
}

using System.Numerics;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>How many more voters may fail. A cluster works while one voter has links to a majority.</summary>
internal static class FailureTolerance
{
    /// <summary>For more voters, there are too many sets of survivors to try, and the result can be too low.</summary>
    private const int MaxTried = 11;

    /// <param name="voters">The number of all voters.</param>
    /// <param name="working">Those that follow the log.</param>
    /// <param name="isBroken">Whether calls from one node to another may fail. A link needs both directions.</param>
    public static int Of(int voters, NodeId[] working, Func<NodeId, NodeId, bool> isBroken)
    {
        var majority = (voters / 2) + 1;
        var linked = Array.ConvertAll(working, one => Enumerable.Range(0, working.Length)
            .Where(other => !isBroken(one, working[other]) && !isBroken(working[other], one)).ToArray());
        if (working.Length > MaxTried)
            return Math.Max(0, linked.Min(static some => some.Length) - majority);

        var largestStuck = Enumerable.Range(0, 1 << working.Length).Where(survivors => !HasLeader(survivors))
            .Max(static survivors => BitOperations.PopCount((uint)survivors));
        return Math.Max(0, working.Length - largestStuck - 1);

        bool HasLeader(int survivors)
        {
            return linked.Where((some, leader) => Survives(leader) && some.Count(Survives) >= majority).Any();

            bool Survives(int voter) => (survivors & (1 << voter)) != 0;
        }
    }
}

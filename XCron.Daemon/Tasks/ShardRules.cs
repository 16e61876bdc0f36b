using System.Collections.Immutable;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tasks;

/// <summary>
/// Decides which session owns which shard. All nodes must compute the same result from the log. So if the rules change,
/// the old ones stay under their version until every node knows the new ones. Pure functions.
/// </summary>
internal static class ShardRules
{
    public const int Newest = 1;

    public static InvalidDataException Unknown(int rules) => new(
        $"The cluster uses version {rules} of the shard rules, but this version of xcron knows only {Newest}. Start "
        + "the version that the other nodes have.");

    /// <exception cref="InvalidDataException">The rules are from a newer version.</exception>
    public static ImmutableArray<OwnerSession> Assign(
        int rules, ImmutableArray<OwnerSession> owners, ImmutableArray<LiveSession> live) => rules switch
        {
            0 => owners,
            1 => SpreadEvenly(owners, MayOwn(live)),
            _ => throw Unknown(rules),
        };

    /// <summary>
    /// The healthy sessions. If there are none, those whose only problem is a full disk. If there are none of these
    /// either, all sessions. A session that drains is never included.
    /// </summary>
    public static OwnerSession[] MayOwn(ImmutableArray<LiveSession> live)
    {
        var staying = live.Where(static session => !session.IsDraining).ToArray();
        var bestMs = staying.Select(static session => session.LastRenewal.SlowestMs)
            .Where(static slowestMs => slowestMs > 0).DefaultIfEmpty(0).Min();
        var well = staying.Where(session => !IsUnfitOrSlow(session.LastRenewal, bestMs)).ToArray();
        var best = well.Where(static session => !session.LastRenewal.DiskFull).ToArray();
        return [.. (best.Length > 0 ? best : well.Length > 0 ? well : staying).Select(static live => live.Session)];
    }

    private static bool IsUnfitOrSlow(RenewSession last, long bestMs) =>
        last.Unfit || (last.SlowestMs > last.OwnerTimeoutMs / 4 && last.SlowestMs > 3 * bestMs);

    /// <summary>Distributes the shards as evenly as possible, with as few moves as possible.</summary>
    private static ImmutableArray<OwnerSession> SpreadEvenly(ImmutableArray<OwnerSession> owners, OwnerSession[] live)
    {
        if (live.Length == 0)
            return Ownership.Nobody.Owners;

        var after = owners.ToArray();
        var counts = new int[live.Length];
        for (var shard = 0; shard < after.Length; shard++)
        {
            // A shard stays on its node, even if the node has a new process.
            var place = Array.FindIndex(live, session => session.Node == after[shard].Node && !after[shard].IsNone);
            after[shard] = place < 0 ? OwnerSession.None : live[place];
            if (place >= 0)
                counts[place]++;
        }

        MoveToTargets(after, live, counts);
        return [.. after];
    }

    private static void MoveToTargets(OwnerSession[] after, OwnerSession[] live, int[] counts)
    {
        // The remainder of the division goes to the sessions with the most shards, one each, so that fewer shards have
        // to move.
        var targets = new int[live.Length];
        Array.Fill(targets, after.Length / live.Length);
        foreach (var place in Enumerable.Range(0, live.Length)
            .OrderByDescending(place => counts[place]).Take(after.Length % live.Length))
        {
            targets[place]++;
        }

        var taker = 0;
        for (var shard = after.Length - 1; shard >= 0; shard--)
        {
            var place = Array.IndexOf(live, after[shard]);
            if (place >= 0 && counts[place] <= targets[place])
                continue;

            // There are exactly as many missing shards as surplus shards and shards without an owner.
            while (counts[taker] >= targets[taker])
                taker++;
            after[shard] = live[taker];
            counts[taker]++;
            if (place >= 0)
                counts[place]--;
        }
    }
}

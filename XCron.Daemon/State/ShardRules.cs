using System.Collections.Immutable;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State;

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
    /// The healthy sessions, and of these the drained ones only if there are no others. If none is healthy, those whose
    /// only problem is a full disk, or else all. A session that stops or is being removed is never included.
    /// </summary>
    public static OwnerSession[] MayOwn(ImmutableArray<LiveSession> live) => Best(Rank(live));

    /// <summary>
    /// Gives the shards of each session that yields to the healthy ones among those that it names. No other shard
    /// moves, so the tasks of other nodes run where they would have run anyway.
    /// </summary>
    public static ImmutableArray<OwnerSession> HandOver(
        ImmutableArray<OwnerSession> homes, ImmutableArray<LiveSession> live)
    {
        var owners = homes;
        foreach (var giver in live.Where(Yields))
        {
            var takers = Best(Rank(live).Where(one => one.Fitness == Fitness.Healthy && !Yields(one.Live)
                && giver.LastRenewal.YieldsTo.Contains(one.Live.Session.Node.Value)));
            var given = 0;
            if (takers.Length > 0)
                owners = [.. owners.Select(owner => owner == giver.Session ? takers[given++ % takers.Length] : owner)];
        }

        return owners;

        static bool Yields(LiveSession session) => session.LastRenewal.YieldsTo.Count > 0;
    }

    private static IEnumerable<(LiveSession Live, Fitness Fitness)> Rank(ImmutableArray<LiveSession> live)
    {
        var staying = live.Where(static session => !session.IsDraining).ToArray();

        // A drained node is fast because it is idle. That must not make the others look slow.
        var bestMs = staying.Where(static session => !session.IsDrained)
            .Select(static session => session.LastRenewal.SlowestMs)
            .Where(static slowestMs => slowestMs > 0).DefaultIfEmpty(0).Min();
        return staying.Select(session => (session, IsUnfitOrSlow(session.LastRenewal, bestMs) ? Fitness.Unfit
            : session.LastRenewal.DiskFull ? Fitness.DiskFull : Fitness.Healthy));
    }

    private static OwnerSession[] Best(IEnumerable<(LiveSession Live, Fitness Fitness)> ranked) =>
        ranked.GroupBy(static one => (one.Fitness, one.Live.IsDrained), static one => one.Live.Session)
            .MinBy(static group => group.Key)?.ToArray() ?? [];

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

    private enum Fitness
    {
        Healthy,
        DiskFull,
        Unfit,
    }
}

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
            // Version 0 is the initial value, and assigns nothing.
            0 => owners,
            1 => SpreadEvenly(owners, MayOwn(live)),
            _ => throw Unknown(rules),
        };

    /// <summary>
    /// The sessions that get shards: all those with the best <see cref="Fitness"/> that any session has. Among these,
    /// sessions of drained nodes count only if there are no others. A session that stops or is being removed never
    /// counts.
    /// </summary>
    public static OwnerSession[] MayOwn(ImmutableArray<LiveSession> live) => Best(Rank(live));

    /// <summary>
    /// Returns the owners that follow from the homes of the shards. The home of a shard is the session that
    /// <see cref="Assign"/> has chosen, and is normally its owner. But a session that cannot reach a service yields:
    /// its renewal names the nodes that may have its shards. The healthy ones among these take the shards in turn. No
    /// other shard moves, so the tasks of other nodes run where they would have run anyway.
    /// </summary>
    public static ImmutableArray<OwnerSession> HandOver(
        ImmutableArray<OwnerSession> homes, ImmutableArray<LiveSession> live)
    {
        var owners = homes;
        foreach (var giver in live.Where(Yields))
        {
            var takers = Best(Rank(live).Where(candidate => MayTakeFrom(giver, candidate)));
            if (takers.Length > 0)
                owners = ShareOut(owners, giver.Session, takers);
        }

        return owners;
    }

    private static bool Yields(LiveSession session) => session.LastRenewal.YieldsTo.Count > 0;

    private static bool MayTakeFrom(LiveSession giver, Candidate taker) =>
        taker.Fitness == Fitness.Healthy && !Yields(taker.Live)
        && giver.LastRenewal.YieldsTo.Contains(taker.Live.Session.Node.Value);

    private static ImmutableArray<OwnerSession> ShareOut(
        ImmutableArray<OwnerSession> owners, OwnerSession giver, OwnerSession[] takers)
    {
        var after = owners.ToArray();
        var given = 0;
        for (var shard = 0; shard < after.Length; shard++)
        {
            if (after[shard] != giver)
                continue;
            after[shard] = takers[given % takers.Length];
            given++;
        }

        return [.. after];
    }

    /// <summary>Gives each session its fitness. Sessions that stop or are being removed are left out.</summary>
    private static IEnumerable<Candidate> Rank(ImmutableArray<LiveSession> live)
    {
        var staying = live.Where(static session => !session.IsDraining).ToArray();

        // A drained node is fast because it is idle. That must not make the others look slow.
        var bestMs = staying.Where(static session => !session.IsDrained)
            .Select(static session => session.LastRenewal.SlowestMs)
            .Where(static slowestMs => slowestMs > 0).DefaultIfEmpty(0).Min();
        return staying.Select(session => new Candidate(session, FitnessOf(session.LastRenewal, bestMs)));
    }

    /// <summary>
    /// A session is slow if its slowest recent renewal took over a quarter of the owner timeout, and over three times
    /// as long as that of the fastest session. So if all nodes are equally slow, no shard moves.
    /// </summary>
    private static Fitness FitnessOf(RenewSession last, long bestMs)
    {
        var isSlow = last.SlowestMs > last.OwnerTimeoutMs / 4 && last.SlowestMs > 3 * bestMs;
        if (last.Unfit || isSlow)
            return Fitness.Unfit;
        return last.DiskFull ? Fitness.DiskFull : Fitness.Healthy;
    }

    /// <summary>
    /// Groups the sessions by fitness and then by whether they are drained, and returns the best group.
    /// </summary>
    private static OwnerSession[] Best(IEnumerable<Candidate> candidates)
    {
        var groups = candidates.GroupBy(
            static candidate => (candidate.Fitness, candidate.Live.IsDrained),
            static candidate => candidate.Live.Session);
        return groups.MinBy(static group => group.Key)?.ToArray() ?? [];
    }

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
            var index = Array.FindIndex(live, session => session.Node == after[shard].Node && !after[shard].IsNone);
            after[shard] = index < 0 ? OwnerSession.None : live[index];
            if (index >= 0)
                counts[index]++;
        }

        MoveToTargets(after, live, counts);
        return [.. after];
    }

    /// <summary>
    /// Moves shards until each session has its even share. <paramref name="counts"/> has the number of shards of each
    /// live session.
    /// </summary>
    private static void MoveToTargets(OwnerSession[] after, OwnerSession[] live, int[] counts)
    {
        // The remainder of the division goes to the sessions with the most shards, one each, so that fewer shards have
        // to move.
        var targets = new int[live.Length];
        Array.Fill(targets, after.Length / live.Length);
        var fullestFirst = Enumerable.Range(0, live.Length).OrderByDescending(index => counts[index]);
        foreach (var index in fullestFirst.Take(after.Length % live.Length))
            targets[index]++;

        var taker = 0;
        for (var shard = after.Length - 1; shard >= 0; shard--)
        {
            var owner = Array.IndexOf(live, after[shard]);
            var hasOwner = owner >= 0;
            if (hasOwner && counts[owner] <= targets[owner])
                continue;

            // There are exactly as many missing shards as surplus shards and shards without an owner.
            while (counts[taker] >= targets[taker])
                taker++;
            after[shard] = live[taker];
            counts[taker]++;
            if (hasOwner)
                counts[owner]--;
        }
    }

    private readonly record struct Candidate(LiveSession Live, Fitness Fitness);

    /// <summary>
    /// How well a session can send runs, best first. An unfit session is slow, lacks a resource, or has a wrong clock.
    /// </summary>
    private enum Fitness
    {
        Healthy,
        DiskFull,
        Unfit,
    }
}

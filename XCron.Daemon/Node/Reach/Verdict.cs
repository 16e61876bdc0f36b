using System.Collections.Immutable;
using XCron.Daemon.Node.Callbacks;
using XCron.Raft;

namespace XCron.Daemon.Node.Reach;

/// <summary>What follows for one node from all that it knows about who reaches which service.</summary>
/// <param name="Missed">The services that this node misses and others reach, each with its error. Null if none.</param>
/// <param name="SeeksTakers">Whether this node misses a service that another node reaches.</param>
/// <param name="BetterNodes">The nodes that reach such a service, and miss none that this node reaches.</param>
/// <param name="Takers">Those of them that have taken part in a survey. They may have this node's shards.</param>
internal sealed record Verdict(
    string? Missed, bool SeeksTakers, ImmutableArray<NodeId> BetterNodes, ImmutableArray<NodeId> Takers)
{
    private const int MaxNamed = 3;

    public static Verdict None { get; } = new(null, false, [], []);

    public static Verdict Of(NodeId self, IEnumerable<Reachability> services, IReadOnlySet<NodeId> surveyed)
    {
        var byIsMissed = services.ToLookup(one => one.Known.Missing.Contains(self));
        var missed = byIsMissed[true];
        var reached = byIsMissed[false];
        ImmutableArray<NodeId> better =
        [
            .. missed.SelectMany(static one => one.Known.Reaching)
                .Except(reached.SelectMany(static one => one.Known.Missing)).Order(),
        ];
        return new Verdict(Describe(missed), missed.Any(), better, [.. better.Where(surveyed.Contains)]);
    }

    private static string? Describe(IEnumerable<Reachability> missed)
    {
        string[] all =
        [
            .. missed.Select(static one => $"{one.Service.Origin} ({one.Known.OwnError})")
                .Distinct().Order(StringComparer.Ordinal),
        ];
        if (all.Length == 0)
            return null;

        var named = string.Join(", ", all.Take(MaxNamed));
        return all.Length > MaxNamed ? $"{named}, …" : named;
    }
}

/// <summary>Which nodes reach a service.</summary>
internal sealed record Reachability(Service Service, Sample Known);

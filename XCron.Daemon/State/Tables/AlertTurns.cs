using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Decides which node sends to an alert address. The nodes that have the address stand in a line. A node that fails
/// goes to its end, and a node that delivers goes to its front. Pure functions.
/// </summary>
internal static class AlertTurns
{
    /// <summary>Stands for heartbeat_url among the addresses of a node.</summary>
    public const ulong Heartbeat = ulong.MaxValue;

    /// <summary>None if no live node has the address.</summary>
    public static OwnerSession SenderOf(ulong address, AlertState state, Ownership owners)
    {
        // A node without shards is drained or unwell. It tries after the others, but before anyone tries again.
        var next = Usable(address, state, owners).MinBy(route =>
            route.Error.Length > 0 ? 2 : owners.Owners.Contains(NodeOf(route, owners)!.Session) ? 0 : 1);
        return next is null ? OwnerSession.None : NodeOf(next, owners)!.Session;
    }

    /// <summary>The hashes of the alert addresses to which no node could deliver, each with the last error.</summary>
    public static IReadOnlyList<(ulong Address, string Error)> Undeliverable(AlertState state, Ownership owners) =>
    [
        .. state.Addresses.Select(static known => known.Hash).Union(state.Routes.Select(static route => route.Address))
            .Where(static address => address != Heartbeat).Order()
            .Select(address => (address, Error: ErrorOf(address, state, owners)))
            .Where(static each => each.Error.Length > 0),
    ];

    /// <summary>The latest failure since the last message that arrived, or null.</summary>
    public static AlertRoute? LastFailure(ulong address, AlertState state) =>
        state.Routes.LastOrDefault(route => route.Address == address && route.Error.Length > 0);

    /// <summary>Returns the routes after a node has listed its addresses, or has reported a result.</summary>
    public static AlertRoute[] Apply(AlertRoute[] routes, RecordAlert alert)
    {
        if (alert.Address == 0)
        {
            var had = routes.Where(route => route.NodeId == alert.NodeId).Select(static route => route.Address);
            return
            [
                .. routes.Where(route => route.NodeId != alert.NodeId || alert.Configured.Contains(route.Address)),
                .. alert.Configured.Except(had).Select(to => new AlertRoute { Address = to, NodeId = alert.NodeId }),
            ];
        }

        return alert.Error.Length > 0
            ? [.. routes.OrderBy(IsOwn).Select(route => IsOwn(route) ? WithResult(route) : route)]
            : [.. routes.OrderByDescending(IsOwn).Select(one => one.Address == alert.Address ? WithResult(one) : one)];

        bool IsOwn(AlertRoute route) => route.Address == alert.Address && route.NodeId == alert.NodeId;

        AlertRoute WithResult(AlertRoute route) => new(route) { Error = alert.Error, WaitMs = alert.WaitMs };
    }

    private static string ErrorOf(ulong address, AlertState state, Ownership owners)
    {
        // Before the cluster version 0.5, only one node tries.
        if (state.Routes.All(route => route.Address != address))
            return state.Messages.LastOrDefault(sent => sent.Address == address)?.Error ?? "";
        if (Usable(address, state, owners) is [.., var last] usable)
            return usable.All(static route => route.Error.Length > 0) ? last.Error : "";
        var isUpToDate = state.Addresses.Any(known => known.Hash == address && known.Told == state.News);
        return isUpToDate ? "" : "no running node has this address";
    }

    /// <summary>A node that lags or stops may never use its turn, so it gets one only if there is no other.</summary>
    private static AlertRoute[] Usable(ulong address, AlertState state, Ownership owners)
    {
        var live = state.Routes.Where(route => route.Address == address && NodeOf(route, owners) is not null).ToArray();
        var fit = Array.FindAll(live, one => NodeOf(one, owners) is { IsDraining: false, LastRenewal.Unfit: false });
        return fit.Length > 0 ? fit : live;
    }

    private static LiveSession? NodeOf(AlertRoute route, Ownership owners) => owners.Find(new NodeId(route.NodeId));
}

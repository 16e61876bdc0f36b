using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Decides which node sends to an alert address. A route says that one node has one address in its configuration, and
/// the order of the routes is the order of the turns. Addresses are hashes here. Pure functions.
/// </summary>
/// <remarks>
/// Example: the nodes A and B have an address, and A sends first. If A fails, its route moves to the end, and B sends.
/// If B delivers, its route moves to the front, so B also sends the next message.
/// </remarks>
internal static class AlertFailover
{
    /// <summary>Stands for heartbeat_url among the addresses of a node.</summary>
    public const ulong Heartbeat = ulong.MaxValue;

    /// <summary>The session whose turn it is, or OwnerSession.None if no live node has the address.</summary>
    public static OwnerSession SenderOf(ulong address, AlertState state, Ownership owners)
    {
        var next = Usable(address, state, owners).MinBy(route => RankOf(route, owners));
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
        var listsAddresses = alert.Address == 0;
        if (listsAddresses)
            return WithAddressesOfNode(routes, alert);

        // The sorts are stable. A failure moves the sender's route to the end, and marks only that route.
        if (alert.Error.Length > 0)
            return [.. routes.OrderBy(IsOfSender).Select(route => IsOfSender(route) ? WithResult(route) : route)];

        // A success moves the sender's route to the front, and clears the errors of all routes to the address.
        var senderFirst = routes.OrderByDescending(IsOfSender);
        return [.. senderFirst.Select(route => route.Address == alert.Address ? WithResult(route) : route)];

        bool IsOfSender(AlertRoute route) => route.Address == alert.Address && route.NodeId == alert.NodeId;

        AlertRoute WithResult(AlertRoute route) => new(route) { Error = alert.Error, WaitMs = alert.WaitMs };
    }

    /// <summary>Drops the routes that the node no longer has, and adds its new routes at the end.</summary>
    private static AlertRoute[] WithAddressesOfNode(AlertRoute[] routes, RecordAlert alert)
    {
        var had = routes.Where(route => route.NodeId == alert.NodeId).Select(static route => route.Address);
        return
        [
            .. routes.Where(route => route.NodeId != alert.NodeId || alert.Configured.Contains(route.Address)),
            .. alert.Configured.Except(had).Select(to => new AlertRoute { Address = to, NodeId = alert.NodeId }),
        ];
    }

    /// <summary>
    /// The lowest rank sends. A node without shards is drained or unwell, so it tries after the others, but before a
    /// node that has failed tries again.
    /// </summary>
    private static int RankOf(AlertRoute route, Ownership owners)
    {
        const int WithShards = 0;
        const int WithoutShards = 1;
        const int HasFailed = 2;
        if (route.Error.Length > 0)
            return HasFailed;
        return owners.Owners.Contains(NodeOf(route, owners)!.Session) ? WithShards : WithoutShards;
    }

    /// <summary>
    /// Why no node can deliver to the address. Empty if a node still may, or if there is nothing to send.
    /// </summary>
    private static string ErrorOf(ulong address, AlertState state, Ownership owners)
    {
        var usable = Usable(address, state, owners);
        if (usable.Length > 0)
            return usable.All(static route => route.Error.Length > 0) ? usable[^1].Error : "";

        // No live node has the address. That is an error only if there is a notification that the address has not
        // received.
        var isUpToDate = state.Addresses.Any(known => known.Hash == address && known.Told == state.News);
        return isUpToDate ? "" : "no running node has this address";
    }

    /// <summary>
    /// The routes of live nodes to an address. A node that lags or stops may never use its turn, so it gets a turn only
    /// if no other node has the address.
    /// </summary>
    private static AlertRoute[] Usable(ulong address, AlertState state, Ownership owners)
    {
        var live = state.Routes.Where(route => route.Address == address && NodeOf(route, owners) is not null).ToArray();
        var fit = Array.FindAll(
            live, route => NodeOf(route, owners) is { IsDraining: false, LastRenewal.Unfit: false });
        return fit.Length > 0 ? fit : live;
    }

    private static LiveSession? NodeOf(AlertRoute route, Ownership owners) => owners.Find(new NodeId(route.NodeId));
}

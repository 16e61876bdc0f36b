using static XCron.Daemon.Tests.Simulation.Gateways.GatewayPlan;

namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>One combination of a task, its work, a trouble and what is around it.</summary>
internal sealed record GridCell(GridTask Task, int WorkMs, GridWorld World)
{
    public const int InstantMs = 50;

    /// <summary>Instant, short, longer than nginx waits, longer than five minutes, and longer than ten.</summary>
    private static readonly int[] Works = [InstantMs, 20_000, 90_000, 6 * MinuteMs, 15 * MinuteMs];

    /// <summary>
    /// When the trouble begins, counted from the first run. A service fails just before an instant call, and 15 s into
    /// a longer one.
    /// </summary>
    public long TroubleFromMs => World.Trouble switch
    {
        { HitsNode: true } => World.Trouble.Ms,
        { Kind: TroubleKind.BadItem or TroubleKind.Error or TroubleKind.HalfBusy } => -1000,
        _ => WorkMs == InstantMs ? -1000 : 15_000,
    };

    public long TroubleToMs => TroubleFromMs + (World.Trouble.HitsNode ? 0 : World.Trouble.Ms);

    /// <summary>The cells that share one simulated cluster. Each has a service of its own.</summary>
    public static GridCell[] Of(GridWorld world) =>
    [
        .. from task in GridTask.All
           from workMs in Works
           where CanDiffer(task, workMs, world)
           select new GridCell(task, workMs, world),
    ];

    public override string ToString() => $"{Task.Name}\t{WorkMs / 1000}s\t{World}";

    private static bool CanDiffer(GridTask task, int workMs, GridWorld world)
    {
        // For a one-time task, six minutes are longer than the timeout already.
        if (task.IsOneTime && workMs == Works[^1])
            return false;

        if (world.Tasks == 1)
            return true;

        // Other runs matter because their success ends an outage, and work that is always too long has none.
        if (workMs > 20_000 || task.Follower is not null)
            return false;

        // Twenty frequent tasks take long to simulate, and their hundredth period is like their fiftieth.
        var periodMs = task.PeriodMs == 0 ? 10_000 : task.PeriodMs;
        return task.HasOneRun || (workMs == InstantMs && world.Trouble.Ms <= 50 * periodMs);
    }
}

/// <summary>What the cells of one simulated cluster have in common.</summary>
/// <param name="Tasks">How many tasks of a cell call the same URL.</param>
internal sealed record GridWorld(GridTrouble Trouble, int Tasks, Gateway Gateway, int Nodes)
{
    public static readonly GridWorld[] All =
    [
        .. from trouble in GridTrouble.All
           from tasks in (int[])[1, 20]
           from gateway in Gateway.All.Where(static one => one.Name is "none" or "nginx")
           from nodes in (int[])[1, 3]
           where CanDiffer(trouble, tasks, isDirect: gateway.LimitMs == Gateway.NoLimit, nodes)
           select new GridWorld(trouble, tasks, gateway, nodes),
    ];

    public override string ToString() => $"{Trouble}\t{Tasks}\t{Gateway.Name}\t{Nodes}";

    private static bool CanDiffer(GridTrouble trouble, int tasks, bool isDirect, int nodes)
    {
        // The gateway plays no part in a takeover.
        if (trouble.HitsNode)
            return tasks == 1 && (nodes == 1 || isDirect);

        // A lone task has one owner, and a bad item needs good ones.
        if (tasks == 1)
            return nodes == 1 && trouble.Kind != TroubleKind.BadItem;

        // The work of twenty tasks is short, so a gateway only passes the responses of the service on.
        var responds = trouble.Kind is TroubleKind.Error or TroubleKind.HalfBusy or TroubleKind.BadItem;
        if (trouble.Kind == TroubleKind.None || (responds && isDirect))
            return false;

        // Three nodes differ only in how each learns that the service is back.
        return nodes == 1 || (!isDirect && trouble.Ms == 40 * MinuteMs);
    }
}

/// <param name="Ms">For a service: how long it lasts. For a node: how far into the first call it strikes.</param>
internal sealed record GridTrouble(TroubleKind Kind, int Ms)
{
    public static readonly GridTrouble[] All =
    [
        new(TroubleKind.None, 0),
        .. from kind in (TroubleKind[])[TroubleKind.Refused, TroubleKind.Silent, TroubleKind.Hanging, TroubleKind.Error]
           from ms in (int[])[30_000, 40 * MinuteMs, 3 * HourMs]
           select new GridTrouble(kind, ms),
        new(TroubleKind.HalfBusy, 40 * MinuteMs),
        new(TroubleKind.BadItem, 40 * MinuteMs),
        .. from kind in (TroubleKind[])[TroubleKind.Crash, TroubleKind.Freeze, TroubleKind.Stop]
           from ms in (int[])[3000, 15_000]
           select new GridTrouble(kind, ms),
    ];

    public bool HitsNode => Kind is TroubleKind.Crash or TroubleKind.Freeze or TroubleKind.Stop;

    public override string ToString() => $"{Kind}-{Ms / 1000}s";
}

internal enum TroubleKind
{
    None,

    /// <summary>The service is stopped. Its work ends, and it refuses connections.</summary>
    Refused,

    /// <summary>Its machine is off.</summary>
    Silent,

    /// <summary>It takes requests, and neither works nor responds.</summary>
    Hanging,

    /// <summary>It answers every new request with 500.</summary>
    Error,

    /// <summary>It answers half of the requests with 503.</summary>
    HalfBusy,

    /// <summary>It answers the first task of the cell with 500.</summary>
    BadItem,

    /// <summary>The node that sends is killed, and started again after 20 s.</summary>
    Crash,

    /// <summary>That node does nothing for 6 s.</summary>
    Freeze,

    /// <summary>That node gets SIGTERM, and is started again when it has ended.</summary>
    Stop,
}

using XCron.Daemon.Basics.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest period in which due runs were waiting for each busy target. With it, a new owner can tell such runs from
/// missed ones. Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class TargetWaits
{
    public const int MaxWaits = 1024;

    /// <summary>In place of a queue, in the wait for an endpoint that is in trouble. No queue has this name.</summary>
    public const string OfEndpoint = "*";

    /// <summary>An owner renews such a wait this often.</summary>
    public const long RenewedEveryMs = 5000;

    /// <summary>It counts for this long afterwards, so that it outlasts a change of the owner.</summary>
    public const long LastsMs = 20_000;

    // Volatile: the applier replaces the array, and the firing loops read it.
    private volatile TargetWait[] _waits = [];

    /// <summary>The latest comes last. Do not modify them.</summary>
    public IEnumerable<TargetWait> All => _waits;

    public TargetWait? Find(uint host, string queue) =>
        Array.FindLast(_waits, wait => wait.Host == host && wait.Queue == queue);

    /// <summary>Whether runs are waiting for this endpoint, and were also after the given time.</summary>
    /// <param name="endpoint">One of the hashes of <see cref="EndpointUrl"/>.</param>
    /// <param name="afterMs">When a run became due.</param>
    /// <param name="nowMs">The wall clock.</param>
    public bool IsWaitedFor(uint endpoint, long afterMs, long nowMs) =>
        Find(endpoint, OfEndpoint) is { } wait && wait.UntilMs >= Math.Max(afterMs, nowMs - LastsMs);

    /// <summary>The hashes of the endpoints for which runs are waiting.</summary>
    public HashSet<uint> EndpointsAt(long nowMs) =>
        [.. from wait in _waits where wait.Queue == OfEndpoint && wait.UntilMs >= nowMs - LastsMs select wait.Host];

    public void Put(IReadOnlyCollection<TargetWait> waits)
    {
        if (waits.Count == 0)
            return;
        var latest = _waits.Concat(waits).Reverse().DistinctBy(static wait => (wait.Host, wait.Queue));
        _waits = [.. latest.Take(MaxWaits).Reverse()];
    }
}

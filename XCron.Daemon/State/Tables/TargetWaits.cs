using XCron.Daemon.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest period in which due runs were waiting for each busy target (a host, with a queue or without). If the
/// owner of these runs dies, the new owner sees here that they were waiting for their turn, and were not missed. Only
/// the applier changes the table. Any thread can read it.
/// </summary>
internal sealed class TargetWaits
{
    public const int MaxWaits = 1024;

    /// <summary>
    /// A member with the release 0.7 stores this in place of a queue name while it holds runs back from an endpoint in
    /// trouble. The host of such a wait is the hash of the endpoint.
    /// </summary>
    private const string EndpointMarker = "*";

    /// <summary>The wait for an endpoint counts for this long after it was last renewed.</summary>
    private const long EndpointWaitLastsMs = 20_000;

    // Volatile: the applier replaces the array, and the firing loops read it.
    private volatile TargetWait[] _waits = [];

    /// <summary>The latest comes last. Do not modify them.</summary>
    public IEnumerable<TargetWait> All => _waits;

    public TargetWait? Find(uint host, string queue) =>
        Array.FindLast(_waits, wait => wait.Host == host && wait.Queue == queue);

    /// <summary>The <see cref="EndpointUrl"/> hashes at which members with 0.7 hold first attempts back.</summary>
    public HashSet<uint> EndpointsHeldBy07(long nowMs) =>
    [
        .. from wait in _waits
           where wait.Queue == EndpointMarker && wait.UntilMs >= nowMs - EndpointWaitLastsMs
           select wait.Host,
    ];

    /// <summary>
    /// Stores waits. Each replaces the earlier wait for its target. Only the latest targets are kept.
    /// </summary>
    public void Put(IReadOnlyCollection<TargetWait> waits)
    {
        if (waits.Count == 0)
            return;
        var latest = _waits.Concat(waits).Reverse().DistinctBy(static wait => (wait.Host, wait.Queue));
        _waits = [.. latest.Take(MaxWaits).Reverse()];
    }
}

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

    // Volatile: the applier replaces the array, and the firing loops read it.
    private volatile TargetWait[] _waits = [];

    /// <summary>The latest comes last. Do not modify them.</summary>
    public IEnumerable<TargetWait> All => _waits;

    public TargetWait? Find(uint host, string queue) =>
        Array.FindLast(_waits, wait => wait.Host == host && wait.Queue == queue);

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

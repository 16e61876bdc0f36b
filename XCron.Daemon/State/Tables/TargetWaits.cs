using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest period in which due runs were waiting for each busy target. With it, a new owner can tell such runs from
/// missed ones. Only the applier changes it. Any thread can read it.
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

    public void Put(IReadOnlyCollection<TargetWait> waits)
    {
        if (waits.Count == 0)
            return;
        var latest = _waits.Concat(waits).Reverse().DistinctBy(static wait => (wait.Host, wait.Queue));
        _waits = [.. latest.Take(MaxWaits).Reverse()];
    }
}

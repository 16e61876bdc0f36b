using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>Whether this process is alive and ready, for /livez and /readyz. Thread-safe.</summary>
internal sealed class Readiness(
    ILocalNode node,
    ITaskReader tasks,
    FiringPipeline firing,
    Lease lease,
    Liveness liveness,
    VersionRaiser version,
    OwnerSession self,
    TimeProvider time)
{
    private const string Starting = "starting";
    private const string DiskHangs = "the disk hangs: writes to the log do not finish";

    private static readonly TimeSpan LoopStuckAfter = TimeSpan.FromSeconds(10);

    /// <summary>A start or an election takes less time, and is not worth a warning.</summary>
    private static readonly TimeSpan ReportedAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private volatile string? _stage = Starting;

    /// <summary>What the process does before it is ready, or why it is not ready any more; otherwise null.</summary>
    public string? Stage
    {
        set => _stage = value;
    }

    /// <summary>
    /// Whether this node has just read the renewal of its own session in the log. If not, its state can be stale.
    /// </summary>
    public bool IsUpToDate => lease.MaySend;

    /// <summary>Whether a majority can count on this node. It can, even if the node sends no callbacks.</summary>
    public bool FollowsLog =>
        _stage is null && IsUpToDate && node.Status is { Disk: not (DiskHealth.Full or DiskHealth.Stalled) };

    /// <summary>
    /// Like <see cref="ReasonNotReady"/>, but always names a hanging disk. Such a disk is no reason to turn clients
    /// away while the node is up to date, which a single node always is.
    /// </summary>
    public string? Trouble() => node.Status?.Disk == DiskHealth.Stalled ? DiskHangs : ReasonNotReady();

    public string? ReasonNotLive()
    {
        // While the node stops, the loop has ended, but callbacks can still take a long time.
        if (_stage is not null)
            return null;

        var sinceTurn = time.GetElapsedTime(firing.Figures.LastIterationTimestamp);
        return sinceTurn > LoopStuckAfter ? $"the timing loop has been stuck for {sinceTurn.TotalSeconds:0} s" : null;
    }

    public string? ReasonNotReady()
    {
        if (_stage is { } stage)
            return stage == Starting && node.Status is null ? node.WhyNotReady ?? stage : stage;
        if (node.Status is not { } status)
            return Starting;
        if (node.WhyUndecided is { } undecided)
            return undecided;
        if (status.Disk == DiskHealth.Stalled && !IsUpToDate)
            return DiskHangs;
        var ownsShards = tasks.Ownership.Owners.Contains(self);
        if (!ownsShards && status.Disk is DiskHealth.Low or DiskHealth.Scarce)
            return "the disk is full, or there is no file descriptor left, so other nodes send the callbacks";
        if (node.WhyNotReady is { } why)
            return why;
        if (version.FloorObstacle is { } obstacle)
            return $"this node waits for the upgrade of the others: {obstacle}";
        if (!lease.MaySend)
            return "the log reaches this node late or not at all, so it may not send callbacks";
        if (liveness.IsClockSuspect)
            return "this node's clock differs from those of most other nodes, or could not be compared with them yet";
        if (!version.Settled.IsCompleted)
            return "this node has not compared its version with those of the other nodes yet";
        return ReasonNotLive() ?? firing.WhyNotAllRun ?? ResourceExhaustedException.OfNow()?.Message
            ?? (ownsShards ? null : WhyWithoutShards(tasks.Ownership));
    }

    /// <summary>
    /// Logs why this node is not ready, and when it is ready again. Without this, the reason would be lost if nobody
    /// asks /readyz in time.
    /// </summary>
    public async Task ReportAsync(ILogger logger, CancellationToken stopping)
    {
        var warnings = new LogThrottle(time);
        var lastReady = time.GetTimestamp();
        var hasWarned = false;
        while (true)
        {
            await Task.Delay(PollInterval, time, stopping);
            if (ReasonNotReady() is not { } reason)
            {
                if (hasWarned)
                    logger.ReadyAgain();
                lastReady = time.GetTimestamp();
                hasWarned = false;
            }
            else if (_stage is null && time.GetElapsedTime(lastReady) >= ReportedAfter
                && warnings.MaySay(string.Concat(reason.Where(char.IsLetter)))) // numbers in a reason keep changing
            {
                logger.NotReady(reason);
                hasWarned = true;
            }
        }
    }

    /// <summary>
    /// Why a node without shards is not ready. Null if it is drained, or has yielded its shards because it cannot reach
    /// a service. Both are ready, so that a rolling restart goes on. The home of a shard is the session that would own
    /// it if none had yielded.
    /// </summary>
    private string? WhyWithoutShards(Ownership owners) =>
        owners.Find(self.Node) is { IsDrained: true } || owners.Homes.Contains(self) ? null
        : "this node owns no shards: it has just started, is slow, or cannot send callbacks";
}

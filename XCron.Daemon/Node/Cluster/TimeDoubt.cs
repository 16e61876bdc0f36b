using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Makes requests wait while this node does not know what time it is. For example, a laptop wakes after nine hours. For
/// ten seconds the node keeps the old time, in case the jump is a mistake. "+30m" from that time would already be over
/// when it accepts the new one. Thread-safe.
/// </summary>
internal sealed class TimeDoubt(SteadyTime steady, ClusterTime cluster)
{
    /// <summary>After this node has accepted a jump, it needs a moment to hear that the others have too.</summary>
    private static readonly TimeSpan Longest = SteadyTime.Patience + TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Whether the clock has just jumped forward, and the node still uses the old time. That time is certain only if
    /// most members have confirmed it since the jump.
    /// </summary>
    public bool Exists => steady.ReadLastJump() is { } jump
        && steady.GetElapsedTime(jump) < Longest
        && steady.MachineNow - cluster.GetUtcNow() >= SteadyTime.MinStep
        && !cluster.IsConfirmedSince(jump);

    /// <summary>Returns false if the doubt does not end, because the clock keeps jumping.</summary>
    public async Task<bool> AwaitEndAsync(CancellationToken cancellationToken)
    {
        var started = steady.GetTimestamp();
        while (Exists)
        {
            if (steady.GetElapsedTime(started) > Longest)
                return false;
            await Task.Delay(PollInterval, steady, cancellationToken);
        }

        return true;
    }
}

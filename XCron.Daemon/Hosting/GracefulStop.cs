using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Hosting;

/// <summary>Stops the sending of a node without cutting off its calls, and while due runs are sent on time.</summary>
/// <remarks>
/// First, the node waits for the calls that were open at the signal. Meanwhile other nodes have its shards. If no node
/// stays, it keeps them and goes on sending. Then it gives up its shards in any case, and its later calls get a short
/// time. A call that is cut off stays claimed, so the next owner treats it like that of a dead node.
/// </remarks>
internal sealed class GracefulStop(
    ILocalNode raft, ITaskReader tasks, OwnerSession self, Lease lease, FiringPipeline firing, TimeProvider time,
    ILogger logger)
{
    private static readonly TimeSpan MaxForLaterCalls = TimeSpan.FromSeconds(70);

    public required TimeSpan DrainTimeout { get; init; }

    public required TimeSpan PollInterval { get; init; }

    public required Readiness Readiness { get; init; }

    private IEnumerable<LiveSession> Staying =>
        tasks.Ownership.Live.Where(live => live.Session.Node != self.Node && !live.IsDraining);

    private int StayingVoters => Staying.Count(live => raft.Membership.Voters.Contains(live.Session.Node));

    /// <summary>
    /// Whether another node still has attempts or results, and may need this one to record them: because it is stopping
    /// too, or because the voters that stay are no majority.
    /// </summary>
    private bool IsAnyoneFinishing => tasks.Ownership.Live.Any(live => live.Session != self
        && live.LastRenewal.Busy && (live.IsDraining || StayingVoters <= raft.Membership.Voters.Length / 2));

    /// <summary>A node that has failed gives all its calls only the short time, so that it can start again.</summary>
    private bool HasFailed => firing.Failure.IsCompleted || raft.HasEnded;

    /// <inheritdoc cref="Scheduler.StopAsync" path="/param"/>
    public async Task RunAsync(TimeSpan delay, Func<CancellationToken, Task> closeApi, CancellationToken atOnce)
    {
        var start = time.GetTimestamp();
        using var late = new CancellationTokenSource(DrainTimeout, time);
        using var overdue = late.Token.Register(() => Readiness.Stage = RunErrors.StoppingTooLong.English);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, atOnce);
        await AwaitOpenCallsAsync(limit.Token, atOnce);

        await lease.DrainAsync(atOnce);
        using var later =
            new CancellationTokenSource(DrainTimeout < MaxForLaterCalls ? DrainTimeout : MaxForLaterCalls, time);
        using var laterLimit = CancellationTokenSource.CreateLinkedTokenSource(later.Token, atOnce);
        await PollUntilAsync(() => !firing.IsBusyWithUnmarked || HasFailed, laterLimit.Token);
        await PollUntilAsync(() => time.GetElapsedTime(start) >= delay, limit.Token);
        var hasOverdueCalls = late.IsCancellationRequested && firing.Dispatcher.MarkedCalls > 0;
        await firing.StopAsync(hasOverdueCalls ? late.Token : laterLimit.Token);

        // Other nodes may need this one for the majority that records the results of their callbacks.
        await PollUntilAsync(() => !lease.MaySend || !IsAnyoneFinishing, limit.Token);
        await closeApi(atOnce);
        await lease.EndAsync();

        // This node may have become the leader again, because another leader has stopped in the meantime.
        await HandOverLeadershipAsync(atOnce);
    }

    private async Task AwaitOpenCallsAsync(CancellationToken limit, CancellationToken atOnce)
    {
        // From now on, other nodes handle due runs, including those that this node has claimed but not started.
        var isDraining = Staying.Any() || firing.Dispatcher.InFlight == 0;
        if (isDraining)
            await lease.DrainAsync(atOnce);
        firing.Dispatcher.MarkOpenCalls();
        if (firing.Dispatcher.MarkedCalls > 0)
            logger.Draining(firing.Dispatcher.MarkedCalls, DrainTimeout.TotalSeconds);
        await HandOverLeadershipAsync(atOnce);

        while (firing.Dispatcher.MarkedCalls > 0 && !HasFailed && !limit.IsCancellationRequested)
        {
            // All nodes may be stopping. This one takes shards again, and keeps them until its calls have ended.
            if (isDraining && !Staying.Any())
            {
                lease.StopDraining();
                isDraining = false;
            }

            await Task.Delay(PollInterval, time, CancellationToken.None);
        }
    }

    private async Task PollUntilAsync(Func<bool> isDone, CancellationToken limit)
    {
        while (!isDone() && !limit.IsCancellationRequested)
            await Task.Delay(PollInterval, time, CancellationToken.None);
    }

    private async Task HandOverLeadershipAsync(CancellationToken atOnce)
    {
        if (atOnce.IsCancellationRequested || !raft.IsLeader || StayingVoters == 0)
            return;

        // This ends within the request timeout. If it fails, the others elect a leader, as after a crash.
        var outcome = await raft.HandOverAsync();
        logger.LeadershipHandedOver(outcome);
    }
}

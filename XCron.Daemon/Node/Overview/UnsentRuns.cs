using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Overview;

/// <summary>Counts the runs that one node still has to send. Each method reads all due tasks.</summary>
internal sealed class UnsentRuns(ITaskReader tasks, NodeId node, SlotLimits slots, TimeProvider time)
{
    /// <summary>
    /// Counts the unsent runs that were due when an outage ended, and the later ones that have waited for late_after.
    /// </summary>
    public (long Delayed, long Later) Count(long outageEndMs, TimeSpan lateAfter)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var dueByMs = Math.Max(outageEndMs, nowMs - (long)lateAfter.TotalMilliseconds);
        var late = new LateNodes(tasks, slots, nowMs, dueByMs, [node.Value]);
        var delayed = 0L;
        var later = 0L;
        using var scan = new TaskScan(tasks) { DueByMs = dueByMs };
        while (scan.MoveNext())
        {
            if (late.Judge(new TaskFrame(scan.Frame)) is not { } run)
                continue;
            if (run.SinceMs <= outageEndMs)
                delayed++;
            else
                later++;
        }

        return (delayed, later);
    }

    /// <summary>Says whose runs have been unsent for so long, and what they wait for.</summary>
    public LateRuns Describe(TimeSpan waited)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var dueByMs = nowMs - (long)waited.TotalMilliseconds;
        var late = new LateNodes(tasks, slots, nowMs, dueByMs, [node.Value]);
        var hasQuiet = false;
        var alerting = 0L;

        // A host is full only while this node has requests at it, so there are few.
        Dictionary<(string Host, bool IsQuiet), long> byFullHost = [];
        using var scan = new TaskScan(tasks) { DueByMs = dueByMs };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            var isMuted = task.Definition.IsWithoutAlert;
            if (late.Judge(task) is not { } run)
            {
                // The retries of one-time tasks are never judged late, but they can be the oldest unsent runs.
                hasQuiet = hasQuiet || (isMuted && IsWaitingHere(task, dueByMs));
                continue;
            }

            hasQuiet |= isMuted;
            alerting += isMuted ? 0 : 1;
            if (run.Traits.HasFlag(IncompleteTraits.HostIsFull))
            {
                var host = EndpointUrl.OriginOf(EndpointUrl.Of(task.Definition.Utf8Url));
                CollectionsMarshal.GetValueRefOrAddDefault(byFullHost, (host, isMuted), out _)++;
            }
        }

        var areAllMuted = hasQuiet && alerting == 0;
        var fullHosts = byFullHost.Where(one => one.Key.IsQuiet == areAllMuted && 2 * one.Value > alerting);
        return new(areAllMuted, fullHosts.OrderByDescending(static one => one.Value).FirstOrDefault().Key.Host);
    }

    private bool IsWaitingHere(in TaskFrame task, long sinceMs) =>
        tasks.Ownership.Of(ShardId.Of(task.Id)).Node == node
        && UnsentRun.Find(task) is { Run.IsFailing: true } unsent && unsent.SinceMs <= sinceMs
        && task.Phase == TaskPhase.Scheduled;
}

/// <param name="AreAllMuted">Whether only tasks with "alert": false are late.</param>
/// <param name="FullHost">The host for whose slots most of the runs wait, or null.</param>
internal sealed record LateRuns(bool AreAllMuted, string? FullHost);

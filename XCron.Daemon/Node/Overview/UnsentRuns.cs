using XCron.Daemon.Node.Firing;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Overview;

/// <summary>Counts the runs that one node still has to send after an outage.</summary>
internal sealed class UnsentRuns(ITaskReader tasks, NodeId node, SlotLimits slots, TimeProvider time)
{
    /// <summary>
    /// Counts the unsent runs that were due when an outage ended, and the later ones that have waited for late_after.
    /// This reads all due tasks.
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
}

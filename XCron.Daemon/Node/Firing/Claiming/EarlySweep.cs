using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Removes finished tasks early if memory is low, the oldest first. All nodes have the same tasks and choose the same
/// ones. Each node removes those in its own shards. Failed work stays, so that a person can retry it.
/// </summary>
internal sealed class EarlySweep(
    ITaskReader tasks, IReplica replica, OwnerSession self, FiringOptions options, TimeProvider time)
{
    private const int MaxClaims = 1000;

    /// <summary>A task with a name stays this long, so that a repeated create does not make it run again.</summary>
    private const long NameKeptMs = 60_000;

    /// <summary>
    /// Removes this node's share of the oldest finished tasks, until all nodes together have freed this many bytes or
    /// no finished task is left. If a task cannot be removed now, the next call tries again.
    /// </summary>
    public async Task RunAsync(long bytes, CancellationToken cancellationToken)
    {
        var owners = tasks.Ownership;
        foreach (var some in Oldest(bytes).Where(task => owners.Of(task.Shard) == self).Chunk(MaxClaims))
        {
            // The claim is only granted if the tasks have expired at the time in the command. So use the time at which
            // all of them have expired.
            var command = TaskCommands.EncodeClaims(self, some[^1].ExpireAtMs, some.Select(static task => new ClaimRun
            {
                TaskId = task.Id.Value,
                Revision = task.Revision,
                Action = ClaimAction.Sweep,
            }));
            if (await replica.ProposeAsync(command) is not ProposeOutcome.Applied)
                return;
        }
    }

    /// <summary>
    /// Sorted by the time of their expiry, which is the order in which they finished. Keeps only as many as necessary,
    /// because memory is low.
    /// </summary>
    private Finished[] Oldest(long bytes)
    {
        var newestFirst = new PriorityQueue<Finished, long>();
        var namesExpireMs = options.ExpireAtMs(time.GetUtcNow().ToUnixTimeMilliseconds() - NameKeptMs);
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var frame = new TaskFrame(scan.Frame);
            if (frame.ExpireAtMs == 0 || frame.IsRunning || frame.HasFollowers || tasks.Debts.HasDebts(frame.Id)
                || !frame.Definition.Set.IsEmpty
                || (frame.ExpireAtMs > namesExpireMs && !frame.Definition.Utf8Name.IsEmpty))
                continue;
            if ((bytes <= 0 && newestFirst.Peek().ExpireAtMs <= frame.ExpireAtMs) || NeedsRepair(frame))
                continue;

            var task = new Finished(
                frame.ExpireAtMs, frame.Id, frame.Revision, scan.Frame.Length + TaskGrowth.Timer,
                TaskOwners.ShardOf(frame.Id, tasks.Queues.Of(frame.Definition)));
            newestFirst.Enqueue(task, -task.ExpireAtMs);
            bytes -= task.Bytes;
            while (bytes + newestFirst.Peek().Bytes <= 0)
                bytes += newestFirst.Dequeue().Bytes;
        }

        var oldestFirst = new Finished[newestFirst.Count];
        for (var i = oldestFirst.Length - 1; i >= 0; i--)
            oldestFirst[i] = newestFirst.Dequeue();
        return oldestFirst;
    }

    private bool NeedsRepair(TaskFrame frame) =>
        frame.MayHaveFailed && new TaskAccount(frame.ToRecord(queue: null), tasks.Failures).NextRepair is not null;

    private readonly record struct Finished(long ExpireAtMs, TaskId Id, long Revision, long Bytes, ShardId Shard);
}

using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Removes finished tasks early if memory is low, by their <see cref="Worth"/>, and the oldest first. All nodes have
/// the same tasks and choose the same ones. Each node removes those in its own shards. Failed work stays, so that a
/// person can retry it, until it has outlasted completed_retention. From then on it is a "kept failure", which would
/// usually stay until failed_retention, but may be removed here.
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
        var own = Oldest(bytes).Where(task => owners.Of(task.Shard) == self).GroupBy(static task => task.Worth);
        foreach (var some in own.SelectMany(static kind => kind.Chunk(MaxClaims)))
        {
            // The log grants a sweep only if the task has expired at the time in the command. So the command pretends
            // that it is the time at which the last of these tasks expires. Old failures are past that time already,
            // and get the real time, because status says when they were removed.
            var areFailures = some[0].Worth == Worth.OldFailure;
            var atMs = areFailures ? time.GetUtcNow().ToUnixTimeMilliseconds() : some[^1].ExpireAtMs;
            var command = TaskCommands.EncodeClaims(self, atMs, some.Select(static task => new ClaimRun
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
    /// Returns the finished tasks of all nodes that must go to free this many bytes. They are sorted by their worth and
    /// then by their expiry, which is the order in which they finished. The search keeps no other tasks, because memory
    /// is low.
    /// </summary>
    private Finished[] Oldest(long bytes)
    {
        var chosen = new PriorityQueue<Finished, (int, long)>();
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();

        // A task that expires after this time has finished less than NameKeptMs ago.
        var namesExpireMs = options.ExpireAtMs(nowMs - NameKeptMs);
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var frame = new TaskFrame(scan.Frame);
            if (!IsRemovable(frame, namesExpireMs))
                continue;

            // The heap gives out the task first that we would most like to keep, so the rank is negated.
            var worth = WorthOf(frame);
            var rank = (-(int)worth, -frame.ExpireAtMs);

            // bytes is what is still to be freed. With enough chosen, a task is needed only if it should go before one
            // of them.
            var hasEnough = bytes <= 0;
            if (hasEnough && chosen.TryPeek(out _, out var lastToGo) && rank.CompareTo(lastToGo) <= 0)
                continue;

            // These checks decode the record, so they come last.
            if ((!frame.IsKeptFailure && NeedsRepair(frame)) || MayComeBack(frame, nowMs))
                continue;

            var task = new Finished(
                frame.ExpireAtMs, frame.Id, frame.Revision, scan.Frame.Length + TaskGrowth.Timer,
                TaskOwners.ShardOf(frame.Id, tasks.Queues.Of(frame.Definition)), worth);
            chosen.Enqueue(task, rank);
            bytes -= task.Bytes;

            // Drop the tasks that are no longer needed to free enough.
            while (bytes + chosen.Peek().Bytes <= 0)
                bytes += chosen.Dequeue().Bytes;
        }

        var oldestFirst = new Finished[chosen.Count];
        for (var i = oldestFirst.Length - 1; i >= 0; i--)
            oldestFirst[i] = chosen.Dequeue();
        return oldestFirst;
    }

    private bool IsRemovable(in TaskFrame frame, long namesExpireMs)
    {
        // Followers need their predecessor. A task of a set would be started again by the next apply of that set.
        var isFinished = frame.ExpireAtMs != 0 && !frame.IsRunning;
        if (!isFinished || frame.HasFollowers || tasks.Debts.HasDebts(frame.Id) || !frame.Definition.Set.IsEmpty)
            return false;
        var hasRecentName = frame.ExpireAtMs > namesExpireMs && !frame.Definition.Utf8Name.IsEmpty;
        return !hasRecentName || frame.IsKeptFailure;
    }

    private static Worth WorthOf(in TaskFrame frame)
    {
        if (frame.IsKeptFailure)
            return Worth.OldFailure;
        return frame.Definition.Utf8Name.IsEmpty ? Worth.Nameless : Worth.Named;
    }

    private bool NeedsRepair(TaskFrame frame) =>
        frame.MayHaveFailed && tasks.ViewOf(frame.ToRecord(queue: null)).NextRepair is not null;

    /// <summary>Whether a change of its calendar could give the task another run.</summary>
    private bool MayComeBack(TaskFrame frame, long nowMs)
    {
        if (frame.Definition.Calendar is null)
            return false;
        var task = frame.ToRecord(queue: null);
        return CalendarPlanner.Of(task, tasks.Calendars) is { } calendar && calendar.MayBringBack(task, nowMs);
    }

    /// <summary>What is lost with a finished task. The least comes first.</summary>
    private enum Worth
    {
        Nameless,

        /// <summary>A person can no longer retry it. Status says so.</summary>
        OldFailure,

        /// <summary>A repeated create would do its work again, and nobody would know.</summary>
        Named,
    }

    private readonly record struct Finished(
        long ExpireAtMs, TaskId Id, long Revision, long Bytes, ShardId Shard, Worth Worth);
}

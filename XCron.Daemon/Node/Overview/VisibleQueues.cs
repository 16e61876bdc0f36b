using System.Text;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Returns queues as one API key may see them. A key with a prefix sees only the queues under that prefix, and their
/// counts include only its own tasks.
/// </summary>
internal static class VisibleQueues
{
    public static IEnumerable<TaskQueue> Of(ITaskReader tasks, NamePrefix? team, long nowMs) =>
        team is null ? tasks.Queues.All : CopyWithOwnCounts(tasks, team, nowMs);

    /// <summary>
    /// Returns copies of the queues that the key sees. A key with more rights can put other tasks into them, so their
    /// tasks are counted again.
    /// </summary>
    private static TaskQueue[] CopyWithOwnCounts(ITaskReader tasks, NamePrefix prefix, long nowMs)
    {
        TaskQueue[] queues =
        [
            .. tasks.Queues.All.Where(queue => prefix.Covers(queue.Name))
                .Select(static queue => new TaskQueue(queue.Name, queue.Number) { Limits = queue.Limits }),
        ];
        var named = queues.ToDictionary(static queue => queue.Name, StringComparer.Ordinal);
        using var scan = new TaskScan(tasks);
        while (queues.Length > 0 && scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (!named.TryGetValue(Encoding.UTF8.GetString(task.Definition.Queue), out var queue))
                continue;
            queue.Count(before: null, after: task.ToRecord(queue));
            if (WaitingRun.Find(task, tasks, nowMs) is not null)
                queue.Waiting++;
        }

        return queues;
    }
}

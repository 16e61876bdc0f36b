using System.Text;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Returns queues as one API key may see them. A key with a prefix sees only the queues under that prefix, and their
/// counts include only its own tasks.
/// </summary>
internal static class VisibleQueues
{
    public static TaskQueue? FindQueue(this StateAccess state, string name) => state.Guard is { } guard
        ? Array.Find(CopyWithOwnCounts(state, guard.Prefix), queue => queue.Name == name)
        : state.Tasks.Queues.Find(name);

    public static IEnumerable<TaskQueue> AllQueues(this StateAccess state) =>
        state.Guard is { } guard ? CopyWithOwnCounts(state, guard.Prefix) : state.Tasks.Queues.All;

    /// <summary>
    /// Returns copies of the queues that the key sees. A key with more rights can put other tasks into them, so their
    /// tasks are counted again.
    /// </summary>
    private static TaskQueue[] CopyWithOwnCounts(StateAccess state, NamePrefix prefix)
    {
        TaskQueue[] queues =
        [
            .. state.Tasks.Queues.All.Where(queue => prefix.Covers(queue.Name))
                .Select(static queue => new TaskQueue(queue.Name, queue.Number) { Limits = queue.Limits }),
        ];
        var named = queues.ToDictionary(static queue => queue.Name, StringComparer.Ordinal);
        var nowMs = state.NowMs;
        using var scan = new TaskScan(state.Tasks);
        while (queues.Length > 0 && scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (!named.TryGetValue(Encoding.UTF8.GetString(task.Definition.Queue), out var queue))
                continue;
            queue.Count(before: null, after: task.ToRecord(queue));
            if (WaitingRun.Find(task, state.Tasks, nowMs) is not null)
                queue.Waiting++;
        }

        return queues;
    }
}

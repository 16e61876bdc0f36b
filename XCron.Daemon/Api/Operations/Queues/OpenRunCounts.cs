using System.Text;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Queues;

/// <summary>The counts of open runs that the state does not keep. Only tasks with an open run are read.</summary>
internal sealed class OpenRunCounts
{
    // By the name of the queue, which is empty for the default queue.
    private readonly Dictionary<string, long> _retrying = [];

    public OpenRunCounts(ITaskReader tasks)
    {
        using var scan = new TaskScan(tasks) { DueByMs = 0 };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (task.IsRunning)
                Add(task.ToRecord(queue: null), Encoding.UTF8.GetString(task.Definition.Queue));
        }
    }

    /// <summary>The callbacks in progress of tasks without a queue, with the long jobs that workers have.</summary>
    public long RunningWithoutQueue { get; private set; }

    /// <summary>The runs that wait for another attempt, except those that a pause of their task holds.</summary>
    public long RetryingIn(string queue) => _retrying.GetValueOrDefault(queue == TaskQueue.Default ? "" : queue);

    private void Add(TaskRecord task, string queue)
    {
        if (queue.Length == 0)
            RunningWithoutQueue += task.Runs.CountSlots(queue);
        if (task.HasOnlyHeldRuns)
            return;
        foreach (var run in task.Runs)
        {
            if (run.NextAttemptMs != 0)
                _retrying[queue] = _retrying.GetValueOrDefault(queue) + 1;
        }
    }
}

using System.Collections.Concurrent;

namespace XCron.Daemon.Api.Backups;

/// <summary>
/// Runs an asynchronous method on a thread of its own, to which each await returns. So neither its work nor a disk that
/// hangs takes a thread from the pool, which sends the callbacks. The thread does not keep the process alive.
/// </summary>
internal sealed class BackupThread(BlockingCollection<Action> steps) : SynchronizationContext
{
    public static Task RunAsync(Func<Task> work)
    {
        var ended = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(() => ended.SetResult(Run(work))) { IsBackground = true, Name = "xcron backup" }.Start();
        return ended.Task.Unwrap();
    }

    public override void Post(SendOrPostCallback d, object? state) => steps.Add(() => d(state));

    private static Task Run(Func<Task> work)
    {
        // A step is the code after an await, which Post hands to this thread. At most one step waits. The queue is not
        // disposed, because the thread that has added the last step may still be inside Add.
        var steps = new BlockingCollection<Action>();
        SetSynchronizationContext(new BackupThread(steps));
        var task = RunHereAsync();
        while (!task.IsCompleted)
        {
            var step = steps.Take();
            step();
        }

        return task;

        // Being async, this puts even an immediate exception of the work into the task.
        async Task RunHereAsync() => await work();
    }
}

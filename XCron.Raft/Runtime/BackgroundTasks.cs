namespace XCron.Raft.Runtime;

/// <summary>Keeps track of background tasks, so that a stop can wait for them. Thread-safe.</summary>
internal sealed class BackgroundTasks
{
    private readonly Lock _gate = new();
    private readonly List<Task> _running = [];
    private bool _ended;

    /// <summary>Called when a task throws. Must be set before the first task starts.</summary>
    public Action<Exception> Failed { get; set; } = static _ => { };

    /// <summary>Starts work that outlives its caller, without the caller's activity and logger scopes.</summary>
    public static Task RunDetached(Func<Task> work)
    {
        using (ExecutionContext.SuppressFlow())
            return Task.Run(work);
    }

    public void Run(Func<Task> work)
    {
        lock (_gate)
        {
            if (_ended)
                return;

            _running.RemoveAll(static task => task.IsCompleted);
            _running.Add(RunDetached(() => GuardAsync(work)));
        }
    }

    /// <summary>Waits for all tasks. New ones are rejected.</summary>
    public Task EndAsync()
    {
        lock (_gate)
        {
            _ended = true;
            return Task.WhenAll(_running);
        }
    }

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            Failed(failure);
        }
    }
}

namespace XCron.Daemon.Hosting;

/// <summary>
/// Starts all threads of the thread pool at the beginning. The pool then keeps them (ThreadsToKeepAlive in the project
/// file). Otherwise, the pool could need a new thread when the container has reached its limit, and the runtime would
/// end the process.
/// </summary>
internal static class PoolThreads
{
    /// <summary>The threads of the log, the timing loop and the runtime, and some spare ones.</summary>
    private const int OtherThreads = 16;

    private static readonly int PoolSize = Math.Max(32, 2 * Environment.ProcessorCount);

    /// <returns>Why this process cannot run, or null.</returns>
    public static string? StartAll()
    {
        // Try it with normal threads first, because a failure in the pool would end the process.
        var needed = PoolSize + OtherThreads;
        var started = StartTogether(needed, static wait => new Thread(() => wait()) { IsBackground = true }.Start());
        if (started < needed)
        {
            return $"This process can start only {started} more threads, but needs {needed} more. See ulimit -u, "
                + "TasksMax of systemd, pids.max of the control group, or --pids-limit of the container.\n";
        }

        // The pool starts threads without delay only up to its minimum. So the minimum is raised until all exist.
        ThreadPool.GetMinThreads(out var usualMin, out var ioThreads);
        ThreadPool.SetMinThreads(PoolSize, ioThreads);
        ThreadPool.SetMaxThreads(PoolSize, Math.Max(PoolSize, ioThreads));
        StartTogether(
            PoolSize, static wait => ThreadPool.QueueUserWorkItem(static work => work(), wait, preferLocal: false));
        ThreadPool.SetMinThreads(usualMin, ioThreads);
        return null;
    }

    /// <summary>Starts actions that each wait until all have started, so each needs a thread of its own.</summary>
    /// <returns>How many could be started.</returns>
    private static int StartTogether(int count, Action<Action> start)
    {
        var gate = new object();
        var waiting = 0;
        var isOver = false;
        var started = 0;
        try
        {
            for (; started < count; started++)
                start(Wait);
        }
        catch (Exception failure) when (failure is OutOfMemoryException or ThreadStartException)
        {
            // No more threads can be started.
        }

        lock (gate)
        {
            while (waiting < started)
                Monitor.Wait(gate);
            isOver = true;
            Monitor.PulseAll(gate);
            while (waiting > 0)
                Monitor.Wait(gate);
        }

        return started;

        void Wait()
        {
            lock (gate)
            {
                waiting++;
                Monitor.PulseAll(gate);
                while (!isOver)
                    Monitor.Wait(gate);
                waiting--;
                Monitor.PulseAll(gate);
            }
        }
    }
}

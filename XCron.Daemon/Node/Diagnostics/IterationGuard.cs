namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// Keeps a loop alive whose iterations do not depend on each other. An iteration that throws is logged, at most once a
/// minute. Loops that cannot go on after an exception stop the node instead.
/// </summary>
/// <param name="job">What the loop does, for the log.</param>
internal sealed class IterationGuard(string job, TimeProvider time, ILogger logger)
{
    private readonly LogThrottle _throttle = new(time);

    public void Run(Action iteration)
    {
        try
        {
            iteration();
        }
        catch (Exception defect)
        {
            Report(defect);
        }
    }

    /// <summary>Runs an iteration after each interval, and returns when it is stopped.</summary>
    public async Task RepeatAsync(Func<Task> iteration, TimeSpan interval, CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(interval, time);
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await timer.WaitForNextTickAsync(stopping);
                await iteration();
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                // The usual end.
            }
            catch (Exception defect)
            {
                Report(defect);
            }
        }
    }

    private void Report(Exception defect)
    {
        if (_throttle.MaySay(job))
            logger.IterationFailed(job, defect);
    }
}

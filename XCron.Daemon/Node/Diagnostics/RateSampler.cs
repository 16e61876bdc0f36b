using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// Keeps the counters of the last minute to calculate rates per second. It starts again after the node had to catch up,
/// because the node then applies entries of earlier times.
/// </summary>
internal sealed class RateSampler(
    Func<StateCounters> counters, Func<bool> isUpToDate, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>One minute of readings, plus the first one.</summary>
    private const int MaxReadings = 13;

    /// <summary>The shortest time for a useful rate.</summary>
    private static readonly TimeSpan Least = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();

    // The oldest is first. Written by the loop, read by requests.
    private readonly Queue<(long Timestamp, StateCounters Counters)> _readings = new(MaxReadings);
    private Task _loop = Task.CompletedTask;

    /// <summary>Returns null while the node catches up, and for one second after that.</summary>
    public RateStats? Read()
    {
        (long Timestamp, StateCounters Counters) first;
        lock (_gate)
        {
            if (!_readings.TryPeek(out first))
                return null;
        }

        var span = time.GetElapsedTime(first.Timestamp);
        return span < Least ? null : RateStats.Between(first.Counters, counters(), span.TotalSeconds);
    }

    /// <summary>Reads the counters at once and starts the loop. Call this only once.</summary>
    public void Start()
    {
        Take();
        _loop = RunAsync(_stopping.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _loop;
        _stopping.Dispose();
    }

    private void Take()
    {
        var isFresh = isUpToDate();
        var reading = (time.GetTimestamp(), counters());
        lock (_gate)
        {
            if (!isFresh)
                _readings.Clear();
            else if (_readings.Count == MaxReadings)
                _readings.Dequeue();
            if (isFresh)
                _readings.Enqueue(reading);
        }
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        var guard = new IterationGuard("Measuring the rates", time, logger);
        try
        {
            while (true)
            {
                await Task.Delay(Interval, time, cancellationToken);
                guard.Run(Take);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Stopped by its owner.
        }
    }
}

/// <summary>Rates per second for the whole cluster, from the entries that this node applied.</summary>
/// <param name="Seconds">The time that the rates cover: up to a minute.</param>
internal sealed record RateStats(double Seconds)
{
    public double Created { get; init; }

    public double Deleted { get; init; }

    public double RunsOk { get; init; }

    public double RunsFailed { get; init; }

    public double RunsSkipped { get; init; }

    public double Retries { get; init; }

    public static RateStats Between(StateCounters before, StateCounters now, double seconds) => new(seconds)
    {
        Created = (now.Created - before.Created) / seconds,
        Deleted = (now.Deleted - before.Deleted) / seconds,
        RunsOk = (now.RunsOk - before.RunsOk) / seconds,
        RunsFailed = (now.RunsFailed - before.RunsFailed) / seconds,
        RunsSkipped = (now.RunsSkipped - before.RunsSkipped) / seconds,
        Retries = (now.Retries - before.Retries) / seconds,
    };
}

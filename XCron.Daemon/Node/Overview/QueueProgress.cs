using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Measures how fast the backlog of one queue shrinks, for the forecast of <see cref="QueueBacklog"/>. It counts steps:
/// a step is a first attempt, or a retry that succeeds. The steps of about one second form a sample, and the latest
/// samples give the rate. Every node counts the steps from the log. Thread-safe.
/// </summary>
/// <param name="limits">The limits under which the rate is measured. New limits need a new instance.</param>
/// <param name="resumedMs">When the queue's last pause ended, or 0.</param>
internal sealed class QueueProgress(QueueLimits limits, long resumedMs)
{
    private const int MaxSamples = 16;
    private const long MinSampleMs = 1000;

    /// <summary>
    /// Slots often become free together, in waves. A sample stays open until it has a step for a quarter of the slots
    /// in use. With 100 slots in use, it gets at least 25 steps, so the 16 samples span about four waves or more.
    /// </summary>
    private const int SamplesPerWave = 4;

    private readonly Lock _lock = new();

    // The oldest sample comes first. Only the newest sample gets further steps.
    private readonly List<(long FirstMs, long Steps)> _samples = [];
    private long _lastStepMs;

    public QueueLimits Limits => limits;

    public long ResumedMs => resumedMs;

    /// <summary>When a retry last succeeded, by the time in the log. 0 if this node has seen none.</summary>
    public long LastRetrySuccessMs
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <param name="atMs">The time in the log.</param>
    /// <param name="waitedSinceMs">Since when the run of this step has been ready to start.</param>
    /// <param name="running">How many slots are in use.</param>
    public void NoteStep(long atMs, long waitedSinceMs, long running)
    {
        lock (_lock)
        {
            var isInNewest = _samples is [.., var newest] && atMs - newest.FirstMs < MinSampleMs;

            // If this run became ready only after the previous step, the queue had nothing to do in between. That gap
            // says nothing about how fast the queue can be, so the measurement starts again.
            var wasIdle = waitedSinceMs > _lastStepMs && !isInNewest;
            var isClockSetBack = atMs < _lastStepMs - (MaxSamples * MinSampleMs);
            if (wasIdle || isClockSetBack)
                _samples.Clear();
            _lastStepMs = atMs;
            var growsNewest = _samples.Count > 0 && (isInNewest || _samples[^1].Steps < running / SamplesPerWave);
            if (growsNewest)
                _samples[^1] = (_samples[^1].FirstMs, _samples[^1].Steps + 1);
            else
                _samples.Add((atMs, 1));
            if (_samples.Count > MaxSamples)
                _samples.RemoveAt(0);
        }
    }

    /// <summary>The recent steps, and how many that is in a second. Null if it is too early to say.</summary>
    public (long Steps, double PerSecond)? Read(long nowMs)
    {
        lock (_lock)
        {
            if (_samples is not [var oldest, ..] || nowMs - oldest.FirstMs < MinSampleMs)
                return null;

            // The lower of two rates counts. The rate of the complete samples is exact, but only the rate up to now
            // shows that the queue has stalled.
            var steps = _samples.Sum(static sample => sample.Steps);
            var newest = _samples[^1];
            var perMs = (double)steps / (nowMs - oldest.FirstMs);
            if (newest.FirstMs > oldest.FirstMs)
                perMs = Math.Min(perMs, (double)(steps - newest.Steps) / (newest.FirstMs - oldest.FirstMs));
            var perSecond = 1000 * perMs;
            return (steps, limits.MaxPerSecond > 0 ? Math.Min(perSecond, limits.MaxPerSecond) : perSecond);
        }
    }
}

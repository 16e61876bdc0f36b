using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Measures how fast the backlog of one queue shrinks, for the forecast of <see cref="QueueBacklog"/>. It counts steps:
/// each attempt that starts is a step, and one that fails and is to be retried takes its step back. The steps of about
/// one second form a sample, and the latest samples give the rate. Every node counts the steps from the log.
/// Thread-safe.
/// </summary>
/// <param name="limits">The limits under which the rate is measured. New limits need a new instance.</param>
/// <param name="resumedMs">When the queue's last pause ended, or 0.</param>
/// <param name="beganMs">When the measurement begins.</param>
internal sealed class QueueProgress(QueueLimits limits, long resumedMs, long beganMs)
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
    private readonly List<Sample> _samples = [];
    private long _lastStartMs = beganMs;
    private long _lastEndMs;

    // How many attempts have ended since the measurement began.
    private long _ends;

    public QueueLimits Limits => limits;

    public long ResumedMs => resumedMs;

    /// <summary>When the latest attempt started. Before the first one, when the measurement began.</summary>
    public long LastStartMs
    {
        get
        {
            lock (_lock)
                return _lastStartMs;
        }
    }

    /// <summary>A queue with due runs leaves all its slots free for less than this.</summary>
    private double MaxGapMs => (5 * MinSampleMs) + (limits.MaxPerSecond > 0 ? 1000 / limits.MaxPerSecond : 0);

    /// <param name="atMs">The time in the log.</param>
    /// <param name="waitedSinceMs">Since when the run has been ready to start.</param>
    /// <param name="running">How many slots are in use.</param>
    public void NoteStart(long atMs, long waitedSinceMs, long running)
    {
        lock (_lock)
        {
            var isInNewest = _samples is [.., var newest] && atMs - newest.FirstMs < MinSampleMs;

            // If this run became ready only after the previous start, the queue had nothing to do in between. That gap
            // says nothing about how fast the queue can be, so the measurement starts again. The same holds if no slot
            // was in use for a while, as when the tasks were paused.
            var wasEmpty = running <= 1 && atMs - Math.Max(_lastStartMs, _lastEndMs) > MaxGapMs;
            var wasIdle = (waitedSinceMs > _lastStartMs && !isInNewest) || wasEmpty;
            var isClockSetBack = atMs < _lastStartMs - (MaxSamples * MinSampleMs);
            if (wasIdle || isClockSetBack)
            {
                _samples.Clear();
                _ends = 0;
            }

            // A sample makes no steps while all attempts fail, so it stays open until the service is back.
            _lastStartMs = atMs;
            var stepsToClose = Math.Max(1, running / SamplesPerWave);
            var growsNewest = _samples.Count > 0 && (isInNewest || _samples[^1].Steps < stepsToClose);
            if (growsNewest)
                _samples[^1] = _samples[^1] with { Starts = _samples[^1].Starts + 1 };
            else
                _samples.Add(new(atMs, Starts: 1, Failures: 0));
            if (_samples.Count > MaxSamples)
                _samples.RemoveAt(0);
        }
    }

    /// <param name="isRetried">Whether the attempt has failed, and its run needs another turn.</param>
    public void NoteEnd(long atMs, bool isRetried)
    {
        lock (_lock)
        {
            _ends++;
            _lastEndMs = atMs;
            if (isRetried && _samples.Count > 0)
                _samples[^1] = _samples[^1] with { Failures = _samples[^1].Failures + 1 };
        }
    }

    /// <summary>Null if it is too early to say.</summary>
    public QueueRate? Read(long nowMs)
    {
        lock (_lock)
        {
            if (_samples is not [var oldest, ..] || nowMs - oldest.FirstMs < MinSampleMs)
                return null;

            // A deployment that is over says nothing about the rate to come. But if most samples are troubled, that is
            // how the service is.
            var newest = _samples[^1];
            List<(Sample Sample, long LengthMs)> complete =
                [.. _samples.Zip(_samples.Skip(1), static (sample, next) => (sample, next.FirstMs - sample.FirstMs))];
            var untroubled = complete.FindAll(static one => !one.Sample.IsTroubled);
            var isTroubleUsual = 2 * untroubled.Count < complete.Count;
            var counted = isTroubleUsual ? complete : untroubled;
            var steps = counted.Sum(static one => one.Sample.Steps);
            var spanMs = counted.Sum(static one => one.LengthMs);

            // The lower of two rates counts. The rate of the complete samples is exact, but only the rate up to now
            // shows that the queue has stalled.
            var perMs = (double)(steps + newest.Steps) / Math.Max(1, spanMs + nowMs - newest.FirstMs);
            if (spanMs > 0)
                perMs = Math.Min(perMs, (double)steps / spanMs);
            var perSecond = Math.Max(0, 1000 * perMs);
            return new(
                limits.MaxPerSecond > 0 ? Math.Min(perSecond, limits.MaxPerSecond) : perSecond,
                Ends: _ends,
                IsTroubled: newest.IsTroubled || isTroubleUsual);
        }
    }

    private readonly record struct Sample(long FirstMs, long Starts, long Failures)
    {
        private const int FailuresOfTrouble = 3;

        public long Steps => Starts - Failures;

        /// <summary>Whether most of its attempts have failed.</summary>
        public bool IsTroubled => Failures >= FailuresOfTrouble && Failures > Steps;
    }
}

/// <param name="PerSecond">By how many runs the backlog shrinks in a second.</param>
/// <param name="Ends">How many attempts have ended. With none, the rate assumes that the first ones end now.</param>
/// <param name="IsTroubled">Whether the rate is low because most attempts fail.</param>
internal readonly record struct QueueRate(double PerSecond, long Ends, bool IsTroubled);

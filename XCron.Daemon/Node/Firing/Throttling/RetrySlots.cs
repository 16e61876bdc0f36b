namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Decides how many slots of a named queue its retries may hold. They always have a quarter, and earn more by
/// succeeding. With 16 slots, they begin with 4, and have all 16 after three successes. This learns from the log, so it
/// also sees long jobs. Thread-safe.
/// </summary>
internal sealed class RetrySlots(TimeProvider time)
{
    /// <summary>A quicker failure frees its slot so soon that it delays no other run.</summary>
    public const long SlowMs = 200;

    /// <summary>A slow failure costs one slot. So retries keep their slots while one in five succeeds.</summary>
    private const int PerSuccess = 4;

    private const long MinMemoryMs = 10_000;

    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private int _earned;

    // Until then, a slow failure is recent, and retries get only their quarter while first attempts wait.
    private double _failsSlowlyUntilMs;

    // Until then, retries leave a single slot to first attempts: three times as long as the last slow retry took.
    private double _restsUntilMs;

    private double NowMs => time.GetElapsedTime(_start).TotalMilliseconds;

    public static int QuarterOf(int slots) => Math.Max(1, slots / 4);

    /// <param name="slots">The queue's max_concurrent.</param>
    /// <param name="hasFirstAttempts">Whether first attempts are due, or will be within seconds.</param>
    public int Limit(int slots, bool hasFirstAttempts)
    {
        lock (_lock)
        {
            // A single slot cannot be divided, so slow retries get a quarter of its time.
            if (hasFirstAttempts && slots == 1 && NowMs < _restsUntilMs)
                return 0;
            var wouldDelayFirstAttempts = hasFirstAttempts && NowMs < _failsSlowlyUntilMs;
            return wouldDelayFirstAttempts ? QuarterOf(slots) : QuarterOf(slots) + _earned;
        }
    }

    /// <summary>A retry has succeeded, or has got a final answer.</summary>
    public void Earn(int slots)
    {
        lock (_lock)
            _earned = Math.Min(_earned + PerSuccess, slots - QuarterOf(slots));
    }

    /// <summary>An attempt has failed after at least <see cref="SlowMs"/>, and will be retried.</summary>
    public void NoteSlowFailure(long tookMs, bool wasRetry)
    {
        lock (_lock)
        {
            _earned = Math.Max(0, _earned - 1);
            _failsSlowlyUntilMs = NowMs + Math.Max(MinMemoryMs, 2 * tookMs);
            if (wasRetry)
                _restsUntilMs = NowMs + (3 * tookMs);
        }
    }
}

namespace XCron.Raft.Runtime;

/// <summary>
/// Detects a disk that hangs. It compares the writes that the loop has requested with those that are reported as done,
/// because the log writer itself hangs with the disk. Owned by the loop.
/// </summary>
/// <param name="patienceMs">How long writes can wait without any of them becoming durable. For a disk that was slow
/// before, this is longer: it still makes progress, and the disks of the other nodes may be just as slow.</param>
internal sealed class DiskMonitor(long patienceMs)
{
    private const long LongestPatienceMs = 30_000;

    /// <summary>A write that takes this long noticeably delays everything that waits for the log.</summary>
    private const long SlowMs = 100;

    /// <summary>
    /// After this many slow writes in a row, the disk counts as slow. After this many fast ones, it no longer does.
    /// </summary>
    private const int Lasting = 10;

    private long _asked;
    private long _waitingSinceMs = long.MaxValue; // nothing became durable since; MaxValue: nothing waits

    private int _unexpected; // writes in a row that do not fit IsSlow

    private DiskHealth _space = DiskHealth.Well; // what the log writer last found

    /// <summary>How long a write usually takes at the moment.</summary>
    public long UsualMs { get; private set; }

    public bool IsSlow { get; private set; }

    public bool IsFull => _space == DiskHealth.Full;

    /// <summary>When the state of the disk changes if there is no further report.</summary>
    public long DeadlineMs => IsFull || _waitingSinceMs == long.MaxValue
        ? long.MaxValue
        : _waitingSinceMs + Math.Max(patienceMs, Math.Min(3 * UsualMs, LongestPatienceMs));

    public DiskHealth HealthAt(long nowMs)
    {
        if (IsFull)
            return DiskHealth.Full; // it does answer
        return nowMs >= DeadlineMs ? DiskHealth.Stalled : _space;
    }

    public void SpaceIs(DiskHealth space, long nowMs)
    {
        if (IsFull && _waitingSinceMs != long.MaxValue)
            _waitingSinceMs = nowMs; // what waited for space waits for the disk only from now on
        _space = space;
    }

    public void Asked(long sequence, long nowMs)
    {
        _asked = sequence;
        _waitingSinceMs = Math.Min(_waitingSinceMs, nowMs);
    }

    /// <summary>A slow disk that makes progress does not count as hanging.</summary>
    /// <returns>Whether <see cref="IsSlow"/> has changed.</returns>
    public bool Answered(long sequence, long nowMs)
    {
        var tookMs = _waitingSinceMs == long.MaxValue ? 0 : nowMs - _waitingSinceMs;
        UsualMs = Math.Max(tookMs, UsualMs / 2);
        _waitingSinceMs = sequence >= _asked ? long.MaxValue : nowMs;
        _unexpected = tookMs >= SlowMs == IsSlow ? 0 : _unexpected + 1;
        if (_unexpected < Lasting)
            return false;

        (IsSlow, _unexpected) = (!IsSlow, 0);
        return true;
    }
}

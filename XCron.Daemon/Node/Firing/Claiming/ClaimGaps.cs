namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The periods of the wall clock in which the cluster claimed nothing. A clock that jumps ahead leaves such a gap, also
/// across a restart, and its correction leads back into it. A clock that is set back by mistake leads into a time whose
/// runs were sent. Follows from the log, so a restart forgets only what is before the last snapshot. Thread-safe.
/// </summary>
/// <param name="time">The clock of this process.</param>
internal sealed class ClaimGaps(TimeProvider time)
{
    /// <summary>Shorter jumps do little harm.</summary>
    public const long LeastMs = 10_000;

    private readonly Lock _gate = new();

    // A correction is as long as the jump, so a gap is dropped when it is older than it is long. Few remain.
    private readonly List<(long FromMs, long ToMs)> _gaps = [];
    private long _lastMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private bool _hasSeenClaim;

    public void NoteClaim(long claimedMs)
    {
        lock (_gate)
        {
            // A first claim that lies in the future is older than this process, whose own clock may be the wrong one.
            if (!_hasSeenClaim
                && (claimedMs < _lastMs || claimedMs - time.GetUtcNow().ToUnixTimeMilliseconds() >= LeastMs))
                _lastMs = claimedMs;
            _hasSeenClaim = true;
            Note(claimedMs);
        }
    }

    /// <summary>Notes the time of a claim, or the last time that a clock showed before it was set back.</summary>
    public void Note(long unixMs)
    {
        lock (_gate)
        {
            // This clock is behind. The way from it to the next right claim would look like a jump.
            if (_lastMs - unixMs >= LeastMs && !Contain(unixMs))
                return;
            for (var index = _gaps.Count - 1; index >= 0; index--)
            {
                var (fromMs, toMs) = _gaps[index];
                if (unixMs - toMs > toMs - fromMs)
                    _gaps.RemoveAt(index);
                else if (fromMs < unixMs && unixMs < toMs)
                    _gaps[index] = (unixMs, toMs);
            }

            if (unixMs - _lastMs >= LeastMs)
                _gaps.Add((_lastMs, unixMs));
            _lastMs = unixMs;
        }
    }

    /// <summary>The claims until now were not seen, because a snapshot has replaced them.</summary>
    public void SkipTo(long nowMs)
    {
        lock (_gate)
        {
            _lastMs = nowMs;
            _hasSeenClaim = false;
        }
    }

    public bool Contain(long nowMs)
    {
        // The last claim before the gap can be by a clock that was a little ahead of the corrected one.
        const long ToleranceMs = 2000;
        lock (_gate)
        {
            foreach (var (fromMs, toMs) in _gaps)
            {
                if (fromMs - ToleranceMs <= nowMs && nowMs < toMs)
                    return true;
            }

            return false;
        }
    }
}

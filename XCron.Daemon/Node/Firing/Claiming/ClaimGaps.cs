namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Remembers the periods of the wall clock in which the cluster claimed nothing. <see cref="DueRewind"/> uses them to
/// distinguish a clock that was corrected from one that was set back by mistake. They follow from the log, so a restart
/// forgets only what is before the last snapshot. Thread-safe.
/// </summary>
/// <remarks>
/// On Monday the clock jumps to Tuesday, which leaves a gap between two claims. The correction leads back into that
/// gap. A clock that is wrongly set back to Sunday leads into a time whose runs were sent, and so into no gap.
/// </remarks>
internal sealed class ClaimGaps(TimeProvider time)
{
    /// <summary>Shorter jumps do little harm.</summary>
    public const long MinMs = 10_000;

    private readonly Lock _gate = new();

    // Few remain, because Note drops the gaps into which no correction can lead any more.
    private readonly List<(long FromMs, long ToMs)> _gaps = [];

    // The time that was noted last. A new gap begins there.
    private long _lastMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private bool _hasSeenClaim;

    public void NoteClaim(long claimedMs)
    {
        lock (_gate)
        {
            // Before the first claim, _lastMs is only a reading of this clock, and the log may have older claims to
            // replay. Or this clock shows Sunday by mistake, and the first claim is from Monday. That is no gap,
            // because the claims of Sunday were only not seen. In both cases, begin at the first claim.
            if (!_hasSeenClaim && (claimedMs < _lastMs || IsFarAhead(claimedMs)))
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
            // A time that goes back, but into no gap, comes from a clock that is behind. Ignore it, or the step from
            // there to the next right claim would look like a jump.
            if (_lastMs - unixMs >= MinMs && !Contain(unixMs))
                return;
            for (var index = _gaps.Count - 1; index >= 0; index--)
            {
                var (fromMs, toMs) = _gaps[index];

                // A correction goes back as far as the clock has jumped. After a jump from Monday to Tuesday, that is
                // one day. Once the clock is past Wednesday, a day back no longer leads into the gap, so it is dropped.
                // A time within a gap shows that claims have reached it, so only the rest stays a gap.
                var isTooOld = unixMs - toMs > toMs - fromMs;
                if (isTooOld)
                    _gaps.RemoveAt(index);
                else if (fromMs < unixMs && unixMs < toMs)
                    _gaps[index] = (unixMs, toMs);
            }

            if (unixMs - _lastMs >= MinMs)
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

    /// <summary>Whether a time lies in a gap.</summary>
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

    private bool IsFarAhead(long unixMs) => unixMs - time.GetUtcNow().ToUnixTimeMilliseconds() >= MinMs;
}

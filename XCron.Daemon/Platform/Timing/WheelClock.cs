namespace XCron.Daemon.Platform.Timing;

/// <summary>
/// The time of the wheel. It follows the wall clock, but never goes backwards. When the wall clock is set back, the
/// wheel's time continues, so that nothing stops. Entries that were added before that then expire too early. The caller
/// must compare them with the wall clock and add them again.
/// </summary>
internal sealed class WheelClock(long wallMs)
{
    private long _wheelMs = wallMs;

    // The sum of all jumps backward of the wall clock. Invariant: it never decreases.
    private long _offsetMs;

    /// <summary>Updates and returns the wheel's time.</summary>
    /// <param name="wallMs">The current wall clock time.</param>
    /// <param name="setBackMs">How far the wall clock was set back since the last call; otherwise 0.</param>
    public long Advance(long wallMs, out long setBackMs)
    {
        var wheelMs = wallMs + _offsetMs;
        setBackMs = Math.Max(0, _wheelMs - wheelMs);
        _offsetMs += setBackMs;
        _wheelMs = Math.Max(_wheelMs, wheelMs);
        return _wheelMs;
    }

    /// <summary>Converts a wall clock time to the wheel's time.</summary>
    public long OfWall(long wallMs) => wallMs + _offsetMs;
}

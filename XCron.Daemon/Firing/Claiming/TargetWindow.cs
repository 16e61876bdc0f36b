namespace XCron.Daemon.Firing.Claiming;

/// <summary>
/// How many runs of one target may be claimed and not yet ended. At first these are twice its places, so a target that
/// hangs gets no more. If the target runs short of attempts before the next claims are written, the window grows, as in
/// the slow start of TCP. It ends with its line. Only for the thread of the timing loop.
/// </summary>
internal sealed class TargetWindow(int places)
{
    private const int MaxSize = 8192;
    private const int Growth = 3;

    private int _size = 2 * places;
    private bool _isFull;

    /// <summary>The tasks that have returned from their claims since the last <see cref="Take"/>.</summary>
    public int Returned { get; set; }

    /// <summary>Since when the due tasks have waited for the target, by the wall clock. 0 if they have not.</summary>
    public long HeldSinceMs { get; set; }

    /// <summary>A full window opens again when this many are left, so that one command claims many runs.</summary>
    public int LowMark => _size / 2;

    /// <summary>Returns how many tasks may have their turn now.</summary>
    /// <param name="wanted">At most this many.</param>
    /// <param name="open">The attempts that wait or are in progress.</param>
    /// <param name="turns">The tasks that are being claimed.</param>
    /// <param name="nowMs">The wall clock.</param>
    public int Take(int wanted, int open, int turns, long nowMs)
    {
        var (free, ranShort) = (_size - open - turns, open - Returned < places);
        Returned = 0;
        if (_isFull && HeldSinceMs == 0 && open > turns)
            HeldSinceMs = nowMs;
        if (_isFull && open + turns > LowMark)
            return 0;
        if (_isFull && ranShort)
            _size = Math.Max(_size, Math.Min(MaxSize, _size + (Growth * free)));
        free = Math.Max(0, _size - open - turns);
        _isFull = wanted >= free;
        return Math.Min(wanted, free);
    }
}

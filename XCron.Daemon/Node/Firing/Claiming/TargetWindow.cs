namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Limits how many runs of one ready queue may be claimed and not yet ended. At first the window is twice the slots of
/// the target, so a target that hangs gets no more. If the target runs short of attempts before the next claims are
/// written, the window grows. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// Large windows make large commands, which are cheaper. But if the processor is busy, they wait to be applied, and
/// every other claim waits behind them. So while other ready queues have tasks, the window is only as large as its
/// fastest write of claims requires, as in TCP Vegas.
/// </remarks>
internal sealed class TargetWindow(int slots)
{
    private const int MaxSize = 8192;

    /// <summary>A window grows by this many times its free places: one of 128 with 64 free grows to 320.</summary>
    private const int Growth = 3;

    /// <summary>While other ready queues have tasks, the window may grow by this for each ms of a write.</summary>
    private const int RunsPerMs = 8;

    /// <summary>After this time the fastest write is forgotten, because the disk may have become slow.</summary>
    private const int FastestForMs = 5000;

    private int _size = 2 * slots;
    private bool _isFull;

    // The shortest recent time from a turn to the end of its claim. Until one is measured, it is so long that
    // RunsPerMs times this exceeds MaxSize, and so limits nothing.
    private long _fastestMs = MaxSize;
    private long _fastestUntilMs;

    // The tasks that have returned from their claims since the last Take.
    private int _returned;

    /// <summary>Since when the due tasks have waited for the target, by the wall clock. 0 if they have not.</summary>
    public long HeldSinceMs { get; set; }

    /// <summary>A full window opens again when this many are left, so that one command claims many runs.</summary>
    public int LowMark => _size / 2;

    /// <summary>A task has returned from its claim. The times are those of the wheel.</summary>
    public void Returned(long turnMs, long nowMs)
    {
        _returned++;
        if (nowMs - turnMs <= _fastestMs || nowMs > _fastestUntilMs)
        {
            _fastestMs = nowMs - turnMs;
            _fastestUntilMs = nowMs + FastestForMs;
        }
    }

    /// <summary>
    /// Returns how many tasks may have their turn now. With 64 slots, the first call allows 128. Further calls allow
    /// none until only 64 are left. If the target had free slots meanwhile, the window then grows.
    /// </summary>
    /// <param name="wanted">At most this many.</param>
    /// <param name="open">The attempts that wait or are in progress.</param>
    /// <param name="turns">The tasks that are being claimed.</param>
    /// <param name="isAlone">Whether no other ready queue has tasks.</param>
    /// <param name="nowMs">The wall clock.</param>
    public int Take(int wanted, int open, int turns, bool isAlone, long nowMs)
    {
        // Whether the target ran short of attempts while the last claims were written. Those that have only just been
        // granted came too late to keep it busy, so they do not count.
        var hadFreeSlots = open - _returned < slots;
        _returned = 0;
        if (_isFull)
        {
            // If most of a full window is attempts, the target holds the due tasks up. If most is claims, the log does.
            var waitsForTarget = open > turns;
            if (waitsForTarget && HeldSinceMs == 0)
                HeldSinceMs = nowMs;
            if (open + turns > LowMark)
                return 0;
            if (hadFreeSlots)
                _size += Growth * (_size - open - turns);
        }

        var maxGrowth = isAlone ? MaxSize : Math.Min(MaxSize, RunsPerMs * _fastestMs);
        _size = (int)Math.Min(_size, (2 * slots) + maxGrowth);
        var free = Math.Max(0, _size - open - turns);
        _isFull = wanted >= free;
        return Math.Min(wanted, free);
    }
}

namespace XCron.Daemon.Node.Firing;

/// <summary>
/// Keeps failed one-time tasks from filling the log. Once a minute has had too many, they are only counted, until a
/// whole minute has few again. Thread-safe.
/// </summary>
internal sealed class FailureFlood(TimeProvider time, ILogger logger)
{
    private const int MaxLines = 100;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private long _windowStart = time.GetTimestamp();
    private long _failures;
    private long _leftOut;
    private bool _isFlood;

    /// <summary>Counts a failure, and returns whether it gets a line of its own.</summary>
    public bool MayLog()
    {
        lock (_gate)
        {
            _failures++;
            if (_failures > MaxLines)
                _isFlood = true;
            if (_isFlood)
                _leftOut++;
            return !_isFlood;
        }
    }

    /// <summary>Logs the count when the minute has ended, or when the node stops.</summary>
    public void Report(bool isLast = false)
    {
        long leftOut;
        lock (_gate)
        {
            if (!isLast && time.GetElapsedTime(_windowStart) < Window)
                return;
            leftOut = _leftOut;
            _isFlood = _failures > MaxLines;
            _windowStart = time.GetTimestamp();
            _failures = 0;
            _leftOut = 0;
        }

        if (leftOut > 0)
            logger.ManyRunsFailed(leftOut);
    }
}

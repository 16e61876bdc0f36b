namespace XCron.Raft.Grpc;

/// <summary>Keeps repeated refusals out of the log, because callers try again every second. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="interval">Each reason is reported once in this time.</param>
internal sealed class LogFilter(TimeProvider time, TimeSpan interval)
{
    private const int MaxReasons = 16;

    private readonly Lock _gate = new();

    // Guarded by the gate: the reasons that were logged since this time.
    private readonly HashSet<string> _logged = [];
    private long _since;

    public bool IsNews(string reason)
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_since) >= interval)
            {
                _since = time.GetTimestamp();
                _logged.Clear();
            }

            return _logged.Count < MaxReasons && _logged.Add(reason);
        }
    }
}

using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// The last value from a source that can be slow, such as DNS. However many callers ask, one reading runs at a time.
/// Thread-safe.
/// </summary>
/// <param name="read">Returns null if the source does not answer. The last value then stays.</param>
/// <param name="time">The clock.</param>
internal sealed class Renewable<T>(Func<Task<T[]?>> read, TimeProvider time)
{
    /// <summary>A reading holds up callers only for so long. If it ends later, it counts for the next ones.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(300);

    private readonly Lock _gate = new();

    // Guarded by the gate.
    private Task _reading = Task.CompletedTask;
    private Task _waiting = Task.CompletedTask;
    private long? _startedAt;

    // Written by readings, read by callers.
    private volatile Reading? _last;

    /// <summary>Empty until the source has answered.</summary>
    public T[] Value => _last?.Value ?? [];

    /// <summary>Empty unless the source has answered within this time.</summary>
    public T[] ValueWithin(TimeSpan maxAge) =>
        _last is { } last && time.GetElapsedTime(last.Timestamp) < maxAge ? last.Value : [];

    /// <summary>Reads again, unless a reading has begun within this time. Never throws.</summary>
    public Task RenewAsync(TimeSpan maxAge)
    {
        lock (_gate)
        {
            var isRecent = _startedAt is { } started && time.GetElapsedTime(started) < maxAge;
            if (_reading.IsCompleted && !isRecent)
            {
                _startedAt = time.GetTimestamp();
                _reading = BackgroundTasks.RunDetached(ReadAsync);
                _waiting = WaitAsync(_reading);
            }

            return _waiting;
        }
    }

    private async Task ReadAsync()
    {
        if (await read().ConfigureAwait(false) is { } value)
            _last = new Reading(value, time.GetTimestamp());
    }

    private async Task WaitAsync(Task reading) =>
        await reading.WaitAsync(Patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private sealed record Reading(T[] Value, long Timestamp);
}

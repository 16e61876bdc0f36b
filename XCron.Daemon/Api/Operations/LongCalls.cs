using System.Collections.Concurrent;

namespace XCron.Daemon.Api.Operations;

/// <summary>The calls in progress whose clients want to follow them. Each key sees only its own. Thread-safe.</summary>
internal sealed class LongCalls
{
    public const int MaxIdChars = 64;

    private readonly ConcurrentDictionary<(string Id, string? Key), CallProgress> _calls = [];

    public CallProgress? Find(string id, ICaller caller) => _calls.GetValueOrDefault((id, caller.KeyId));

    /// <summary>Dispose the result when the call ends.</summary>
    public CallProgress Begin(ICaller caller)
    {
        if (caller.ProgressId is not { Length: > 0 and <= MaxIdChars } id)
            return new(end: null);
        var key = (id, caller.KeyId);
        return _calls[key] = new(end: progress => _calls.TryRemove(new(key, progress)));
    }
}

/// <summary>How many tasks a call has gone through.</summary>
internal sealed class CallProgress(Action<CallProgress>? end) : IDisposable
{
    // Volatile: the call writes it, and queryProgress reads it.
    private long _tasks;

    public long Tasks => Volatile.Read(ref _tasks);

    public void AddTask() => Volatile.Write(ref _tasks, _tasks + 1);

    public void Dispose() => end?.Invoke(this);
}

using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace XCron.Daemon.Api.Operations;

/// <summary>The calls about many tasks. A key can follow the progress of its own. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never creates its wait handle.")]
internal sealed class LongCalls
{
    public const int MaxIdChars = 64;

    private readonly ConcurrentDictionary<(string Id, string? Key), CallProgress> _calls = [];

    // The plan of a dry run can take a sixteenth of the memory, and only needs the processor.
    private readonly SemaphoreSlim _dryRuns = new(1);

    /// <summary>Runs a call about many tasks. Dry runs take turns, so that their plans fit into memory.</summary>
    public async Task<T> RunAsync<T>(bool isDryRun, Func<Task<T>> call, CancellationToken aborted)
    {
        if (!isDryRun)
            return await call();

        await _dryRuns.WaitAsync(aborted);
        try
        {
            return await call();
        }
        finally
        {
            _dryRuns.Release();
        }
    }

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

    public void AddTask() => AddTasks(1);

    public void AddTasks(int count) => Volatile.Write(ref _tasks, _tasks + count);

    public void Dispose() => end?.Invoke(this);
}

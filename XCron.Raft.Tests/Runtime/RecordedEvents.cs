using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace XCron.Raft.Tests.Runtime;

/// <summary>Remembers the names of the events that are logged, and the activity of each. Thread-safe.</summary>
internal sealed class RecordedEvents : ILogger
{
    private readonly ConcurrentQueue<(string Name, LogLevel Level, Activity? Activity)> _events = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _seen = new();

    public IEnumerable<string> Warnings =>
        _events.Where(static one => one.Level >= LogLevel.Warning).Select(static one => one.Name);

    public IEnumerable<string> WithActivity =>
        _events.Where(static one => one.Activity is not null).Select(static one => one.Name);

    public Task LoggedAsync(string name) => Seen(name).Task;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        _events.Enqueue((eventId.Name!, logLevel, Activity.Current));
        Seen(eventId.Name!).TrySetResult();
    }

    private TaskCompletionSource Seen(string name) =>
        _seen.GetOrAdd(name, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
}

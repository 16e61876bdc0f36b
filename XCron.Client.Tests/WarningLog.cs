using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace XCron.Client.Tests;

/// <summary>Keeps the warnings that are logged.</summary>
internal sealed class WarningLog : ILoggerProvider, ILogger
{
    public ConcurrentQueue<string> Warnings { get; } = [];

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    void ILogger.Log<TState>(
        LogLevel level, EventId id, TState state, Exception? failure, Func<TState, Exception?, string> format) =>
        Warnings.Enqueue(format(state, failure));

    public void Dispose() => Warnings.Clear();
}

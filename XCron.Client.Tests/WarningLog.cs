using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace XCron.Client.Tests;

/// <summary>Keeps the warnings that are logged.</summary>
internal sealed class WarningLog : ILoggerProvider, ILogger, ISupportExternalScope
{
    private IExternalScopeProvider? _scopes;

    public ConcurrentQueue<string> Warnings { get; } = [];

    /// <summary>The innermost scope that a line would have now.</summary>
    public string Scopes
    {
        get
        {
            var last = "";
            _scopes?.ForEachScope((scope, _) => last = $"{scope}", 0);
            return last;
        }
    }

    public void SetScopeProvider(IExternalScopeProvider scopeProvider) => _scopes = scopeProvider;

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    void ILogger.Log<TState>(
        LogLevel level, EventId id, TState state, Exception? failure, Func<TState, Exception?, string> format) =>
        Warnings.Enqueue(format(state, failure));

    public void Dispose() => Warnings.Clear();
}

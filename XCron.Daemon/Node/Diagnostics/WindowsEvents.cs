using System.ComponentModel;
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging.EventLog;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// The event log of Windows. A message that it refuses is dropped, because a full log must not end the loop that writes
/// to it. If nobody has registered the source, the events have the source "Application".
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsEvents : ILoggerProvider
{
    private readonly EventLogLoggerProvider _events = new(new EventLogSettings { SourceName = "xcron" });

    public static void AddTo(ILoggingBuilder logging) =>
        logging.Services.AddSingleton<ILoggerProvider, WindowsEvents>();

    public ILogger CreateLogger(string categoryName) => new DroppingLogger(_events.CreateLogger(categoryName));

    public void Dispose() => _events.Dispose();

    private sealed class DroppingLogger(ILogger events) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => events.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            try
            {
                events.Log(logLevel, eventId, state, exception, formatter);
            }
            catch (Exception refusal) when (refusal is Win32Exception or InvalidOperationException)
            {
                // A service has no other place to say so.
            }
        }
    }
}

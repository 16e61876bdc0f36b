using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.Versioning;
using System.Security;
using Microsoft.Extensions.Logging.EventLog;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// The event log of Windows. A message that it refuses is dropped, because a full log must not end the loop that writes
/// to it. If nobody has registered the source, the events have the source "Application".
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsEvents : ILoggerProvider
{
    private readonly EventLogLoggerProvider _events = new(new EventLogSettings { SourceName = FindSource() });

    public static void AddTo(ILoggingBuilder logging) =>
        logging.Services.AddSingleton<ILoggerProvider, WindowsEvents>();

    public ILogger CreateLogger(string categoryName) => new DroppingLogger(_events.CreateLogger(categoryName));

    public void Dispose() => _events.Dispose();

    /// <summary>
    /// .NET registers a missing source if it may. Otherwise its search ends with a SecurityException, and its logger
    /// would then drop all events.
    /// </summary>
    private static string FindSource()
    {
        try
        {
            if (EventLog.SourceExists("xcron") || Environment.IsPrivilegedProcess)
                return "xcron";
        }
        catch (Exception denied) when (denied is SecurityException or UnauthorizedAccessException)
        {
            // A service account cannot search all logs.
        }

        return "Application";
    }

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

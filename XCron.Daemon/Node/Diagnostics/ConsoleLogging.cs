using System.Globalization;
using Microsoft.Extensions.Hosting.WindowsServices;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using XCron.Daemon.Text;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>Writes the log to standard output: one line per message, with the time in UTC. A service of
/// Windows writes to the event log instead.</summary>
internal static class ConsoleLogging
{
    /// <summary>Below this level, the libraries log every step of every request.</summary>
    private const LogLevel LibraryLevel = LogLevel.Warning;

    public static void Configure(ILoggingBuilder logging, LogLevel level, bool isJson = false)
    {
        logging.ClearProviders();
        logging.SetMinimumLevel(level);
        logging.AddFilter(DaemonTrace.AuditCategory, LogLevel.Information);

        // This category quotes queries, which can have secrets. At any level, it also makes the web server start an
        // activity and a log scope for each request.
        logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);

        // Below Warning, this one quotes malformed headers.
        logging.AddFilter("Microsoft.AspNetCore.Server.Kestrel.BadRequests", AtLeastWarning(level));
        if (level > LogLevel.Debug)
        {
            logging.AddFilter("Microsoft", AtLeastWarning(level));
            logging.AddFilter("System", AtLeastWarning(level));
            logging.AddFilter("Grpc", AtLeastWarning(level));

            // Anyone who can reach peer_port could fill the log with complaints about HTTP/2, some of them critical.
            logging.AddFilter("Microsoft.AspNetCore.Server.Kestrel.Http2", LogLevel.None);

            // The host logs why the web server cannot start, with a stack trace. The daemon logs the same in one line.
            logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        }

        if (OperatingSystem.IsWindows() && WindowsServiceHelpers.IsWindowsService())
        {
            WindowsEvents.AddTo(logging);
        }
        else if (isJson)
        {
            logging.AddJsonConsole(static json =>
            {
                json.UseUtcTimestamp = true;
                json.TimestampFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";
            });
        }
        else
        {
            logging.AddConsole(static console => console.FormatterName = nameof(LogLineFormatter));
            logging.Services.AddSingleton<ConsoleFormatter>(new LogLineFormatter(
                TimeProvider.System,
                hasColors: !Console.IsOutputRedirected && Environment.GetEnvironmentVariable("NO_COLOR") is null));
        }

        // By default, logging blocks when nobody reads standard output any more, and would stop all loops and requests.
        logging.Services.Configure<ConsoleLoggerOptions>(
            static console => console.QueueFullMode = ConsoleLoggerQueueFullMode.DropWrite);
    }

    private static LogLevel AtLeastWarning(LogLevel level) => level > LibraryLevel ? level : LibraryLevel;
}

/// <summary>
/// The one-line format of .NET, but with control characters escaped. Messages quote what clients and services wrote.
/// </summary>
internal sealed class LogLineFormatter(TimeProvider time, bool hasColors) : ConsoleFormatter(nameof(LogLineFormatter))
{
    private static readonly string[] Levels = ["trce", "dbug", "info", "warn", "fail", "crit"];

    public override void Write<TState>(
        in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        var level = Levels[(int)logEntry.LogLevel];
        if (hasColors && logEntry.LogLevel >= LogLevel.Warning)
            level = logEntry.LogLevel == LogLevel.Warning ? $"\e[33m{level}\e[39m" : $"\e[31m{level}\e[39m";
        var message = logEntry.Formatter(logEntry.State, logEntry.Exception);
        var text = PlainText.Of(logEntry.Exception is null ? message : $"{message} {logEntry.Exception}");
        textWriter.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{time.GetUtcNow():yyyy-MM-dd'T'HH:mm:ss.fff'Z'} {level}: {logEntry.Category}[{logEntry.EventId.Id}] "
            + $"{text}"));
    }
}

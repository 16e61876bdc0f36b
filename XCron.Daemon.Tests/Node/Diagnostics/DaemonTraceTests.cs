using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Diagnostics;

internal sealed class DaemonTraceTests
{
    [Test]
    public void Every_event_has_an_id_of_its_own_in_the_range_of_a_station()
    {
        var ids = typeof(DaemonTrace).GetMethods(BindingFlags.Static | BindingFlags.Public)
            .Select(method => method.GetCustomAttribute<LoggerMessageAttribute>()?.EventId)
            .OfType<int>()
            .ToList();

        Assert.That(ids, Has.Count.AtLeast(15));
        Assert.That(ids, Is.Unique);
        Assert.That(ids, Is.All.InRange(100, 599));
    }

    [Test]
    public void A_message_is_one_line_without_control_characters()
    {
        using var line = new StringWriter(CultureInfo.InvariantCulture) { NewLine = "\n" };
        var entry = new LogEntry<string>(
            LogLevel.Warning, "XCron", new EventId(7), "a\e[2J\r\nb\u202E 中", null, static (text, _) => text);

        new LogLineFormatter(new ManualClock(1_800_000_000_042), hasColors: false).Write(entry, null, line);

        Assert.That(line.ToString(), Is.EqualTo("2027-01-15T08:00:00.042Z warn: XCron[7] a\\u001B[2J b\\u202E 中\n"));
    }

    [TestCase(LogLevel.Information, "XCron", LogLevel.Information, true)]
    [TestCase(LogLevel.Information, "XCron", LogLevel.Debug, false)]
    [TestCase(LogLevel.Information, "Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.Information, false)]
    [TestCase(LogLevel.Information, "Grpc.Net.Client", LogLevel.Warning, true)]
    [TestCase(LogLevel.Error, "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Warning, false)]
    [TestCase(LogLevel.Debug, "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Information, true)]
    [TestCase(LogLevel.Debug, "Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.Information, false)]
    public void Levels_hold_for_the_daemon_and_libraries_are_quieter(
        LogLevel configured, string category, LogLevel level, bool isWritten)
    {
        using var services = new ServiceCollection()
            .AddLogging(logging => ConsoleLogging.Configure(logging, configured))
            .BuildServiceProvider();

        var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(category);

        Assert.That(logger.IsEnabled(level), Is.EqualTo(isWritten));
    }
}

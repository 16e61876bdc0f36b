using System.Text;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.History;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Finds settings that are valid, but probably not meant. The start and --check-conf say the same.</summary>
internal static class SettingWarnings
{
    public static void Log(XCronOptions options, ILogger logger)
    {
        // A slip is a likely mistake in a variable of the environment: it empties a value of the file, or has quotes.
        foreach (var key in Settings.All)
        {
            if (options.SlipOf(key) == Slip.Empty)
                logger.SettingEmptied(key.Variable, key.Label);
            else if (options.SlipOf(key) == Slip.Quoted)
                logger.SettingQuoted(key.Variable, key.Label);
        }

        LogKeylessAccess(options, logger);

        // A container may have the rules of another zone mounted over its file of UTC.
        if (ZoneCatalog.FindOfMachine("Etc/UTC") is { Timezone: not "Etc/UTC" and var mounted })
            logger.UtcFileReplaced(mounted);
        if (SlotWarnings.OfSettings(options.Slots) is { } unreachable)
            logger.LimitOutOfReach(unreachable);
        if (options.Get(Settings.ShutdownDelay) > options.Get(Settings.DrainTimeout))
            logger.DelayIsCutShort();
        foreach (var key in (TypedKey<TimeSpan>[])[Settings.HistoryKeep, Settings.FailedRetention])
        {
            if (options.Get(key) is { Ticks: > 0 } kept && kept < HistoryOptions.ShortestMeant)
                logger.RetentionIsShort(key.Label, kept.TotalSeconds);
        }
    }

    /// <summary>A line for each warning. It looks up no name, so it compares bind only with an IP address.</summary>
    public static string TextOf(XCronOptions options, ProcessEnvironment environment)
    {
        var lines = new WarningLines();
        Log(options, lines);
        foreach (var sentence in new TelemetryVariables(environment.Environment.ToDictionary()).Ignored)
            lines.VariableIgnored(sentence);
        var bind = new BindCheck(options.Get(Settings.Bind), options.Self, options.MachineAddresses);
        if (options.MustBeReachable && bind.FindFaultWithoutLookup() is { } fault)
            lines.NotListeningAtSelf(fault);

        // No setting can protect this port, so a warning could never be cleared.
        if (!options.ListensOnLoopback)
        {
            lines.Text.Append("note: monitor_port ").Append(options.Get(Settings.MonitorPort))
                .Append(" shows the metrics to everyone who can reach it. Keep it in a private network\n");
        }

        return lines.Text.ToString();
    }

    private static void LogKeylessAccess(XCronOptions options, ILogger logger)
    {
        if (options.IsApiGuarded)
            return;

        if (options.Get(Settings.Open) && !options.ListensOnLoopback)
            logger.ApiIsExposed(options.Get(Settings.HttpPort), options.Get(Settings.Bind));
        else
            logger.ApiIsOpen(string.Concat(options.TrustedNetworks.Select(static network => $", {network}")));
    }

    private sealed class WarningLines : ILogger
    {
        public StringBuilder Text { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            Text.Append("warning: ").Append(formatter(state, exception)).Append('\n');
    }
}

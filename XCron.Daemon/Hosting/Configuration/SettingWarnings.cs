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

        if (options.Get(Settings.SharedSecretFile) is [_, ..] file && options.SharedSecrets.Count == 0)
            logger.SecretFileIsEmpty(file);
        LogOpenPorts(options, logger);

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

    /// <summary>
    /// Warns of an open peer_port on a node that others have joined. Its own settings name no peers, so
    /// <see cref="Log"/> took it for a single node. Only the members in the Raft log show that it is not.
    /// </summary>
    public static void LogForMembers(XCronOptions options, int members, ILogger logger)
    {
        if (members > 1 && !options.IsPeerPortGuarded && IsSafeSingleNode(options))
            logger.PeersAreOpen(options.Get(Settings.PeerPort), options.Get(Settings.Bind));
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

    private static void LogOpenPorts(XCronOptions options, ILogger logger)
    {
        var bind = options.Get(Settings.Bind);
        var clients = options.Get(Settings.Open) ? "everyone" : "every client in a private network";
        if (!options.IsApiGuarded && options.ListensOnLoopback)
            logger.ApiIsOpen("clients on this machine");
        else if (!options.IsApiGuarded)
            logger.ApiIsExposed(options.Get(Settings.HttpPort), bind, clients);

        if (!options.IsPeerPortGuarded && !IsSafeSingleNode(options))
            logger.PeersAreOpen(options.Get(Settings.PeerPort), bind);
    }

    /// <summary>
    /// Whether the settings describe a single node that needs no shared secret and no TLS. Such a node listens on the
    /// loopback, or its API keys lock peer_port. A cluster needs one of the two even on the loopback, because a tunnel
    /// or a proxy may lead to the port.
    /// </summary>
    private static bool IsSafeSingleNode(XCronOptions options) =>
        !options.IsMeantForMany && (options.ListensOnLoopback || options.IsPeerPortLocked);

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

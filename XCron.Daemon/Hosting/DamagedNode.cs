using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Tls;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Runs a process that found damaged data at the start. It opens only monitor_port, without Raft, the API or peer_port.
/// A member of a cluster repairs itself from the others. A single node exits.
/// </summary>
internal static class DamagedNode
{
    private const int Failed = 1;

    /// <summary>
    /// Returns the exit code, or null if the node has repaired itself. The directory is then that of a new node, and
    /// the daemon must be started again.
    /// </summary>
    public static async Task<int?> RunAsync(
        ConfigurationWatch watch, SystemdStatus systemd, LogDamagedException found, CancellationToken stop)
    {
        await using var app = DaemonHost.Build(watch.Reloader.Current.Options, isDamaged: true);
        await using var stopping = stop.Register(app.Lifetime.StopApplication);
        var loggers = app.Services.GetRequiredService<ILoggerFactory>();
        var logger = loggers.CreateLogger(DaemonTrace.Category);
        try
        {
            return await RunAsync(app, watch, systemd, found, loggers, logger);
        }
        catch (IOException failure)
        {
            // The directory cannot be read or written, or a port is in use.
            logger.CannotStart(failure.Message);
            return Failed;
        }
    }

    private static async Task<int?> RunAsync(
        WebApplication app,
        ConfigurationWatch watch,
        SystemdStatus systemd,
        LogDamagedException found,
        ILoggerFactory loggers,
        ILogger logger)
    {
        var options = watch.Reloader.Current.Options;
        using var recovery = RaftRecovery.Open(options.RaftDir);
        var report = recovery.Report;
        if (report.Damage.Count == 0)
        {
            // The data was damaged when the node read it, but is not damaged now. The cause is probably the memory or a
            // cable, so there is nothing to repair here.
            logger.CannotStart(found.Message);
            return Failed;
        }

        var secrets = new SharedSecrets(options.SharedSecrets);
        using var quarantine = new Quarantine(
            recovery, PartOptions.Node(options, app.Services.GetRequiredService<NodeTls>(), secrets), loggers);
        await Console.Error.WriteAsync(DirectoryText.DamageNotice(options.RaftDir, report, !quarantine.IsAlone));
        if (quarantine.IsAlone)
        {
            logger.DamagedAndAlone(report.Damage[0].Message);
            return Failed;
        }

        MonitorEndpoints.Map(
            app, options.Get(Settings.MonitorPort), options.Get(Settings.HttpPort),
            reasonNotLive: static () => null, reasonNotReady: () => quarantine.WhyNotReady);
        systemd.Follow(() => quarantine.WhyNotReady);
        return await watch.WatchWhileAsync(
            serve: () => WaitAsync(app, quarantine, logger),
            apply: newer => secrets.Replace(newer.SharedSecrets),
            onSignal: static () => { },
            logger);
    }

    private static async Task<int?> WaitAsync(WebApplication app, Quarantine quarantine, ILogger logger)
    {
        var stopping = app.Lifetime.ApplicationStopping;
        await app.StartAsync(stopping);
        int? exitCode = null;
        try
        {
            if (await quarantine.RunAsync(stopping) is RecoveryOutcome.Refused refused)
            {
                logger.CannotStart(refused.Why);
                exitCode = Failed;
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            logger.Stopping();
            exitCode = 0;
        }

        await app.StopAsync(CancellationToken.None);
        return exitCode;
    }
}

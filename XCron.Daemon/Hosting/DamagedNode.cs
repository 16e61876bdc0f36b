using XCron.Daemon.Cluster;
using XCron.Daemon.Configuration;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Tls;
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
    public static async Task<int?> RunAsync(XCronOptions options, LogDamagedException found)
    {
        await using var app = DaemonHost.Build(options, isDamaged: true);
        var loggers = app.Services.GetRequiredService<ILoggerFactory>();
        var logger = loggers.CreateLogger(DaemonTrace.Category);
        try
        {
            return await RunAsync(app, options, found, loggers, logger);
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
        XCronOptions options,
        LogDamagedException found,
        ILoggerFactory loggers,
        ILogger logger)
    {
        using var recovery = RaftRecovery.Open(options.RaftDir);
        var report = recovery.Report;
        if (report.Damage.Count == 0)
        {
            // The data was damaged when the node read it, but is not damaged now. The cause is probably the memory or a
            // cable, so there is nothing to repair here.
            logger.CannotStart(found.Message);
            return Failed;
        }

        var hosts = OthersOf(options, report);
        await Console.Error.WriteAsync(DirectoryText.DamageNotice(options.RaftDir, report, hosts.Length > 0));
        if (hosts.Length == 0)
        {
            logger.DamagedAndAlone(report.Damage[0].Message);
            return Failed;
        }

        logger.Quarantined(report.Damage[0].Message, string.Join(", ", hosts));
        using var channels = new PeerChannels(
            PartOptions.Peer(options).ConnectTimeout,
            app.Services.GetRequiredService<TlsStation>().Peer is { } tls ? tls.ConnectAsync : null);
        var quarantine = new Quarantine(
            report.NodeId,
            report.ClusterId,
            report.Epoch,
            hosts,
            channels,
            PartOptions.Peer(options),
            TimeProvider.System,
            new Random(Guid.NewGuid().GetHashCode()),
            new PeersTrace(loggers.CreateLogger<PeersTrace>()));
        MonitorEndpoints.Map(
            app,
            options.MonitorPort,
            static () => null,
            () => $"in quarantine: {report.Damage[0].Message} {quarantine.WaitsFor}");
        return await WaitAsync(app, quarantine, recovery, logger);
    }

    private static async Task<int?> WaitAsync(
        WebApplication app, Quarantine quarantine, RaftRecovery recovery, ILogger logger)
    {
        var stopping = app.Lifetime.ApplicationStopping;
        await app.StartAsync(stopping);
        int? exitCode;
        try
        {
            exitCode = JoinAnew(recovery, await quarantine.RunAsync(stopping), logger);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            logger.Stopping();
            exitCode = 0;
        }

        await app.StopAsync(CancellationToken.None);
        return exitCode;
    }

    private static int? JoinAnew(RaftRecovery recovery, Membership known, ILogger logger)
    {
        switch (recovery.JoinAnew(known))
        {
            case RecoveryOutcome.Done done:
                logger.SetAside(done.Folder, known);
                return null;
            case RecoveryOutcome.Refused refused:
                logger.CannotStart(refused.Why);
                return Failed;
            case var outcome:
                throw new System.Diagnostics.UnreachableException($"No outcome: {outcome}.");
        }
    }

    /// <summary>
    /// Returns the other members from the damaged files and from the configuration; empty for a single node.
    /// </summary>
    private static string[] OthersOf(XCronOptions options, RaftDirectoryReport report)
    {
        var others = report.Membership?.Members.Where(member => member.Id != report.NodeId).ToArray();
        if (others is { Length: 0 })
            return [];

        var known = (others ?? []).Select(member => member.Address);
        string[] all = [.. known, .. options.Peer.PeerHosts, .. options.Peer.Join];
        return [.. all.Where(address => address != options.Peer.Self).Distinct(StringComparer.Ordinal)];
    }
}

using System.Diagnostics;
using System.Net;
using System.Runtime.InteropServices;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using XCron.Daemon.State.Compatibility.Version01;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Runs the process: opens the directory, starts the web server and the scheduler, and stops them in reverse order.
/// </summary>
internal static class Daemon
{
    public const int Failed = 1;

    /// <summary>
    /// SIGXFSZ. It silently ends a process that exceeds its file size limit (ulimit -f). With a handler, the write
    /// fails with an error instead.
    /// </summary>
    private const PosixSignal FileTooLarge = (PosixSignal)25;

    /// <summary>Runs the daemon. A node that has set its directory aside starts again as a new one.</summary>
    /// <param name="stop">Does what SIGTERM does.</param>
    /// <param name="whenReady">Gets the URL of the console when the node serves requests.</param>
    public static async Task<int> RunAsync(
        ConfigurationOutcome.Run run, Action<string>? whenReady, CancellationToken stop)
    {
        using var watch = new ConfigurationWatch(run);
        await using var systemd = new SystemdStatus(TimeProvider.System);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                if (await LiveAsync(watch, systemd, whenReady, stop) is { } exitCode)
                    return exitCode;
            }
            catch (LogDamagedException damage)
            {
                if (await DamagedNode.RunAsync(watch, systemd, damage, stop) is { } exitCode)
                    return exitCode;
            }
        }

        return 0;
    }

    /// <summary>Returns the exit code, or null if the daemon must start again.</summary>
    /// <exception cref="LogDamagedException">The node could not start because its data is damaged.</exception>
    private static async Task<int?> LiveAsync(
        ConfigurationWatch watch, SystemdStatus systemd, Action<string>? whenReady, CancellationToken stop)
    {
        var options = watch.Reloader.Current.Options;
        var file = watch.Reloader.Current.File.Name;
        await using var app = DaemonHost.Build(options);
        await using var stopping = stop.Register(app.Lifetime.StopApplication);
        var loggers = app.Services.GetRequiredService<ILoggerFactory>();
        var logger = loggers.CreateLogger(DaemonTrace.Category);
        if (file is null)
            logger.ConfiguredWithoutFile();
        else
            logger.ConfiguredByFile(file);

        SettingWarnings.Log(options, logger);
        int? exitCode = null;
        try
        {
            if (RaftDirectory.Upgrade(options.RaftDir, new TaskConverter()) is { } folder)
                logger.DataConverted(Path.Combine(options.RaftDir, folder));
            var tls = app.Services.GetRequiredService<NodeTls>();
            await using (var host = new SchedulerHost(options, loggers, tls))
            {
                var scheduler = host.Scheduler;
                logger.Starting(
                    DaemonVersion.Full, options.Get(Settings.Env), scheduler.Session.Node, options.Self,
                    options.RaftDir);
                host.Observe(app.Services.GetServices<ConnectionLimit>(), watch.Reloader);
                systemd.Follow(scheduler.Readiness.ReasonNotReady);
                TelemetryExport.Start(app.Services);
                DaemonHost.Map(app, options, scheduler, host.Cluster);
                exitCode = await watch.WatchWhileAsync(
                    () => ServeAsync(app, host, options, whenReady, logger),
                    scheduler.Reload, scheduler.DropTokens, logger);
                if (exitCode is not null || !host.MayLeave)
                    return exitCode;
            }

            return Leave(options.RaftDir, logger);
        }
        catch (UnsupportedFormatException other)
        {
            logger.DataOfAnotherVersion(other.Message);
            return Failed;
        }
        catch (Exception failure) when (failure is not LogDamagedException)
        {
            // With an exit code, ServeAsync has returned, so the failure came while the node was being shut down.
            if (exitCode is null)
                logger.CannotStart(DeniedAccess.Explain(failure, options.RaftDir));
            else
                logger.StopFailed(failure);
            return Failed;
        }
    }

    /// <summary>Sets the directory of an empty node aside. Returns null if it is now that of a new node.</summary>
    private static int? Leave(string directory, ILogger logger)
    {
        using var recovery = RaftRecovery.Open(directory);
        switch (recovery.Leave())
        {
            case RecoveryOutcome.Done done:
                logger.LeftOwnCluster(done.Folder);
                return null;
            case RecoveryOutcome.Refused refused:
                logger.CannotStart(refused.Why);
                return Failed;
            case var outcome:
                throw new UnreachableException($"No outcome: {outcome}.");
        }
    }

    /// <summary>Returns the exit code, or null if the node has stopped in order to start again.</summary>
    private static async Task<int?> ServeAsync(
        WebApplication app, SchedulerHost host, XCronOptions options, Action<string>? whenReady, ILogger logger)
    {
        var stopping = app.Lifetime.ApplicationStopping;
        using var signals = new StopSignals(app.Lifetime);
        using var tooLarge = OperatingSystem.IsWindows()
            ? null
            : PosixSignalRegistration.Create(FileTooLarge, static signal => signal.Cancel = true);
        await app.StartAsync(stopping);
        logger.Listening(
            options.Get(Settings.Bind).ToString(), options.Get(Settings.HttpPort),
            options.Get(Settings.MonitorPort), options.Get(Settings.PeerPort), ConsoleUrlOf(options));

        // An exit code of null means that the node starts again in this process. Damage that DamagedNode must handle is
        // kept until the node has stopped, and is then thrown.
        int? exitCode = 0;
        LogDamagedException? damageToThrow = null;
        try
        {
            var warming = Warmup.RunAsync(host.Scheduler.ApiParts, HealthOf(options), stopping);
            damageToThrow = await StartAsync(host, stopping);
            await warming;
            if (damageToThrow is null)
            {
                logger.Ready();
                whenReady?.Invoke(ConsoleUrlOf(options));

                // This returns only if the node leaves its cluster. A stop or a failure throws.
                await host.EndsAsync().WaitAsync(stopping);
                exitCode = null;
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            logger.Stopping();
        }
        catch (LogDamagedException damage) when (damage.IsOutdated)
        {
            damageToThrow = damage;
        }
        catch (LogDivergedException)
        {
            // The next start finds this in the directory, and keeps the node out. It then says what to do.
            exitCode = null;
        }
        catch (LogDamagedException damage)
        {
            logger.DamagedWhileRunning(damage.Message);
            exitCode = Failed;
        }
        catch (UnsupportedFormatException other)
        {
            logger.DataOfAnotherVersion(other.Message);
            exitCode = Failed;
        }
        catch (FormationException impossible)
        {
            logger.CannotStart(impossible.Message);
            exitCode = Failed;
        }
        catch (ClusterSupersededException superseded)
        {
            logger.Superseded(superseded.Message);
            exitCode = Failed;
        }
        catch (OutOfMemoryException failure)
        {
            // A graceful stop needs memory too. A process that hangs in it would not be restarted.
            Environment.FailFast("xcron has run out of memory.", failure);
        }
        catch (Exception failure)
        {
            logger.NodeFailed(failure);
            exitCode = Failed;
        }

        // A node that has failed could only answer with errors.
        var delay = exitCode == 0 ? options.Get(Settings.ShutdownDelay) : TimeSpan.Zero;
        if (!await TryStopAsync(() => StopAsync(host, app, delay, signals.AtOnce), logger))
            exitCode = Failed;

        // A signal ends the process, also if the node was about to start again.
        if (signals.HasCome)
            exitCode ??= 0;
        return damageToThrow is null || signals.HasCome ? exitCode : throw damageToThrow;
    }

    /// <summary>Returns whether everything stopped without an error.</summary>
    internal static async Task<bool> TryStopAsync(Func<Task> stop, ILogger logger)
    {
        try
        {
            await stop();
            logger.Stopped();
            return true;
        }
        catch (Exception failure)
        {
            logger.StopFailed(failure);
            return false;
        }
    }

    private static async Task StopAsync(
        SchedulerHost host, WebApplication app, TimeSpan delay, CancellationToken atOnce)
    {
        var clients = app.Services.GetRequiredService<ClientPort>();
        clients.EndKeepAlive();
        await host.StopAsync(delay, clients.CloseAsync, atOnce);
        await app.StopAsync(CancellationToken.None);
    }

    /// <summary>Starts the scheduler. If it cannot start because of damaged data, returns what is damaged.</summary>
    private static async Task<LogDamagedException?> StartAsync(SchedulerHost host, CancellationToken stopping)
    {
        try
        {
            await host.StartAsync(stopping);
            return null;
        }
        catch (LogDamagedException damage)
        {
            return damage;
        }
    }

    private static string ConsoleUrlOf(XCronOptions options) =>
        $"{(options.Get(Settings.HttpCert).Length == 0 ? "http" : "https")}://"
        + $"{new IPEndPoint(HealthOf(options).Address, options.Get(Settings.HttpPort))}/";

    private static IPEndPoint HealthOf(XCronOptions options) =>
        ProbeCommand.AddressOf(options.Get(Settings.Bind), options.Get(Settings.MonitorPort));

    /// <summary>
    /// The first SIGTERM or SIGINT stops the process gracefully, as does closing the console on Windows. The second one
    /// stops it at once.
    /// </summary>
    private sealed class StopSignals : IDisposable
    {
        /// <summary>
        /// A single stop request can arrive as two signals: one to the process and one to its process group.
        /// </summary>
        private static readonly TimeSpan SameRequestWithin = TimeSpan.FromMilliseconds(250);

        /// <summary>Windows ends a process 5 s after its console was closed. The rest is for the stop itself.</summary>
        private static readonly TimeSpan DrainOnClose = TimeSpan.FromSeconds(3);

        private readonly CancellationTokenSource _atOnce = new();

        // Not disposed, because a handler may be waiting for it.
        private readonly ManualResetEventSlim _stopped = new();
        private readonly PosixSignalRegistration?[] _registrations;

        // When the first signal arrived; 0 before that. The handlers run on pool threads.
        private long _first;

        /// <param name="lifetime">The lifetime of the host, which itself handles SIGTERM and SIGINT.</param>
        public StopSignals(IHostApplicationLifetime lifetime) => _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Count),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, Count),
            !OperatingSystem.IsWindows() ? null : PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
            {
                signal.Cancel = true;
                Count(signal);
                _atOnce.CancelAfter(DrainOnClose);
                lifetime.StopApplication();

                // Windows ends the process as soon as this returns.
                _stopped.Wait();
            }),
        ];

        public CancellationToken AtOnce => _atOnce.Token;

        public bool HasCome => Volatile.Read(ref _first) != 0;

        public void Dispose()
        {
            _stopped.Set();
            foreach (var registration in _registrations)
                registration?.Dispose();
            _atOnce.Dispose();
        }

        private void Count(PosixSignalContext signal)
        {
            var first = Interlocked.CompareExchange(ref _first, TimeProvider.System.GetTimestamp(), 0);
            if (first != 0 && TimeProvider.System.GetElapsedTime(first) > SameRequestWithin)
                _atOnce.Cancel();
        }
    }
}

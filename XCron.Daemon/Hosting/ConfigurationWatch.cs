using System.Runtime.InteropServices;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Lets a <see cref="Configuration.Reloader"/> check the file regularly, and on SIGHUP. It lives as long as the
/// process, so that SIGHUP never ends a node, and a node that starts again in this process keeps its latest keys.
/// </summary>
internal sealed partial class ConfigurationWatch : IDisposable
{
    private const int HangUp = 1;

    /// <summary>A change is applied at the second check that finds it.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _asked = new(0);
    private readonly PosixSignalRegistration? _signal;

    public ConfigurationWatch(ConfigurationOutcome.Run started)
    {
        Reloader = new Reloader(started);

        // On Windows, SIGHUP means that the console is closing, which no process survives.
        if (OperatingSystem.IsWindows())
            return;

        _signal = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            if (_asked.CurrentCount == 0)
                _asked.Release();
        });
    }

    public Reloader Reloader { get; }

    /// <summary>
    /// Makes SIGHUP harmless before and after the life of the watch. Call this first in the process.
    /// </summary>
    /// <remarks>
    /// It installs the C function getpid as a handler that does nothing. Ignoring the signal would not do, because .NET
    /// never handles an ignored signal, and the watch would not get it. The handler also replaces nohup's "ignore".
    /// </remarks>
    public static void SurviveHangUp()
    {
        if (OperatingSystem.IsWindows())
            return;

        // If getpid is not found, the handler is 0, which means the default action.
        _ = NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out var handler);
        SetSignalAction(HangUp, handler);
    }

    /// <summary>Applies changes until <paramref name="serve"/> has ended, and returns its result.</summary>
    public async Task<T> WatchWhileAsync<T>(
        Func<Task<T>> serve, Action<XCronOptions> apply, Action onSignal, ILogger logger)
    {
        using var served = new CancellationTokenSource();
        var watching = RunAsync(apply, onSignal, logger, served.Token);
        try
        {
            return await serve();
        }
        finally
        {
            await served.CancelAsync();
            await watching;
        }
    }

    public void Dispose()
    {
        _signal?.Dispose();
        _asked.Dispose();
    }

    private async Task RunAsync(Action<XCronOptions> apply, Action onSignal, ILogger logger, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                var isAsked = await _asked.WaitAsync(Interval, stopping);
                if (isAsked)
                    onSignal();
                Reloader.Check(isAsked, apply, logger);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                // The usual end.
            }
            catch (Exception defect)
            {
                // If the loop ended, a key that is removed later would go on working.
                logger.ReloadFailed(defect);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetSignalAction(int signal, nint action);
}

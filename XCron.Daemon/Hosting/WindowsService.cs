using System.Runtime.Versioning;
using System.ServiceProcess;
using System.Text;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Runs the program as a service of Windows. It lives as long as the process, because a node that repairs itself builds
/// several hosts, and a process can tell Windows only once that it is a service.
/// </summary>
/// <param name="run">Runs the program until it is told to stop, and returns its exit code.</param>
[SupportedOSPlatform("windows")]
internal sealed class WindowsService(Func<CancellationToken, Task<int>> run) : ServiceBase
{
    /// <summary>How often the service reports to Windows that the stop goes on.</summary>
    private static readonly TimeSpan Beat = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stop = new();
    private readonly ManualResetEventSlim _ended = new();
    private Task _running = Task.CompletedTask;

    /// <summary>Returns when Windows has stopped the service.</summary>
    public static async Task RunAsync(Func<CancellationToken, Task<int>> run)
    {
        // A service starts in System32, and nobody reads its standard streams.
        Environment.CurrentDirectory = AppContext.BaseDirectory;
        using var loggers = LoggerFactory.Create(WindowsEvents.AddTo);
        await using var errors = new ErrorEvents(loggers.CreateLogger(DaemonTrace.Category));
        Console.SetError(errors);
        using var service = new WindowsService(run) { ServiceName = "xcron", CanShutdown = true, AutoLog = false };
        Run(service);
        await service._running;
    }

    /// <summary>
    /// The program gets a thread of its own. At its start, it can create all threads of the thread pool in advance, by
    /// keeping them all busy at once. On a thread of the pool, it would wait for the thread that it occupies itself.
    /// </summary>
    protected override void OnStart(string[] args) => _running = Task.Factory.StartNew(
        RunToEndAsync, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();

    protected override void OnStop()
    {
        _stop.Cancel();
        while (!_ended.Wait(Beat))
            RequestAdditionalTime(5 * Beat);
    }

    /// <summary>Windows gives no more time when it shuts down.</summary>
    protected override void OnShutdown()
    {
        _stop.Cancel();
        _ended.Wait();
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _stop.Dispose();
            _ended.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task RunToEndAsync()
    {
        var exitCode = Daemon.Failed;
        try
        {
            exitCode = await run(_stop.Token);
        }
        catch (Exception failure)
        {
            await Console.Error.WriteAsync($"{failure}");
        }

        // Windows restarts a service whose process ends, but not one that says that it has stopped.
        if (!_stop.IsCancellationRequested)
            Environment.Exit(exitCode);
        _ended.Set();
    }

    /// <summary>Makes each text for standard error an event.</summary>
    private sealed class ErrorEvents(ILogger logger) : TextWriter
    {
        public override Encoding Encoding => Encoding.Unicode;

        public override void Write(string? value) => logger.ServiceError(value?.TrimEnd());

        public override void WriteLine(string? value) => Write(value);
    }
}

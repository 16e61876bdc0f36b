using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Passes the answer of /readyz to systemd, so that "systemctl restart" returns when the next node may be restarted.
/// It lives as long as the process, and does nothing without a unit of Type=notify.
/// </summary>
internal sealed class SystemdStatus : IAsyncDisposable
{
    /// <summary>
    /// A node may wait for others that are started after it. Then the start must end all the same, or systemd would
    /// kill the node. The status says what it is waiting for.
    /// </summary>
    private static readonly TimeSpan MaxStartTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan WhileStarting = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan AfterStart = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _ending = new();
    private readonly Task _loop;

    // Written by the daemon, read by the loop.
    private volatile Func<string?> _reasonNotReady = static () => "starting";

    public SystemdStatus(TimeProvider time) =>
        _loop = new SystemdNotifier() is { IsEnabled: true } systemd ? RunAsync(systemd, time) : Task.CompletedTask;

    public void Follow(Func<string?> reasonNotReady) => _reasonNotReady = reasonNotReady;

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ending.Dispose();
    }

    private async Task RunAsync(SystemdNotifier systemd, TimeProvider time)
    {
        var start = time.GetTimestamp();
        var hasStarted = false;
        var reported = "";
        while (true)
        {
            var reason = _reasonNotReady();
            var status = reason is null ? "ready" : $"not ready: {reason.ReplaceLineEndings(" ")}";
            try
            {
                if (status != reported)
                    systemd.Notify(new ServiceState($"STATUS={status}"));
                reported = status;
                if (!hasStarted && (reason is null || time.GetElapsedTime(start) > MaxStartTime))
                {
                    systemd.Notify(ServiceState.Ready);
                    hasStarted = true;
                }
            }
            catch (SocketException)
            {
                // There may be no file descriptor left. The next iteration tries again.
            }

            await Task.Delay(hasStarted ? AfterStart : WhileStarting, time, _ending.Token);
        }
    }
}

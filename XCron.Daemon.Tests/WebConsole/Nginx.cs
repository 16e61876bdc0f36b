using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>An nginx with its default settings and one location. Without nginx, the test is skipped.</summary>
internal sealed class Nginx : IAsyncDisposable
{
    // Debian's folder is not on the PATH of ordinary users.
    private static readonly string Program = File.Exists("/usr/sbin/nginx") ? "/usr/sbin/nginx" : "nginx";

    private readonly string _folder = Directory.CreateTempSubdirectory("xcron-nginx-").FullName;
    private readonly int _port = FreePorts.Take(1)[0];
    private Process? _process;

    private Nginx()
    {
    }

    public string Address => $"http://127.0.0.1:{_port}";

    /// <param name="location">Its "http://127.0.0.1:8000" stands for the daemon.</param>
    /// <param name="daemon">The node behind the proxy.</param>
    public static async Task<Nginx> StartAsync(string location, DaemonProcess daemon)
    {
        var nginx = new Nginx();
        try
        {
            await nginx.RunAsync(
                location.Replace("http://127.0.0.1:8000", daemon.HttpAddress, StringComparison.Ordinal));
            return nginx;
        }
        catch (Exception failure)
        {
            await nginx.DisposeAsync();
            if (failure is Win32Exception)
                Assert.Ignore("there is no nginx");
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            _process.Kill();
            await _process.WaitForExitAsync();
            _process.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private async Task RunAsync(string location)
    {
        var (settings, log) = (Path.Combine(_folder, "nginx.conf"), Path.Combine(_folder, "error.log"));
        await File.WriteAllTextAsync(
            settings,
            $$"""
            daemon off; master_process off; pid nginx.pid;
            events {}
            http {
                access_log off;
                client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp;
                scgi_temp_path tmp;
                server {
                    listen 127.0.0.1:{{_port}};
                    {{location}}
                }
            }
            """);
        await File.WriteAllTextAsync(log, "");
        _process = Process.Start(Program, ["-p", _folder, "-c", settings, "-e", log]);
        await Eventually.HoldsAsync(IsListeningAsync, () => $"nginx does not listen: {File.ReadAllText(log)}");
    }

    private async Task<bool> IsListeningAsync()
    {
        using var client = new TcpClient();
        var connecting = client.ConnectAsync(IPAddress.Loopback, _port);
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }
}

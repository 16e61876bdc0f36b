using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// A real reverse proxy. Its settings have the addresses of the manual: it listens on 8080, and the nodes are
/// 10.0.0.1 to 10.0.0.3. Without the program, the test is skipped.
/// </summary>
internal sealed class ReverseProxy : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("xcron-proxy-").FullName;
    private Process? _process;

    private ReverseProxy()
    {
    }

    public int Port { get; } = FreePorts.Take(1)[0];

    public string Address => $"http://127.0.0.1:{Port}";

    /// <param name="program">"nginx", "haproxy", "traefik", "caddy", "apache2" or "varnishd".</param>
    /// <param name="settings">For nginx, the content of its http block.</param>
    /// <param name="nodes">A single one stands for all three.</param>
    public static async Task<ReverseProxy> StartAsync(
        string program, string settings, params IReadOnlyList<DaemonProcess> nodes)
    {
        var proxy = new ReverseProxy();
        settings = settings.Replace("127.0.0.1:8080", $"127.0.0.1:{proxy.Port}", StringComparison.Ordinal);
        settings = Regex.Replace(settings, "(listen|bind) :?8080", $"$1 127.0.0.1:{proxy.Port}");
        settings = Regex.Replace(settings, @"10\.0\.0\.(\d):8000( check port 9910)?", found =>
        {
            var ports = nodes[(found.Groups[1].Value[0] - '1') % nodes.Count].Ports;
            return $"127.0.0.1:{ports.Http}" + (found.Groups[2].Success ? $" check port {ports.Monitor}" : "");
        });
        try
        {
            await proxy.RunAsync(program, settings);
            return proxy;
        }
        catch (Exception failure)
        {
            await proxy.DisposeAsync();
            if (failure is Win32Exception)
                Assert.Ignore($"there is no {program}");
            throw;
        }
    }

    public static async Task<bool> IsListeningAsync(int port)
    {
        using var client = new TcpClient();
        var connecting = client.ConnectAsync(IPAddress.Loopback, port);
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
            _process.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private static string WholeFileOfNginx(string http) =>
        $$"""
        daemon off; master_process off; pid nginx.pid;
        events { worker_connections 4000; }
        http {
            access_log off;
            client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp;
            scgi_temp_path tmp;
            {{http}}
        }
        """;

    private async Task RunAsync(string program, string settings)
    {
        // Traefik takes the format from the name.
        var file = Path.Combine(_folder, program == "traefik" ? "settings.toml" : "settings");
        var log = Path.Combine(_folder, "error.log");
        await File.WriteAllTextAsync(file, program == "nginx" ? WholeFileOfNginx(settings) : settings);
        await File.WriteAllTextAsync(log, "");

        // Debian's folder is not on the PATH of ordinary users.
        var path = File.Exists($"/usr/sbin/{program}") ? $"/usr/sbin/{program}" : program;
        _process = Process.Start(new ProcessStartInfo(path, ArgumentsOf(program, file, log))
        {
            RedirectStandardError = true,

            // Caddy would keep files in the home folder.
            Environment = { ["XDG_CONFIG_HOME"] = _folder, ["XDG_DATA_HOME"] = _folder },
        })!;
        var errors = new ConcurrentQueue<string?>();
        _process.ErrorDataReceived += (_, line) => errors.Enqueue(line.Data);
        _process.BeginErrorReadLine();
        await Eventually.HoldsAsync(
            () => IsListeningAsync(Port),
            () => $"{program} does not listen: {File.ReadAllText(log)}{string.Join('\n', errors)}");
    }

    private string[] ArgumentsOf(string program, string file, string log) => program switch
    {
        "nginx" => ["-p", _folder, "-c", file, "-e", log],
        "haproxy" => ["-q", "-f", file],
        "traefik" =>
        [
            $"--entrypoints.web.address=127.0.0.1:{Port}", $"--providers.file.filename={file}",
            $"--log.filepath={log}", "--global.checknewversion=false",
        ],
        "caddy" => ["run", "--adapter", "caddyfile", "--config", file],
        "apache2" => ["-X", "-d", _folder, "-f", file],
        "varnishd" => ["-F", "-j", "none", "-T", "none", "-n", _folder, "-a", $"127.0.0.1:{Port}", "-f", file],
        _ => throw new ArgumentOutOfRangeException(nameof(program), program, "This proxy is not known."),
    };
}

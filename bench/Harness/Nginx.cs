using System.Diagnostics;

namespace bench.Harness;

/// <summary>A real nginx in front of a service on loopback.</summary>
internal sealed class Nginx : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("xcron-bench-").FullName;
    private readonly int _port;
    private readonly Process _process;

    /// <param name="limitSeconds">How long it waits for a response. For a connection, it waits 60 s.</param>
    public Nginx(int limitSeconds)
    {
        var ports = ServerProcess.FreePorts(2);
        _port = ports[0];
        ServicePort = ports[1];
        File.WriteAllText(Path.Combine(_folder, "nginx.conf"), $$"""
            daemon off; master_process off; pid nginx.pid;
            events { worker_connections 4000; }
            http {
                access_log access.log;
                client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp;
                scgi_temp_path tmp;
                server {
                    listen 127.0.0.1:{{_port}};
                    location / { proxy_pass http://127.0.0.1:{{ServicePort}}; proxy_read_timeout {{limitSeconds}}s; }
                }
            }
            """);

        // Debian's folder is not on the PATH of ordinary users.
        var program = File.Exists("/usr/sbin/nginx") ? "/usr/sbin/nginx" : "nginx";
        _process = Process.Start(program, ["-p", _folder, "-c", "nginx.conf", "-e", "error.log"]);
    }

    public string Url => $"http://127.0.0.1:{_port}";

    /// <summary>Where the service must listen.</summary>
    public int ServicePort { get; }

    /// <summary>The calls that have ended, also those that never reached the service.</summary>
    public int CountCalls() => File.ReadLines(Path.Combine(_folder, "access.log")).Count();

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}

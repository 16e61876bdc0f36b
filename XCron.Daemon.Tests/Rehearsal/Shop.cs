using System.Diagnostics;
using System.Net.Sockets;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>The C# program of one recipe, three times behind nginx, over https.</summary>
internal sealed class Shop(string recipe, Stage stage) : IAsyncDisposable
{
    public const int Instances = 3;

    private readonly int[] _ports = FreePorts.Take(Instances);
    private readonly Process?[] _processes = new Process?[Instances];
    private ReverseProxy? _proxy;

    public ShopTables Tables { get; } = new(Path.Join(stage.Folder, $"{recipe}.db"));

    private string Url => $"https://127.0.0.1:{_proxy!.Port}";

    public async Task OpenAsync()
    {
        var (certificate, key) = stage.Authority.Issue(recipe);
        _proxy = await ReverseProxy.StartAsync("nginx", $$"""
            upstream shop { {{string.Concat(_ports.Select(port => $"server 127.0.0.1:{port}; "))}} keepalive 64; }
            server {
                listen 8080 ssl; ssl_certificate {{certificate}}; ssl_certificate_key {{key}};
                location / { proxy_pass http://shop; proxy_http_version 1.1; proxy_set_header Connection ""; }
            }
            """);
        for (var instance = 0; instance < Instances; instance++)
            await StartAsync(instance);
    }

    /// <summary>Returns when the instance listens. Its warnings go to a file beside the tests.</summary>
    public async Task StartAsync(int instance, string secret = DocumentedCodeTests.Secret)
    {
        var log = Path.Join(AppContext.BaseDirectory, $"rehearsal-{recipe}-{_ports[instance]}.log");
        string[] command = ["-c", "exec dotnet Shop.dll \"$0\" &>> \"$1\"", recipe, log];
        _processes[instance] = Process.Start(new ProcessStartInfo("bash", command)
        {
            WorkingDirectory = AppContext.BaseDirectory.Replace("XCron.Daemon.Tests", "Shop", StringComparison.Ordinal),
            Environment =
            {
                ["Urls"] = $"http://127.0.0.1:{_ports[instance]}",
                ["Database"] = Tables.File,
                ["WEBHOOK_SECRET"] = secret,
                ["PAY_SECONDS"] = $"{OrderStream.PaySeconds}",
                ["XCron__CallbackUrl"] = Url,
                ["XCron__Servers__0"] = stage.Url,
                ["XCron__ApiKey"] = Stage.KeyOf(recipe),
                ["Logging__LogLevel__Default"] = "Warning",
            },
        });
        await Eventually.HoldsAsync(() => ReverseProxy.IsListeningAsync(_ports[instance]), () => File.ReadAllText(log));
    }

    public async Task StopAsync(int instance, string signal = "TERM")
    {
        using var process = Interlocked.Exchange(ref _processes[instance], null);
        if (process is null)
            return;

        using var kill = Process.Start("kill", [$"-{signal}", $"{process.Id}"]);
        await process.WaitForExitAsync().WaitAsync(Eventually.Limit, TimeProvider.System);
    }

    public async Task RestartAsync(int instance, string secret = DocumentedCodeTests.Secret)
    {
        await StopAsync(instance);
        await StartAsync(instance, secret);
    }

    /// <returns>The body of a success, or null.</returns>
    public async Task<string?> PostAsync(string path, string text = "")
    {
        try
        {
            using var content = new StringContent(text);
            using var response = await stage.Browser.PostAsync(new Uri(Url + path), content);
            return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        for (var instance = 0; instance < Instances; instance++)
            await StopAsync(instance, "KILL");
        await (_proxy?.DisposeAsync() ?? default);
    }
}

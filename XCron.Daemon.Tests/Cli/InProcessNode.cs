using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Hosting;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Hosting.Configuration;

namespace XCron.Daemon.Tests.Cli;

/// <summary>
/// A whole scheduler with its API on a loopback port, inside the process of the tests. A process of its own would spend
/// seconds on compiling what this one has compiled already.
/// </summary>
internal sealed class InProcessNode : IAsyncDisposable
{
    private static readonly HttpClient Http = new();

    private readonly LoadedConfiguration _configuration = new();
    private readonly XCronOptions _options;
    private readonly NodeTls _tls;
    private readonly SchedulerHost _host;
    private readonly WebApplication _server;

    private InProcessNode(string[] settings, Action<LoadedConfiguration>? prepare, ILoggerFactory loggers)
    {
        prepare?.Invoke(_configuration);
        var ports = Ports.Free();
        _options = _configuration.Options(
        [
            "--bind", "127.0.0.1", "--http_port", $"{ports.Http}", "--monitor_port", $"{ports.Monitor}",
            "--peer_port", $"{ports.Peer}", "--raft_dir", Path.Join(Directory, "data"), .. settings,
        ]);
        _tls = new NodeTls(null, null, _options.Tls.Callback, loggers, TimeProvider.System);
        _host = new SchedulerHost(_options, loggers, _tls);

        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton(loggers);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.RequestHeaderEncodingSelector = DaemonHost.EncodingOfHeader;
            kestrel.Listen(IPAddress.Loopback, ports.Http);
        });
        _server = builder.Build();
        _host.Scheduler.Api.MapRest(_server);
    }

    /// <summary>For files of the tests. It is deleted with the node.</summary>
    public string Directory => _configuration.WorkingDirectory;

    public string HttpAddress => _server.Urls.Single();

    /// <summary>Its address as a member.</summary>
    public string Address => _options.Self;

    /// <param name="settings">As on the command line of a server.</param>
    /// <param name="prepare">Adds a file or variables.</param>
    /// <param name="loggers">For the node and its web server. Null for no log.</param>
    public static async Task<InProcessNode> StartAsync(
        string[] settings, Action<LoadedConfiguration>? prepare = null, ILoggerFactory? loggers = null)
    {
        var node = new InProcessNode(settings, prepare, loggers ?? NullLoggerFactory.Instance);
        await node._server.StartAsync();
        await node._host.StartAsync(CancellationToken.None);
        var readiness = node._host.Scheduler.Readiness;
        await Eventually.HoldsAsync(
            () => Task.FromResult(readiness.ReasonNotReady() is null), () => $"{readiness.ReasonNotReady()}");
        return node;
    }

    /// <summary>Returns the envelope of a POST, or of a GET if there is no body.</summary>
    public async Task<JsonElement> CallAsync(string call, string? body)
    {
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post, $"{HttpAddress}/xcron/{call}");
        request.Content = body is null ? null : new StringContent(body);
        using var response = await Http.SendAsync(request);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync());
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync(
            TimeSpan.Zero, static _ => Task.CompletedTask, atOnce: new CancellationToken(canceled: true));
        await _server.DisposeAsync();
        await _host.DisposeAsync();
        _tls.Dispose();
        _configuration.Dispose();
    }
}

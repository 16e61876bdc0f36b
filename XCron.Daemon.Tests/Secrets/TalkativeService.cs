using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace XCron.Daemon.Tests.Secrets;

/// <summary>
/// Everything that a node calls: services, a proxy, an issuer, a bucket and receivers of alerts. Like a careless error
/// page, a failure repeats the secrets of the request.
/// </summary>
internal sealed class TalkativeService : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly Sightings _sightings;

    private TalkativeService(Sightings sightings)
    {
        _sightings = sightings;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _app = builder.Build();
        _app.Run(RespondAsync);
    }

    /// <summary>The address and the port.</summary>
    public string Host => new Uri(_app.Urls.Single()).Authority;

    /// <summary>The run and the token of each long job that it has accepted.</summary>
    public ConcurrentQueue<(string RunId, string Token)> Jobs { get; } = new();

    public static async Task<TalkativeService> StartAsync(Sightings sightings)
    {
        var service = new TalkativeService(sightings);
        await service._app.StartAsync();
        return service;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task RespondAsync(HttpContext context)
    {
        var request = context.Request;
        using var reader = new StreamReader(request.Body);
        var body = await reader.ReadToEndAsync(context.RequestAborted);
        var kind = request.Path.Value!.Split('/')[1];
        var token = request.Headers["X-Xcron-Report-Token"].ToString();
        var repeated = $"{request.QueryString} {request.Headers.Authorization} {token}";
        if (kind == "alerts")
            _sightings.Add(Sightings.Alerts, body);
        if (kind == "job")
            Jobs.Enqueue((request.Headers["X-Xcron-Run-Id"].ToString(), token));
        if (kind == "moved")
            context.Response.Headers.Location = $"http://u:{Marks.Redirect}@{Host}/login?ticket={Marks.Redirect}";

        var (status, text) = kind switch
        {
            "alerts" => (200, """{"errcode":0}"""),
            "job" => (202, ""),
            "moved" => (302, ""),
            "works" => (200, $$"""{"state":"{{Marks.Unexpected}}","more":"{{Marks.Response}} {{repeated}}"}"""),
            "fails" => (500, $"{Marks.Response} {repeated}"),
            "token" => (200, $$"""{"access_token":"{{Marks.AccessToken}}"}"""),
            "no-token" => (400, $$"""{"error":"invalid_client","error_description":"{{body}} {{repeated}}"}"""),
            _ => (403, $"{request.Path} {repeated} {request.Headers["X-Amz-Security-Token"]}"),
        };
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain";
        await context.Response.WriteAsync(text, context.RequestAborted);
    }
}

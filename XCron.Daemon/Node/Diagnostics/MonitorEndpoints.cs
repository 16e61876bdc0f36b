namespace XCron.Daemon.Node.Diagnostics;

/// <summary>The endpoints of monitor_port: /metrics, /livez and /readyz. No other port has them.</summary>
internal static class MonitorEndpoints
{
    private const string Plain = "text/plain; charset=utf-8";

    /// <param name="app">The server. Call this before anything for other ports is mapped.</param>
    /// <param name="monitorPort">The port. It is compared with the port of the connection, because clients can put any
    /// port into the Host header.</param>
    /// <param name="httpPort">The port of the API, for callers who look for it here.</param>
    /// <param name="reasonNotLive">Returns null while all loops of the process run; otherwise, why it should be
    /// restarted.</param>
    /// <param name="reasonNotReady">Returns null while the node is ready; otherwise, why it is not.</param>
    public static void Map(
        IApplicationBuilder app, int monitorPort, int httpPort, Func<string?> reasonNotLive,
        Func<string?> reasonNotReady) =>
        app.MapWhen(
            context => context.Connection.LocalPort == monitorPort,
            monitor =>
            {
                monitor.UseOpenTelemetryPrometheusScrapingEndpoint();
                monitor.Run(context => context.Request.Path.Value switch
                {
                    "/livez" => AnswerAsync(context, reasonNotLive()),
                    "/readyz" => AnswerAsync(context, reasonNotReady()),
                    var path => WriteAsync(context, StatusCodes.Status404NotFound, AdviceFor(path ?? "", httpPort)),
                });
            });

    private static Task AnswerAsync(HttpContext context, string? reason)
    {
        var status = reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        return WriteAsync(context, status, reason ?? "ok");
    }

    private static string AdviceFor(string path, int httpPort)
    {
        var isOfApi = path.StartsWith("/xcron/", StringComparison.Ordinal);
        if (!isOfApi && Has("metric", "prometheus"))
            return "Use /metrics.";
        if (!isOfApi && Has("health", "ready", "readiness", "live", "ping"))
            return "Use /readyz to see whether the node can serve, or /livez to see whether it needs a restart.";
        return "There are /metrics, /livez and /readyz. "
            + $"The API (/xcron/…, /openapi/v2.json) and the console are on port {httpPort} (http_port).";

        bool Has(params string[] words) => words.Any(word => path.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    private static Task WriteAsync(HttpContext context, int status, string line)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = Plain;
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsync(line + "\n", context.RequestAborted);
    }
}

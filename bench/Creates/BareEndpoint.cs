using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace bench.Creates;

/// <summary>
/// The upper limit for comparison: the same web server parses the same JSON request and returns a response of the same
/// size, but does nothing else.
/// </summary>
internal static class BareEndpoint
{
    /// <param name="port">On loopback.</param>
    /// <param name="logFile">A new file in which each request is durable before its response, or null for none.</param>
    public static async Task RunAsync(int port, string? logFile)
    {
        var log = logFile is null ? null : new GroupCommit();
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        var app = builder.Build();
        app.MapPost("/xcron/createTask", (RequestDelegate)(context => AnswerAsync(context, log)));
        app.MapGet("/readyz", (RequestDelegate)(context => context.Response.WriteAsync("ok")));
        await (log is null ? app.RunAsync() : await Task.WhenAny(app.RunAsync(), log.RunAsync(logFile!)));
    }

    private static async Task AnswerAsync(HttpContext context, GroupCommit? log)
    {
        using var body = await JsonDocument.ParseAsync(context.Request.Body, default, context.RequestAborted);
        var isTask = body.RootElement.TryGetProperty("callback", out _);
        if (log is not null)
            await log.AppendAsync(JsonMarshal.GetRawUtf8Value(body.RootElement).ToArray());
        var answer = isTask
            ? """{"uuid":"01890000-0000-7000-8000-000000000000","code":0,"data":{"task_id":"289057701458138645"}}"""u8
            : """{"uuid":"01890000-0000-7000-8000-000000000000","code":1000,"message":"no callback"}"""u8;
        context.Response.ContentType = "application/json";
        context.Response.ContentLength = answer.Length;
        await context.Response.BodyWriter.WriteAsync(answer.ToArray(), context.RequestAborted);
    }
}

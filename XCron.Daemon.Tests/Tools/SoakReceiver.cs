using System.Globalization;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// The service that is called. A callback's body says how it is to be answered: after how long, and how many attempts
/// fail before one succeeds.
/// </summary>
internal sealed class SoakReceiver(
    WebApplication app,
    TaskStories stories,
    SoakAlerts alerts,
    SoakQueue queue,
    SoakJobs jobs,
    SoakDebts debts,
    SoakOrder order,
    SoakBackfills backfills,
    SoakOutages outages,
    SoakHistory history)
    : IAsyncDisposable
{
    public string Url { get; private set; } = "";

    public static async Task<SoakReceiver> StartAsync(
        TaskStories stories, SoakAlerts alerts, SoakQueue queue, SoakJobs jobs, SoakDebts debts, SoakOrder order,
        SoakBackfills backfills, SoakOutages outages, SoakHistory history)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var receiver =
            new SoakReceiver(builder.Build(), stories, alerts, queue, jobs, debts, order, backfills, outages, history);
        await receiver.StartAsync();
        return receiver;
    }

    public async ValueTask DisposeAsync() => await app.DisposeAsync();

    private async Task StartAsync()
    {
        app.Run(ReceiveAsync);
        await app.StartAsync();
        Url = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
    }

    private async Task ReceiveAsync(HttpContext context)
    {
        var arrivedMs = SoakTime.NowMs;
        var body = await JsonSerializer.DeserializeAsync<JsonElement>(context.Request.Body);
        var headers = context.Request.Headers;
        if (context.Request.Path == SoakAlerts.HookPath)
        {
            alerts.Told(body, arrivedMs);
            return;
        }

        if (context.Request.Path == SoakAlerts.BrokenPath)
        {
            alerts.Failed(headers["X-Xcron-Task-Id"].ToString(), arrivedMs);
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return;
        }

        if (context.Request.Path == SoakQueue.Path)
        {
            await queue.ReceiveAsync(headers, arrivedMs, context.RequestAborted);
            return;
        }

        if (context.Request.Path == SoakJobs.Path)
        {
            jobs.Receive(context, arrivedMs);
            return;
        }

        if (context.Request.Path == SoakDebts.Path)
        {
            debts.Receive(context);
            return;
        }

        if (context.Request.Path == SoakOrder.Path)
        {
            order.Receive(context);
            return;
        }

        if (context.Request.Path == SoakBackfills.Path)
        {
            backfills.Receive(context);
            return;
        }

        if (context.Request.Path == SoakOutages.Path)
        {
            await outages.ReceiveAsync(context, arrivedMs);
            return;
        }

        var key = body.GetProperty("key").GetString()!;
        var attempt = int.Parse(headers["X-Xcron-Attempt"]!, CultureInfo.InvariantCulture);
        var isOk = attempt > body.GetProperty("fail").GetInt32();
        var scheduled = decimal.Parse(headers["X-Xcron-Scheduled-Time"]!, CultureInfo.InvariantCulture);
        var runId = headers["X-Xcron-Run-Id"].ToString();
        var call = new TaskCall(
            headers["X-Xcron-Task-Id"].ToString(), runId, attempt, (long)(scheduled * 1000), arrivedMs, isOk);
        stories.Called(key, call);
        history.Write("receiver", isOk ? "ok" : "fail", "fire", key, $"{runId} attempt {attempt}");

        await SoakTime.Delay(body.GetProperty("slowMs").GetInt32() / 1000.0, context.RequestAborted);
        context.Response.StatusCode = isOk ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
    }
}

using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>Why a callback does not reach its handler.</summary>
internal sealed record Objection(string Text);

/// <summary>
/// Looks in the outbox before a callback is handled. After an outage, xcron calls a task before a relay can send its
/// delete or its new time.
/// </summary>
/// <remarks>
/// It stands outside the application's own middleware. That may hold a connection for each request, and all of them
/// would then wait for a second one.
/// </remarks>
internal sealed class PendingChanges(
    OutboxRelays relays, JobCatalog jobs, IOptions<XCronOptions> options, TimeProvider time) : IStartupFilter
{
    // It only spares the database. The endpoint checks the full signature, when the path base is known.
    private readonly CallbackSignature? _signature =
        options.Value.Enabled ? new(options.Value.SigningSecrets, time) : null;

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        application => next(application.Use(InvokeAsync));

    private async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        // The task of a job is declared and not scheduled, and a test callback only borrows the name of a task.
        var request = context.Request;
        var name = request.Headers["X-Xcron-Task-Name"].ToString();
        var mayBeChanged = XCronTask.IsName(name) && !jobs.Has(name) && request.Headers[XCronRun.TestHeader] != "true";
        if (mayBeChanged && _signature is not null && await _signature.FindFaultAsync(request) is null)
        {
            var scheduledMs = OutboxRow.TimeOf(request.Headers["X-Xcron-Scheduled-Time"]) ?? 0;
            if (await relays.FindObjectionAsync(name, scheduledMs, context.RequestAborted) is { } objection)
                context.Features.Set(new Objection(objection));
        }

        await next(context);
    }
}

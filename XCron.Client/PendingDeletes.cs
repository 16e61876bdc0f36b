using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace XCron.Client;

/// <summary>Why a callback does not reach its handler. Only a request with a valid signature is told.</summary>
internal sealed record Objection(string Text);

/// <summary>
/// Looks in the outbox before a callback is handled. After an outage, xcron calls a task before a relay can send its
/// delete.
/// </summary>
/// <remarks>
/// It stands outside the application's own middleware. That may hold a connection for each request, and all of them
/// would then wait for a second one.
/// </remarks>
internal sealed class PendingDeletes(OutboxRelays relays, JobCatalog jobs) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        application => next(application.Use(InvokeAsync));

    private async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        // The task of a job is declared and not scheduled, and a test callback only borrows the name of a task.
        var name = context.Request.Headers["X-Xcron-Task-Name"].ToString();
        var mayBeDeleted = XCronTask.IsName(name) && !jobs.Has(name)
            && context.Request.Path.Value?.EndsWith(CallbackCheck.Path, StringComparison.Ordinal) != true;
        if (mayBeDeleted && await relays.FindObjectionAsync(name, context.RequestAborted) is { } objection)
            context.Features.Set(new Objection(objection));
        await next(context);
    }
}

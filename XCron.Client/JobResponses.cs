using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace XCron.Client;

/// <summary>A long job that a request has brought.</summary>
/// <param name="Callback">The copy of the request.</param>
/// <param name="Ended">Completes when the job has ended and reported.</param>
internal sealed record AcceptedJob(DetachedCallback Callback, Task Ended);

/// <summary>
/// Sends the 202 of a long job at once, and keeps the response open while the job works, for a few seconds at most. The
/// status accepts the run, but the response counts towards xcron's limit for this host until it ends. So short jobs
/// come no faster than the application can do them.
/// </summary>
/// <remarks>It stands outside the application's own middleware, so that holds nothing during the wait.</remarks>
internal sealed class JobResponses(TimeProvider time) : IStartupFilter
{
    private static readonly TimeSpan MaxHold = TimeSpan.FromSeconds(5);

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        application => next(application.Use(InvokeAsync));

    private async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Features.Get<AcceptedJob>() is not { } job)
            return;

        // The callbacks of the middleware for the start of the response still need the context.
        await context.Response.StartAsync(CancellationToken.None);
        await context.Response.Body.FlushAsync(CancellationToken.None);
        job.Callback.Release();
        await job.Ended.WaitAsync(MaxHold, time, context.RequestAborted)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

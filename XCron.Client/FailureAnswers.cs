using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>
/// Tells xcron why a short handler has failed, in place of an empty 500. It stands outside the application's own
/// middleware, which must see the exception first, for example to roll back a transaction.
/// </summary>
internal sealed class FailureAnswers(IOptions<XCronOptions> options, ILogger<FailureAnswers> log) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        application => next(application.Use(InvokeAsync));

    private async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        catch (Exception failure) when (
            !context.Response.HasStarted && !context.RequestAborted.IsCancellationRequested
            && context.Features.Get<XCronRun>() is { } run)
        {
            // Only a request with a valid signature has a run.
            log.HandlerFailed(failure, run.Id);
            context.Response.Clear();
            context.Response.StatusCode = StatusCodes.Status500InternalServerError;
            context.Response.ContentType = "text/plain; charset=utf-8";
            await context.Response.WriteAsync(
                FailureText.AnswerOf(failure, run.Lines, options.Value.Worker), context.RequestAborted);
        }
    }
}

using Microsoft.AspNetCore.Http.Features;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Overview;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Logs every call that can change something, with the client, the <see cref="AuditFields"/> of the response, the names
/// of the tasks and of the fields that changed, and every download of a backup or an export. The log is written before
/// the response is sent.
/// </summary>
internal sealed class AuditTrail(ApiKeys keys, ILogger logger)
{
    private const string NoKey = "no key";

    /// <summary>Null if the request is not written to an audit log.</summary>
    public static AuditNotes? NotesOf(HttpContext context) => context.Features.Get<AuditNotes>();

    public async ValueTask HandleAsync(HttpContext context, Guid requestId, ApiCall call, IApiEndpoint endpoint)
    {
        // The endpoint writes into a buffer, so that its response can be logged before the client gets it.
        var toClient = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using var answer = new MemoryStream();
        var toBuffer = new StreamResponseBodyFeature(answer);
        context.Features.Set<IHttpResponseBodyFeature>(toBuffer);
        var notes = new AuditNotes();
        context.Features.Set(notes);
        try
        {
            await RespondAsync(context, requestId, endpoint);
            await toBuffer.CompleteAsync();
        }
        finally
        {
            // The call is logged even without a response. The client may have left after the change was made.
            context.Features.Set(toClient);
            var response = AuditFields.Of(call).Pick(answer.GetBuffer().AsMemory(0, (int)answer.Length));
            logger.Changed(
                call.Path, CallerOf(context), context.Connection.RemoteIpAddress, requestId,
                response + notes);
        }

        await toClient.Writer.WriteAsync(answer.GetBuffer().AsMemory(0, (int)answer.Length), context.RequestAborted);
    }

    /// <summary>Call this before the first byte, because a download that breaks off has shown secrets too.</summary>
    public void NoteDownload(HttpContext context, Guid requestId) => logger.Changed(
        context.Request.Path.Value!, CallerOf(context), context.Connection.RemoteIpAddress,
        requestId, "download");

    private string CallerOf(HttpContext context) => keys.Find(context.Request)?.LogName ?? NoKey;

    private static async Task RespondAsync(HttpContext context, Guid requestId, IApiEndpoint endpoint)
    {
        try
        {
            if (await endpoint.HandleAsync(context, requestId) is { } error)
                await ResponseWriter.ErrorAsync(context, requestId, error);
        }
        catch (OutsidePrefixException outside)
        {
            await ResponseWriter.ErrorAsync(context, requestId, outside.Error);
        }
    }
}

using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>GET /xcron/export and GET /xcron/backup: write the state of one moment as lines.</summary>
internal sealed class ExportEndpoint(
    StateAccess state, ApiSettings settings, IClusterView cluster, AuditTrail? audit, bool isBackup) : IStreamEndpoint
{
    /// <summary>Each call keeps a frozen view, which needs memory.</summary>
    private const int MaxAtOnce = 2;

    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    /// <summary>Slower clients are disconnected, because changed tasks are kept twice during the call.</summary>
    private static readonly MinDataRate MinRate = new(bytesPerSecond: 64 * 1024, TimeSpan.FromSeconds(30));

    // Changed by requests on different threads.
    private int _underWay;

    private ApiError TooMany => new(ApiCode.Overloaded, NodeRefusals.TooManyExports(MaxAtOnce, isBackup));

    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId, QueryValues query)
    {
        var error = ReadConsistency.Read(query, out var consistency)
            ?? await consistency.AwaitAsync(state, context.RequestAborted);
        if (error is not null)
            return error;

        try
        {
            if (Interlocked.Increment(ref _underWay) > MaxAtOnce)
                return TooMany;
            audit?.NoteDownload(context, requestId);
            await WriteAsync(context, requestId, consistency.IsStale);
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref _underWay);
        }
    }

    private async Task WriteAsync(HttpContext context, Guid requestId, bool isStale)
    {
        if (context.Features.Get<IHttpMinResponseDataRateFeature>() is { } rate)
            rate.MinDataRate = MinRate;
        using var view = state.Tasks.View();
        await ResponseWriter.BeginLinesAsync(context, requestId);
        var header = isBackup ? StateLines.HeaderOf(state.NowMs, settings.Version, cluster.Read().Lost) : null;
        header?.IsStale = isStale;
        await StateLines.WriteAsync(context.Response.BodyWriter, view, header, context.RequestAborted);
    }
}

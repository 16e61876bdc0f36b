using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Operations;
using XCron.Daemon.Operations.Backup;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Tables;

namespace XCron.Daemon.Http;

/// <summary>GET /xcron/export and GET /xcron/backup: write the state of one moment as lines.</summary>
internal sealed class ExportEndpoint(StateAccess state, ApiSettings settings, bool isBackup) : IStreamEndpoint
{
    /// <summary>Each call keeps a frozen view, which needs memory.</summary>
    private const int MaxAtOnce = 2;

    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    /// <summary>Slower clients are disconnected, because changed tasks are kept twice during the call.</summary>
    private static readonly MinDataRate LeastPace = new(bytesPerSecond: 64 * 1024, TimeSpan.FromSeconds(30));

    // Changed by requests on different threads.
    private int _underWay;

    private ApiError TooMany => new(
        ApiCode.Overloaded,
        $"this node is already writing {MaxAtOnce} {(isBackup ? "backups" : "exports")}, which is the limit");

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
            await WriteAsync(context, requestId);
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref _underWay);
        }
    }

    private async Task WriteAsync(HttpContext context, Guid requestId)
    {
        if (context.Features.Get<IHttpMinResponseDataRateFeature>() is { } pace)
            pace.MinDataRate = LeastPace;
        using var view = state.Tasks.View();
        await ResponseWriter.BeginLinesAsync(context, requestId);
        using var writer = new LineWriter(context.Response.BodyWriter, isBackup);
        if (await WriteLinesAsync(writer, view, context.RequestAborted))
            await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
    }

    /// <returns>False if the client has left.</returns>
    private async Task<bool> WriteLinesAsync(LineWriter writer, StateView view, CancellationToken cancellationToken)
    {
        var counts = new BackupFormat.LastLine();
        if (isBackup)
        {
            var version = (ClusterVersion)view.Header.Version switch
            {
                ClusterVersion.V02 or ClusterVersion.V03 => BackupLines.VersionOf03,
                ClusterVersion.V04 => BackupLines.VersionOf04,
                ClusterVersion.V05 => BackupLines.Version,
            };
            BackupHeader.Table.Write(
                writer, new() { Version = version, TimeMs = state.NowMs, Release = settings.Version });
            await writer.EndLineAsync(cancellationToken);
        }

        // 0.2 reads no backups, so they keep everything.
        var isFor02 = !isBackup && !((ClusterVersion)view.Header.Version).Has(Rule.Backups);
        foreach (var kind in isBackup ? BackupFormat.Kinds : [TaskLineKind.Instance])
        {
            foreach (var item in kind.ItemsOf(view))
            {
                if (isFor02)
                    LinesOf02.Adapt(item.Task);
                kind.Write(writer, item);
                counts[kind]++;
                if (!await writer.EndLineAsync(cancellationToken))
                    return false;
            }
        }

        if (!isBackup)
            return true;
        BackupFormat.Last.Write(writer, counts);
        return await writer.EndLineAsync(cancellationToken);
    }
}

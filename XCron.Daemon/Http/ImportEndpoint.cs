using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Operations;
using XCron.Daemon.Operations.Backup;

namespace XCron.Daemon.Http;

/// <summary>POST /xcron/import: reads an export or a backup.</summary>
internal sealed class ImportEndpoint(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator)
    : IStreamEndpoint
{
    private const string DryRun = "dry_run";

    public static readonly FieldTable Parameters = new(
        "",
        [
            new(DryRun, FieldType.Boolean, "\"true\" or \"false\" (the default)")
            {
                Doc = "Finds what the import would refuse, and writes nothing.",
            },
        ]);

    private static readonly ApiError OneDryRun = new(
        ApiCode.Overloaded, "this node is already checking an import, and has memory for only one; try again");

    // Changed by requests on different threads.
    private int _dryRuns;

    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId, QueryValues query)
    {
        if (query[DryRun] is not (null or "true" or "false"))
            return query.Refuse(DryRun, query[DryRun]!);

        // The order in which tasks are written depends on the queues and tasks that exist.
        if (!await state.Replica.ReadBarrierAsync(context.RequestAborted))
            return WriteOutcome.OfBarrier;
        if (query[DryRun] == "true")
            return await CheckAsync(context, requestId);
        await ImportAsync(context, requestId, new ClusterTarget(state, warningLog));
        return null;
    }

    private async Task<ApiError?> CheckAsync(HttpContext context, Guid requestId)
    {
        try
        {
            if (Interlocked.Increment(ref _dryRuns) > 1)
                return OneDryRun;
            await ImportAsync(context, requestId, new DryRunTarget(state));
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref _dryRuns);
        }
    }

    private async Task ImportAsync(HttpContext context, Guid requestId, IImportTarget target)
    {
        var report = new ImportReport(isDryRun: target is DryRunTarget);
        using (var import = new FileImport(state, settings, budget, validator, target, report))
            await import.RunAsync(context.Request.BodyReader, context.RequestAborted);
        await ResponseWriter.DataAsync(context, requestId, report.ToResponse(), report.Error);
    }
}

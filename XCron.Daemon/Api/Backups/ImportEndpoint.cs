using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Api.Endpoints;

namespace XCron.Daemon.Api.Backups;

/// <summary>POST /xcron/import: reads an export or a backup.</summary>
internal sealed class ImportEndpoint(ApiServices services, TaskValidator validator) : IApiEndpoint
{
    private const int DryRun = 0;

    public static readonly FieldTable Parameters = new(
        "",
        [
            new("dry_run", FieldType.Boolean, "\"true\" or \"false\" (the default)")
            {
                Doc = "Finds what the import would refuse, and writes nothing.",
            },
        ]);

    private static readonly ApiError OneDryRun = new(
        ApiCode.Overloaded, "this node is already checking an import, and has memory for only one; try again");

    // Changed by requests on different threads.
    private int _dryRuns;

    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var error = QueryParameters.Read(context.Request.QueryString, Parameters, out var values);
        if (error is null && values[DryRun] is not (null or "true" or "false"))
            error = QueryParameters.Refuse(Parameters, DryRun, values[DryRun]!);

        // The order in which tasks are written depends on the queues and tasks that exist.
        if (error is null && !await services.Replica.ReadBarrierAsync(context.RequestAborted))
            error = WriteOutcome.OfBarrier;
        if (error is not null)
            await Answer.ErrorAsync(context, requestId, error);
        else if (values[DryRun] == "true")
            await CheckAsync(context, requestId);
        else
            await ImportAsync(context, requestId, new ClusterTarget(services));
    }

    private async Task CheckAsync(HttpContext context, Guid requestId)
    {
        try
        {
            if (Interlocked.Increment(ref _dryRuns) > 1)
                await Answer.ErrorAsync(context, requestId, OneDryRun);
            else
                await ImportAsync(context, requestId, new DryRunTarget(services));
        }
        finally
        {
            Interlocked.Decrement(ref _dryRuns);
        }
    }

    private async Task ImportAsync(HttpContext context, Guid requestId, IImportTarget target)
    {
        var report = new ImportReport(isDryRun: target is DryRunTarget);
        using (var import = new FileImport(services, validator, target, report))
            await import.RunAsync(context.Request.BodyReader, context.RequestAborted);
        await Answer.DataAsync(context, requestId, report.ToResponse(), report.Error);
    }
}

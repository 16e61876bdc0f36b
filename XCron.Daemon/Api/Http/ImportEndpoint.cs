using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Http;

/// <summary>POST /xcron/import: reads an export or a backup.</summary>
internal sealed class ImportEndpoint(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator,
    Authors authors) : IStreamEndpoint
{
    private const string DryRun = "dry_run";
    private const string Paused = "paused";
    private const string Replace = "replace";
    private const string Part = "part";

    public static readonly FieldTable Parameters = new(
        "",
        [
            new(DryRun, FieldType.Boolean, FieldRefusals.DefaultLast("true", "false"))
            {
                Doc = "Finds what the import would refuse, and writes nothing.",
            },
            new(Paused, FieldType.Boolean, FieldRefusals.DefaultFirst("true", "false"))
            {
                Doc = "Creates every unfinished task paused, until you resume it. With false, tasks send at once.",
            },
            new(Replace, FieldType.Boolean, FieldRefusals.DefaultLast("true", "false"))
            {
                Doc = "A periodic task replaces one that has its name and another id. Its chain is then paused.",
            },
            new(Part, FieldType.Boolean, FieldRefusals.DefaultLast("true", "false"))
            {
                Doc = "The file is only a part of a backup, so it does not end the problem data_lost.",
            },
            ChangeNote.Field,
        ]);

    private static readonly ApiError OneDryRun = new(ApiCode.Overloaded, ImportRefusals.OneDryRun);

    // Changed by requests on different threads.
    private int _dryRuns;

    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId, QueryValues query)
    {
        var wrong = Array.Find([DryRun, Paused, Replace, Part], flag => query[flag] is not (null or "true" or "false"));
        if (wrong is not null)
            return query.Refuse(wrong, query[wrong]!);
        var note = query[ChangeNote.Field.Name] ?? "";
        var isPaused = query[Paused] != "false";
        if (!ChangeNote.Fits(note))
            return query.Refuse(ChangeNote.Field.Name, note);

        // The order in which tasks are written depends on the queues and tasks that exist.
        if (!await state.Replica.ReadBarrierAsync(context.RequestAborted))
            return WriteOutcome.NoMajority;

        // The user and the note go only into the journal. The pause has neither, because each of a million tasks would
        // store a copy.
        var author = authors.Begin(context, note, isBulk: true);
        var pause = new PauseMessage { By = TaskWords.PausedByRestore, TimeMs = author.TimeMs };
        var options = new ImportOptions(pause, isPaused, query[Replace] == "true")
        {
            IsPart = query[Part] == "true",
            IsGzip = BodyDecoding.IsGzip(context.Request),
        };
        var report = query[DryRun] == "true"
            ? await CheckAsync(context, options)
            : await ImportAsync(context, new LogSink(state, warningLog), options);
        if (report is null)
            return OneDryRun;

        // Respond only after the dry run has ended, because the client may begin the next one at once.
        await ResponseWriter.DataAsync(context, requestId, report.ToResponse(), report.Error);
        return null;
    }

    /// <summary>Returns null during another dry run.</summary>
    private async Task<ImportReport?> CheckAsync(HttpContext context, ImportOptions options)
    {
        try
        {
            return Interlocked.Increment(ref _dryRuns) > 1
                ? null
                : await ImportAsync(context, new DryRunSink(state), options);
        }
        finally
        {
            Interlocked.Decrement(ref _dryRuns);
        }
    }

    private async Task<ImportReport> ImportAsync(HttpContext context, IImportSink sink, ImportOptions options)
    {
        var sends = new ImportedSends(state, settings, sink, options.IsPaused);
        var report = new ImportReport(isDryRun: sink is DryRunSink, sends);
        using var import = new FileImport(state, settings, budget, validator, sink, report, options);
        await import.RunAsync(context.Request.BodyReader, context.RequestAborted);
        return report;
    }
}

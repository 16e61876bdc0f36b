using System.Runtime.CompilerServices;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// POST /xcron/createTask. It is an endpoint of its own, so that it allocates no request or response.
/// </summary>
internal sealed class CreateTaskEndpoint(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator,
    Authors authors, bool isAudited) : IApiEndpoint
{
    private readonly CreateFlow _flow = new(state, settings, budget, warningLog, validator);
    private readonly CreateFlow _dryRun = new(state, settings, budget, WarningLog.Silent, validator, isDryRun: true);

    /// <remarks>
    /// Does not check whether the client has left. The wait is limited by request_timeout anyway, and RequestAborted
    /// would make Kestrel allocate a token source for each request.
    /// </remarks>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId)
    {
        using var batch = new CreateBatch(budget);
        var isDryRun = false;
        using (var body = await RequestBody.ReadAsync(context.Request, settings.MaxRequestBytes))
        {
            var json = body.Json;
            var note = "";
            var error = body.Error ?? QueryParameters.ReadNone(context.Request.QueryString)
                ?? ChangeNote.Take(ref json, out note);
            if (error is not null)
                return error;

            // TryRead returns false only if the request has dry_run. It puts the error of a bad request into the batch.
            if (!_flow.TryRead(json, batch))
            {
                // A dry run does not go through the log, so this node must catch up first.
                if (!await state.Replica.ReadBarrierAsync(CancellationToken.None))
                    return WriteOutcome.NoMajority;
                isDryRun = true;
                _dryRun.TryRead(json, batch);
            }
            else if (batch.NeedsAuthor)
            {
                authors.Begin(context, note);
            }
        }

        var audit = isAudited && !isDryRun ? AuditTrail.NotesOf(context) : null;

        // A failure concerns the whole batch. Otherwise there is one outcome, because the batch has one task.
        var (outcomes, failure) = await (isDryRun ? _dryRun : _flow).RunAsync(batch, audit, CancellationToken.None);
        if ((failure ?? outcomes![0].Error) is { } refusal)
            return refusal;
        await RespondAsync(context, requestId, outcomes![0], isDryRun);
        return null;
    }

    private Task RespondAsync(HttpContext context, Guid requestId, CreateOutcome created, bool isDryRun)
    {
        // Usually the response has only the id of the new task, and is written without a response object.
        if (created.IsPlain && !isDryRun)
            return ResponseWriter.CreatedAsync(context, requestId, created.Task);
        var response = isDryRun ? created.ToDryRunResponse(state) : created.ToResponse();
        return ResponseWriter.DataAsync(context, requestId, response);
    }
}

using System.Runtime.CompilerServices;
using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State.Commands;
using XCron.Raft;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// POST /xcron/createTask. It is an endpoint of its own, so that it allocates no request or response.
/// </summary>
internal sealed class CreateTaskEndpoint(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator,
    Authors authors, bool isAudited) : IApiEndpoint
{
    private readonly RepeatedCreate _repeated = new(state, warningLog, validator);
    private readonly TaskReplacement _replacement = new(state, settings, budget, warningLog, validator);
    private readonly CreateTrial _trial = new(state, settings, budget, validator);

    /// <remarks>
    /// Does not check whether the client has left. The wait is limited by request_timeout anyway, and RequestAborted
    /// would make Kestrel allocate a token source for each request.
    /// </remarks>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId)
    {
        byte[]? command;
        byte[]? replacing = null;
        ApiError? error;
        var created = default(CreateOutcome);
        using var memory = new MemoryReservation(budget);
        using (var body = await RequestBody.ReadAsync(context.Request, settings.MaxRequestBytes))
        {
            var (json, note) = (body.Json, "");
            error = body.Error ?? QueryParameters.ReadNone(context.Request.QueryString)
                ?? ChangeNote.Take(ref json, out note);
            var isDryRun = false;
            command = error is null ? Encode(json, out error, out replacing, out isDryRun) : null;
            if (isDryRun)
                return await RespondAsync(context, requestId, await _trial.RunAsync(json.ToArray()));

            // Most creates are of one-time tasks, which have no author and must not pay for one.
            if (replacing is not null || (command is not null && new CreateCommand(command).NeedsAuthor()))
                authors.Begin(context, note);
            error ??= memory.Add(BytesOf(command!));
            if (error is not null)
            {
                command = null;
                created = error.MayBeRepeatedCreate && replacing is null
                    ? (await _repeated.FindAsync([new LateCreate(json, error)], CancellationToken.None))[0]
                    : CreateOutcome.Of(error);
            }
        }

        if (command is not null)
        {
            if (isAudited)
                AuditTrail.NotesOf(context)?.AddCreates(command);
            var outcome = await state.Replica.ProposeAsync(command);
            memory.ReleaseAll();
            if (outcome is not ProposeOutcome.Applied applied)
                return WriteOutcome.Of(outcome);
            created = CreateOutcome.Of(StepResults.DecodeSingle(applied.Result.Data.Span));
            _repeated.Complete(command, new Span<CreateOutcome>(ref created));
        }

        if (replacing is not null && TaskReplacement.IsNeeded(created))
            created = await _replacement.ReplaceAsync(replacing, AuditTrail.NotesOf(context));
        if (created.Error is null)
            await RespondAsync(context, requestId, created);
        return created.Error;
    }

    /// <summary>Returns the command, or null and the error.</summary>
    /// <param name="body">The request.</param>
    /// <param name="error">The error, or null.</param>
    /// <param name="replacing">A copy of the request if it has if_exists = replace; otherwise null.</param>
    /// <param name="isDryRun">Whether the request could be read, and has dry_run.</param>
    internal byte[]? Encode(ReadOnlyMemory<byte> body, out ApiError? error, out byte[]? replacing, out bool isDryRun)
    {
        var task = new TaskDraft();
        var nowMs = state.NowMs;
        error = TaskJson.Read(body, ref task);
        isDryRun = error is null && task.IsSet(TaskFields.DryRun);
        error ??= validator.CompleteNew(ref task, nowMs);
        replacing = TaskReplacement.IsAsked(in task) ? body.ToArray() : null;
        return error is null ? CreateCommandEncoder.EncodeOne(in task, nowMs) : null;
    }

    private long BytesOf(byte[] command)
    {
        var bytes = 0L;
        foreach (var entry in new CreateCommand(command))
            bytes += GrowthEstimate.OfOnly(state.Tasks, null, entry.Definition);
        return bytes;
    }

    private static Task RespondAsync(HttpContext context, Guid requestId, CreateOutcome created) => created.IsPlain
        ? ResponseWriter.CreatedAsync(context, requestId, created.Task)
        : ResponseWriter.DataAsync(context, requestId, created.ToResponse());

    private static async Task<ApiError?> RespondAsync(
        HttpContext context, Guid requestId, ApiResult<CreateResponse> tried)
    {
        if (tried.Error is null)
            await ResponseWriter.DataAsync(context, requestId, tried.Response!);
        return tried.Error;
    }
}

using System.Text;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Endpoints;

/// <summary>POST /xcron/cancelRun: ends a run, with no further attempt and no alert.</summary>
internal sealed class CancelRunEndpoint(ApiServices services) : IApiEndpoint
{
    public static readonly FieldTable Fields = new(
        "",
        [
            new("run_id", FieldType.Text, "the id of a run, as listRuns shows it")
            {
                Doc = "A long job keeps its slot until its worker has stopped. A second call frees the slot at once.",
                IsRequired = true,
            },
        ]);

    private static readonly ApiError UnknownRun = new(
        ApiCode.NoSuchTask,
        "the task has no run with this id, or has forgotten it; nothing was changed",
        ApiReason.RunNotFound);

    private static readonly ApiError RunIsOver = new(
        ApiCode.Conflict,
        "this run has already ended, so it cannot be cancelled; listRuns shows its result",
        ApiReason.RunEnded);

    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var cancel = new CancelRun();
        ApiError? error;
        using (var body = await RequestBody.ReadAsync(context.Request, services.MaxRequestBytes))
            error = body.Error ?? QueryParameters.ReadNone(context.Request.QueryString) ?? Read(body.Json, cancel);
        if (error is not null)
        {
            await Answer.ErrorAsync(context, requestId, error);
            return;
        }

        var key = new TaskKey(new TaskId(cancel.TaskId), null);
        AuditNotes.Of(context)?.AddTask(key, services.Tasks);
        cancel.NowMs = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
        cancel.ExpireAtMs = cancel.NowMs + (long)services.CompletedRetention.TotalMilliseconds;
        var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeCancel(cancel));
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok })
            await services.AwaitRecalls(context.RequestAborted);
        await ((outcome as ProposeOutcome.Applied)?.Result.Code switch
        {
            ResultCode.UnknownRun => Answer.ErrorAsync(context, requestId, UnknownRun),
            ResultCode.RunIsOver => Answer.ErrorAsync(context, requestId, RunIsOver),
            _ => ChangeAnswerWriter.AnswerAsync(context, requestId, key, outcome),
        });
    }

    private static ApiError? Read(ReadOnlyMemory<byte> body, CancelRun cancel)
    {
        var json = new StrictJson(body);
        json.OpenDocument();
        var seen = 0u;
        int field;
        while ((field = json.NextField(Fields, ref seen)) != StrictJson.End)
        {
            if (json.Text(Fields, field, out var text) && RunId.Parse(Encoding.UTF8.GetString(text)) is { } run)
                (cancel.TaskId, cancel.RunSequence) = (run.Task.Value, run.Sequence);
            else
                json.Refuse(Fields, field);
        }

        return json.Finish(Fields, seen);
    }
}

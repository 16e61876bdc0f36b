using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Runs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Runs;

/// <summary>POST /xcron/cancelRun: ends a run, with no further attempt and no alert.</summary>
internal sealed class CancelRunOperation(ApiServices services) : IBodyOperation<CancelRun, ChangeResponse>
{
    private static readonly ObjectReader<CancelRun> Reader = new ObjectReader<CancelRun>().CheckedText(
        new("run_id", FieldType.Text, "the id of a run, as listRuns shows it")
        {
            Doc = "A long job keeps its slot until its worker has stopped. A second call frees the slot at once.",
            IsRequired = true,
        },
        TrySetRun);

    private static readonly ApiError UnknownRun = new(
        ApiCode.NoSuchTask,
        "the task has no run with this id, or has forgotten it; nothing was changed",
        ApiReason.RunNotFound);

    private static readonly ApiError RunIsOver = new(
        ApiCode.Conflict,
        "this run has already ended, so it cannot be cancelled; listRuns shows its result",
        ApiReason.RunEnded);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out CancelRun request) =>
        Reader.ReadDocument(body, request = new CancelRun());

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(CancelRun request, ICaller caller)
    {
        var key = new TaskKey(new TaskId(request.TaskId), null);
        caller.Audit?.AddTask(key, services.Tasks);
        request.NowMs = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
        request.ExpireAtMs = request.NowMs + (long)services.CompletedRetention.TotalMilliseconds;
        var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeCancel(request));
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok })
            await services.AwaitRecalls(caller.Aborted);
        return (outcome as ProposeOutcome.Applied)?.Result.Code switch
        {
            ResultCode.UnknownRun => UnknownRun,
            ResultCode.RunIsOver => RunIsOver,
            _ => ChangePresenter.Of(key, outcome),
        };
    }

    private static bool TrySetRun(CancelRun cancel, string runId)
    {
        if (RunId.Parse(runId) is not { } run)
            return false;
        (cancel.TaskId, cancel.RunSequence) = (run.Task.Value, run.Sequence);
        return true;
    }
}

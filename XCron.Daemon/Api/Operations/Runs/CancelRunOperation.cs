using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>POST /xcron/cancelRun: ends a run, with no further attempt and no alert.</summary>
internal sealed class CancelRunOperation(StateAccess state, ApiSettings settings)
    : IBodyOperation<CancelRun, ChangeResponse>
{
    private static readonly ObjectReader<CancelRun> Reader = new ObjectReader<CancelRun>().CheckedText(
        new("run_id", FieldType.Text, FieldRefusals.ListedRunId)
        {
            Doc = "A long job keeps its slot until its worker has stopped. A second call frees the slot at once.",
            IsRequired = true,
        },
        TrySetRun);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out CancelRun request)
    {
        request = new CancelRun();
        return Reader.ReadDocument(body, request);
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(CancelRun request, ICaller caller)
    {
        var key = new TaskKey(new TaskId(request.TaskId), null);
        caller.Audit?.AddTask(key, state.Tasks);
        request.NowMs = state.NowMs;
        request.ExpireAtMs = settings.ExpireAtMs(request.NowMs);
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeCancel(request));
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok })
            await state.AwaitSendBarrier(caller.Aborted);
        return state.ResultOf(new Subject { Task = key, IsOneRun = true }, outcome);
    }

    private static bool TrySetRun(CancelRun cancel, string runId)
    {
        if (RunId.Parse(runId) is not { } run)
            return false;
        cancel.TaskId = run.Task.Value;
        cancel.RunSequence = run.Sequence;
        return true;
    }
}

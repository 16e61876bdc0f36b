using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Operations.Runs;

/// <summary>POST /xcron/retryRun: opens a failed or cancelled run again, with its own id.</summary>
internal sealed class RetryRunOperation(StateAccess state, MemoryBudget budget)
    : IBodyOperation<RetryRun, ChangeResponse>
{
    private static readonly ObjectReader<RetryRun> Reader = new ObjectReader<RetryRun>()
        .CheckedText(
            new("run_id", FieldType.Text, "the id of a run, as listRuns shows it")
            {
                Doc = "The latest run of its scheduled time, which has failed or was cancelled.",
                IsRequired = true,
            },
            TrySetRun)
        .Integer(
            new("attempt", FieldType.Integer, "an integer, 1 or more")
            {
                Doc = "Retries only if the run's last attempt has this number. This makes the call safe to repeat.",
            },
            1, int.MaxValue, static (retry, attempt) => retry.Attempt = attempt);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out RetryRun request) =>
        Reader.ReadDocument(body, request = new RetryRun());

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(RetryRun request, ICaller caller)
    {
        // The memory that is counted for a task includes only its first open run.
        var key = new TaskKey(new TaskId(request.TaskId), null);
        if (key.FindIn(state.Tasks)?.Runs is { } open && open.Find(request.RunSequence) is null
            && budget.RefuseGrowth(0) is { } noMemory)
            return noMemory;

        caller.Audit?.AddTask(key, state.Tasks);
        request.NowMs = state.NowMs;
        return await state.ChangeAsync(key, TaskCommands.EncodeRetry(request));
    }

    private static bool TrySetRun(RetryRun retry, string runId)
    {
        if (RunId.Parse(runId) is not { } run)
            return false;
        (retry.TaskId, retry.RunSequence) = (run.Task.Value, run.Sequence);
        return true;
    }
}

using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>Writes the deletes, pauses and resumes of a <see cref="BulkChange"/> to the log, in batches.</summary>
/// <param name="replica">Proposes the batches.</param>
/// <param name="count">Gets each step that the log has decided, with its <see cref="ResultCode"/>.</param>
internal sealed class BulkWriter(IReplica replica, Action<BulkStep, int> count)
{
    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="steps">Followers before their predecessors. Steps without an expectation are written first.</param>
    public async Task<ApiError?> WriteAsync(List<BulkStep> steps) =>
        await WriteAsync([.. steps.Where(static step => step.Expected is null)], isAtomic: false)
        ?? await WriteAsync([.. steps.Where(static step => step.Expected is not null)], isAtomic: true);

    /// <summary>
    /// Only an atomic batch can have expectations, and the log refuses it as a whole. So a refused batch is halved
    /// until each failing step stands alone.
    /// </summary>
    private async Task<ApiError?> WriteAsync(BulkStep[] steps, bool isAtomic)
    {
        if (steps.Length == 0)
            return null;
        var batch = new Batch { Atomic = isAtomic, Steps = { steps.Select(static step => step.Command) } };
        if (isAtomic)
            batch.Expected.AddRange(steps.Select(static step => step.Expected));
        switch (await replica.ProposeAsync(TaskCommands.EncodeBatch(batch)))
        {
            case ProposeOutcome.Applied { Result.Code: ResultCode.Ok } applied:
                foreach (var (step, answer) in steps.Zip(StepResults.Decode(applied.Result.Data.Span)))
                    count(step, answer.Code);
                return null;
            case ProposeOutcome.Applied when steps is [var only]:
                count(only, ResultCode.Changed);
                return null;
            case ProposeOutcome.Applied:
                var half = steps.Length / 2;
                return await WriteAsync(steps[..half], isAtomic) ?? await WriteAsync(steps[half..], isAtomic);

            // A full disk keeps a reserve for deletes and pauses, but atomic batches may not use it. So the steps are
            // written without their expectations.
            case ProposeOutcome.Rejected { Reason: RejectReason.DiskFull } when isAtomic:
                return await WriteAsync(steps, isAtomic: false);
            case var outcome:
                return WriteOutcome.Of(outcome);
        }
    }
}

/// <summary>
/// The delete, pause or resume of one task. Name is empty for a task without a name. Expected says what the task must
/// still be when the log applies the step, and is null if the log need not check that.
/// </summary>
internal sealed record BulkStep(TaskId Id, string Name, TaskCommand Command, Expectation? Expected);

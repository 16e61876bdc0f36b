using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>
/// Writes the commands of a <see cref="BulkPlanner"/> to the log, a few hundred at a time, so that claims and results
/// pass between them.
/// </summary>
/// <param name="isForTasks">Whether they are deletes, pauses or resumes. The others are repairs.</param>
internal sealed class BulkWriter(IReplica replica, ClusterVersion version, bool isForTasks)
{
    /// <summary>A run by hand can have a body, so the number of steps does not limit their size.</summary>
    private const int MaxBatchBytes = 256 * 1024;

    public int MaxSteps => isForTasks ? 500 : 256;

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="steps">
    /// Followers before their predecessors. Steps without an expectation are written first. That keeps the order,
    /// because no task can follow or need a task without a name.
    /// </param>
    /// <param name="count">Gets each step that the log has decided.</param>
    public async Task<ApiError?> WriteAsync(BulkStep[] steps, Action<BulkStep, StepResult> count)
    {
        if (!isForTasks && !version.Has(Rule.RepairsInBatches))
            return await WriteEachAsync(steps, count);
        return await WriteBatchAsync(Array.FindAll(steps, static step => step.Expected is null), isAtomic: false, count)
            ?? await WriteBatchAsync(Array.FindAll(steps, static step => step.Expected != null), isAtomic: true, count);
    }

    /// <summary>Members of 0.11 take no batch of repairs. Concurrent commands share a few log entries.</summary>
    private async Task<ApiError?> WriteEachAsync(BulkStep[] steps, Action<BulkStep, StepResult> count)
    {
        var outcomes = await Task.WhenAll(
            steps.Select(async step => await replica.ProposeAsync(step.Verdict.Command!.ToByteArray())));

        // An unknown outcome wins over a rejection, because its command may have been applied.
        ProposeOutcome? failed = null;
        foreach (var (step, outcome) in steps.Zip(outcomes))
        {
            if (outcome is ProposeOutcome.Applied applied)
                count(step, StepResult.OfRepair(step.Verdict.Command!, applied.Result));
            else if (failed is not ProposeOutcome.Unknown)
                failed = outcome;
        }

        return failed is null ? null : WriteOutcome.Of(failed);
    }

    /// <summary>
    /// Only an atomic batch can have expectations, and the log refuses it as a whole. So a refused batch is halved
    /// until each failing step stands alone. That step gets the code Changed, so the planner judges it again.
    /// </summary>
    private async Task<ApiError?> WriteBatchAsync(BulkStep[] steps, bool isAtomic, Action<BulkStep, StepResult> count)
    {
        if (steps.Length == 0)
            return null;
        var batch = new Batch { Atomic = isAtomic, Steps = { steps.Select(static step => step.Verdict.Command) } };
        if (isAtomic)
            batch.Expected.AddRange(steps.Select(static step => step.Expected));
        if (steps.Length > 1 && batch.CalculateSize() > MaxBatchBytes)
            return await WriteHalvesAsync(steps, isAtomic, count);
        switch (await replica.ProposeAsync(TaskCommands.EncodeBatch(batch)))
        {
            case ProposeOutcome.Applied { Result.Code: ResultCode.Ok } applied:
                foreach (var (step, answer) in steps.Zip(StepResults.Decode(applied.Result.Data.Span)))
                    count(step, answer);
                return null;
            case ProposeOutcome.Applied when steps is [var only]:
                count(only, StepResult.Of(ResultCode.Changed));
                return null;
            case ProposeOutcome.Applied:
                return await WriteHalvesAsync(steps, isAtomic, count);

            // A full disk keeps a reserve for deletes and pauses, but atomic batches may not use it. So the steps are
            // written without their expectations.
            case ProposeOutcome.Rejected { Reason: RejectReason.DiskFull } when isAtomic:
                return await WriteBatchAsync(steps, isAtomic: false, count);
            case var outcome:
                return WriteOutcome.Of(outcome);
        }
    }

    private async Task<ApiError?> WriteHalvesAsync(BulkStep[] steps, bool isAtomic, Action<BulkStep, StepResult> count)
    {
        var half = steps.Length / 2;
        return await WriteBatchAsync(steps[..half], isAtomic, count)
            ?? await WriteBatchAsync(steps[half..], isAtomic, count);
    }
}

/// <summary>
/// An item with a verdict that has a command. Expected says what the task must still be when the log applies the
/// command, and is null if the log need not check that.
/// </summary>
internal sealed record BulkStep(BulkItem Item, RepairVerdict Verdict, Expectation? Expected);

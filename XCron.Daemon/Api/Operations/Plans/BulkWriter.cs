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
internal sealed class BulkWriter(IReplica replica, bool isForTasks)
{
    /// <summary>A run by hand can have a body, so the number of commands does not limit their size.</summary>
    private const int MaxBatchBytes = 256 * 1024;

    public int MaxCommands => isForTasks ? 500 : 256;

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="commands">
    /// Followers before their predecessors. Commands without an expectation are written first. That keeps the order,
    /// because no task can follow or need a task without a name.
    /// </param>
    /// <param name="count">Gets each command that the log has decided.</param>
    public async Task<ApiError?> WriteAsync(BulkCommand[] commands, Action<BulkCommand, ItemResult> count) =>
        await WriteBatchAsync(
            Array.FindAll(commands, static command => command.Expected is null), isAtomic: false, count)
        ?? await WriteBatchAsync(
            Array.FindAll(commands, static command => command.Expected != null), isAtomic: true, count);

    /// <summary>
    /// Only an atomic batch can have expectations, and the log refuses it as a whole. So a refused batch is halved
    /// until each failing command stands alone. That command gets the code Changed, so the planner judges it again.
    /// </summary>
    private async Task<ApiError?> WriteBatchAsync(
        BulkCommand[] commands, bool isAtomic, Action<BulkCommand, ItemResult> count)
    {
        if (commands.Length == 0)
            return null;
        var batch =
            new Batch { Atomic = isAtomic, Steps = { commands.Select(static command => command.Verdict.Command) } };
        if (isAtomic)
            batch.Expected.AddRange(commands.Select(static command => command.Expected));
        if (commands.Length > 1 && batch.CalculateSize() > MaxBatchBytes)
            return await WriteHalvesAsync(commands, isAtomic, count);
        switch (await replica.ProposeAsync(TaskCommands.EncodeBatch(batch)))
        {
            case ProposeOutcome.Applied { Result.Code: ResultCode.Ok } applied:
                foreach (var (command, answer) in commands.Zip(ItemResults.Decode(applied.Result.Data.Span)))
                    count(command, answer);
                return null;
            case ProposeOutcome.Applied when commands is [var only]:
                count(only, ItemResult.Of(ResultCode.Changed));
                return null;
            case ProposeOutcome.Applied:
                return await WriteHalvesAsync(commands, isAtomic, count);

            // A full disk keeps a reserve for deletes and pauses, but atomic batches may not use it. So the commands
            // are written without their expectations.
            case ProposeOutcome.Rejected { Reason: RejectReason.DiskFull } when isAtomic:
                return await WriteBatchAsync(commands, isAtomic: false, count);
            case var outcome:
                return WriteOutcome.Of(outcome);
        }
    }

    private async Task<ApiError?> WriteHalvesAsync(
        BulkCommand[] commands, bool isAtomic, Action<BulkCommand, ItemResult> count)
    {
        var half = commands.Length / 2;
        return await WriteBatchAsync(commands[..half], isAtomic, count)
            ?? await WriteBatchAsync(commands[half..], isAtomic, count);
    }
}

/// <summary>
/// An item with a verdict that has a command. Expected says what the task must still be when the log applies the
/// command, and is null if the log need not check that.
/// </summary>
internal sealed record BulkCommand(BulkItem Item, RepairVerdict Verdict, Expectation? Expected);

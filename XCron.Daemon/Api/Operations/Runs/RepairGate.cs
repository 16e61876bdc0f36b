using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Decides whether a caller may retry a time. <see cref="RepairCheck"/> judges by the state, and this adds the caller's
/// role and the free memory. A call can open several runs of one task. <c>opening</c> counts those that it has opened
/// since it read the task, and that the task's record therefore does not show.
/// </summary>
internal sealed class RepairGate(StateAccess state, MemoryBudget budget, ApiRole role)
{
    /// <inheritdoc cref="RepairCheck.Of"/>
    public RepairVerdict Of(
        RepairCheck check, TimeView time, RepairRequest ask, int opening = 0, Predicate<RunView>? isMeant = null)
    {
        var task = check.View.Task;
        var verdict = check.Of(time, ask, opening, isMeant);
        if (verdict.Code != ResultCode.Ok)
            return verdict with { Error = state.ErrorOf(verdict.Code, new TaskKey(task.Id, null)) };
        if (verdict.Outcome != RepairOutcome.Opens)
            return verdict;

        // A run for a time that needs none is more than a repair, so it takes the role write.
        if (!time.IsUnsettled && role.Lacks(ApiRole.Write, ActionRefusals.NeedlessRun) is { } notAllowed)
            return new(RepairOutcome.Refused) { Error = notAllowed };
        return RefuseMemory(task, isRepair: time.IsUnsettled, opening) is { } full
            ? new(RepairOutcome.NoMemory) { Error = full, Warnings = verdict.Warnings }
            : verdict;
    }

    /// <summary>A task's first open run is already in the memory budget, so only a further run is refused.</summary>
    public ApiError? RefuseMemory(TaskRecord task, bool isRepair, int opening = 0) =>
        task.Runs.Count + opening > 0 ? budget.RefuseGrowth(isRepair ? -budget.SpareBytesForRepairs : 0) : null;
}

using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>What "retry all" means for one task, in changeTasks and in retryRun.</summary>
internal static class BulkRetries
{
    /// <summary>The times that xcron has given up or that wait for another attempt, oldest first.</summary>
    public static IEnumerable<TimeView> Find(StateAccess state, TaskRunsView view) =>
        UnsettledRuns.UnsettledOf(state, view).Order().Select(view.At).Where(CanBeRetried);

    /// <summary>Whether a pause holds the run. Only a person who names the run can take it out of the pause.</summary>
    public static bool IsHeld(TimeView time) => time.Latest?.Open is { IsHeld: true };

    public static BulkItem ItemOf(TaskRunsView view, TimeView time) =>
        new(view.Task.Id, time.ScheduledMs, time.Latest);

    public static RepairVerdict Judge(
        RepairGate gate, RepairRequest ask, RepairCheck check, BulkItem item, int opening) =>
        gate.Of(check, check.View.At(item.TimeMs), ask, opening, item.Means);

    private static bool CanBeRetried(TimeView time) =>
        time.Latest?.Open is { } open ? open.IsRetrying : Repair.For(time) is Repair.Retry or Repair.MakeUp;
}

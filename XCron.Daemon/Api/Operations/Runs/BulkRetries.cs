using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State.Accounts;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>What "retry all" means for one task, in changeTasks and in retryRun.</summary>
internal static class BulkRetries
{
    /// <summary>The times that xcron has given up or that wait for another attempt, oldest first.</summary>
    public static IEnumerable<TimeAccount> Find(StateAccess state, TaskAccount account) =>
        UnsettledRuns.UnsettledOf(state, account).Order().Select(account.At).Where(CanBeRetried);

    /// <summary>Whether a pause holds the run. Only a person who names the run can take it out of the pause.</summary>
    public static bool IsHeld(TimeAccount time) => time.Latest?.Open is { IsHeld: true };

    public static BulkItem ItemOf(TaskAccount account, TimeAccount time) =>
        new(account.Task.Id, time.ScheduledMs, time.Latest);

    public static RepairVerdict Judge(
        RepairGate gate, RepairAsk ask, RepairCheck check, BulkItem item, int opening) =>
        gate.Of(check, check.Account.At(item.TimeMs), ask, opening, item.Means);

    private static bool CanBeRetried(TimeAccount time) =>
        time.Latest?.Open is { } open ? open.IsRetrying : Repair.For(time) is Repair.Retry or Repair.MakeUp;
}

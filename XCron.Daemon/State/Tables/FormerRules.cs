using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// What a change of a record does only for the logs and data of older releases. New features never need it.
/// </summary>
internal static class FormerRules
{
    /// <summary>0.3 tells followers and alerts only of the runs that the history has room for.</summary>
    public static ReadOnlySpan<FinishedRun> PassedOn(
        ReadOnlySpan<FinishedRun> ended, TaskRecord task, ClusterVersion version) =>
        version.Has(Rule.EveryEndIsPassedOn) ? ended : ended[Math.Max(0, ended.Length - task.Definition.KeptRuns)..];

    /// <summary>Only the ledger shows what 0.4 has dismissed. When a watch ends, the runs take that over.</summary>
    public static TaskRecord KeepDismissalsOf04(TaskRecord before, TaskRecord after, FailureLog failures) =>
        before.Ledger is { Terms.OnlyLatest: false } && !after.IsWatched ? MarkSettled(before, after, failures) : after;

    private static TaskRecord MarkSettled(TaskRecord before, TaskRecord after, FailureLog failures)
    {
        var account = new TaskAccount(before, failures, ClusterVersion.V07);
        var settled =
            account.Times.Where(timeMs => account.At(timeMs) is { Standing: Standing.NotOwed, Latest: not null });
        foreach (var timeMs in settled.ToList())
        {
            failures.Mark(after.Id, timeMs, timeMs, RunMarks.Dismissed);
            after = MarkRules.Dismiss(after, timeMs, timeMs);
        }

        return after;
    }
}

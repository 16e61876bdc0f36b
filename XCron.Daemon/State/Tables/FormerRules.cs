using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The parts of a record's change that only the logs and data of older releases need. <see cref="StateTables"/> and
/// <see cref="RecordChange"/> call them. New features never need them.
/// </summary>
internal static class FormerRules
{
    /// <summary>
    /// The ended runs that followers and alerts hear of. The version 0.3 passes on only the last runs, for which the
    /// history has room.
    /// </summary>
    public static ReadOnlySpan<FinishedRun> PassedOn(
        ReadOnlySpan<FinishedRun> ended, TaskRecord task, ClusterVersion version)
    {
        if (version.Has(Rule.EveryEndIsPassedOn))
            return ended;
        var withoutRoom = Math.Max(0, ended.Length - task.Definition.KeptRuns);
        return ended[withoutRoom..];
    }

    /// <summary>
    /// The version 0.4 dismissed a failed Monday only by removing its debt from the ledger. When the task is no longer
    /// watched, the ledger goes away. So Monday's run gets the flag "dismissed" at that moment.
    /// </summary>
    public static TaskRecord KeepDismissalsOf04(TaskRecord before, TaskRecord after, FailureLog failures)
    {
        var owedEveryTime = before.Ledger is { Spec.OnlyLatest: false };
        return owedEveryTime && !after.IsWatched ? MarkSettled(before, after, failures) : after;
    }

    private static TaskRecord MarkSettled(TaskRecord before, TaskRecord after, FailureLog failures)
    {
        // Every time was owed. So a time that has had a run, and is neither owed nor a success, was dismissed.
        var view = new TaskRunsView(before, failures, ClusterVersion.V07);
        var settled =
            view.Times.Where(timeMs => view.At(timeMs) is { Status: TimeStatus.NotOwed, Latest: not null });
        foreach (var timeMs in settled.ToList())
        {
            failures.Mark(after.Id, timeMs, timeMs, RunFlags.Dismissed);
            after = RunFlagRules.Dismiss(after, timeMs, timeMs);
        }

        return after;
    }
}

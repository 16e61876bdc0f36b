using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Decides whether a task is failing, which it is while it has an open failure. A failure stays open until it is
/// dismissed, or a run for the same or a later scheduled time succeeds. For example, if Tuesday fails and a late retry
/// of Monday then succeeds, Tuesday's failure stays open. The last row of the history no longer shows it, so the record
/// stores it as <see cref="TaskRecord.KeptFailure"/>. Each run with its own body has a separate failure, in
/// <see cref="OwnBodies"/>. <c>RecordChange</c> calls <see cref="Carry"/> after every change. Pure functions.
/// </summary>
internal static class FailureRules
{
    /// <summary>Returns the changed task with the right <see cref="TaskRecord.OpenFailure"/>.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (!before.HasAnyFailure && !after.HasAnyFailure)
            return after;
        if (!after.JustEnded.IsEmpty)
        {
            after = after with
            {
                KeptFailure = FindFailureToKeep(after, before.ScheduledFailure, after.JustEnded),
                OwnBodies = after.JustEnded.Aggregate(after.OwnBodies, static (own, run) => own?.NoteEnd(run)),
            };
        }

        // A task that finishes with an open failure has failed, even if the run that ended last has succeeded.
        return after is { Phase: TaskPhase.Completed, HasFailed: true }
            ? after with { Phase = TaskPhase.Failed }
            : after;
    }

    /// <summary>
    /// After the open failure was dismissed, an earlier failure that no success has ended becomes open.
    /// </summary>
    public static TaskRecord ReplaceDismissed(TaskRecord task)
    {
        // A failed run whose retry was cancelled counts as failed.
        var oldestFirst = new RecordRunsView(task).Rows.AsEnumerable().Reverse()
            .Select(static run => run.IsFailure ? run with { Status = RunStatus.Failed } : run);
        return task with { KeptFailure = FindFailureToKeep(task, openBefore: null, oldestFirst) };
    }

    /// <summary>
    /// The open failure after these runs have ended. Null if there is none, or if the history shows it.
    /// </summary>
    private static FinishedRun? FindFailureToKeep(
        TaskRecord task, FinishedRun? openBefore, IEnumerable<FinishedRun> ended)
    {
        var open = openBefore;
        foreach (var run in ended)
        {
            var counts = run is { Status: RunStatus.Ok or RunStatus.Failed, IsDismissed: false, HasOwnBody: false };
            if (counts && (open is null || Replaces(run, open, task)))
                open = run.Status == RunStatus.Failed ? run : null;
        }

        if (open is null)
            return null;

        var shown = task.History!.FailureAtEnd();
        if (shown is null || shown.Sequence != open.Sequence)
            return open with { Answer = "", Message = "" };

        // The history shows the failure, so it need not be kept. But only the newest row has the worker's log. If this
        // row has lost it, a copy with the log is kept.
        return shown.Log == open.Log ? null : shown with { Log = open.Log };
    }

    /// <summary>Whether the result of a run overrules the open failure.</summary>
    private static bool Replaces(FinishedRun run, FinishedRun failure, TaskRecord task)
    {
        var isSameOrLaterTime = run.ScheduledMs >= failure.ScheduledMs;

        // A clock that was ahead has sent Friday's run on Monday, and it failed. Tuesday's result replaces that
        // failure, or the task would count as failing until Friday.
        var isFailureOfFastClock = failure.ScheduledMs > run.EndMs;

        // All runs of a one-time task do the same work, whatever their scheduled time is.
        return isSameOrLaterTime || isFailureOfFastClock || task.Definition.Type == TaskType.OneShot;
    }
}

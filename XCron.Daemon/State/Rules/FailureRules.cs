using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Decides whether a task is failing. A failure stays open until it is dismissed, or a run for the same or a later
/// scheduled time succeeds. Neither the order in which runs end nor the length of the history matters. Each of
/// the <see cref="OwnBodies"/> has a failure apart from this. Pure functions.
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
                KeptFailure = FindKept(after, before.ScheduledFailure, after.JustEnded),
                OwnBodies = after.JustEnded.Aggregate(after.OwnBodies, static (own, run) => own?.NoteEnd(run)),
            };
        }

        return after is { Phase: TaskPhase.Completed, HasFailed: true }
            ? after with { Phase = TaskPhase.Failed }
            : after;
    }

    /// <summary>The open failure was dismissed. An earlier one that no success has ended takes its place.</summary>
    public static TaskRecord ReplaceDismissed(TaskRecord task)
    {
        var runs = new RecordAccount(task).Rows.AsEnumerable().Reverse()
            .Select(static run => run.IsFailure ? run with { Status = RunStatus.Failed } : run);
        return task with { KeptFailure = FindKept(task, null, runs) };
    }

    /// <summary>Returns the open failure after these runs, unless the history shows it.</summary>
    private static FinishedRun? FindKept(TaskRecord task, FinishedRun? open, IEnumerable<FinishedRun> ended)
    {
        foreach (var run in ended)
        {
            if (run is { Status: RunStatus.Ok or RunStatus.Failed, IsDismissed: false, HasOwnBody: false }
                && (open is null || Replaces(run, open, task)))
                open = run.Status == RunStatus.Failed ? run : null;
        }

        if (open is null || task.History!.FailureAtEnd() is not { } shown || shown.Sequence != open.Sequence)
            return open is null ? null : open with { Answer = "", Message = "" };
        return shown.Log == open.Log ? null : shown with { Log = open.Log };
    }

    /// <summary>
    /// All runs of a one-time task do the same work. A failure in the future comes from a clock that was ahead.
    /// </summary>
    private static bool Replaces(FinishedRun run, FinishedRun failure, TaskRecord task) =>
        run.ScheduledMs >= failure.ScheduledMs || failure.ScheduledMs > run.EndMs
        || task.Definition.Type == TaskType.OneShot;
}

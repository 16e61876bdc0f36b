using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tasks.Rules;

/// <summary>
/// Decides whether a task is failing. A failure stays open until a run for the same or a later scheduled time succeeds.
/// The order in which runs end does not matter, and neither does the length of the history. Pure functions.
/// </summary>
internal static class FailureRules
{
    /// <summary>Returns the changed task with the right <see cref="TaskRecord.OpenFailure"/>.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (before.FailCount == 0 && after.FailCount == 0)
            return after;
        if (!after.JustEnded.IsEmpty)
            after = after with { KeptFailure = FindKept(before, after) };
        return after is { Phase: TaskPhase.Completed, HasFailed: true }
            ? after with { Phase = TaskPhase.Failed }
            : after;
    }

    private static FinishedRun? FindKept(TaskRecord before, TaskRecord after)
    {
        var open = before.OpenFailure;
        foreach (var run in after.JustEnded)
        {
            if (run.Status is RunStatus.Ok or RunStatus.Failed && (open is null || Replaces(run, open, after)))
                open = run.Status == RunStatus.Failed ? run : null;
        }

        return open is null || open.Sequence == after.History!.FailureAtEnd()?.Sequence
            ? null
            : open with { Answer = "", Message = "" };
    }

    /// <summary>
    /// All runs of a one-time task do the same work. A failure in the future comes from a clock that was ahead.
    /// </summary>
    private static bool Replaces(FinishedRun run, FinishedRun failure, TaskRecord task) =>
        run.ScheduledMs >= failure.ScheduledMs || failure.ScheduledMs > run.EndMs
        || EncodedDefinition.TypeOf(task.Definition) == TaskType.OneShot;
}

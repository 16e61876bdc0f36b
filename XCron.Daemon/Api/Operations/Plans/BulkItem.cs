using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>
/// A task that a call wants to change, or a scheduled time that it wants to repair. TimeMs is 0 for a whole task. Seen
/// is the latest run of the time when the call found it, or null if it had none.
/// </summary>
internal sealed record BulkItem(TaskId Task, long TimeMs, RunView? Seen)
{
    /// <summary>The task as the call has just read it. Null if the planner must read it.</summary>
    public TaskRecord? Found { get; init; }

    /// <summary>Whether the repair opens a further run in the task.</summary>
    public bool NeedsRoom { get; init; } = TimeMs != 0 && Seen is not { IsOpen: true };

    public static BulkItem Of(TaskRecord task) => new(task.Id, TimeMs: 0, Seen: null) { Found = task };

    /// <summary>
    /// Whether this is still the run that the call has seen. An open run stays the same through further attempts. An
    /// ended run does not if somebody has retried it since, because a retry keeps its number.
    /// </summary>
    public bool Means(RunView latest)
    {
        if (Seen is null || latest.Sequence != Seen.Sequence)
            return false;
        return Seen.IsOpen || (!latest.IsOpen && latest.Attempt == Seen.Attempt);
    }
}

using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>What the index keeps of each task, so that a scan can skip the task without reading it.</summary>
/// <param name="EarliestRunMs">See <see cref="TaskFrame.EarliestRunMs"/>.</param>
/// <param name="Queue">See <see cref="HashOfQueue"/>.</param>
internal readonly record struct ScanKeys(long EarliestRunMs, TaskTraits Traits, byte Queue = 0)
{
    public static ScanKeys Of(in TaskFrame task, TaskQueue? queue) => new(
        task.EarliestRunMs,
        TraitsOf(task.Definition, task.Phase, task.NextDelayMs, task.MayHaveFailed),
        HashOfQueue(queue?.Name));

    public static ScanKeys Of(TaskRecord task) => new(
        TaskFrame.EarliestRunOf(task),
        TraitsOf(
            task.Definition, task.Phase, task.NextDelayMs, mayHaveFailed: task.FailCount > 0 || !task.Runs.IsEmpty),
        HashOfQueue(task.Queue?.Name));

    /// <summary>0 for the default queue. Two queues can have the same hash, and it differs between processes.</summary>
    public static byte HashOfQueue(string? name) =>
        name is null or "" or TaskQueue.Default
            ? (byte)0
            : (byte)(1 + ((uint)name.GetHashCode(StringComparison.Ordinal) % byte.MaxValue));

    private static TaskTraits TraitsOf(EncodedDefinition definition, TaskPhase phase, long delayMs, bool mayHaveFailed)
    {
        var traits = phase == TaskPhase.Paused ? TaskTraits.Paused : TaskTraits.None;
        if (definition.Type == TaskType.Periodic)
            traits |= TaskTraits.Periodic | TaskTraits.Repairable;
        if (mayHaveFailed || phase is TaskPhase.Failed or TaskPhase.Expired)
            traits |= TaskTraits.Troubled | TaskTraits.Repairable;
        return delayMs == 0 ? traits : traits | TaskTraits.Delayed;
    }
}

/// <summary>Properties that few of all tasks have.</summary>
[Flags]
internal enum TaskTraits : byte
{
    None = 0,
    Periodic = 1,
    Paused = 2,

    /// <summary>The task has failed or expired, has had a failed run, or has an open run that may be one.</summary>
    Troubled = 4,

    /// <summary>Periodic or troubled. No other task has a run to retry or to dismiss.</summary>
    Repairable = 8,

    /// <summary>Jitter delays its next run.</summary>
    Delayed = 16,
}

/// <summary>Selects tasks by their <see cref="ScanKeys"/>. A new filter selects all.</summary>
internal readonly record struct ScanFilter()
{
    /// <summary>Only tasks that may have a run by this time.</summary>
    public long DueByMs { get; init; } = long.MaxValue;

    /// <summary>Only tasks with all of these traits.</summary>
    public TaskTraits Traits { get; init; }

    /// <summary>Only tasks with none of these traits.</summary>
    public TaskTraits WithoutTraits { get; init; }

    /// <summary>Only tasks that may be in this window.</summary>
    public RunWindow? Window { get; init; }

    /// <summary>Only tasks whose queue has this <see cref="ScanKeys.HashOfQueue"/>.</summary>
    public byte? Queue { get; init; }

    /// <summary>Only tasks up to this id.</summary>
    public TaskId LastId { get; init; } = new(long.MaxValue);
}

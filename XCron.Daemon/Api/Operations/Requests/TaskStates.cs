using System.Diagnostics;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>The state and the next run of a task, as the API shows them.</summary>
internal static class TaskStates
{
    public const string Waiting = "waiting";

    /// <summary>The state of a task in the API, including whether it is waiting for its queue or its service.</summary>
    public static string Of(TaskRecord task, TimeProvider time) => task switch
    {
        { HasOnlyHeldRuns: true } => Of(TaskPhase.Paused, isRunning: false),
        { Runs.AreWaiting: true } => Waiting,
        _ => Of(task.Definition, task.Phase, !task.Runs.IsEmpty, NextRunMs(task), time),
    };

    /// <inheritdoc cref="Of(TaskRecord, TimeProvider)"/>
    public static string Of(in TaskFrame task, TimeProvider time) => task.IsRunning
        ? Of(task.ToRecord(queue: null), time)
        : Of(task.Definition, task.Phase, isRunning: false, NextRunMs(task), time);

    private static string Of(TaskPhase phase, bool isRunning) => isRunning ? "running" : phase switch
    {
        TaskPhase.Scheduled => "scheduled",
        TaskPhase.Paused => "paused",
        TaskPhase.Completed => "completed",
        TaskPhase.Failed => "failed",
        TaskPhase.Expired => "expired",
        _ => throw new UnreachableException($"No phase: {phase}."),
    };

    private static string Of(
        EncodedDefinition definition, TaskPhase phase, bool isRunning, long nextRunMs, TimeProvider time)
    {
        var isWaiting = !isRunning && phase == TaskPhase.Scheduled && nextRunMs != 0
            && nextRunMs <= time.GetUtcNow().ToUnixTimeMilliseconds()
            && (!definition.Queue.IsEmpty || definition.IsInOrder || definition.RetryForMs != 0);
        return isWaiting ? Waiting : Of(phase, isRunning);
    }

    /// <summary>When the task runs next, or 0.</summary>
    public static long NextRunMs(TaskRecord record) =>
        NextRunMs(record.Phase, record.QueuedDueMs, record.NextRunMs);

    public static long NextRunMs(in TaskFrame task) => NextRunMs(task.Phase, task.QueuedDueMs, task.NextRunMs);

    private static long NextRunMs(TaskPhase phase, long queuedDueMs, long nextRunMs) =>
        phase == TaskPhase.Paused ? 0 : queuedDueMs != 0 ? queuedDueMs : nextRunMs;
}

using System.Diagnostics;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>The state and the next run of a task, as the API shows them.</summary>
internal static class TaskStates
{
    public const string Waiting = "waiting";

    /// <summary>The state of a task in the API, including whether it is waiting for its queue or its service.</summary>
    public static string Of(TaskRecord task, long nowMs) => task switch
    {
        { HasOnlyHeldRuns: true } => NameOf(TaskPhase.Paused),
        { Runs.AreWaiting: true } => Waiting,
        _ => Of(task.Definition, task.Phase, isRunning: !task.Runs.IsEmpty, NextRunMs(task), nowMs),
    };

    /// <inheritdoc cref="Of(TaskRecord, long)"/>
    public static string Of(in TaskFrame task, long nowMs) => task.IsRunning
        ? Of(task.ToRecord(queue: null), nowMs)
        : Of(task.Definition, task.Phase, isRunning: false, NextRunMs(task), nowMs);

    /// <summary>When the task runs next, or 0.</summary>
    public static long NextRunMs(TaskRecord record) =>
        NextRunMs(record.Phase, record.QueuedDueMs, record.NextRunMs);

    public static long NextRunMs(in TaskFrame task) => NextRunMs(task.Phase, task.QueuedDueMs, task.NextRunMs);

    private static string NameOf(TaskPhase phase) => phase switch
    {
        TaskPhase.Scheduled => "scheduled",
        TaskPhase.Paused => "paused",
        TaskPhase.Completed => "completed",
        TaskPhase.Failed => "failed",
        TaskPhase.Expired => "expired",
        _ => throw new UnreachableException($"No phase: {phase}."),
    };

    private static string Of(EncodedDefinition definition, TaskPhase phase, bool isRunning, long nextRunMs, long nowMs)
    {
        if (isRunning)
            return "running";

        // A due task is shown as waiting only if something can hold it back: a queue, in_order, or, with retry.for, a
        // service that is in trouble.
        var isDue = phase == TaskPhase.Scheduled && nextRunMs != 0 && nextRunMs <= nowMs;
        return isDue && CanBeHeldBack(definition) ? Waiting : NameOf(phase);
    }

    private static bool CanBeHeldBack(EncodedDefinition definition) =>
        !definition.Queue.IsEmpty || definition.IsInOrder || definition.RetriesForTime;

    private static long NextRunMs(TaskPhase phase, long queuedDueMs, long nextRunMs)
    {
        if (phase == TaskPhase.Paused)
            return 0;
        return queuedDueMs != 0 ? queuedDueMs : nextRunMs;
    }
}

using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>
/// What a request will do to one task. Warnings and dry runs are computed from it before anything is proposed.
/// </summary>
/// <param name="Before">The task as it is, or null if no task has its name.</param>
/// <param name="After">A preview of the task, or null if it is deleted. Its chain links may be wrong.</param>
/// <param name="Steps">The commands, if they are known. Empty if nothing changes.</param>
internal sealed record PlannedTask(TaskRecord? Before, TaskRecord? After, List<TaskCommand> Steps)
{
    /// <summary>Empty if the task is deleted.</summary>
    public ByteString Definition => UnsafeByteOperations.UnsafeWrap(After?.DefinitionBytes);

    /// <summary>
    /// Whether the request creates a new task. Before can still be set: a replace makes a new task in place of one that
    /// has finished or has another type. The new task has none of its runs.
    /// </summary>
    public bool IsNew => Steps is [{ Create: not null }, ..];

    /// <summary>
    /// Whether the request gives a whole definition, although its author may not have seen the old one.
    /// </summary>
    public bool IsReplacement { get; init; }

    /// <summary>Whether the steps decide when the task runs next.</summary>
    public bool MovesRuns => IsNew || Steps is [{ Update.ReplacesDue: true }, ..]
        || (After is not null && After.Phase != Before?.Phase);

    public bool IsPaused => After?.Phase == TaskPhase.Paused;

    /// <summary>The new task takes the place of the former one, if there is one.</summary>
    public static PlannedTask OfCreate(CreateTask create, TaskRecord? former)
    {
        var isPaused = create.Definition.View.IsPaused;
        var after = new TaskRecord
        {
            Id = default,
            CreateTimeMs = create.CreateTimeMs,
            DefinitionBytes = create.Definition.ToByteArray(),
            Revision = 1,
            Phase = isPaused ? TaskPhase.Paused : TaskPhase.Scheduled,
            NextDueMs = create.FirstDueMs,
            Plan = create.Plan,
        };
        return new(former, after, [new() { Create = new CreateTasks { Tasks = { create } } }]);
    }

    public static PlannedTask OfDelete(TaskRecord task) =>
        new(task, null, [new TaskCommand { Delete = new DeleteTask { TaskId = task.Id.Value } }]);
}

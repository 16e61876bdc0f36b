using System.Diagnostics.CodeAnalysis;

namespace XCron.Daemon.State.Store;

/// <summary>Says whom a task belongs to: which session sends its callbacks, and which team may see it.</summary>
internal static class TaskOwners
{
    /// <summary>
    /// The session that sends the callbacks of a task. Each queue has only one sender, so its limits are exact.
    /// </summary>
    public static OwnerSession Of(this Ownership owners, TaskRecord task) => owners.Of(ShardOf(task.Id, task.Queue));

    /// <summary>
    /// The shard whose owner sends the callbacks of a task. It depends on the queue, or on the id for tasks in the
    /// default queue.
    /// </summary>
    public static ShardId ShardOf(TaskId id, TaskQueue? queue) => queue?.Shard ?? ShardId.Of(id);

    /// <summary>Whether this session owns the task.</summary>
    public static bool MayClaim(this Ownership owners, OwnerSession session, TaskRecord task) =>
        !session.IsNone && owners.Of(task) == session;

    /// <summary>Whether the task exists, and a caller that is limited to this prefix of names may see it.</summary>
    public static bool Covers(this NamePrefix prefix, [NotNullWhen(true)] TaskRecord? task) =>
        task is not null && prefix.Covers(task.Definition.Utf8Name);
}

using System.Collections.Immutable;

namespace XCron.Daemon.State;

/// <summary>
/// Connects a task to its neighbours in a chain. A task with <c>@after</c> is a follower, and the task that it names
/// there is its predecessor. Invariant: a follower is listed among the followers of its predecessor. While the
/// predecessor is missing, as during a restore, the follower is in <c>ITaskLookup.Unlinked</c> instead.
/// </summary>
/// <param name="Predecessor">The task after which this task runs; 0 for none.</param>
/// <param name="Followers">The tasks that run after this task, sorted.</param>
internal sealed record ChainLinks(TaskId Predecessor, ImmutableArray<TaskId> Followers)
{
    /// <summary>There is a limit because the end of a run changes all followers within one log entry.</summary>
    public const int MaxFollowers = 10_000;

    /// <summary>Returns null for a task that is in no chain.</summary>
    public static ChainLinks? Of(TaskId predecessor, IEnumerable<TaskId> followers) =>
        OfSorted(predecessor, [.. followers.Order()]);

    /// <inheritdoc cref="Of"/>
    public static ChainLinks? OfSorted(TaskId predecessor, ImmutableArray<TaskId> followers) =>
        predecessor == default && followers.IsEmpty ? null : new ChainLinks(predecessor, followers);
}

using System.Collections.Immutable;

namespace XCron.Daemon.State;

/// <summary>
/// The place of a task in a chain. Invariant: a task is among the followers of its predecessor, whose name is in its
/// format. Otherwise it is in <c>ITaskLookup.Unlinked</c>.
/// </summary>
/// <param name="Predecessor">The task after which it runs; 0 for none.</param>
/// <param name="Followers">The tasks that run after it, sorted.</param>
internal sealed record ChainLinks(TaskId Predecessor, ImmutableArray<TaskId> Followers)
{
    /// <summary>Each run of a task changes all its followers in one step of the log.</summary>
    public const int MaxFollowers = 10_000;

    /// <summary>Returns null for a task that is in no chain.</summary>
    public static ChainLinks? Of(TaskId predecessor, IEnumerable<TaskId> followers) =>
        OfSorted(predecessor, [.. followers.Order()]);

    /// <inheritdoc cref="Of"/>
    public static ChainLinks? OfSorted(TaskId predecessor, ImmutableArray<TaskId> followers) =>
        predecessor == default && followers.IsEmpty ? null : new ChainLinks(predecessor, followers);
}

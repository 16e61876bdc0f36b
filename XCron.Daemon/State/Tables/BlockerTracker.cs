using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Reports to the observers which <see cref="BlockingTime"/> a change of a task may have ended. Each owner remembers
/// which of its tasks wait for which blocking task, and then checks those tasks again. So this type never searches for
/// waiting tasks, and its cost does not depend on the length of a chain. <see cref="StateTables"/> calls it on the
/// applier's thread.
/// </summary>
/// <remarks>
/// Example: the Tuesday of "report" waits for the Monday of "import". When Monday succeeds, the oldest open time of
/// "import" changes. So "import" is reported, and the owner of "report" checks Tuesday again.
/// </remarks>
internal readonly struct BlockerTracker(TaskIndex needs, StateObservers observers)
{
    /// <summary>Asks the owners to check all their waiting tasks, whichever task holds them back.</summary>
    private static TaskId? AnyBlocker => null;

    /// <summary>Follows a change. Before is null for a new task, and after is null for a removed task.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        if (!MayBlock(before) && !MayBlock(after))
            return;

        var formerRole = RoleOf(before);
        var role = RoleOf(after);
        var isRenamed = before is not null && after is not null
            && !before.Definition.Utf8Name.SequenceEqual(after.Definition.Utf8Name);
        var hasNewRoleOrName = formerRole != role || isRenamed;
        if (hasNewRoleOrName)
        {
            var wasInChain = before?.Links is not null;
            var hasOnlyGainedFollowers = !isRenamed && HasOnlyMoreFollowers(formerRole, role);
            var mayHaveCutChain = wasInChain && !hasOnlyGainedFollowers;

            // A cut chain can end a wait between two other tasks. For example, in the chain import, clean, report, the
            // Tuesday of "import" waits for the Monday of "report". If "clean" leaves the chain, that wait ends,
            // although its blocking task has not changed. So all waiting tasks are checked.
            // If no chain is cut, this task may be one that others need and have not found so far. Such waits have the
            // blocking task BlockingTime.Missing.
            if (mayHaveCutChain)
                observers.BlockerChanged(AnyBlocker);
            else
                observers.BlockerChanged(BlockingTime.Missing);
        }

        // A new task has not held any other task back yet.
        if (before is null)
            return;
        if (hasNewRoleOrName || HaveTimesChanged(before, after!))
            observers.BlockerChanged(before.Id);
    }

    private static Role RoleOf(TaskRecord? task) => task is null
        ? default
        : new Role(Exists: true, task.IsWatched, task.IsInOrder, task.Predecessor, task.Followers.Length);

    private static bool HasOnlyMoreFollowers(Role before, Role after) =>
        before.FollowerCount < after.FollowerCount && before with { FollowerCount = after.FollowerCount } == after;

    /// <summary>
    /// The calendar counts too, because a task holds others back while its plan is outdated. So does the step of its
    /// backfill, because another backfill waits only until the step that it needs is done.
    /// </summary>
    private static bool HaveTimesChanged(TaskRecord before, TaskRecord after) =>
        Order.FirstOpenMs(before) != Order.FirstOpenMs(after) || before.Plan?.CalendarHash != after.Plan?.CalendarHash
        || before.Backfill?.Active?.Step != after.Backfill?.Active?.Step;

    /// <summary>
    /// Whether other tasks can wait for this task, through needs or through in_order. A need also waits for the steps
    /// before the needed task. To save a walk along the chain, this asks only whether any task has needs.
    /// </summary>
    private bool MayBlock(TaskRecord? task)
    {
        if (task is null)
            return false;
        var isWatchedOrInChain = task.IsWatched || task.Links is not null;
        var anyTaskHasNeeds = !needs.IsEmpty;
        return isWatchedOrInChain && (anyTaskHasNeeds || task.IsInOrder);
    }

    /// <summary>The properties of a task that decide which other tasks can wait for it.</summary>
    private readonly record struct Role(
        bool Exists, bool IsWatched, bool IsInOrder, TaskId Predecessor, int FollowerCount);
}

using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Finds what users have stored: tasks, queues and calendars. Both the applier's tables and the readers on other
/// threads offer it. So a check that uses only this interface gives a proposer the same answer as the applier.
/// </summary>
internal interface ITaskLookup
{
    /// <summary>The version in force. While this node replays its log, the cluster may have a newer one.</summary>
    ClusterVersion Version { get; }

    QueueTable Queues { get; }

    CalendarTable Calendars { get; }

    /// <summary>The tasks of each set.</summary>
    TaskIndex Sets { get; }

    /// <summary>The tasks that need each name.</summary>
    TaskIndex Needs { get; }

    /// <summary>The followers that no predecessor knows, by the name that they follow.</summary>
    TaskIndex Unlinked { get; }

    /// <summary>
    /// The latest due time of any removed one-time task with a name, or 0. See <see cref="SweptTimes"/>.
    /// </summary>
    long SweptDueMs { get; }

    TaskRecord? Find(TaskId id);

    TaskRecord? FindByName(string name);
}

internal static class TaskLookups
{
    /// <summary>
    /// The task that keeps others from taking a name, or null. A task that <see cref="TaskRecord.IsEvictable"/> does
    /// not count.
    /// </summary>
    public static TaskRecord? FindHolder(this ITaskLookup state, string name) =>
        state.FindByName(name) is { IsEvictable: false } holder ? holder : null;

    /// <summary>Whether the task has a follower with "fails" or "ends", which runs when a run of it fails.</summary>
    public static bool HasFallback(this ITaskLookup tasks, TaskRecord? task)
    {
        foreach (var id in task?.Followers ?? [])
        {
            if (tasks.Find(id)?.Definition.After is { When: not AfterWhen.Succeeds })
                return true;
        }

        return false;
    }
}

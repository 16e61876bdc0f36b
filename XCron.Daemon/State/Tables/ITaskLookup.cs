using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>Finds what users have stored. Rules that use only this give a proposer the answer of the applier.</summary>
internal interface ITaskLookup
{
    /// <summary>The version in force. While this node replays its log, the cluster may have a newer one.</summary>
    ClusterVersion Version { get; }

    QueueTable Queues { get; }

    CalendarTable Calendars { get; }

    TaskIndex Sets { get; }

    /// <summary>The tasks that need each name.</summary>
    TaskIndex Needs { get; }

    /// <summary>The followers that no predecessor knows, by the name that they follow.</summary>
    TaskIndex Unlinked { get; }

    /// <summary>The latest time of a one-time task with a name that was swept, or 0.</summary>
    long SweptDueMs { get; }

    TaskRecord? Find(TaskId id);

    TaskRecord? FindByName(string name);
}

internal static class TaskLookups
{
    /// <summary>The task that keeps others from taking a name, or null.</summary>
    public static TaskRecord? FindHolder(this ITaskLookup state, string name) =>
        state.FindByName(name) is { GivesWay: false } holder ? holder : null;
}

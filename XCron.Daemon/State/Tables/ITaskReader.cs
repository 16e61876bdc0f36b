using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>Reads the state from any thread while the applier changes it. Each call sees a consistent state.</summary>
internal interface ITaskReader : ITaskLookup
{
    /// <summary>
    /// The last applied command. All reads include its effects. After a snapshot was loaded, this is outdated until the
    /// next command is applied.
    /// </summary>
    LogIndex Applied { get; }

    /// <summary>Whether there is nothing that users stored.</summary>
    bool IsEmpty { get; }

    /// <summary>The live sessions and the owners of all shards.</summary>
    Ownership Ownership { get; }

    /// <summary>
    /// Copies the frames of the next tasks in a shard after an id, in the order of ids, as many as fit. Returns the
    /// number of bytes, or 0 if there are no more tasks. If the next frame does not fit, returns the complement of its
    /// size. To read all tasks, continue after the last id of each call, see <see cref="TaskScan"/>.
    /// </summary>
    int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, in ScanFilter filter);

    /// <inheritdoc cref="TaskStore.TryFindNamed"/>
    bool TryFindNamed(ShardId shard, TaskId after, in ScanFilter filter, NameRange? names, List<TaskId> ids);

    /// <inheritdoc cref="TaskStore.FindName"/>
    byte[]? FindName(NameRange names, int skipped);

    /// <summary>See <see cref="TaskStore.OfferEntries"/>. False if this reader cannot.</summary>
    bool TryOfferEntries(ShardId shard, in ScanFilter filter, Predicate<IndexEntry> take, List<TaskId> others);

    /// <summary>Groups the tasks of a shard, see <see cref="TaskKinds"/>. False if this reader cannot.</summary>
    bool TryGroupAlike(ShardId shard, in ScanFilter filter, AlikeTasks found);

    /// <summary>All tasks as they are now. Needs memory only for tasks that change until it is disposed.</summary>
    FrozenTasks Freeze();

    /// <summary>The whole state at one moment. Waits while a batch of commands is applied.</summary>
    StateView View();

    StateCounters Counters { get; }

    /// <summary>The incidents, and which of them each address has received. Do not modify the result.</summary>
    AlertState Alerts { get; }

    /// <summary>
    /// The incidents that have not ended. A reader for a key with a prefix gets only those of the key's tasks.
    /// </summary>
    IEnumerable<Incident> OpenIncidents => Alerts.Incidents.Where(static incident => incident.Closed == 0);

    /// <summary>The watched tasks.</summary>
    DebtTable Debts { get; }

    /// <summary>The tasks that have an active backfill, sorted by when the backfill began.</summary>
    TimeIndex Backfilling { get; }

    /// <summary>The paused tasks that xcron resumes by itself, sorted by when their pause ends.</summary>
    TimeIndex PauseEnds { get; }

    /// <summary>The tasks that have unresolved times, sorted by when the latest was noticed.</summary>
    TimeIndex Unresolved { get; }

    SharedPauses Pauses { get; }

    RestorePauses RestorePauses { get; }

    /// <summary>The latest failed runs of all tasks.</summary>
    FailureLog Failures { get; }

    Journal Journal { get; }

    StartTable Start { get; }

    DroppedFailures Dropped { get; }

    /// <summary>Says what holds a time back. It sees all tasks, also in a reader for a key with a prefix.</summary>
    Order Order { get; }

    /// <summary>Says whether a time may be sent by hand. It also sees all tasks.</summary>
    ManualRunCheck ManualRuns { get; }

    TargetWaits TargetWaits { get; }

    /// <summary>The memory of all tasks, including the space that they will need when they run.</summary>
    long TaskBytes { get; }
}

internal static class TaskReaders
{
    public static TaskRunsView ViewOf(this ITaskReader state, TaskRecord task) =>
        new(task, state.Failures, state.Version);
}

using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies the commands that create, change and delete queues, and stores how many runs wait in each.
/// </summary>
internal static class QueueHandlers
{
    public static bool IsValid(SetQueue command) =>
        command.Name is not ("" or TaskQueue.Default) && LimitsAfter(command, before: null).AreValid;

    /// <summary>
    /// A limit that the command leaves out stays as it was. <paramref name="before"/> is null for a new queue.
    /// </summary>
    public static QueueLimits LimitsAfter(SetQueue command, QueueLimits? before) => new()
    {
        MaxConcurrent = command.HasMaxConcurrent ? command.MaxConcurrent : before?.MaxConcurrent ?? 0,
        MaxPerSecond = command.HasMaxPerSecond ? command.MaxPerSecond : before?.MaxPerSecond ?? 0,
        IsPaused = command.HasPaused ? command.Paused : before?.IsPaused ?? false,
    };

    public static ApplyResult Apply(StateTables tables, SetQueue command, LogIndex index)
    {
        var queue = tables.Queues.Find(command.Name);
        var before = queue?.Limits ?? new QueueLimits();
        var limits = LimitsAfter(command, before);
        if (!IsValid(command))
            return new ApplyResult(ResultCode.Invalid);
        if (queue is null && tables.Queues.Count == QueueTable.MaxQueues)
            return new ApplyResult(ResultCode.TooManyQueues);

        var stored = queue ?? tables.Queues.Add(command.Name, limits);
        stored.Limits = limits;
        stored.UpdateRetryTime(tables.Changes.TimeMs, tables.Version);
        NoteInJournal(tables, command.Name, queue is null ? null : before, limits);
        tables.Observers.QueueChanged();

        // A pause also stops the attempts that are claimed and not yet sent. Shards may have moved, so any session may
        // have such an attempt.
        if (limits.IsPaused && !before.IsPaused && queue is { Running: > 0 })
            tables.Owners.RaiseSendBarrier(static _ => true, index);
        return new ApplyResult(ResultCode.Ok);
    }

    public static ApplyResult Apply(StateTables tables, DeleteQueue command)
    {
        if (tables.Queues.Find(command.Name) is not { } queue)
            return new ApplyResult(ResultCode.NoSuchQueue);

        // Old failed one-time tasks do not keep a queue in use. They are removed with it.
        if (queue.Tasks > tables.KeptInQueues.CountOf(queue.Name) || queue.Running > 0)
            return new ApplyResult(ResultCode.QueueInUse);
        foreach (var kept in tables.KeptInQueues.Of(queue.Name))
            tables.Displace(tables.Find(kept));

        tables.Queues.Remove(queue);
        NoteInJournal(tables, command.Name, queue.Limits, after: null);
        tables.Observers.QueueChanged();
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>
    /// Stores the number of waiting runs that the owner of a queue reports, so that every node can show it.
    /// </summary>
    public static void Apply(StateTables tables, QueueWait wait, OwnerSession session)
    {
        if (tables.Queues.Find(wait.Queue) is { } queue
            && tables.Owners.Current.Of(queue.Shard) == session)
            queue.Waiting = wait.Waiting;
    }

    /// <summary>The limits are null before a create, and after a delete.</summary>
    private static void NoteInJournal(StateTables tables, string name, QueueLimits? before, QueueLimits? after)
    {
        if (before != after)
            tables.Changes.Note(ChangeKind.Queue, name, ActionOf(before, after), MessageOf(before), MessageOf(after));
    }

    private static ChangeAction ActionOf(QueueLimits? before, QueueLimits? after)
    {
        if (before is null)
            return ChangeAction.Create;
        if (after is null)
            return ChangeAction.Delete;
        var changesMoreThanPause = (before with { IsPaused = after.IsPaused }) != after;
        if (changesMoreThanPause)
            return ChangeAction.Update;
        return after.IsPaused ? ChangeAction.Pause : ChangeAction.Resume;
    }

    private static QueueMessage? MessageOf(QueueLimits? limits) => limits is null ? null : new QueueMessage
    {
        MaxConcurrent = limits.MaxConcurrent, MaxPerSecond = limits.MaxPerSecond, Paused = limits.IsPaused,
    };
}

using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>Creates, changes and deletes queues.</summary>
internal static class QueueHandlers
{
    public static bool IsValid(SetQueue command) =>
        command.Name is not ("" or TaskQueue.Default) && LimitsAfter(command, null).AreValid;

    /// <param name="command">The command.</param>
    /// <param name="before">Null for a new queue.</param>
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
        if (queue is null && tables.Queues.Count == QueueTable.Most)
            return new ApplyResult(ResultCode.TooManyQueues);

        if (queue is null)
            tables.Queues.Add(command.Name, limits);
        else
            queue.Limits = limits;
        Note(tables, command.Name, queue is null ? null : before, limits);
        tables.Observers.QueueChanged();

        // Shards may have moved: any process may have claimed a callback that it has not sent yet.
        if (limits.IsPaused && !before.IsPaused && queue is { Running: > 0 })
            tables.Owners.Recalled(static _ => true, index);
        return new ApplyResult(ResultCode.Ok);
    }

    public static ApplyResult Apply(StateTables tables, DeleteQueue command)
    {
        if (tables.Queues.Find(command.Name) is not { } queue)
            return new ApplyResult(ResultCode.NoSuchQueue);
        if (queue.Tasks > tables.KeptInQueues.CountOf(queue.Name) || queue.Running > 0)
            return new ApplyResult(ResultCode.QueueInUse);
        foreach (var kept in tables.KeptInQueues.Of(queue.Name))
            tables.Displace(tables.Find(kept));

        tables.Queues.Remove(queue);
        Note(tables, command.Name, queue.Limits, null);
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

    private static void Note(StateTables tables, string name, QueueLimits? before, QueueLimits? after)
    {
        if (before == after)
            return;
        var action = before is null ? ChangeAction.Create
            : after is null ? ChangeAction.Delete
            : before with { IsPaused = after.IsPaused } != after ? ChangeAction.Update
            : after.IsPaused ? ChangeAction.Pause
            : ChangeAction.Resume;
        tables.Changes.Note(ChangeKind.Queue, name, action, MessageOf(before), MessageOf(after));

        static QueueMessage? MessageOf(QueueLimits? limits) => limits is null ? null : new QueueMessage
        {
            MaxConcurrent = limits.MaxConcurrent, MaxPerSecond = limits.MaxPerSecond, Paused = limits.IsPaused,
        };
    }
}

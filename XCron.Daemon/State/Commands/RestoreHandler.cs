using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Adds the items of a backup or an export: tasks, queues, calendars, failed runs and entries of the journal. Each item
/// has its own result. An item that exists already changes nothing. A different item with the same id or name is
/// refused, unless the command replaces that task.
/// <para>
/// A command that replaces tasks lists the tasks that its proposer has read, in <c>Expected</c>. Such a command writes
/// all its items or none.
/// </para>
/// </summary>
internal static class RestoreHandler
{
    public static ApplyResult Apply(StateTables tables, Restore command)
    {
        tables.Observers.Restoring();
        var areItemsIndependent = command.Expected.Count == 0;
        var codes = areItemsIndependent ? Restore(tables, command.Items) : RestoreTogether(tables, command);
        var result = new ImportTasksResult { Codes = { codes } };
        if (command.ShowsHistory)
            tables.Observers.HistoryRestored();
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());
    }

    /// <summary>Returns a <see cref="ResultCode"/> for each item.</summary>
    public static int[] Restore(StateTables tables, IEnumerable<RestoreItem> items) =>
        [.. items.Select(item => Restore(tables, item))];

    /// <summary>Returns a <see cref="ResultCode"/>.</summary>
    public static int Restore(StateTables tables, RestoreItem item) => item.KindCase switch
    {
        RestoreItem.KindOneofCase.Task => Restore(tables, item.Task),
        RestoreItem.KindOneofCase.Queue => Restore(tables, item.Queue),
        RestoreItem.KindOneofCase.Calendar => CalendarHandlers.Restore(tables, item.Calendar),
        RestoreItem.KindOneofCase.Failure => RestoredFailures.Restore(tables, item.Failure),
        RestoreItem.KindOneofCase.Change => tables.Journal.Restore(item.Change),
        _ => throw new InvalidDataException("An item is of a kind that this version does not know."),
    };

    /// <summary>Replaces the expected tasks and writes all items, or changes nothing.</summary>
    public static int[] RestoreTogether(StateTables tables, Restore command)
    {
        // If several expected tasks have a problem, all items get the highest code.
        var refusal = command.Expected.Select(expected => CheckExpected(tables, expected)).Max();
        if (refusal != ResultCode.Ok)
            return [.. command.Items.Select(_ => refusal)];

        // The tables cannot undo a change, so the command is first tried on a copy.
        var trial = new RestoreTrial(tables);
        trial.CopyFor(command);
        var codes = Replace(trial.Tables, command);
        if (Array.TrueForAll(codes, static code => code == ResultCode.Ok))
            return Replace(tables, command);
        return Array.ConvertAll(codes, static code => code == ResultCode.Ok ? ResultCode.ChainRefused : code);
    }

    /// <summary>Returns the <see cref="ResultCode"/> for a task of a backup whose id exists in this cluster.</summary>
    public static int Compare(TaskRecordMessage task, TaskRecord known) =>
        task.Definition.Span.SequenceEqual(known.DefinitionBytes) ? ResultCode.Unchanged : ResultCode.IdTaken;

    /// <summary>Adds one task, and returns a <see cref="ResultCode"/>.</summary>
    public static int Restore(StateTables tables, TaskRecordMessage task)
    {
        var id = new TaskId(task.TaskId);
        var isReadable = task.Definition.View.TryRead(out var type, out var name, out _);
        if (task.TaskId <= 0 || !isReadable || type == TaskType.Unspecified)
            return ResultCode.Invalid;
        if (RestoredTask.Refusal(task, tables.Version) is not null)
            return ResultCode.Invalid;

        // A newer version would accept this task. So stop, as for an unknown command.
        if (type is not (TaskType.Periodic or TaskType.OneShot))
            throw new InvalidDataException($"Task {id} is of the type {(int)type}, unknown to this version.");
        if (tables.Tasks.Find(id) is { } known)
            return Compare(task, known);
        var holder = name.Length > 0 && tables.Names.Find(name) is { } holderId ? tables.Tasks.Find(holderId) : null;

        // An old failed one-time task is kept beyond its usual removal, only so that a person can still retry it. It
        // is evicted if both tasks want the name. If it is the backup's task, it is left out, and that is no error. If
        // it is the cluster's task (the holder), Displace removes it below.
        var isOldFailedOneTime = task.KeptUntilMs != 0;
        if (holder is not null && isOldFailedOneTime)
            return ResultCode.Unchanged;
        if (holder is { IsEvictable: false })
            return ResultCode.NameTaken;
        if (!tables.Queues.TryFind(task.Definition.Span, out var queue))
            return ResultCode.NoSuchQueue;
        if (!tables.Calendars.TryPlan(task.Definition.Span, task.Plan, out var plan))
            return ResultCode.NoSuchCalendar;

        var linking = new LinkCheck(tables).FindPredecessor(task.Definition.Span, id, out var predecessor);
        var waitsForPredecessor = linking == ResultCode.NoPredecessor && MayPredecessorComeLater(tables, task);
        if (linking != ResultCode.Ok && !waitsForPredecessor)
            return linking;
        var code = CheckChain(tables, task, waitsForPredecessor);
        if (code != ResultCode.Ok)
            return code;

        // The task is accepted. A run that is a failure in the backup may have been repaired or dismissed in this
        // cluster since. Settle adds these facts, so that nobody repeats the work.
        var backedUp = RestoredTask.RecordOf(task, queue, tables.Queues);
        var record = RestoredFailures.Settle(tables, backedUp);

        // Followers are restored first. Keep only those that are here and have this task as their predecessor.
        var followers = record.Followers.Distinct().Where(follower => tables.Tasks.Find(follower)?.Predecessor == id);
        var links = ChainLinks.Of(waitsForPredecessor ? record.Predecessor : predecessor, followers);
        tables.Displace(holder);
        tables.Create(record with { Links = links, Plan = plan }, name);

        // The followers are from the backup too, so they have not heard of the times that Settle has changed.
        var hasSettledFailures = !ReferenceEquals(record, backedUp);
        if (hasSettledFailures)
            RestoredFailures.PassToFollowers(tables, backedUp, record);
        tables.Changes.Note(ChangeAction.Restore, record);
        return ResultCode.Ok;
    }

    /// <summary>
    /// A restore writes followers before their predecessor, so that no run of the predecessor can end without them. So
    /// the predecessor may be missing, if the backup has its id and no task has that id yet.
    /// </summary>
    private static bool MayPredecessorComeLater(StateTables tables, TaskRecordMessage task) =>
        task.Predecessor > 0 && task.Predecessor != task.TaskId
        && tables.Tasks.Find(new TaskId(task.Predecessor)) is null;

    /// <summary>
    /// Returns a <see cref="ResultCode"/>. The task must be as the proposer has read it. It cannot be replaced while a
    /// service may be working on one of its runs, or while it is in a backfill.
    /// </summary>
    private static int CheckExpected(StateTables tables, ExpectedTask expected)
    {
        if (tables.Find(new TaskId(expected.TaskId)) is not { } task || task.Revision != expected.Revision)
            return ResultCode.Changed;
        if (!expected.Replace)
            return ResultCode.Ok;
        if (task.Runs.Any(static run => run is { IsUnderWay: true, IsUntouched: false }))
            return ResultCode.RunGoingOn;
        return Backfills.FirstOf(task, tables) is not null ? ResultCode.InBackfill : ResultCode.Ok;
    }

    /// <summary>
    /// Removes the tasks that the command replaces, and adds its items. A follower that is not replaced itself joins
    /// the task that takes the name of its predecessor.
    /// </summary>
    private static int[] Replace(StateTables tables, Restore command)
    {
        TaskRecord[] replaced =
        [
            .. command.Expected
                .Where(static expected => expected.Replace)
                .DistinctBy(static expected => expected.TaskId)
                .Select(expected => tables.Find(new TaskId(expected.TaskId)))
                .OfType<TaskRecord>(),
        ];

        // The replaced tasks are swept and not deleted. A delete would write into the journal that the task and its
        // debts are gone, but the restored task takes them over. Each task is read again, because removing one task
        // changes the records of its neighbours in the chain.
        foreach (var task in replaced)
            tables.Sweep(tables.Find(task.Id)!);
        var codes = Restore(tables, command.Items);
        foreach (var task in replaced)
        {
            if (FindSuccessor(tables, command, task.Definition.Name) is { } successor)
                RestoredFailures.MoveToSuccessor(tables, successor, task.Id);
        }

        return codes;
    }

    /// <summary>
    /// The task that has the name of a replaced task now, or else the restored task that had it before a rename.
    /// </summary>
    private static TaskRecord? FindSuccessor(StateTables tables, Restore command, string name)
    {
        var renamed = command.Items.Select(static item => item.Task).FirstOrDefault(task => task?.FormerName == name);
        return tables.FindByName(name) ?? tables.Find(new TaskId(renamed?.TaskId ?? 0));
    }

    /// <summary>
    /// Returns a <see cref="ResultCode"/>. All followers that the task has in the backup must be here already. A
    /// follower that came later would miss the runs that have ended in between.
    /// </summary>
    private static int CheckChain(StateTables tables, TaskRecordMessage task, bool waitsForPredecessor)
    {
        if (!tables.Version.Has(Rule.WholeChainsAreRestored))
            return ResultCode.Ok;
        if (waitsForPredecessor && task.Definition.View.After is { } after
            && tables.Unlinked.CountOf(after.Name) >= ChainLinks.MaxFollowers)
            return ResultCode.TooManyFollowers;
        if (task.Followers.Count == 0)
            return ResultCode.Ok;

        var name = task.Definition.View.Name;
        var hasAllFollowers = task.Followers.All(follower => tables.Unlinked.Contains(name, new TaskId(follower)));
        return hasAllFollowers ? ResultCode.Ok : ResultCode.FollowerMissing;
    }

    private static int Restore(StateTables tables, QueueMessage queue)
    {
        var limits = QueueFormat.LimitsOf(queue);
        if (queue.Name is "" or TaskQueue.Default || !limits.AreValid)
            return ResultCode.Invalid;
        if (tables.Queues.Find(queue.Name) is { } known)
            return known.Limits == limits ? ResultCode.Unchanged : ResultCode.NameTaken;
        if (tables.Queues.Count == QueueTable.MaxQueues)
            return ResultCode.TooManyQueues;

        var added = tables.Queues.Add(queue.Name, limits);
        added.RetriesFromMs = queue.RetriesFromMs;
        added.UpdateRetryTime(tables.Changes.TimeMs, tables.Version);
        tables.Changes.Note(ChangeKind.Queue, queue.Name, ChangeAction.Restore, null, null);
        tables.Observers.QueueChanged();
        return ResultCode.Ok;
    }
}

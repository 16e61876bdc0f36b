using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Adds the items of a backup or an export. Each has its own result. The same item again changes nothing. A different
/// one with the same id or name is refused, unless the command deletes that task first.
/// </summary>
internal static class RestoreHandler
{
    public static ApplyResult Apply(StateTables tables, Restore command)
    {
        tables.Observers.Restoring();
        var codes = command.Expected.Count == 0 ? Restore(tables, command.Items) : RestoreTogether(tables, command);
        var result = new ImportTasksResult { Codes = { codes } };
        if (command.ShowsHistory)
            tables.Observers.HistoryRestored();
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());
    }

    /// <summary>Returns a <see cref="ResultCode"/> for each item.</summary>
    public static int[] Restore(StateTables tables, IEnumerable<RestoreItem> items) =>
    [
        .. items.Select(item => item.KindCase switch
        {
            RestoreItem.KindOneofCase.Task => Restore(tables, item.Task),
            RestoreItem.KindOneofCase.Queue => Restore(tables, item.Queue),
            RestoreItem.KindOneofCase.Calendar => CalendarHandlers.Restore(tables, item.Calendar),
            RestoreItem.KindOneofCase.Failure => RestoredFailures.Restore(tables, item.Failure),
            RestoreItem.KindOneofCase.Change => tables.Journal.Restore(item.Change),
            _ => throw new InvalidDataException("An item is of a kind that this version does not know."),
        }),
    ];

    /// <summary>Replaces the expected tasks and writes all items, or changes nothing.</summary>
    public static int[] RestoreTogether(StateTables tables, Restore command)
    {
        if (command.Expected.Select(expected => Refuse(tables, expected)).Max() is not ResultCode.Ok and var refusal)
            return [.. command.Items.Select(_ => refusal)];

        var trial = new RestoreTrial(tables);
        trial.CopyFor(command);
        var codes = Replace(trial.Tables, command);
        return Array.TrueForAll(codes, static code => code == ResultCode.Ok)
            ? Replace(tables, command)
            : Array.ConvertAll(codes, static code => code == ResultCode.Ok ? ResultCode.ChainRefused : code);
    }

    /// <summary>The <see cref="ResultCode"/> of a task whose id exists.</summary>
    public static int Compare(TaskRecordMessage task, TaskRecord known) =>
        task.Definition.Span.SequenceEqual(known.DefinitionBytes) ? ResultCode.Unchanged : ResultCode.IdTaken;

    public static int Restore(StateTables tables, TaskRecordMessage task)
    {
        var id = new TaskId(task.TaskId);
        var isReadable = task.Definition.View.TryRead(out var type, out var name, out _);
        if (task.TaskId <= 0 || !isReadable || type == TaskType.Unspecified
            || RestoredTask.Refusal(task, tables.Version) is not null)
            return ResultCode.Invalid;

        // As with a create, a newer version would accept it.
        if (type is not (TaskType.Periodic or TaskType.OneShot))
            throw new InvalidDataException($"Task {id} is of the type {(int)type}, unknown to this version.");
        if (tables.Tasks.Find(id) is { } known)
            return Compare(task, known);
        var holder = name.Length > 0 && tables.Names.Find(name) is { } holderId ? tables.Tasks.Find(holderId) : null;

        // A failure that would give way to the holder must not be the reason why a restore fails.
        if (holder is not null && task.KeptUntilMs != 0)
            return ResultCode.Unchanged;
        if (holder is { GivesWay: false })
            return ResultCode.NameTaken;
        if (!tables.Queues.TryFind(task.Definition.Span, out var queue))
            return ResultCode.NoSuchQueue;
        if (!tables.Calendars.TryPlan(task.Definition.Span, task.Plan, out var plan))
            return ResultCode.NoSuchCalendar;

        // Followers come before their predecessor, so that none of its runs can end without them.
        var linking = new Linking(tables).FindPredecessor(task.Definition.Span, id, out var predecessor);
        var comesLater = linking == ResultCode.NoPredecessor && task.Predecessor > 0 && task.Predecessor != task.TaskId
            && tables.Tasks.Find(new TaskId(task.Predecessor)) is null;
        if (linking != ResultCode.Ok && !comesLater)
            return linking;
        if (RefuseChain(tables, task, comesLater) is not ResultCode.Ok and var code)
            return code;

        var backedUp = RestoredTask.RecordOf(task, queue, tables.Queues);
        var record = RestoredFailures.Settle(tables, backedUp);
        var links = ChainLinks.Of(
            comesLater ? record.Predecessor : predecessor,
            record.Followers.Distinct().Where(follower => tables.Tasks.Find(follower)?.Predecessor == id));
        tables.Displace(holder);
        tables.Create(record with { Links = links, Plan = plan }, name);
        if (!ReferenceEquals(record, backedUp))
            RestoredFailures.PassOn(tables, backedUp, record);
        tables.Changes.Note(ChangeAction.Restore, record);
        return ResultCode.Ok;
    }

    private static int Refuse(StateTables tables, ExpectedTask expected) =>
        tables.Find(new TaskId(expected.TaskId)) is not { } task || task.Revision != expected.Revision
            ? ResultCode.Changed
        : expected.Replace && task.Runs.Any(static run => run is { IsUnderWay: true, IsUntouched: false })
            ? ResultCode.RunGoingOn
        : expected.Replace && Backfills.FirstOf(task, tables) is not null ? ResultCode.InBackfill
        : ResultCode.Ok;

    /// <summary>Other followers of a replaced task wait for its name, and join the task that takes it.</summary>
    private static int[] Replace(StateTables tables, Restore command)
    {
        TaskRecord[] replaced =
        [
            .. command.Expected.Where(static expected => expected.Replace).DistinctBy(static one => one.TaskId)
                .Select(expected => tables.Find(new TaskId(expected.TaskId))).OfType<TaskRecord>(),
        ];

        // The journal gets no delete, because the name and the debts live on. Each removal changes its chain.
        foreach (var task in replaced)
            tables.Sweep(tables.Find(task.Id)!);
        var codes = Restore(tables, command.Items);
        foreach (var task in replaced)
        {
            var name = task.Definition.Name;
            var renamed = command.Items.Select(static item => item.Task).FirstOrDefault(one => one?.FormerName == name);
            if ((tables.FindByName(name) ?? tables.Find(new TaskId(renamed?.TaskId ?? 0))) is { } successor)
                RestoredFailures.Relist(tables, successor, task.Id);
        }

        return codes;
    }

    /// <summary>A task that started without one of its followers would never pass those runs on.</summary>
    private static int RefuseChain(StateTables tables, TaskRecordMessage task, bool waitsForPredecessor)
    {
        if (!tables.Version.Has(Rule.WholeChainsAreRestored))
            return ResultCode.Ok;
        if (waitsForPredecessor && task.Definition.View.After is { } after
            && tables.Unlinked.CountOf(after.Name) >= ChainLinks.MaxFollowers)
            return ResultCode.TooManyFollowers;
        var name = task.Followers.Count == 0 ? "" : task.Definition.View.Name;
        return task.Followers.All(follower => tables.Unlinked.Contains(name, new TaskId(follower)))
            ? ResultCode.Ok
            : ResultCode.FollowerMissing;
    }

    private static int Restore(StateTables tables, QueueMessage queue)
    {
        var limits = QueueFormat.LimitsOf(queue);
        if (queue.Name is "" or TaskQueue.Default || !limits.AreValid)
            return ResultCode.Invalid;
        if (tables.Queues.Find(queue.Name) is { } known)
            return known.Limits == limits ? ResultCode.Unchanged : ResultCode.NameTaken;
        if (tables.Queues.Count == QueueTable.Most)
            return ResultCode.TooManyQueues;

        tables.Queues.Add(queue.Name, limits);
        tables.Changes.Note(ChangeKind.Queue, queue.Name, ChangeAction.Restore, null, null);
        tables.Observers.QueueChanged();
        return ResultCode.Ok;
    }
}

using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Tables on which <see cref="RestoreHandler"/> tries a restore. The tasks are too many to copy, so each item first
/// gets what it can touch: its queue, its calendar, and the whole chains around its id and its names. A dry run uses
/// this, and so does the log before it replaces a chain. Not thread-safe, but the real state may change meanwhile.
/// </summary>
internal sealed class RestoreTrial(ITaskLookup real)
{
    // The real tasks that were copied. From then on, only the copy counts, also if it is deleted.
    private readonly HashSet<TaskId> _copied = [];

    public StateTables Tables { get; } = new(new StateObservers(), new TaskIdSequence()) { Version = real.Version };

    /// <summary>The part of the memory of the tables that the real state has too.</summary>
    public long CopiedBytes { get; private set; }

    public TaskRecord? Find(TaskId id) => Tables.Find(id) ?? Uncopied(real.Find(id));

    public TaskRecord? FindByName(string name) => Tables.FindByName(name) ?? Uncopied(real.FindByName(name));

    /// <summary>Copies all that is not a task. Call this first, or never.</summary>
    public void Load(SnapshotHeader header)
    {
        Tables.Failures.Load(header);
        Tables.Journal.Load(header);
        foreach (var queue in header.Queues)
            QueueFormat.Load(Tables.Queues, queue);
        foreach (var calendar in header.Calendars)
            Tables.Calendars.Put(new StoredCalendar(calendar));
        CopiedBytes = Tables.TaskBytes;
    }

    /// <summary>Returns a <see cref="ResultCode"/> for each item, as the log would.</summary>
    public int[] Apply(Restore command)
    {
        if (command.Expected.Count == 0)
            return [.. command.Items.Select(Apply)];
        CopyFor(command);
        return RestoreHandler.RestoreTogether(Tables, command);
    }

    public void CopyFor(Restore command)
    {
        foreach (var expected in command.Expected)
            CopyChain(real.Find(new TaskId(expected.TaskId)));
        foreach (var item in command.Items)
            CopyFor(item);
    }

    private int Apply(RestoreItem item)
    {
        // Otherwise the check of a repeated restore would keep every task twice.
        if (item.Task is { } task && Find(new TaskId(task.TaskId)) is { } known)
            return RestoreHandler.Compare(task, known);
        CopyFor(item);
        return RestoreHandler.Restore(Tables, [item])[0];
    }

    private TaskRecord? Uncopied(TaskRecord? task) => task is null || _copied.Contains(task.Id) ? null : task;

    private void CopyFor(RestoreItem item)
    {
        if (item.Failure?.Failed is { } failed)
        {
            CopyChain(real.Find(new TaskId(failed.TaskId)));
            CopyChain(real.FindByName(failed.Definition.View.Name));
        }

        if (item.Task is not { } task || !task.Definition.View.TryRead(out _, out _, out _))
            return;

        CopyQueueAndCalendar(task.Definition.Span);
        foreach (var id in task.Followers.Append(task.TaskId).Append(task.Predecessor))
            CopyChain(real.Find(new TaskId(id)));
        foreach (var named in TasksAtNamesOf(task.Definition.Span))
            CopyChain(named);
    }

    /// <summary>The tasks that have its name or that of its predecessor, or wait for one of them.</summary>
    private IEnumerable<TaskRecord?> TasksAtNamesOf(EncodedDefinition definition)
    {
        string[] names = [definition.Name, definition.After?.Name ?? ""];
        return names.Where(static name => name.Length > 0).SelectMany(name =>
            real.Unlinked.Of(name).Where(id => !_copied.Contains(id)).Select(real.Find).Append(real.FindByName(name)));
    }

    private void CopyChain(TaskRecord? first)
    {
        if (Uncopied(first) is null)
            return;

        var chain = new SortedDictionary<long, TaskRecord>();
        var found = new Queue<TaskRecord?>([first]);
        var names = new HashSet<string>(StringComparer.Ordinal);
        while (found.TryDequeue(out var task))
        {
            if (task is null || !_copied.Add(task.Id) || !CanCopy(task, names))
                continue;
            chain.Add(task.Id.Value, task);
            foreach (var id in task.Followers.Append(task.Predecessor))
                found.Enqueue(real.Find(id));
            foreach (var named in TasksAtNamesOf(task.Definition))
                found.Enqueue(named);
        }

        var bytes = Tables.TaskBytes;
        foreach (var task in chain.Values)
        {
            var followers = task.Followers.Where(id => chain.GetValueOrDefault(id.Value)?.Predecessor == task.Id);
            Put(task with { Links = ChainLinks.Of(task.Predecessor, followers) });
            if (task.IsFollower && chain.GetValueOrDefault(task.Predecessor.Value)?.HasFollower(task.Id) != true)
                Tables.Unlinked.Add(task);
        }

        CopiedBytes += Tables.TaskBytes - bytes;
    }

    /// <summary>False only if the real state has changed during the trial.</summary>
    private bool CanCopy(TaskRecord task, HashSet<string> names)
    {
        CopyQueueAndCalendar(task.Definition);
        var name = task.Definition.Name;
        return Tables.Find(task.Id) is null && (name is "" || (Tables.FindByName(name) is null && names.Add(name)))
            && Tables.Queues.TryFind(task.Definition, out _) && Tables.Calendars.TryPlan(task.Definition, null, out _);
    }

    private void CopyQueueAndCalendar(EncodedDefinition definition)
    {
        if (real.Queues.Of(definition) is { } queue && Tables.Queues.Find(queue.Name) is null)
            Tables.Queues.Add(queue.Name, queue.Limits);
        if (definition.Calendar is { } terms && Tables.Calendars.Find(terms.Name) is null
            && real.Calendars.Find(terms.Name) is { } calendar)
            Tables.Calendars.Put(calendar);
    }

    /// <summary>Stores a task as it is, like a snapshot. A create would change its chain.</summary>
    private void Put(TaskRecord task)
    {
        task = task with { Queue = Tables.Queues.Of(task.Definition) };
        Tables.Tasks.Put(task);
        if (task.Definition.Utf8Name is { IsEmpty: false } name)
            Tables.Names.Add(name, task.Id);
        Tables.Queues.CountChanged(null, task);
        Tables.Calendars.TaskRedefined(null, task);
        Tables.Sets.Add(task);
        Tables.Index(null, task);
        Tables.ExpectBytes(TaskGrowth.Of(task));
    }
}

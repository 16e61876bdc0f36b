using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// A scratch copy of the state, on which <see cref="RestoreHandler"/> tries a restore. A dry run uses it, and so does
/// the applier before it replaces a chain.
/// <para>
/// There are too many tasks to copy them all. So before an item is tried, the trial copies only what the item can
/// touch: its queue, its calendar, and the whole chains around its id and its names. The trial is not thread-safe, but
/// the real state may change while it runs.
/// </para>
/// </summary>
internal sealed class RestoreTrial(ITaskLookup real)
{
    // The real tasks that were copied. From then on, only the copy counts, even after the trial has deleted it.
    private readonly HashSet<TaskId> _copied = [];

    public StateTables Tables { get; } = new(new StateObservers(), new TaskIdSequence()) { Version = real.Version };

    /// <summary>How much of the memory of <see cref="Tables"/> is taken by copies, and not by restored items.</summary>
    public long CopiedBytes { get; private set; }

    /// <summary>Finds a task as it would be after the items so far.</summary>
    public TaskRecord? Find(TaskId id) => Tables.Find(id) ?? UnlessCopied(real.Find(id));

    public TaskRecord? FindByName(string name) => Tables.FindByName(name) ?? UnlessCopied(real.FindByName(name));

    /// <summary>Copies the failed runs, the journal, the queues and the calendars. Call this first, or never.</summary>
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

    /// <summary>Tries a command. Returns the <see cref="ResultCode"/> that the applier would give each item.</summary>
    public int[] Apply(Restore command)
    {
        var areItemsIndependent = command.Expected.Count == 0;
        if (areItemsIndependent)
            return [.. command.Items.Select(Apply)];
        CopyFor(command);
        return RestoreHandler.RestoreTogether(Tables, command);
    }

    /// <summary>Copies everything that the command can touch.</summary>
    public void CopyFor(Restore command)
    {
        foreach (var expected in command.Expected)
            CopyChain(real.Find(new TaskId(expected.TaskId)));
        foreach (var item in command.Items)
            CopyFor(item);
    }

    private int Apply(RestoreItem item)
    {
        // A task that exists is only compared. Otherwise, the dry run of a repeated restore would copy every task.
        if (item.Task is { } task && Find(new TaskId(task.TaskId)) is { } known)
            return RestoreHandler.Compare(task, known);
        CopyFor(item);
        return RestoreHandler.Restore(Tables, item);
    }

    private TaskRecord? UnlessCopied(TaskRecord? task) => task is null || _copied.Contains(task.Id) ? null : task;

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
        for (var index = 0; index < task.Followers.Count; index++)
            CopyChain(real.Find(new TaskId(task.Followers[index])));
        CopyChain(real.Find(new TaskId(task.TaskId)));
        CopyChain(real.Find(new TaskId(task.Predecessor)));
        VisitTasksAtNamesOf(task.Definition.Span, CopyChain);
    }

    /// <summary>
    /// For the name of a definition and the name of its predecessor: the real task that has the name, and the unlinked
    /// followers that wait for it.
    /// </summary>
    private void VisitTasksAtNamesOf(EncodedDefinition definition, Action<TaskRecord?> visit)
    {
        foreach (var name in (ReadOnlySpan<string>)[definition.Name, definition.After?.Name ?? ""])
        {
            if (name.Length == 0)
                continue;
            foreach (var follower in real.Unlinked.Of(name))
            {
                if (!_copied.Contains(follower))
                    visit(real.Find(follower));
            }

            visit(real.FindByName(name));
        }
    }

    private void CopyChain(TaskRecord? start)
    {
        if (UnlessCopied(start) is null)
            return;

        var chain = CollectChain(start);
        var bytesBefore = Tables.TaskBytes;
        foreach (var task in chain.Values)
        {
            // The real state may have changed during the walk, so a link counts only if both of its tasks have it.
            var followers = task.Followers.Where(id => chain.GetValueOrDefault(id.Value)?.Predecessor == task.Id);
            Put(task with { Links = ChainLinks.Of(task.Predecessor, followers) });
            var isLinked = chain.TryGetValue(task.Predecessor.Value, out var predecessor)
                && predecessor.HasFollower(task.Id);
            if (task.IsFollower && !isLinked)
                Tables.Unlinked.Add(task);
        }

        CopiedBytes += Tables.TaskBytes - bytesBefore;
    }

    /// <summary>
    /// Finds the real tasks that are connected to a task by ids or names, and are not copied yet. It marks them as
    /// copied, and copies their queues and calendars. The key of the result is the id.
    /// </summary>
    private SortedDictionary<long, TaskRecord> CollectChain(TaskRecord? start)
    {
        var chain = new SortedDictionary<long, TaskRecord>();
        var found = new Queue<TaskRecord?>([start]);
        var names = new HashSet<string>(StringComparer.Ordinal);
        while (found.TryDequeue(out var task))
        {
            if (task is null || !_copied.Add(task.Id))
                continue;
            CopyQueueAndCalendar(task.Definition);
            if (!CanCopy(task, names))
                continue;

            chain.Add(task.Id.Value, task);
            foreach (var id in task.Followers.Append(task.Predecessor))
                found.Enqueue(real.Find(id));
            VisitTasksAtNamesOf(task.Definition, found.Enqueue);
        }

        return chain;
    }

    /// <summary>
    /// Whether the id and the name of the task are free in the copy, and its queue and calendar are there. That is
    /// false only if the real state has changed during the trial. Adds the name to the names of the chain.
    /// </summary>
    private bool CanCopy(TaskRecord task, HashSet<string> namesInChain)
    {
        var name = task.Definition.Name;
        if (Tables.Find(task.Id) is not null)
            return false;
        if (name.Length > 0 && (Tables.FindByName(name) is not null || !namesInChain.Add(name)))
            return false;
        return Tables.Queues.TryFind(task.Definition, out _) && Tables.Calendars.TryPlan(task.Definition, null, out _);
    }

    private void CopyQueueAndCalendar(EncodedDefinition definition)
    {
        if (real.Queues.Of(definition) is { } queue && Tables.Queues.Find(queue.Name) is null)
            Tables.Queues.Add(queue.Name, queue.Limits);
        if (definition.Calendar is { } spec && Tables.Calendars.Find(spec.Name) is null
            && real.Calendars.Find(spec.Name) is { } calendar)
            Tables.Calendars.Put(calendar);
    }

    /// <summary>Stores a task as it is, as loading a snapshot does. A create would also change its chain.</summary>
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
        Tables.ReserveBytes(TaskGrowth.Of(task));
    }
}

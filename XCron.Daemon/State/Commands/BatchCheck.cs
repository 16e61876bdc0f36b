using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using Kind = XCron.Proto.Tasks.TaskCommand.KindOneofCase;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Finds out whether the items of an atomic batch would succeed, without changing anything. The proposer uses it to
/// explain errors, and the applier to decide. All tasks of such a batch have names.
/// <para>
/// The check remembers what the earlier items would have changed. So a batch can create "export", and then a task that
/// follows "export". Only one item may create, update or delete each name.
/// </para>
/// </summary>
internal sealed class BatchCheck(ITaskLookup state)
{
    // What earlier items have made of each name that they have defined or removed.
    private readonly Dictionary<string, PlannedTask> _planned = new(StringComparer.Ordinal);

    // The number of followers of each name for which earlier items have changed that number.
    private readonly Dictionary<string, int> _followers = new(StringComparer.Ordinal);

    // The updates of earlier items, by the id of their task.
    private readonly Dictionary<long, UpdateTask> _updates = [];

    // The names that renamed tasks have given up.
    private readonly List<string> _formerNames = [];
    private readonly HashSet<string> _newQueues = new(StringComparer.Ordinal);
    private readonly HashSet<string> _newCalendars = new(StringComparer.Ordinal);

    /// <summary>After the last item: whether a task still follows the former name of a renamed one.</summary>
    public bool LosesFollowers => _formerNames.Exists(name => CountFollowers(name) > 0);

    /// <summary>
    /// Returns the <see cref="ResultCode"/> of the next item. Later items are checked as if it had succeeded. A pause
    /// or a resume that finds nothing to do is no error.
    /// </summary>
    public int Next(TaskCommand item) => item.KindCase switch
    {
        Kind.Create when item.Create.Tasks is [var task] => Create(task),
        Kind.Update => Update(item.Update),
        Kind.Delete => Delete(item.Delete),
        Kind.Pause or Kind.Resume when !state.Version.Has(Rule.CheckedPauses) => ResultCode.Ok,
        Kind.Pause => FindSurviving(item.Pause.TaskId) is null ? ResultCode.UnknownTask : ResultCode.Ok,
        Kind.Resume => Resume(item.Resume),
        Kind.SetQueue => SetQueue(item.SetQueue),
        Kind.SetCalendar => SetCalendar(item.SetCalendar),
        _ => ResultCode.Invalid,
    };

    private int SetQueue(SetQueue queue)
    {
        if (!QueueHandlers.IsValid(queue))
            return ResultCode.Invalid;
        var isNew = state.Queues.Find(queue.Name) is null && _newQueues.Add(queue.Name);
        return isNew && state.Queues.Count + _newQueues.Count > QueueTable.MaxQueues
            ? ResultCode.TooManyQueues
            : ResultCode.Ok;
    }

    private int SetCalendar(CalendarMessage calendar)
    {
        if (!StoredCalendar.IsValid(calendar))
            return ResultCode.Invalid;
        var isNew = state.Calendars.Find(calendar.Name) is null && _newCalendars.Add(calendar.Name);
        return isNew && state.Calendars.Count + _newCalendars.Count > CalendarTable.MaxCalendars
            ? ResultCode.TooManyCalendars
            : ResultCode.Ok;
    }

    /// <summary>In a batch, a create replaces the task that has the same name.</summary>
    private int Create(CreateTask task)
    {
        EncodedDefinition definition = task.Definition;
        if (!definition.TryRead(out var type, out var utf8Name, out _))
            return ResultCode.Invalid;
        if (type is not (TaskType.Periodic or TaskType.OneShot) || task.MostDelayMs is < 0 or > int.MaxValue)
            return ResultCode.Invalid;

        var name = Encoding.UTF8.GetString(utf8Name);
        return state.FindByName(name) switch
        {
            { Runs.IsEmpty: false } => ResultCode.RunGoingOn,
            { } replaced when Backfills.FirstOf(replaced, state) is not null => ResultCode.InBackfill,
            null when SweptTimes.MayHaveRun(state, definition, task.FirstDueMs, task.CreateTimeMs) =>
                ResultCode.MayHaveRun,
            _ => Define(name, definition),
        };
    }

    private int Update(UpdateTask update)
    {
        if (state.Find(new TaskId(update.TaskId)) is not { } task)
            return ResultCode.UnknownTask;
        var code = UpdateTaskHandler.Refuse(task, update);
        if (code != ResultCode.Ok)
            return code;
        if (UpdateTaskHandler.RelinksStep(state, task, update.Definition.Span))
            return ResultCode.InBackfill;

        _updates[update.TaskId] = update;
        var name = task.Definition.Name;
        var newName = update.Definition.View.Name;
        if (name == newName)
            return Define(name, update.Definition.Span);

        var mayRename = update.Renames && MayChange(name) && state.FindHolder(newName) is null;
        if (!mayRename)
            return ResultCode.Invalid;
        Plan(name, PlannedTask.Absent);
        _formerNames.Add(name);
        return Define(newName, update.Definition.Span);
    }

    private int Resume(ResumeTask resume)
    {
        if (FindSurviving(resume.TaskId) is not { } task)
            return ResultCode.UnknownTask;
        if (_updates.TryGetValue(resume.TaskId, out var update))
            task = UpdateTaskHandler.Preview(task, update, state.Version);
        return PauseHandler.IsValid(resume, task) ? ResultCode.Ok : ResultCode.Invalid;
    }

    /// <summary>Returns null if the task does not exist, or if an earlier item has deleted or replaced it.</summary>
    private TaskRecord? FindSurviving(long id)
    {
        if (state.Find(new TaskId(id)) is not { } task)
            return null;

        // An update, a delete and a create all plan the name, and only an update keeps the task.
        var isDeletedOrReplaced = !_updates.ContainsKey(id) && _planned.ContainsKey(task.Definition.Name);
        return isDeletedOrReplaced ? null : task;
    }

    private int Delete(DeleteTask delete)
    {
        if (state.Find(new TaskId(delete.TaskId)) is not { } task)
            return ResultCode.UnknownTask;
        var name = task.Definition.Name;
        if (!MayChange(name))
            return ResultCode.Invalid;

        Plan(name, PlannedTask.Absent);
        return DeleteTaskHandler.Refuse(state, task, hasFollowers: CountFollowers(name) > 0, isNeeded: false);
    }

    /// <summary>Gives a name a definition, and checks the predecessor, queue and calendar that it refers to.</summary>
    private int Define(string name, EncodedDefinition definition)
    {
        if (!MayChange(name))
            return ResultCode.Invalid;

        // "" means no predecessor. A cycle is planned without its link, so that later items can still be checked.
        var predecessor = definition.After?.Name ?? "";
        var isCycle = IsCycle(name, predecessor);
        Plan(name, PlannedTask.After(isCycle ? "" : predecessor));
        if (isCycle)
            return ResultCode.Cycle;
        if (predecessor.Length > 0 && !Find(predecessor).Exists)
            return ResultCode.NoPredecessor;
        if (predecessor.Length > 0 && CountFollowers(predecessor) > ChainLinks.MaxFollowers)
            return ResultCode.TooManyFollowers;

        var hasQueue = state.Queues.TryFind(definition, out _)
            || _newQueues.Contains(Encoding.UTF8.GetString(definition.Queue));
        if (!hasQueue)
            return ResultCode.NoSuchQueue;
        if (definition.Calendar is not { Name: var calendar })
            return ResultCode.Ok;
        var hasCalendar = state.Calendars.Find(calendar) is not null || _newCalendars.Contains(calendar);
        return hasCalendar ? ResultCode.Ok : ResultCode.NoSuchCalendar;
    }

    private bool MayChange(string name) => name.Length > 0 && !_planned.ContainsKey(name);

    /// <summary>Whether the task would follow itself, directly or through other tasks.</summary>
    private bool IsCycle(string name, string predecessor)
    {
        // A chain can have thousands of tasks. Walk along it only if a task with followers gets a new predecessor.
        if (predecessor.Length == 0 || predecessor == Find(name).Predecessor || CountFollowers(name) == 0)
            return predecessor == name;

        // Data from 0.3 can have unlinked followers whose names form a cycle already. So the walk also stops at a name
        // that it has seen.
        var earlier = predecessor;
        var seen = new HashSet<string>(StringComparer.Ordinal);
        while (earlier.Length > 0 && earlier != name && seen.Add(earlier))
            earlier = Find(earlier).Predecessor;
        return earlier == name;
    }

    /// <summary>Records what an item makes of a name, and corrects the numbers of followers.</summary>
    private void Plan(string name, PlannedTask task)
    {
        var formerPredecessor = Find(name).Predecessor;
        if (formerPredecessor.Length > 0)
            _followers[formerPredecessor] = CountFollowers(formerPredecessor) - 1;
        if (task.Predecessor.Length > 0)
            _followers[task.Predecessor] = CountFollowers(task.Predecessor) + 1;
        _planned[name] = task;
    }

    private PlannedTask Find(string name)
    {
        if (_planned.TryGetValue(name, out var planned))
            return planned;
        return state.FindByName(name) is { } task
            ? PlannedTask.After(task.Definition.After?.Name ?? "")
            : PlannedTask.Absent;
    }

    private int CountFollowers(string name)
    {
        if (_followers.TryGetValue(name, out var count))
            return count;
        var linked = state.FindByName(name)?.Followers.Length ?? 0;
        var unlinked = state.Version.Has(Rule.AdoptedFollowers) ? state.Unlinked.CountOf(name) : 0;
        return linked + unlinked;
    }

    /// <summary>
    /// A name after the items so far: whether a task has it, and the name of that task's predecessor, or "".
    /// </summary>
    private readonly record struct PlannedTask(bool Exists, string Predecessor)
    {
        public static PlannedTask Absent => new(Exists: false, Predecessor: "");

        public static PlannedTask After(string predecessor) => new(Exists: true, predecessor);
    }
}

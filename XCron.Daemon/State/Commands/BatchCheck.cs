using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using Kind = XCron.Proto.Tasks.TaskCommand.KindOneofCase;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Finds out whether the steps of an atomic batch would succeed, without changing anything. The proposer uses it to
/// explain errors, and the applier to decide. All tasks of such a batch have names.
/// </summary>
internal sealed class BatchCheck(ITaskLookup state)
{
    // What the steps so far have changed. A task has the name of its predecessor, "" for none, or null if it is gone.
    private readonly Dictionary<string, string?> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _followers = new(StringComparer.Ordinal);
    private readonly Dictionary<long, UpdateTask> _updates = [];
    private readonly List<string> _formerNames = [];
    private readonly HashSet<string> _newQueues = new(StringComparer.Ordinal);
    private readonly HashSet<string> _newCalendars = new(StringComparer.Ordinal);

    /// <summary>After the last step: whether a task still follows the former name of a renamed one.</summary>
    public bool LosesFollowers => _formerNames.Exists(name => CountFollowers(name) > 0);

    /// <summary>
    /// Returns the <see cref="ResultCode"/> of the next step. Later steps are checked as if it had succeeded. A pause
    /// or a resume that finds nothing to do is no error.
    /// </summary>
    public int Next(TaskCommand step) => step.KindCase switch
    {
        Kind.Create when step.Create.Tasks is [var task] => Create(task),
        Kind.Update => Update(step.Update),
        Kind.Delete => Delete(step.Delete),
        Kind.Pause or Kind.Resume when !state.Version.Has(Rule.CheckedPauses) => ResultCode.Ok,
        Kind.Pause => FindStaying(step.Pause.TaskId) is null ? ResultCode.UnknownTask : ResultCode.Ok,
        Kind.Resume => Resume(step.Resume),
        Kind.SetQueue => SetQueue(step.SetQueue),
        Kind.SetCalendar => SetCalendar(step.SetCalendar),
        _ => ResultCode.Invalid,
    };

    private int SetQueue(SetQueue queue)
    {
        if (!QueueHandlers.IsValid(queue))
            return ResultCode.Invalid;
        var isNew = state.Queues.Find(queue.Name) is null && _newQueues.Add(queue.Name);
        return isNew && state.Queues.Count + _newQueues.Count > QueueTable.Most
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

    private int Create(CreateTask task)
    {
        EncodedDefinition definition = task.Definition;
        if (!definition.TryRead(out var type, out var utf8Name, out _)
            || type is not (TaskType.Periodic or TaskType.OneShot) || task.MostDelayMs is < 0 or > int.MaxValue)
            return ResultCode.Invalid;
        var name = Encoding.UTF8.GetString(utf8Name);
        return state.FindByName(name) switch
        {
            { Runs.IsEmpty: false } => ResultCode.RunGoingOn,
            { } former when Backfills.FirstOf(former, state) is not null => ResultCode.InBackfill,
            null when SweptTimes.MayHaveRun(state, definition, task.FirstDueMs, task.CreateTimeMs) =>
                ResultCode.MayHaveRun,
            _ => Define(name, definition),
        };
    }

    private int Update(UpdateTask update)
    {
        if (state.Find(new TaskId(update.TaskId)) is not { } task)
            return ResultCode.UnknownTask;
        if (UpdateTaskHandler.Refuse(task, update) is not ResultCode.Ok and var code)
            return code;
        if (UpdateTaskHandler.RelinksStep(state, task, update.Definition.Span))
            return ResultCode.InBackfill;
        _updates[update.TaskId] = update;
        var name = task.Definition.Name;
        var newName = update.Definition.View.Name;
        if (name == newName)
            return Define(name, update.Definition.Span);
        if (!update.Renames || name.Length == 0 || _tasks.ContainsKey(name) || state.FindHolder(newName) is not null)
            return ResultCode.Invalid;

        Link(name, null);
        _formerNames.Add(name);
        return Define(newName, update.Definition.Span);
    }

    private int Resume(ResumeTask resume)
    {
        if (FindStaying(resume.TaskId) is not { } task)
            return ResultCode.UnknownTask;
        if (_updates.TryGetValue(resume.TaskId, out var update))
            task = UpdateTaskHandler.Preview(task, update, state.Version);
        return PauseHandler.IsValid(resume, task) ? ResultCode.Ok : ResultCode.Invalid;
    }

    /// <summary>Null also if an earlier step has deleted or replaced the task.</summary>
    private TaskRecord? FindStaying(long id) => state.Find(new TaskId(id)) is { } task
        && (_updates.ContainsKey(id) || !_tasks.ContainsKey(task.Definition.Name))
            ? task
            : null;

    private int Delete(DeleteTask delete)
    {
        if (state.Find(new TaskId(delete.TaskId)) is not { } task)
            return ResultCode.UnknownTask;
        var name = task.Definition.Name;
        if (name.Length == 0 || _tasks.ContainsKey(name))
            return ResultCode.Invalid;
        Link(name, null);
        return CountFollowers(name) > 0 ? ResultCode.HasFollowers
            : task.FindJobAtWork(state.Version) is not null ? ResultCode.JobAtWork
            : Backfills.FirstOf(task, state) is not null ? ResultCode.InBackfill
            : ResultCode.Ok;
    }

    private int Define(string name, EncodedDefinition definition)
    {
        if (name.Length == 0 || _tasks.ContainsKey(name))
            return ResultCode.Invalid;
        var predecessor = definition.After?.Name ?? "";
        var isCycle = IsCycle(name, predecessor);
        Link(name, isCycle ? "" : predecessor);
        if (isCycle)
            return ResultCode.Cycle;
        if (predecessor.Length > 0 && PredecessorOf(predecessor) is null)
            return ResultCode.NoPredecessor;
        if (predecessor.Length > 0 && CountFollowers(predecessor) > ChainLinks.MaxFollowers)
            return ResultCode.TooManyFollowers;
        if (!state.Queues.TryFind(definition, out _)
            && !_newQueues.Contains(Encoding.UTF8.GetString(definition.Queue)))
            return ResultCode.NoSuchQueue;
        return definition.Calendar is { Name: var calendar }
            && state.Calendars.Find(calendar) is null && !_newCalendars.Contains(calendar)
                ? ResultCode.NoSuchCalendar
                : ResultCode.Ok;
    }

    /// <summary>Walks the chain only if it must, because a batch can have a chain of thousands.</summary>
    private bool IsCycle(string name, string predecessor)
    {
        if (predecessor.Length == 0 || predecessor == PredecessorOf(name) || CountFollowers(name) == 0)
            return predecessor == name;

        // Unlinked followers of 0.3 can have a cycle of names.
        var earlier = predecessor;
        var seen = new HashSet<string>(StringComparer.Ordinal);
        while (earlier is not (null or "") && earlier != name && seen.Add(earlier))
            earlier = PredecessorOf(earlier);
        return earlier == name;
    }

    private void Link(string name, string? predecessor)
    {
        if (PredecessorOf(name) is [_, ..] former)
            _followers[former] = CountFollowers(former) - 1;
        if (predecessor is [_, ..])
            _followers[predecessor] = CountFollowers(predecessor) + 1;
        _tasks[name] = predecessor;
    }

    private string? PredecessorOf(string name) => _tasks.TryGetValue(name, out var predecessor) ? predecessor
        : state.FindByName(name) is { } task ? task.Definition.After?.Name ?? ""
        : null;

    private int CountFollowers(string name) => _followers.TryGetValue(name, out var count) ? count
        : (state.FindByName(name)?.Followers.Length ?? 0)
            + (!state.Version.Has(Rule.AdoptedFollowers) ? 0 : state.Unlinked.CountOf(name));
}

using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client.Testing;

/// <summary>The tasks of a <see cref="FakeXCronClient"/>, with the server's rules for names and sets.</summary>
internal sealed class FakeTasks(TaskFields fields)
{
    private const int BadSchedule = 1010;

    /// <summary>The fields that say when a task runs, and what it sends.</summary>
    private static readonly string[] ScheduleFields =
        ["format", "timezone", "calendar", "working_days", "max_runs", "start_at", "end_at"];

    private static readonly string[] RequestFields = ["url", "method", "headers", "body", "text"];

    private readonly OrderedDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private long _lastId;

    public Dictionary<string, XCronTask> ToDictionary() =>
        _entries.ToDictionary(static entry => entry.Key, static entry => entry.Value.Task);

    public XCronStoredTask? Find(string name) => _entries.GetValueOrDefault(name)?.ToStored();

    public XCronStoredTask Get(string name) =>
        Find(name) ?? throw new XCronException($"there is no task {name}", Servers.NotFound, "task_not_found");

    public bool IsOneTime(string name) => _entries.GetValueOrDefault(name) is { Task.Schedule: null };

    public XCronStoredTask[] Select(XCronTaskFilter filter) =>
        [.. _entries.Values.Where(entry => entry.Matches(filter)).Select(static entry => entry.ToStored())];

    public XCronScheduled Add(XCronTask task)
    {
        task = fields.Resolve(task);
        if (FindFault(task) is { } fault)
            return new XCronScheduled { Name = task.Name, Error = fault };
        var known = _entries.GetValueOrDefault(task.Name);
        var isSame = known is not null && task.IsRepeatable && IsSame(known, task);
        var mayUpdate = task.Options.Replace || (task.Schedule is not null && known?.Task.Schedule is not null);
        if (known is not null && !isSame && !mayUpdate)
        {
            var taken = $"name belongs to task {known.Id}, which is different";
            return new XCronScheduled { Name = task.Name, Error = new(taken, Servers.Conflict, "name_taken") };
        }

        return new XCronScheduled
        {
            Name = task.Name,
            TaskId = Put(task, task.Options.Set ?? known?.Set).Id,
            IsExisting = isSame,
            IsReplaced = known is not null && !isSame,
        };
    }

    /// <summary>Returns the changes of tasks, without their fields.</summary>
    public List<XCronChange> Apply(XCronTaskSet taskSet)
    {
        taskSet = taskSet with { Tasks = [.. taskSet.Tasks.Select(fields.Resolve)] };
        var formerNames = FindFormerNames(taskSet);
        List<XCronChange> changes = [];
        foreach (var task in taskSet.Tasks)
        {
            if (FindFault(task) is { } fault)
                throw fault;
            var (known, former) = (_entries.GetValueOrDefault(task.Name), FormerOf(task));
            if (known is not null && former is not null)
                throw new XCronException($"{task.Name} and its former name exist", Servers.Conflict, "name_taken");
            known ??= former;
            if (task.Schedule is null)
                throw new XCronException($"{task.Name} is not periodic", Servers.BadRequest, "invalid_request");
            if (known is not null && known.Set != taskSet.Name && !(known.Set is null && taskSet.Adopt))
                throw new XCronException($"{task.Name} is not in this set", Servers.Conflict, "name_taken");
            if (known is null || known.Set is null || !IsSame(known, task))
                changes.Add(new XCronChange(known is null ? "create" : "update", "task", task.Name, []));
        }

        var pruned = _entries.Values.Where(entry => taskSet.Prune && entry.Set == taskSet.Name)
            .Select(static entry => entry.Task.Name).Except(taskSet.Tasks.Select(static task => task.Name))
            .Except(formerNames.Values).ToList();
        if (taskSet.Tasks.Count == 0 && pruned.Count > 0)
            throw new XCronException($"Prune would delete every task of {taskSet.Name}", Servers.Conflict, "conflict");
        changes.AddRange(pruned.Select(static name => new XCronChange("delete", "task", name, [])));
        if (taskSet.DryRun)
            return changes;

        pruned.ForEach(name => _entries.Remove(name));
        foreach (var task in taskSet.Tasks)
        {
            if (FormerOf(task) is { } former && _entries.Remove(former.Task.Name))
                _entries[task.Name] = former;
            Put(task, taskSet.Name);
        }

        return changes;

        Entry? FormerOf(XCronTask task) => _entries.GetValueOrDefault(formerNames.GetValueOrDefault(task.Name, ""));
    }

    /// <returns>Whether the task has changed.</returns>
    public bool Change(string name, XCronAction action)
    {
        var changes = WouldChange(Get(name), action);
        if (action == XCronAction.Delete)
            _entries.Remove(name);
        else
            _entries[name] = _entries[name] with { IsPaused = action == XCronAction.Pause };
        return changes;
    }

    public XCronChanged ChangeMany(XCronAction action, XCronTaskFilter filter, bool dryRun)
    {
        if (filter.ToJson().Count == 0)
            throw new XCronException("the filter is empty", Servers.BadRequest, "invalid_request");
        var tasks = Select(filter);
        var changed = tasks.Count(task => dryRun ? WouldChange(task, action) : Change(task.Name!, action));
        return new XCronChanged(changed, tasks.Length - changed, 0, []);
    }

    private static XCronException? FindFault(XCronTask task) => !XCronTask.IsName(task.Name)
        ? new($"name is '{task.Name}'; must be 1 to 128 of A-Za-z0-9._:/-", Servers.BadRequest, "invalid_request")
        : task.Schedule is { } schedule && CronRanges.FindFault(schedule) is { } fault
            ? new($"{task.Name}: {fault}", BadSchedule, "invalid_schedule")
            : null;

    private static bool WouldChange(XCronStoredTask task, XCronAction action) =>
        action == XCronAction.Delete || (task.State == XCronTaskState.Paused) == (action == XCronAction.Resume);

    /// <summary>
    /// The former names by the new ones. A set that loses a task and gains one like it has renamed that task too.
    /// </summary>
    private Dictionary<string, string> FindFormerNames(XCronTaskSet taskSet)
    {
        Dictionary<string, string> names = [];
        foreach (var task in taskSet.Tasks.Where(static task => task.Options.RenamedFrom is not null))
            names[task.Name] = task.Options.RenamedFrom!;
        var lost = _entries.Values.Where(entry => entry.Set == taskSet.Name && !names.ContainsValue(entry.Task.Name)
            && taskSet.Tasks.All(task => task.Name != entry.Task.Name)).ToList();
        var gained = taskSet.Tasks.Where(task =>
            !_entries.ContainsKey(task.Name) && !_entries.ContainsKey(task.Options.RenamedFrom ?? "")).ToList();
        foreach (var task in gained)
        {
            var alike = lost.FindAll(entry => IsAlike(entry, task));
            if (alike is [{ IsPaused: false } only] && gained.Count(other => IsAlike(only, other)) == 1)
                names[task.Name] = only.Task.Name;
        }

        var doubtful = lost.FindAll(entry => !names.ContainsValue(entry.Task.Name)
            && (entry.IsPaused || (!taskSet.Prune && entry.Task.Schedule != XCronTask.ManualSchedule)));
        foreach (var task in gained.Where(task => !_entries.ContainsKey(names.GetValueOrDefault(task.Name, ""))))
        {
            if (doubtful.Exists(entry => HasSameRequest(entry, task)))
                throw new XCronException($"{task.Name} needs RenamedFrom", Servers.Conflict, "rename_unclear");
        }

        return names;
    }

    private bool IsAlike(Entry known, XCronTask task)
    {
        var given = fields.ToUpdate(task);
        return ScheduleFields.All(name => JsonNode.DeepEquals(known.Fields[name], given[name]))
            && HasSameRequest(known, task);
    }

    private bool HasSameRequest(Entry known, XCronTask task)
    {
        var given = fields.ToUpdate(task)["callback"]!;
        return RequestFields.All(name => JsonNode.DeepEquals(known.Fields["callback"]![name], given[name]));
    }

    private bool IsSame(Entry known, XCronTask task) => JsonNode.DeepEquals(known.Fields, fields.ToUpdate(task));

    private Entry Put(XCronTask task, string? set)
    {
        var known = _entries.GetValueOrDefault(task.Name);
        return _entries[task.Name] = new Entry(
            known?.Id ?? $"{++_lastId}", task, fields.ToUpdate(task), set, known?.IsPaused ?? task.Options.Paused);
    }

    private sealed record Entry(string Id, XCronTask Task, JsonObject Fields, string? Set, bool IsPaused)
    {
        private XCronTaskState State => IsPaused ? XCronTaskState.Paused : XCronTaskState.Scheduled;

        public XCronStoredTask ToStored() =>
            XCronStoredTask.Read(JsonElement.Parse(Servers.BytesOf(Fields))) with
            {
                Id = Id, State = State, NextRunTime = IsPaused ? null : Task.Time,
            };

        public bool Matches(XCronTaskFilter filter)
        {
            var (options, tags) = (Task.Options, Task.Options.Tags ?? new Dictionary<string, string>());
            string[] texts = [Task.Name, options.Title ?? "", Task.Path, .. tags.Keys, .. tags.Values];
            return Task.Name.StartsWith(filter.NamePrefix ?? "", StringComparison.Ordinal)
                && Task.Path.StartsWith(filter.UrlPrefix ?? "", StringComparison.Ordinal)
                && texts.Any(text => text.Contains(filter.Search ?? "", StringComparison.OrdinalIgnoreCase))
                && (filter.State ?? State) == State && !filter.OnlyFailing
                && filter.Tags?.Except(tags).Any() != true
                && (filter.Queue is null || filter.Queue == (options.Queue ?? "default"))
                && (filter.Set ?? Set) == Set && (filter.Calendar ?? options.Calendar) == options.Calendar;
        }
    }
}

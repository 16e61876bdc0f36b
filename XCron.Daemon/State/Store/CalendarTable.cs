using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>The calendars by name, and their tasks. Only the applier changes it. Any thread can read it.</summary>
internal sealed class CalendarTable
{
    public const int MaxCalendars = 100;

    // Guards the tasks of the calendars. Several threads add those of a snapshot.
    private readonly Lock _lock = new();
    private readonly Dictionary<string, HashSet<TaskId>> _tasks = new(StringComparer.Ordinal);

    // Volatile: it is replaced as a whole.
    private volatile Dictionary<string, StoredCalendar> _calendars = new(StringComparer.Ordinal);

    /// <summary>Sorted by name, so that equal states have the same order.</summary>
    public IEnumerable<StoredCalendar> All => _calendars.Values.OrderBy(static one => one.Name, StringComparer.Ordinal);

    public int Count => _calendars.Count;

    /// <summary>About how much memory the calendars take.</summary>
    public long Bytes
    {
        get
        {
            var bytes = 0L;
            foreach (var calendar in _calendars.Values)
                bytes += StoredCalendar.BytesOf(calendar.Message);
            return bytes;
        }
    }

    public StoredCalendar? Find(string name) => _calendars.GetValueOrDefault(name);

    /// <summary>Null if the task names no calendar, or if it does not exist.</summary>
    public StoredCalendar? Of(TaskRecord task) =>
        task.Definition.Calendar is { } terms ? Find(terms.Name) : null;

    /// <summary>Whether the due times of a task were not computed by its calendar as it is now.</summary>
    public bool IsOutdated(TaskRecord task) => task.Plan is { } plan && plan.CalendarHash != Of(task)?.Hash;

    /// <summary>Finds the plan to store with a definition. Returns false if its calendar does not exist.</summary>
    /// <param name="definition">The encoded definition.</param>
    /// <param name="proposed">The plan in the command. Without one, the owner of the task makes it.</param>
    /// <param name="plan">Null if the definition names no calendar.</param>
    public bool TryPlan(EncodedDefinition definition, CalendarPlan? proposed, out CalendarPlan? plan)
    {
        var terms = definition.Calendar;
        plan = terms is null ? null : proposed ?? new CalendarPlan();
        return terms is null || Find(terms.Value.Name) is not null;
    }

    /// <summary>How many tasks use a calendar, including finished ones.</summary>
    public int CountTasks(string name)
    {
        lock (_lock)
            return _tasks.GetValueOrDefault(name)?.Count ?? 0;
    }

    /// <summary>The tasks that use a calendar, in no order.</summary>
    public TaskId[] TasksOf(string name)
    {
        lock (_lock)
            return [.. _tasks.GetValueOrDefault(name) ?? []];
    }

    /// <summary>Follows a new definition. Null means that the task did not exist before, or is gone.</summary>
    public void TaskRedefined(TaskRecord? before, TaskRecord? after)
    {
        if (before?.Plan is null && after?.Plan is null)
            return;
        lock (_lock)
        {
            if (before?.Plan is not null)
                _tasks[NameIn(before)].Remove(before.Id);
            if (after?.Plan is not null)
                _tasks[NameIn(after)].Add(after.Id);
        }
    }

    /// <summary>Adds a calendar, or replaces the one with its name.</summary>
    public void Put(StoredCalendar calendar)
    {
        lock (_lock)
            _tasks.TryAdd(calendar.Name, []);
        _calendars = new(_calendars, StringComparer.Ordinal) { [calendar.Name] = calendar };
    }

    public void Remove(string name)
    {
        lock (_lock)
            _tasks.Remove(name);
        _calendars = new(_calendars.Where(one => one.Key != name), StringComparer.Ordinal);
    }

    private static string NameIn(TaskRecord task) => task.Definition.Calendar!.Value.Name;
}

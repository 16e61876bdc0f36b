using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The calendars by name, and the ids of the tasks that use each calendar. Only the applier changes the table. Any
/// thread can read it.
/// </summary>
internal sealed class CalendarTable
{
    public const int MaxCalendars = 100;

    // Guards _tasks. While a snapshot is loaded, several threads add tasks.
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
        task.Definition.Calendar is { } spec ? Find(spec.Name) : null;

    /// <summary>
    /// Whether the task's calendar has changed since its due times were computed. The plan of a task has the hash of
    /// the calendar that was used.
    /// </summary>
    public bool IsOutdated(TaskRecord task) => task.Plan is { } plan && plan.CalendarHash != Of(task)?.Hash;

    /// <summary>Finds the plan to store with a definition. Returns false if its calendar does not exist.</summary>
    /// <param name="definition">The encoded definition.</param>
    /// <param name="proposed">
    /// The plan in the command. If it is null, an empty plan is stored. That plan is outdated, so the owner of the task
    /// computes a new one.
    /// </param>
    /// <param name="plan">Null if the definition names no calendar.</param>
    public bool TryPlan(EncodedDefinition definition, CalendarPlan? proposed, out CalendarPlan? plan)
    {
        if (definition.Calendar is not { } spec)
        {
            plan = null;
            return true;
        }

        plan = proposed ?? new CalendarPlan();
        return Find(spec.Name) is not null;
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

    /// <summary>
    /// Moves a task to the calendar that its new definition names. Null means that the task did not exist before, or
    /// does not exist any more. A task has a plan exactly if it has a calendar.
    /// </summary>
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

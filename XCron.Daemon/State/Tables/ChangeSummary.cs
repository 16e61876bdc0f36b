using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Adds up many changes of tasks to one entry of the journal, for <see cref="ChangeRecorder"/>. For example, pauses of
/// "pay/eu" and "pay/us" become one pause with the name "pay/" and the count 2. Only for the applier.
/// </summary>
internal sealed class ChangeSummary
{
    /// <summary>How many of its periodic tasks the entry remembers.</summary>
    public const int MaxRemembered = 1000;

    /// <summary>A task that is renamed has two names.</summary>
    public const int MaxNames = 2 * MaxRemembered;

    private readonly HashSet<long> _seen = [];
    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);
    private ChangeEntry? _entry;

    public bool IsEmpty => _entry is null;

    /// <summary>The number of tasks so far.</summary>
    public long Count => _entry?.Count ?? 0;

    public void Add(ChangeAction action, string name, long debts, long task, bool isOneTime) =>
        AddTask(Include(action, name, debts), task, isOneTime);

    /// <summary>Adds a name by which a search finds the entry, also after the task is deleted.</summary>
    public void AddName(string name)
    {
        if (name.Length > 0 && _names.Count < MaxNames)
            _names.Add(name);
    }

    /// <summary>Adds the entry of a periodic task, or another summary.</summary>
    public void Add(ChangeEntry other)
    {
        var entry = Include(other.Action, other.Name, other.Debts);

        // The tasks that the other summary lists are counted below, each only once.
        entry.Count += other.Count - other.Tasks.Count;
        if (!other.IsSummary)
            AddName(other.Name);
        AddName(other.FormerName);
        foreach (var name in other.Names)
            AddName(name);

        // A summary has its tasks in Tasks, and the TaskId 0. The entry of a single task has only its TaskId.
        foreach (var task in other.Tasks.Append(other.TaskId).Where(static task => task != 0))
            AddTask(entry, task, isOneTime: false);
    }

    /// <summary>
    /// Returns the entry, and leaves this summary empty. Without hasNames, the entry gets no list of names.
    /// </summary>
    public ChangeEntry Take(bool hasNames)
    {
        var entry = _entry!;
        _entry = null;
        entry.Names.Add(hasNames ? _names : []);
        _names.Clear();
        _seen.Clear();
        return entry;
    }

    /// <summary>The entry keeps the common prefix of all names. If the actions differ, its action is Apply.</summary>
    private ChangeEntry Include(ChangeAction action, string name, long debts)
    {
        _entry ??= new ChangeEntry { IsSummary = true, Action = action, Name = name };
        var entry = _entry;
        if (action != entry.Action)
            entry.Action = ChangeAction.Apply;
        entry.Name = entry.Name[..entry.Name.AsSpan().CommonPrefixLength(name)];
        entry.Debts += debts;
        return entry;
    }

    private void AddTask(ChangeEntry entry, long task, bool isOneTime)
    {
        if (!_seen.Add(task))
            return;
        entry.Count++;
        if (!isOneTime && entry.Tasks.Count < MaxRemembered)
            entry.Tasks.Add(task);
    }
}

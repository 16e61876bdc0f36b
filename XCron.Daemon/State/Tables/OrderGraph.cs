using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// How tasks wait for each other through @after and needs, in one state that is stored or planned. It reads only what
/// it is asked about, and once. There is no recursion, because chains can be long. Not thread-safe.
/// </summary>
/// <remarks>
/// A chain's next time also waits for its steps. That is a wait for an earlier time, and no wait is for a later one.
/// So only a cycle of @after and needs can be a deadlock.
/// </remarks>
/// <param name="read">Finds a task by its name.</param>
/// <param name="warns">Whether to look for warnings too, which takes a walk to the start of each task's chain.</param>
/// <param name="mayHaveCycle">False spares the walk through all that each task waits for.</param>
internal sealed class OrderGraph(Func<string, OrderTerms?> read, bool warns, bool mayHaveCycle)
{
    private readonly Dictionary<string, OrderTerms?> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, OrderTerms?> _starts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, bool> _isAcyclic = new(StringComparer.Ordinal);

    /// <summary>Names an earlier step whose watch a task inherits, or the task itself.</summary>
    public Func<string, string>? Shortcut { get; init; }

    public IEnumerable<OrderFault> FaultsOf(OrderTerms? task)
    {
        if (task is not { IsInOrder: true })
            yield break;
        if (task.After is { } earlier && Find(earlier) is { IsInOrder: false })
            yield return new(OrderFaultKind.PredecessorNotInOrder, task.Name, earlier);
        foreach (var need in task.NeededNames)
        {
            if (FaultOf(task, need) is { } kind)
                yield return new(kind, task.Name, need);
        }
    }

    private OrderFaultKind? FaultOf(OrderTerms task, string need) => StartOf(Find(need)) switch
    {
        _ when mayHaveCycle && !IsAcyclic(need) && WaitsFor(need, task.Name) => OrderFaultKind.Cycle,
        null => Find(need) is null ? OrderFaultKind.Missing : OrderFaultKind.ChainBroken,
        { HasWatch: false } => OrderFaultKind.NotWatched,
        { OnlyLatest: true } => OrderFaultKind.OnlyLatest,
        { Calendar.DayOff: DayOff.Next } => OrderFaultKind.MovesToNextDay,
        { Calendar.Name: var calendar } when warns && calendar != StartOf(task)?.Calendar?.Name =>
            OrderFaultKind.OtherCalendar,
        _ => null,
    };

    private OrderTerms? Find(string name) => _tasks.TryGetValue(name, out var task) ? task : _tasks[name] = read(name);

    /// <summary>The task whose watch this one inherits, or itself. Null if a step is missing.</summary>
    private OrderTerms? StartOf(OrderTerms? task)
    {
        List<string> passed = [];
        while (task is { After: { } earlier, FollowsSuccesses: true })
        {
            earlier = Shortcut?.Invoke(earlier) ?? earlier;
            passed.Add(earlier);
            task = _starts.TryAdd(earlier, null) ? Find(earlier) : _starts[earlier];
        }

        passed.ForEach(name => _starts[name] = task);
        return task;
    }

    private string[] AwaitedBy(string name) => Find(name) is not { } task ? []
        : task.After is { } earlier ? [earlier, .. task.NeededNames]
        : task.NeededNames;

    /// <summary>Whether no cycle can be reached from a task. One counts as cyclic until the search leaves it.</summary>
    private bool IsAcyclic(string start)
    {
        var open = new Stack<(string Name, bool IsLeft)>([(start, false)]);
        while (open.TryPop(out var visit))
        {
            if (visit.IsLeft)
            {
                _isAcyclic[visit.Name] = AwaitedBy(visit.Name).All(name => _isAcyclic[name]);
            }
            else if (_isAcyclic.TryAdd(visit.Name, false))
            {
                open.Push((visit.Name, true));
                Array.ForEach(AwaitedBy(visit.Name), name => open.Push((name, false)));
            }
        }

        return _isAcyclic[start];
    }

    private bool WaitsFor(string start, string wanted)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var open = new Stack<string>([start]);
        while (!seen.Contains(wanted) && open.TryPop(out var name))
            Array.ForEach(seen.Add(name) ? AwaitedBy(name) : [], open.Push);
        return seen.Contains(wanted);
    }
}

/// <summary>The parts of a definition that decide whether tasks can wait for each other.</summary>
/// <param name="Name">For a task without one, "task" and its id.</param>
internal sealed record OrderTerms(string Name)
{
    public string? After { get; private init; }

    public bool FollowsSuccesses { get; private init; }

    public bool IsInOrder { get; private init; }

    public bool HasWatch { get; private init; }

    public bool OnlyLatest { get; private init; }

    public CalendarTerms? Calendar { get; private init; }

    public string[] NeededNames => Needs.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    // One text, so that equal terms are equal records.
    private string Needs { get; init; } = "";

    public static OrderTerms Of(TaskId id, EncodedDefinition definition)
    {
        var after = definition.After;
        var watch = definition.Watch;
        return new(definition.Name is not "" and var name ? name : $"task {id}")
        {
            After = after?.Name,
            FollowsSuccesses = after?.When == AfterWhen.Succeeds,
            IsInOrder = definition.IsInOrder,
            HasWatch = watch.WithinMs != 0,
            OnlyLatest = watch.OnlyLatest,
            Calendar = definition.Calendar,
            Needs = string.Join(' ', definition.Needs),
        };
    }
}

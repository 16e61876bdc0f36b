using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The graph of how tasks wait for each other through @after and needs, in one stored or planned state.
/// <see cref="OrderCheck"/> asks it for the faults of a task. It reads a task only when it is needed, and only once.
/// There is no recursion, because chains can be long. Not thread-safe.
/// </summary>
/// <remarks>
/// Example: "import" needs "report", and "report" follows "import". Each Monday then waits for the other Monday, which
/// is a deadlock. That Tuesday's import also waits for Monday's report does no harm, because nothing waits for a later
/// time. So only a cycle of @after and needs can be a deadlock.
/// </remarks>
/// <param name="read">Finds a task by its name, or returns null.</param>
/// <param name="warns">Whether to find warnings too, which takes a walk to the start of each task's chain.</param>
/// <param name="mayHaveCycle">False skips the search for cycles.</param>
internal sealed class OrderGraph(Func<string, OrderSpec?> read, bool warns, bool mayHaveCycle)
{
    private readonly Dictionary<string, OrderSpec?> _tasks = new(StringComparer.Ordinal);

    // By name, the results of StartOf and IsAcyclic so far.
    private readonly Dictionary<string, OrderSpec?> _starts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, bool> _isAcyclic = new(StringComparer.Ordinal);

    /// <summary>
    /// Optional. Maps the name of a task to an earlier step whose watch it inherits, or else to itself.
    /// </summary>
    public Func<string, string>? Shortcut { get; init; }

    public IEnumerable<OrderFault> FaultsOf(OrderSpec? task)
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

    /// <summary>
    /// The first fault of one need. The needed task must be watched. A follower inherits done_within, so if "pay" needs
    /// "report", and "report" runs after each success of "import", then "import" is judged as the start of the chain.
    /// </summary>
    private OrderFaultKind? FaultOf(OrderSpec task, string need)
    {
        var start = StartOf(Find(need));
        if (mayHaveCycle && !IsAcyclic(need) && WaitsFor(need, task.Name))
            return OrderFaultKind.Cycle;
        if (start is null)
            return Find(need) is null ? OrderFaultKind.Missing : OrderFaultKind.ChainBroken;
        if (!start.HasWatch)
            return OrderFaultKind.NotWatched;
        if (start.OnlyLatest)
            return OrderFaultKind.OnlyLatest;
        if (start.Calendar is not { } calendar)
            return null;
        if (calendar.DayOff == DayOff.Next)
            return OrderFaultKind.MovesToNextDay;
        if (warns && calendar.Name != StartOf(task)?.Calendar?.Name)
            return OrderFaultKind.OtherCalendar;
        return null;
    }

    private OrderSpec? Find(string name)
    {
        if (_tasks.TryGetValue(name, out var task))
            return task;
        task = read(name);
        _tasks[name] = task;
        return task;
    }

    /// <summary>The task whose watch this one inherits, or itself. Null if a step is missing.</summary>
    private OrderSpec? StartOf(OrderSpec? task)
    {
        List<string> passed = [];
        while (task is { After: { } earlier, FollowsSuccesses: true })
        {
            earlier = Shortcut?.Invoke(earlier) ?? earlier;
            passed.Add(earlier);

            // A name has the start null until the walk ends. So a walk in a circle ends too, with null.
            var isFirstVisit = _starts.TryAdd(earlier, null);
            task = isFirstVisit ? Find(earlier) : _starts[earlier];
        }

        passed.ForEach(name => _starts[name] = task);
        return task;
    }

    /// <summary>The names that a task follows or needs.</summary>
    private string[] AwaitedBy(string name)
    {
        if (Find(name) is not { } task)
            return [];
        return task.After is { } earlier ? [earlier, .. task.NeededNames] : task.NeededNames;
    }

    /// <summary>
    /// Whether no cycle can be reached from a task. In this depth-first search, a task counts as cyclic until all tasks
    /// that it waits for have been visited. So a path that leads back to the task reads false.
    /// </summary>
    private bool IsAcyclic(string start)
    {
        var open = new Stack<(string Name, bool IsFinished)>([(start, false)]);
        while (open.TryPop(out var visit))
        {
            if (visit.IsFinished)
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
        {
            if (seen.Add(name))
                Array.ForEach(AwaitedBy(name), open.Push);
        }

        return seen.Contains(wanted);
    }
}

/// <summary>The parts of a definition that decide whether tasks can wait for each other.</summary>
/// <param name="Name">The name of the task. For a task without a name, it is "task" and the id.</param>
internal sealed record OrderSpec(string Name)
{
    public string? After { get; private init; }

    public bool FollowsSuccesses { get; private init; }

    public bool IsInOrder { get; private init; }

    public bool HasWatch { get; private init; }

    public bool OnlyLatest { get; private init; }

    public CalendarSpec? Calendar { get; private init; }

    public string[] NeededNames => Needs.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    // The names are joined in one string, because a record compares strings by value but arrays by reference.
    private string Needs { get; init; } = "";

    public static OrderSpec Of(TaskId id, EncodedDefinition definition)
    {
        var after = definition.After;
        var watch = definition.Watch;
        var name = definition.Name;
        return new(name.Length > 0 ? name : $"task {id}")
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

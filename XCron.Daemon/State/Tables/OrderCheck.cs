using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Finds the faults of in_order and needs that a set of changes would cause. The caller adds the changes in any order,
/// and then reads <see cref="Errors"/> or <see cref="NewFaults"/>. The applier decides with this check, so concurrent
/// calls cannot combine into a fault. The proposer uses it to explain a refusal. Not thread-safe.
/// </summary>
/// <remarks>
/// Example: "report" needs "import". A delete of "import" causes the fault Missing at "report", and is refused. Only
/// new faults count, so the faults that imported tasks have brought along can be mended step by step.
/// </remarks>
internal sealed class OrderCheck(ITaskLookup state, OpenSteps? openSteps = null)
{
    // The changed tasks before and after the changes, by name. Null means that no task has the name.
    private readonly Dictionary<string, OrderSpec?> _before = new(StringComparer.Ordinal);
    private readonly Dictionary<string, OrderSpec?> _after = new(StringComparer.Ordinal);

    // The id that was given to Created, or null. With it, the applier has already accepted the task.
    private TaskId? _createdId;

    public IEnumerable<OrderFault> Errors => NewFaults(warns: false);

    /// <param name="before">The stored task, or null for a new one.</param>
    /// <param name="after">Its new definition, or empty if it is deleted.</param>
    public OrderCheck Change(TaskRecord? before, EncodedDefinition after) =>
        Change(SpecOf(before), after.IsEmpty ? null : OrderSpec.Of(before?.Id ?? default, after));

    /// <summary>Adds a new task. It may have been stored by now.</summary>
    public OrderCheck Add(TaskId id, EncodedDefinition definition) => Change(null, OrderSpec.Of(id, definition));

    /// <summary>
    /// Adds a task that the applier has just created, so only warnings are left to find. Tasks that were created after
    /// it get their own warnings. A dry run has the id 0, and comes after all stored tasks.
    /// </summary>
    public OrderCheck Created(TaskId id, EncodedDefinition definition)
    {
        _createdId = id;
        return Add(id, definition);
    }

    /// <summary>Adds the steps of an atomic batch that <c>BatchCheck</c> has accepted.</summary>
    public OrderCheck Change(IEnumerable<TaskCommand> steps)
    {
        foreach (var step in steps)
        {
            if (step.Create?.Tasks[0].Definition is { } created)
                Change(state.FindByName(created.View.Name), created.Span);
            else if (step.Update is { } update)
                Change(state.Find(new TaskId(update.TaskId)), update.Definition.Span);
            else if (step.Delete is { } delete)
                Change(state.Find(new TaskId(delete.TaskId)), default);
        }

        return this;
    }

    /// <summary>
    /// The faults that exist after the changes and not before. With warns, this includes the warnings.
    /// </summary>
    public IEnumerable<OrderFault> NewFaults(bool warns = true)
    {
        var before = GraphOf(_before, warns);
        var after = GraphOf(_after, warns);
        var causes = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var task in FindAffected(causes))
        {
            var known = before.FaultsOf(_before.GetValueOrDefault(task.Name, task));
            foreach (var fault in after.FaultsOf(task).Where(fault => !known.Any(old => IsSameFault(old, fault))))
            {
                // Each fault names the changed task that causes it. That is the task itself, if it has changed. Or else
                // it is the nearest changed task up the chain, first from the other task and then from this one.
                // A new cycle can also show at two tasks that neither have changed nor follow a changed task. Such a
                // fault has no cause, and is left out.
                var cause = _after.ContainsKey(task.Name)
                    ? task.Name
                    : causes.GetValueOrDefault(fault.Other) ?? causes.GetValueOrDefault(task.Name);
                if (cause is not null)
                    yield return fault with { Cause = cause };
            }
        }
    }

    /// <summary>The stored tasks whose needs can never be met, in no order.</summary>
    public TaskId[] FindBlocked()
    {
        var graph = GraphOf(_before, warns: false);
        return [.. state.Needs.Names().SelectMany(state.Needs.Of).Distinct()
            .Where(id => graph.FaultsOf(SpecOf(state.Find(id))).Any(static fault => fault.Blocks))];
    }

    private static OrderSpec? SpecOf(TaskRecord? task) =>
        task is null ? null : OrderSpec.Of(task.Id, task.Definition);

    /// <summary>
    /// Whether the fault existed before. "Missing" also counts as old if the needed task was there but not watched,
    /// because that task was of no use either. So it may be deleted, and a watched task can take its name.
    /// </summary>
    private static bool IsSameFault(OrderFault old, OrderFault fault)
    {
        if (old == fault)
            return true;
        return old.Other == fault.Other && old.Kind == OrderFaultKind.NotWatched
            && fault.Kind == OrderFaultKind.Missing;
    }

    private OrderCheck Change(OrderSpec? before, OrderSpec? after)
    {
        if (before == after)
            return this;
        if (before is not null)
        {
            _before[before.Name] = before;
            _after[before.Name] = null;
        }

        if (after is not null)
        {
            _before.TryAdd(after.Name, null);
            _after[after.Name] = after;
        }

        return this;
    }

    /// <summary>The stored tasks, with the changed tasks laid over them.</summary>
    private OrderGraph GraphOf(Dictionary<string, OrderSpec?> changed, bool warns)
    {
        // A new task closes no cycle and changes no stored link if the applier has accepted it, or if nothing waits for
        // it. The graph then skips the search for cycles, and may look up the start of a chain in the stored index.
        var keepsStoredLinks = _createdId is not null || AddsOnlyUnawaitedTask();
        var isAfterChanges = changed == _after;
        return new OrderGraph(Read, warns, mayHaveCycle: !keepsStoredLinks)
        {
            Shortcut = isAfterChanges && keepsStoredLinks ? StoredStartOf : null,
        };

        OrderSpec? Read(string name) =>
            changed.TryGetValue(name, out var task) ? task : SpecOf(state.FindByName(name));
    }

    /// <summary>The name of the stored step from which a task inherits its watch, or else the given name.</summary>
    private string StoredStartOf(string name)
    {
        if (openSteps is null || state.FindByName(name) is not { } task)
            return name;
        return state.Find(openSteps.StartOf(task.Id))?.Definition.Name ?? name;
    }

    /// <summary>Whether the change is one new task that nothing waits for. No cycle can lead through it.</summary>
    private bool AddsOnlyUnawaitedTask()
    {
        if (_after.Count != 1 || _after.Values.First() is not { } task)
            return false;
        var name = task.Name;
        if (state.FindByName(name) is not null)
            return false;
        var isAwaited = state.Needs.Contains(name) || state.Unlinked.Contains(name) || task.NeededNames.Contains(name);
        return !isAwaited;
    }

    /// <summary>The changed tasks, all tasks after them in their chains, and the tasks that need any of them.</summary>
    /// <param name="causes">
    /// Gets the nearest changed task up the chain, by name. If "b" runs after "a" and only "a" has changed, both "a"
    /// and "b" get "a".
    /// </param>
    private List<OrderSpec> FindAffected(Dictionary<string, string> causes)
    {
        List<string> names = [.. _after.Keys.Order(StringComparer.Ordinal)];
        List<OrderSpec> affected = [.. names.Select(name => _after[name]).OfType<OrderSpec>()];
        names.ForEach(name => causes[name] = name);

        // The list grows in the loop, so the followers of followers are visited too.
        for (var index = 0; index < names.Count; index++)
        {
            var name = names[index];
            var followers = Stored(state.Unlinked.Of(name).Concat(state.FindByName(name)?.Followers ?? []));
            foreach (var follower in followers)
            {
                if (!causes.TryAdd(follower.Name, causes[name]))
                    continue;
                names.Add(follower.Name);
                affected.Add(follower);
            }
        }

        var needing = Stored(names.SelectMany(state.Needs.Of).Distinct().Order());
        return [.. affected, .. needing.Where(task => !causes.ContainsKey(task.Name))];
    }

    private IEnumerable<OrderSpec> Stored(IEnumerable<TaskId> ids) =>
        ids.Where(id => !IsCreatedOrLater(id)).Select(state.Find).Select(SpecOf).OfType<OrderSpec>();

    /// <summary>
    /// Whether this is the task given to <see cref="Created"/>, or a later task. A dry run has the id 0.
    /// </summary>
    private bool IsCreatedOrLater(TaskId id) => _createdId is { Value: not 0 } created && id.CompareTo(created) >= 0;
}

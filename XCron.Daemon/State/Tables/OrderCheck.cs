using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Judges in_order and needs in the state that some changes would leave, whatever their order. The applier uses it to
/// decide, so concurrent calls cannot combine into a fault. The proposer uses it to explain. Only new faults count, so
/// what an import has left can be mended step by step. Not thread-safe.
/// </summary>
internal sealed class OrderCheck(ITaskLookup state, OpenSteps? openSteps = null)
{
    // By name. Null means that no task has the name.
    private readonly Dictionary<string, OrderTerms?> _before = new(StringComparer.Ordinal);
    private readonly Dictionary<string, OrderTerms?> _after = new(StringComparer.Ordinal);
    private TaskId? _created;

    public IEnumerable<OrderFault> Errors => NewFaults(warns: false);

    /// <param name="before">The stored task, or null for a new one.</param>
    /// <param name="after">Its new definition, or empty if it is deleted.</param>
    public OrderCheck Change(TaskRecord? before, EncodedDefinition after) =>
        Change(TermsOf(before), after.IsEmpty ? null : OrderTerms.Of(before?.Id ?? default, after));

    /// <summary>Adds a new task. It may have been stored by now.</summary>
    public OrderCheck Add(TaskId id, EncodedDefinition definition) => Change(null, OrderTerms.Of(id, definition));

    /// <summary>
    /// Adds a task that the applier has just created, so only warnings are left to find. Tasks that were created after
    /// it get their own warnings. A dry run has the id 0, and comes after all stored tasks.
    /// </summary>
    public OrderCheck Created(TaskId id, EncodedDefinition definition)
    {
        _created = id;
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

    public IEnumerable<OrderFault> NewFaults(bool warns = true)
    {
        var before = GraphOf(_before, warns);
        var after = GraphOf(_after, warns);
        var causes = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var task in FindAffected(causes))
        {
            var known = before.FaultsOf(_before.GetValueOrDefault(task.Name, task));
            foreach (var fault in after.FaultsOf(task).Where(fault => !known.Any(old => Covers(old, fault))))
            {
                // A cycle is also found at tasks that are far from the change.
                var cause = _after.ContainsKey(task.Name) ? task.Name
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
            .Where(id => graph.FaultsOf(TermsOf(state.Find(id))).Any(static fault => fault.Blocks))];
    }

    private static OrderTerms? TermsOf(TaskRecord? task) =>
        task is null ? null : OrderTerms.Of(task.Id, task.Definition);

    /// <summary>A task that is of no use to those that need it can make way for a better one.</summary>
    private static bool Covers(OrderFault old, OrderFault fault) => old == fault
        || (old.Other == fault.Other && old.Kind == OrderFaultKind.NotWatched && fault.Kind == OrderFaultKind.Missing);

    private OrderCheck Change(OrderTerms? before, OrderTerms? after)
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

    private OrderGraph GraphOf(Dictionary<string, OrderTerms?> changed, bool warns) => new(
        name => changed.TryGetValue(name, out var task) ? task : TermsOf(state.FindByName(name)), warns,
        mayHaveCycle: _created is null && !AddsOnlyAnEnd())
    {
        // The stored links hold only if the change leaves all of them as they are.
        Shortcut = changed == _after && (_created is not null || AddsOnlyAnEnd()) ? StoredStartOf : null,
    };

    private string StoredStartOf(string name) => openSteps is not null && state.FindByName(name) is { } task
        ? state.Find(openSteps.StartOf(task.Id))?.Definition.Name ?? name
        : name;

    /// <summary>Whether the change is one new task that nothing waits for. No cycle can lead through it.</summary>
    private bool AddsOnlyAnEnd() => _after.Count == 1 && _after.Values.First() is { Name: var name } task
        && state.FindByName(name) is null && !state.Needs.Contains(name) && state.Unlinked.CountOf(name) == 0
        && !task.NeededNames.Contains(name);

    /// <summary>The changed tasks, the steps after them, and the tasks that need any of these.</summary>
    /// <param name="causes">Gets, for the changed tasks and their steps, the nearest changed task.</param>
    private List<OrderTerms> FindAffected(Dictionary<string, string> causes)
    {
        List<string> names = [.. _after.Keys.Order(StringComparer.Ordinal)];
        List<OrderTerms> affected = [.. names.Select(name => _after[name]).OfType<OrderTerms>()];
        names.ForEach(name => causes[name] = name);
        for (var index = 0; index < names.Count; index++)
        {
            var name = names[index];
            var followers = Stored(state.Unlinked.Of(name).Concat(state.FindByName(name)?.Followers ?? []));
            foreach (var follower in followers.Where(follower => causes.TryAdd(follower.Name, causes[name])))
            {
                names.Add(follower.Name);
                affected.Add(follower);
            }
        }

        var needing = Stored(names.SelectMany(state.Needs.Of).Distinct().Order());
        return [.. affected, .. needing.Where(task => !causes.ContainsKey(task.Name))];
    }

    private IEnumerable<OrderTerms> Stored(IEnumerable<TaskId> ids) => ids
        .Where(id => _created is not { Value: not 0 } created || id.CompareTo(created) < 0)
        .Select(state.Find).Select(TermsOf).OfType<OrderTerms>();
}

using Google.Protobuf;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>The tasks to which one apply gives another name. They keep their ids, so no day is done twice.</summary>
/// <param name="plan">Knows which names the request declares.</param>
/// <param name="set">The set of the request.</param>
internal sealed class Renames(ApplyPlan plan, string set)
{
    private readonly ITaskReader _state = plan.State.Tasks;

    // By the name that each task has now.
    private readonly Dictionary<string, (TaskRecord Task, string NewName)> _all = new(StringComparer.Ordinal);

    /// <summary>The tasks that follow or need a renamed one.</summary>
    public IEnumerable<TaskId> Dependents =>
        _all.SelectMany(one => one.Value.Task.Followers.Concat(_state.Needs.Of(one.Key))).Distinct().Order();

    /// <summary>The tasks of the set that the request does not declare, by their former names.</summary>
    private ILookup<string, TaskRecord> Undeclared => field ??= _state.Sets.Of(set).Order().Select(_state.Find)
        .OfType<TaskRecord>().Where(task => !plan.Lists(ApplyItem.Task, task.Definition.Name))
        .ToLookup(static task => task.FormerName, StringComparer.Ordinal);

    /// <summary>The tasks with done_within that the request no longer declares under any name.</summary>
    public IEnumerable<TaskRecord> Dropped =>
        Undeclared.SelectMany(static same => same).Where(task => task.IsWatched && !Has(task.Definition.Name));

    public bool Has(string name) => _all.ContainsKey(name);

    public string NewNameOf(string name) => _all.TryGetValue(name, out var one) ? one.NewName : name;

    /// <summary>Finds the task that an item renames, or null. Returns the error, or null.</summary>
    /// <param name="name">The name of the item.</param>
    /// <param name="from">Its renamed_from, or empty.</param>
    /// <param name="task">The task.</param>
    public ApiError? Find(string name, string from, out TaskRecord? task)
    {
        task = from.Length == 0 ? null : _state.FindHolder(from);
        if (from.Length > 0 && plan.Lists(ApplyItem.Task, from))
            return ApiError.BadRequest($"renamed_from is {from}, which the request declares too; leave one out");
        if (_state.FindHolder(name) is not null)
        {
            return task is null ? null : new ApiError(
                ApiCode.Conflict,
                $"renamed_from is {from}, but both names have a task; delete one of them",
                ApiReason.NameTaken);
        }

        // After a rollback, the request has the former name and knows nothing of the rename.
        task ??= Undeclared[name].FirstOrDefault(one => !Has(one.Definition.Name));
        return task is null || _all.TryAdd(task.Definition.Name, (task, name))
            ? null
            : ApiError.BadRequest($"renamed_from is {from}, which another task of the request takes over already");
    }

    /// <summary>The old name of a renamed task that this definition follows or needs, or null.</summary>
    public string? FindOldNameIn(EncodedDefinition definition) =>
        definition.Needs.Prepend(definition.After?.Name ?? "").FirstOrDefault(Has);

    /// <summary>The task with the new names in its format and its needs.</summary>
    public TaskRecord Follow(TaskRecord task)
    {
        if (FindOldNameIn(task.Definition) is null)
            return task;

        var definition = EncodedDefinition.Decode(task.DefinitionBytes);
        definition.Needs = string.Join(' ', task.Definition.Needs.Select(NewNameOf));
        if (task.Definition.After is { Name: var old })
        {
            var format = definition.Format;
            var at = format.IndexOf(old, format.IndexOf('@') + "@after".Length, StringComparison.Ordinal);
            definition.Format = format.Remove(at, old.Length).Insert(at, NewNameOf(old));
        }

        return task with { DefinitionBytes = definition.ToByteArray() };
    }
}

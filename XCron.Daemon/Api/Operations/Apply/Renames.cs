using Google.Protobuf;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// Knows the tasks to which one apply gives another name. A renamed task keeps its id and its runs, so if it has done
/// Monday under the old name, it does not do Monday again.
/// </summary>
/// <param name="plan">Knows which names the request declares.</param>
/// <param name="set">The set of the request.</param>
internal sealed class Renames(ApplyChangeSet plan, string set)
{
    private readonly ITaskReader _state = plan.State.Tasks;

    // By the name that each task has now.
    private readonly Dictionary<string, (TaskRecord Task, string NewName)> _all = new(StringComparer.Ordinal);

    // By the new name.
    private readonly Dictionary<string, string> _oldNames = new(StringComparer.Ordinal);

    /// <summary>The tasks that follow or need a renamed task.</summary>
    public IEnumerable<TaskId> Dependents =>
        _all.SelectMany(pair => pair.Value.Task.Followers.Concat(_state.Needs.Of(pair.Key))).Distinct().Order();

    /// <summary>The tasks of the set that the request does not declare, by their former names.</summary>
    private ILookup<string, TaskRecord> Undeclared => field ??= _state.Sets.Of(set).Order().Select(_state.Find)
        .OfType<TaskRecord>().Where(task => !plan.Lists(ApplyItem.Task, task.Definition.Name))
        .Select(plan.Masked).ToLookup(static task => task.FormerName, StringComparer.Ordinal);

    /// <summary>The named tasks of the set that the request no longer declares under any name.</summary>
    public IEnumerable<TaskRecord> Lost => Undeclared.SelectMany(static same => same)
        .Where(task => task.Definition.Name is { Length: > 0 } name && !IsRenamed(name));

    public bool IsRenamed(string name) => _all.ContainsKey(name);

    public string NewNameOf(string name) => _all.TryGetValue(name, out var rename) ? rename.NewName : name;

    public string OldNameOf(string name) => _oldNames.GetValueOrDefault(name, name);

    /// <summary>Remembers the rename of a task that is not renamed yet.</summary>
    public void Add(TaskRecord task, string name)
    {
        _all.Add(task.Definition.Name, (task, name));
        _oldNames[name] = task.Definition.Name;
    }

    /// <summary>Finds out whether an item renames a task, and remembers that. Returns the error, or null.</summary>
    /// <param name="name">The name of the item.</param>
    /// <param name="from">The item's renamed_from, or empty.</param>
    /// <param name="task">The task that the item renames, or null.</param>
    public ApiError? Register(string name, string from, out TaskRecord? task)
    {
        task = from.Length == 0 ? null : _state.FindHolder(from);
        if (from.Length > 0 && plan.Lists(ApplyItem.Task, from))
            return ApiError.BadRequest(ApplyRefusals.OldNameDeclared(from));

        // If only the new name has a task, there is nothing to rename.
        var isNameTaken = _state.FindHolder(name) is not null;
        if (isNameTaken)
        {
            return task is null ? null : new ApiError(
                ApiCode.Conflict,
                ApplyRefusals.BothNamesTaken(from),
                ApiReason.NameTaken);
        }

        // An earlier apply renamed "pay" to "charge". After a rollback of the application, the request declares "pay"
        // again, without renamed_from. "charge" has "pay" as its former name, and is renamed back.
        task ??= Undeclared[name].FirstOrDefault(candidate => !IsRenamed(candidate.Definition.Name));
        if (task is null)
            return null;
        if (IsRenamed(task.Definition.Name))
            return ApiError.BadRequest(ApplyRefusals.TakenOverTwice(from));
        Add(task, name);
        return null;
    }

    /// <summary>The old name of a renamed task that this definition follows or needs, or null.</summary>
    public string? FindOldNameIn(EncodedDefinition definition) =>
        definition.Needs.Prepend(definition.After?.Name ?? "").FirstOrDefault(IsRenamed);

    /// <summary>
    /// The task with the new names in its format and its needs. If it has no old name, this returns the same object.
    /// </summary>
    public TaskRecord WithNewNames(TaskRecord task)
    {
        if (FindOldNameIn(task.Definition) is null)
            return task;

        var definition = EncodedDefinition.Decode(task.DefinitionBytes);
        definition.Needs = string.Join(' ', task.Definition.Needs.Select(NewNameOf).Order(StringComparer.Ordinal));
        if (task.Definition.After is { Name: var old })
        {
            var format = definition.Format;
            var keywordEnd = format.IndexOf('@') + "@after".Length;
            var nameStart = format.IndexOf(old, keywordEnd, StringComparison.Ordinal);
            definition.Format = format.Remove(nameStart, old.Length).Insert(nameStart, NewNameOf(old));
        }

        return task with { DefinitionBytes = definition.ToByteArray() };
    }
}

using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Collects what an operation adds to the line of its request in the audit log: which tasks the request is about, and
/// which of their fields it has changed. It has no values of fields, which can be secrets. Thread-safe.
/// </summary>
internal sealed class AuditNotes
{
    /// <summary>Further tasks are only counted.</summary>
    private const int MaxTasks = 2000;

    private readonly Lock _lock = new();

    // By the name or id of a task: the fields that an update has changed, or null for other calls.
    private readonly OrderedDictionary<string, string?> _tasks = new(StringComparer.Ordinal);
    private long _others;

    /// <summary>What the request is about if its path does not say so, such as "action delete".</summary>
    public string? Purpose { get; set; }

    /// <summary>The note that the user has sent with the request, or empty.</summary>
    public string Note { get; set; } = "";

    /// <summary>Call this before the change, which may delete or rename the task.</summary>
    public void AddTask(TaskKey key, ITaskReader tasks) =>
        Add(key.Name ?? NameOf(key.Id, tasks.Find(key.Id)?.DefinitionBytes), fields: null);

    /// <summary>Adds a task by its name, or by its id if the name is empty.</summary>
    public void AddTask(TaskId id, string name) => Add(name.Length > 0 ? name : id.ToString(), fields: null);

    /// <summary>Adds the named tasks of a command that creates them. The response has the ids of the others.</summary>
    public void AddCreates(ReadOnlySpan<byte> command)
    {
        foreach (var entry in new CreateCommand(command))
        {
            var name = entry.Definition.Name;
            if (name.Length > 0)
                Add(name, fields: null);
        }
    }

    /// <summary>Adds a task with the fields in which its new definition differs.</summary>
    public void AddUpdate(TaskRecord task, ReadOnlyMemory<byte> definition)
    {
        var before = TaskDraft.Decode(task.DefinitionBytes);
        var after = TaskDraft.Decode(definition);
        var fields = TaskFields.All.Where(field => !after.IsSame(field, in before))
            .Select(field => field == TaskFields.Name ? $"name to {NameOf(task.Id, definition.Span)}" : field.Path);

        // An update can change a task although no field differs. If it gives a one-time task the same delay again, that
        // delay counts from now, and the run moves. The log then names the field format.
        Add(NameOf(task.Id, task.Definition), string.Join(", ", fields.DefaultIfEmpty(TaskFields.Format.Path)));
    }

    /// <summary>
    /// For example: <c>with note "typo" for task pay (changed format)</c>, after a space. Names have no spaces, so a
    /// name cannot imitate another part of this text.
    /// </summary>
    public override string ToString()
    {
        lock (_lock)
        {
            var text = Purpose is null ? "" : $" with {Purpose}";
            if (Note.Length > 0)
            {
                var conjunction = Purpose is null ? "with" : "and";
                var note = PlainText.Of(Note).Replace('"', '\'');
                text += $" {conjunction} note \"{note}\"";
            }

            if (_tasks.Count > 0)
            {
                var noun = _tasks.Count == 1 ? "task" : "tasks";
                text += $" for {noun} {string.Join(", ", _tasks.Select(Describe))}";
            }

            return _others == 0 ? text : $"{text} and {_others} more";
        }
    }

    private static string Describe(KeyValuePair<string, string?> task) =>
        task.Value is null ? task.Key : $"{task.Key} (changed {task.Value})";

    private static string NameOf(TaskId id, EncodedDefinition definition)
    {
        var name = definition.Name;
        return name.Length > 0 ? name : id.ToString();
    }

    private void Add(string task, string? fields)
    {
        lock (_lock)
        {
            if (_tasks.Count < MaxTasks || _tasks.ContainsKey(task))
                _tasks[task] = fields;
            else
                _others++;
        }
    }
}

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
/// What the audit line of a request says after the response: its tasks, and the fields that changed. It has no values
/// of fields, which can be secrets. Thread-safe.
/// </summary>
internal sealed class AuditNotes
{
    /// <summary>Further tasks are only counted.</summary>
    private const int MaxTasks = 2000;

    private readonly Lock _lock = new();
    private readonly OrderedDictionary<string, string?> _tasks = new(StringComparer.Ordinal);
    private long _others;

    /// <summary>What the request is about if its path does not say so, such as "action delete".</summary>
    public string? Purpose { get; set; }

    /// <summary>That of the request, or empty.</summary>
    public string Note { get; set; } = "";

    /// <summary>Call this before the change, which may delete or rename the task.</summary>
    public void AddTask(TaskKey key, ITaskReader tasks) =>
        Add(key.Name ?? NameOf(key.Id, tasks.Find(key.Id)?.DefinitionBytes), null);

    /// <param name="id">The task.</param>
    /// <param name="name">Its name, or empty.</param>
    public void AddTask(TaskId id, string name) => Add(name.Length > 0 ? name : id.ToString(), null);

    /// <summary>Adds the named tasks of a command that creates them. The response has the ids of the others.</summary>
    public void AddCreates(ReadOnlySpan<byte> command)
    {
        foreach (var entry in new CreateCommand(command))
        {
            if (entry.Definition.Name is not "" and var name)
                Add(name, null);
        }
    }

    /// <summary>Adds a task with the fields in which its new definition differs.</summary>
    public void AddUpdate(TaskRecord task, ReadOnlyMemory<byte> definition)
    {
        var before = TaskDraft.Decode(task.DefinitionBytes);
        var after = TaskDraft.Decode(definition);
        var fields = TaskFields.All.Where(field => !after.IsSame(field, in before))
            .Select(field => field == TaskFields.Name ? $"name to {NameOf(task.Id, definition.Span)}" : field.Path);

        // An update that keeps the definition has the same delay again, which moves the run.
        Add(NameOf(task.Id, task.Definition), string.Join(", ", fields.DefaultIfEmpty(TaskFields.Format.Path)));
    }

    /// <summary>Names have no spaces, so they cannot imitate any part of this text.</summary>
    public override string ToString()
    {
        lock (_lock)
        {
            var tasks = _tasks.Select(static task => task.Key + (task.Value is null ? "" : $" (changed {task.Value})"));
            var note = PlainText.Of(Note).Replace('"', '\'');
            return (Purpose is null ? "" : $" with {Purpose}")
                + (Note.Length == 0 ? "" : $" {(Purpose is null ? "with" : "and")} note \"{note}\"")
                + (_tasks.Count == 0 ? "" : $" for {(_tasks.Count == 1 ? "task" : "tasks")} {string.Join(", ", tasks)}")
                + (_others == 0 ? "" : $" and {_others} more");
        }
    }

    private static string NameOf(TaskId id, EncodedDefinition definition) =>
        definition.Name is not "" and var name ? name : id.ToString();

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

using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>The fields of one JSON object: of the task itself, or of an object in it.</summary>
internal sealed class FieldGroup
{
    private readonly TaskField[] _fields;

    /// <param name="prefix">The prefix of field names in messages, such as "callback.", or empty.</param>
    /// <param name="fields">
    /// In the order in which they are shown. Those that only an update has must come last, so that a field has the same
    /// position here and in both tables.
    /// </param>
    public FieldGroup(string prefix, TaskField[] fields)
    {
        _fields = fields;
        Create = TableOf(prefix, fields.Where(static field => !field.IsOnlyInUpdate), FieldUse.Create);
        Update = TableOf(prefix, fields, FieldUse.Update);

        // Each field refers to the table for updates, because that one has all fields.
        for (var position = 0; position < fields.Length; position++)
        {
            fields[position].Table = Update;
            fields[position].Position = position;
        }
    }

    public FieldTable Create { get; }

    public FieldTable Update { get; }

    public ReadOnlySpan<TaskField> Fields => _fields;

    /// <summary>The table of those fields that a response can have.</summary>
    public static FieldTable ShownTable(IEnumerable<TaskField> fields) => TableOf(
        "",
        fields.Where(static field => field is ObjectField or BodyTextField or { Number: not TaskField.NotStored }),
        FieldUse.Response);

    /// <summary>Writes the fields that are shown into the open object.</summary>
    public static void Write(Utf8JsonWriter json, ReadOnlySpan<TaskField> fields, in TaskDraft task, TaskView view)
    {
        foreach (var field in fields)
        {
            if (!field.IsShown(in task, view))
                continue;
            json.WritePropertyName(field.JsonName);
            field.Write(json, in task, view);
        }
    }

    /// <summary>The fields, each followed by those inside it.</summary>
    public IEnumerable<TaskField> Flatten() => _fields.SelectMany(static field =>
        field is ObjectField inner ? inner.Group.Flatten().Prepend(field) : [field]);

    /// <summary>Reads the current object. If this returns false, the reader's <c>Error</c> has the reason.</summary>
    public bool Read(ref StrictJson json, ref TaskDraft task)
    {
        var table = task.IsUpdate ? Update : Create;
        var seen = 0UL;
        int position;
        while ((position = json.NextField(table, ref seen)) != StrictJson.End)
        {
            var field = _fields[position];
            task.MarkGiven(field);
            if (task.IsUpdate && field.NotInUpdate is { } why)
                json.Fail(ApiError.BadRequest(TaskRefusals.NotInUpdate(field.Path, why)));
            else if (json.IsNull && field.IsRequired)
                json.Fail(CannotReset(field));
            else if (json.IsNull)
                field.Reset(ref task);
            else
                field.Read(ref json, ref task);
        }

        return json.Error is null;
    }

    /// <summary>The client probably sends null for every unset field, so the error explains null.</summary>
    private static ApiError CannotReset(TaskField field) => ApiError.BadRequest(
        TaskRefusals.CannotReset(field.Path, field.Expected));

    private static FieldTable TableOf(string prefix, IEnumerable<TaskField> fields, FieldUse use) =>
        new(prefix, [.. fields.Select(field => field.Describe(use))]);
}

/// <summary>An object with fields of its own. They are stored like the other fields of the task.</summary>
internal sealed class ObjectField(string name, Wording expected, params TaskField[] fields)
    : TaskField(name, NotStored, FieldType.Object, expected)
{
    public FieldGroup Group { get; } = new($"{name}.", fields);

    public override bool Read(ref StrictJson json, ref TaskDraft task) =>
        json.Object(Table, Position) && Group.Read(ref json, ref task);

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view)
    {
        json.WriteStartObject();
        FieldGroup.Write(json, Group.Fields, in task, view);
        json.WriteEndObject();
    }

    public override bool IsShown(in TaskDraft task, TaskView view)
    {
        foreach (var field in Group.Fields)
        {
            if (field.IsShown(in task, view))
                return true;
        }

        return false;
    }

    public override void Reset(ref TaskDraft task)
    {
        base.Reset(ref task);
        foreach (var field in Group.Fields)
            field.Reset(ref task);
    }

    public override Field Describe(FieldUse use)
    {
        var table = use switch
        {
            FieldUse.Create => Group.Create,
            FieldUse.Update => Group.Update,
            _ => FieldGroup.ShownTable(Group.Fields.ToArray()),
        };
        return base.Describe(use) with { Fields = () => table };
    }
}

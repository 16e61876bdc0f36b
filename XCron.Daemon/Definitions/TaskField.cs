using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions;

/// <summary>
/// One field of a task: how a request gives it, where it is stored, and how it is shown. Each subclass is one kind of
/// value. <see cref="TaskFields"/> declares all fields.
/// </summary>
/// <param name="name">The name in JSON.</param>
/// <param name="number">The number of the field in TaskDefinition, or <see cref="NotStored"/>.</param>
/// <param name="type">The type in JSON.</param>
/// <param name="expected">The allowed values, as a text after "must be".</param>
internal abstract class TaskField(string name, int number, FieldType type, Wording expected)
{
    /// <summary>The number of a field that belongs to the request and not to the task.</summary>
    public const int NotStored = 0;

    public string Name { get; } = name;

    public JsonEncodedText JsonName { get; } = JsonEncodedText.Encode(name);

    public int Number => number;

    public Wording Expected => expected;

    /// <summary>What the field means, for the OpenAPI document.</summary>
    public required string Doc { get; init; }

    /// <summary>Whether a create must have the field. It has no default, so an update cannot reset it.</summary>
    public bool IsRequired { get; init; }

    /// <summary>Whether queries and exports show the field also when it has its default.</summary>
    public bool IsAlwaysShown { get; init; }

    /// <summary>If a task has that other field, this one is shown also when nothing is stored for it.</summary>
    public TaskField? ShownWith { get; init; }

    /// <summary>The default in words, if <see cref="TaskDefaults"/> decides it.</summary>
    public string? ByDefault { get; init; }

    /// <summary>Why a one-time task cannot have the field, as a text after "a one-time task". Null if it can.</summary>
    public Wording? NotForOneShot { get; init; }

    /// <summary>Why an update cannot have the field. Null if it can.</summary>
    public Wording? NotInUpdate { get; init; }

    /// <summary>Whether only an update has the field. Such fields come last in their group.</summary>
    public bool IsOnlyInUpdate { get; init; }

    /// <inheritdoc cref="Field.TakesNumber"/>
    public virtual bool TakesNumber { get; init; }

    /// <inheritdoc cref="Field.MayHaveSecrets"/>
    public bool MayHaveSecrets { get; init; }

    /// <summary>Whether a change of the field makes an update compute the next run again.</summary>
    public bool MovesRuns { get; init; }

    /// <summary>Whether the field is a repeated message. Its value is then all entries with their tags.</summary>
    public virtual bool IsRepeated => false;

    /// <summary>The number that is stored if a create does not have the field.</summary>
    public virtual long StoredDefault => 0;

    /// <summary>The position in <see cref="TaskFields.All"/>. <see cref="TaskFields"/> sets it.</summary>
    public int Index { get; set; }

    /// <summary>The table of the field's group. <see cref="FieldGroup"/> sets it.</summary>
    public FieldTable Table { get; set; } = FieldTable.Empty;

    /// <summary>The position in <see cref="Table"/>.</summary>
    public int Position { get; set; }

    /// <summary>The name with those of the objects around it, such as "callback.url".</summary>
    public string Path => Table.Path(Position);

    /// <summary>The default in words, or null if the field is absent by default.</summary>
    protected virtual string? DefaultText => null;

    /// <summary>A sentence about the value in a response, such as its unit, or empty.</summary>
    protected virtual string ShownAs => "";

    /// <summary>Reads the current value. If this returns false, the reader's <c>Error</c> has the reason.</summary>
    public abstract bool Read(ref StrictJson json, ref TaskDraft task);

    /// <summary>Writes the value as a request would give it.</summary>
    public abstract void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view);

    public virtual bool IsShown(in TaskDraft task, TaskView view)
    {
        if (Number == NotStored)
            return false;
        if (task.IsSet(this) || (ShownWith is not null && task.IsSet(ShownWith)))
            return true;
        return IsAlwaysShown && (NotForOneShot is null || !task.IsOneShot);
    }

    /// <summary>Gives the field its default, for null in an update.</summary>
    public virtual void Reset(ref TaskDraft task) => task.Reset(this);

    /// <summary>Describes the field for error messages and OpenAPI.</summary>
    public virtual Field Describe(FieldUse use) => use switch
    {
        FieldUse.Response => new Field(Name, type)
        {
            Doc = $"{Doc} {ShownAs}".TrimEnd(),
            IsRequired = IsRequired || (IsAlwaysShown && NotForOneShot is null),
        },
        _ => new Field(Name, type, expected)
        {
            Doc = (ByDefault ?? DefaultText) is { } text ? $"{Doc} By default {text}." : Doc,
            IsRequired = use == FieldUse.Create && IsRequired,
            IsNullable = use == FieldUse.Update && !IsRequired && !IsOnlyInUpdate && NotInUpdate is null,
            RefusesNull = use == FieldUse.Update && IsRequired,
            TakesNumber = TakesNumber,
            MayHaveSecrets = MayHaveSecrets,
            IsRefused = use == FieldUse.Update && NotInUpdate is not null,
        },
    };

    public ApiError Missing() => Table.Missing(Position);

    /// <summary>Rejects the current value. The error names the field, the value and what is allowed.</summary>
    protected bool Refuse(ref StrictJson json) => json.Refuse(Table, Position);
}

/// <summary>Where a field appears.</summary>
internal enum FieldUse
{
    Create,
    Update,
    Response,
}

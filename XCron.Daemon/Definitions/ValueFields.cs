using System.Globalization;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

// The kinds of values that a field of a task can have. In each constructor, "name" is the field's name in JSON, and
// "number" is its field number in TaskDefinition. Table and Position say where the field is declared.

/// <summary>A string.</summary>
internal sealed class TextField(string name, int number, Wording expected)
    : TaskField(name, number, FieldType.Text, expected)
{
    public TextKind Holds { get; init; }

    /// <summary>Checks the text in UTF-8. Null if every text is allowed, or if the validator checks it.</summary>
    public Func<ReadOnlySpan<byte>, bool>? IsValid { get; init; }

    /// <summary>A text that means the same as none, and is stored as none.</summary>
    public string? Default { get; init; }

    protected override string? DefaultText => Default is null ? null : $"\"{Default}\"";

    public override Field Describe(FieldUse use) => base.Describe(use) with { Holds = Holds };

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.TextMemory(Table, Position, out var text))
            return false;
        task.Set(this, Default is not null && Ascii.Equals(text.Span, Default) ? default : text);
        return IsValid is null || IsValid(text.Span) || Refuse(ref json);
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteStringValue(task.Bytes(this));
}

/// <summary>
/// One of a few words, in any case. The first is the default. The index of the chosen word is stored, as in an enum.
/// </summary>
internal sealed class ChoiceField(string name, int number, params string[] words)
    : TaskField(name, number, FieldType.Text, FieldRefusals.OneOf(string.Join("\", \"", words[..^1]), words[^1]))
{
    private readonly string[] _choices = words;
    private readonly byte[][] _utf8Words = Array.ConvertAll(words, Encoding.UTF8.GetBytes);

    /// <summary>Whether the word itself is stored. The default is stored as none.</summary>
    public bool StoresWord { get; init; }

    /// <summary>What is stored if a request writes the default, where that must differ from leaving it out.</summary>
    public long ChosenDefault { get; init; }

    protected override string DefaultText => Encoding.UTF8.GetString(_utf8Words[0]);

    public override Field Describe(FieldUse use) => base.Describe(use) with { Choices = _choices };

    /// <summary>The index of a word among the choices, or -1.</summary>
    public int PositionOf(string word) => Array.FindIndex(_utf8Words, known => Ascii.Equals(known, word));

    /// <summary>The index of the task's word. Not for a field with <see cref="StoresWord"/>.</summary>
    public long PositionIn(in TaskDraft task) => task.Number(this) == ChosenDefault ? 0 : task.Number(this);

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.Text(Table, Position, out var text))
            return false;
        var choice = 0;
        while (choice < _utf8Words.Length && !Ascii.EqualsIgnoreCase(text, _utf8Words[choice]))
            choice++;
        if (choice == _utf8Words.Length)
            return Refuse(ref json);
        if (StoresWord && choice > 0)
            task.Set(this, _utf8Words[choice]);
        else
            task.Set(this, choice == 0 ? ChosenDefault : choice);
        return true;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteStringValue(StoresWord && task.IsSet(this) ? task.Bytes(this) : _utf8Words[PositionIn(in task)]);
}

/// <summary>True or false. What is stored is whether the value differs from the default.</summary>
internal sealed class FlagField(string name, int number, bool byDefault)
    : TaskField(name, number, FieldType.Boolean, FieldRefusals.Flag)
{
    protected override string DefaultText => byDefault ? "true" : "false";

    public bool Of(in TaskDraft task) => task.IsSet(this) != byDefault;

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        var isRead = json.Boolean(Table, Position, out var value);
        task.Set(this, value == byDefault ? 0 : 1);
        return isRead;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteBooleanValue(Of(in task));
}

/// <summary>A number with a default. 0 means none, so a field with a default must not allow 0.</summary>
internal abstract class NumberField(string name, int number, FieldType type, Wording expected)
    : TaskField(name, number, type, expected)
{
    /// <summary>In the stored unit. 0 if the field is absent by default.</summary>
    public long Default { get; init; }

    /// <summary>
    /// Whether the default is stored like any other value. Otherwise it is stored as 0, which a new option needs: tasks
    /// that were stored before the option existed must equal those that are created without it.
    /// </summary>
    public bool StoresDefault { get; init; }

    public override long StoredDefault => StoresDefault ? Default : 0;

    /// <summary>The value that applies.</summary>
    public long Of(in TaskDraft task) => task.IsSet(this) ? task.Number(this) : Default;

    protected bool Store(ref TaskDraft task, long value)
    {
        task.Set(this, value == Default ? StoredDefault : value);
        return true;
    }
}

/// <summary>A whole number in a range.</summary>
internal sealed class IntegerField(string name, int number, int least, int most) : NumberField(
    name, number, FieldType.Integer, FieldRefusals.WholeNumber(least, most))
{
    protected override string? DefaultText => Default == 0 ? null : Default.ToString(CultureInfo.InvariantCulture);

    public override Field Describe(FieldUse use) => base.Describe(use) with { Range = (least, most) };

    public override bool Read(ref StrictJson json, ref TaskDraft task) =>
        json.Integer(Table, Position, least, most, out var value) && Store(ref task, value);

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteNumberValue(Of(in task));
}

/// <summary>A duration: seconds in JSON, and milliseconds everywhere else.</summary>
/// <param name="remark">Follows the range in messages.</param>
internal sealed class SecondsField(string name, int number, long leastMs, long mostMs, Wording? remark = null)
    : NumberField(name, number, FieldType.Number, FieldRefusals.Seconds(Seconds(leastMs), Seconds(mostMs), remark))
{
    protected override string? DefaultText => Default == 0 ? null : Text(Default);

    protected override string ShownAs => "In seconds.";

    /// <summary>Seconds without superfluous zeros.</summary>
    public static string Text(long milliseconds) => Seconds(milliseconds).ToString(CultureInfo.InvariantCulture);

    public override Field Describe(FieldUse use) =>
        base.Describe(use) with { Range = (leastMs / 1000.0, mostMs / 1000.0), TakesDuration = true };

    public override bool Read(ref StrictJson json, ref TaskDraft task) =>
        json.Seconds(Table, Position, leastMs, mostMs, out var milliseconds) && Store(ref task, milliseconds);

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteSecondsValue(Of(in task));

    private static decimal Seconds(long milliseconds) => milliseconds / 1000m;
}

/// <summary>A point in time, stored in Unix milliseconds. 0 means none, so it cannot be used as a time.</summary>
internal sealed class TimeField(string name, int number) : TaskField(name, number, FieldType.Text, TimeParser.Expected)
{
    public override bool TakesNumber => true;

    protected override string ShownAs => "In Unix seconds, with up to three decimals.";

    public override Field Describe(FieldUse use) => base.Describe(use) with { Holds = TextKind.Time };

    /// <summary>Keeps the text for <see cref="Complete"/>, because the time zone can come later.</summary>
    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        var isRead = json.TextMemory(Table, Position, out var text);
        task.Set(this, text);
        return isRead;
    }

    /// <summary>Turns the text of the request into a time. Returns the error, or null.</summary>
    public ApiError? Complete(ref TaskDraft task, long nowMs, string? timezone)
    {
        var text = task.Bytes(this);
        var error = TimeParser.Read(Path, text, nowMs, timezone, out var unixMs);
        task.Set(this, unixMs);
        return error ?? (unixMs == 0
            ? ApiError.BadRequest(FieldRefusals.Wrong(Path, Shown.Text(text), Expected))
            : null);
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteStringValue(UnixTime.Format(task.Number(this)));
}

/// <summary>The type of the task. A wrong number has an error code of its own.</summary>
internal sealed class TypeField(string name, int number)
    : TaskField(name, number, FieldType.Integer, FieldRefusals.TaskType)
{
    /// <summary>Every task has a type, but a create can leave it to the format.</summary>
    public override Field Describe(FieldUse use)
    {
        var field = base.Describe(use) with { Range = ((int)TaskType.Periodic, (int)TaskType.OneShot) };
        return use != FieldUse.Create ? field : field with
        {
            Choices = TaskTypes.Words,
            Doc = $"{Doc} By default it follows from format. The words \"periodic\" and \"once\" work too.",
            IsRequired = false,
        };
    }

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.IsNumber(out var type))
        {
            if (!json.Scalar(out var word) || TaskTypes.OfWord(word.Span) is not { } named)
                return Refuse(ref json);
            type = (int)named;
        }

        if (type is not ((int)TaskType.Periodic or (int)TaskType.OneShot))
            return json.Fail(new ApiError(ApiCode.BadType, FieldRefusals.Wrong(Path, json.ShownValue(), Expected)));
        task.Set(this, (long)type);
        return true;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteNumberValue(task.Number(this));
}

using System.Text;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>The allowed fields of an object in a request, and the errors for all others.</summary>
internal sealed class FieldTable
{
    private const int MaxShownBytes = 64;

    private readonly Field[] _fields;
    private readonly int[] _required;

    /// <param name="prefix">The prefix of field names in messages, such as "callback.", or empty.</param>
    /// <param name="fields">The fields. The number of a field is its position.</param>
    public FieldTable(string prefix, Field[] fields)
    {
        Prefix = prefix;
        _fields = fields;
        _required = [.. Enumerable.Range(0, fields.Length).Where(field => fields[field].IsRequired)];
        Names = Array.ConvertAll(fields, static field => field.Name);
        AllowedNames = [.. fields.Where(static field => !field.IsRefused).Select(static field => field.Name)];
    }

    public string Prefix { get; }

    /// <summary>The name of the component in the OpenAPI document. Null if the table is written inline.</summary>
    public string? Schema { get; init; }

    /// <summary>The name of the record of a response. The component gets it if Schema is null.</summary>
    public string? Record { get; init; }

    public static FieldTable Empty { get; } = new("", []);

    public IReadOnlyList<Field> Fields => _fields;

    /// <summary>The names by number. Do not modify the array.</summary>
    public string[] Names { get; }

    /// <summary>The names without those that are always refused.</summary>
    public IReadOnlyList<string> AllowedNames { get; }

    /// <summary>The advice for a name that resembles nothing.</summary>
    public Wording Known => GuessRefusals.Known(string.Join(", ", AllowedNames));

    /// <summary>A name of a request, short enough for a message.</summary>
    public static string Shorten(ReadOnlySpan<byte> utf8Name) => utf8Name.Length > MaxShownBytes
        ? Encoding.UTF8.GetString(utf8Name[..MaxShownBytes]) + "…"
        : Encoding.UTF8.GetString(utf8Name);

    public string Path(int field) => Prefix + _fields[field].Name;

    /// <summary>The allowed values, as a text after "must be".</summary>
    public Wording Expected(int field) => _fields[field].Expected;

    /// <summary>The number of the field of this name, or -1.</summary>
    /// <param name="likely">Where the search begins. xcron itself writes the fields in the order of the table.</param>
    public int Find(ReadOnlySpan<byte> utf8Name, int likely = 0)
    {
        for (var step = likely; step < likely + _fields.Length; step++)
        {
            var field = step < _fields.Length ? step : step - _fields.Length;
            if (utf8Name.SequenceEqual(_fields[field].Utf8Name))
                return field;
        }

        return -1;
    }

    public ApiError Duplicate(int field) => ApiError.BadRequest(FieldRefusals.Twice(Path(field)));

    public ApiError Missing(int field) => ApiError.BadRequest(FieldRefusals.Missing(Path(field), Expected(field)));

    /// <summary>The error for the first required field whose bit is not in <paramref name="seen"/>, or null.</summary>
    public ApiError? FirstMissing(ulong seen)
    {
        foreach (var field in _required)
        {
            if ((seen & (1UL << field)) == 0)
                return Missing(field);
        }

        return null;
    }

    /// <summary>The error for one name. <see cref="WrongFields"/> knows the whole object, and can say more.</summary>
    public ApiError Unknown(ReadOnlySpan<byte> utf8Name)
    {
        var name = Shorten(utf8Name);
        var advice = Wording.Deferred(() => new FieldAdvice(this, this).Of(name, GuessedValue.None) ?? Known);
        var text = GuessRefusals.UnknownField(Prefix + name, GuessRefusals.Then(advice));
        return ApiError.BadRequest(text) with { IsAboutShape = true };
    }
}

/// <summary>
/// A field of a request body, a query parameter, or a field of a response. Used for reading, error messages and
/// documentation.
/// </summary>
/// <param name="Name">The name in JSON.</param>
/// <param name="Type">The type in JSON.</param>
/// <param name="Expected">The allowed values, as a text after "must be". Empty in a response.</param>
internal sealed record Field(string Name, FieldType Type, Wording Expected)
{
    /// <summary>A field of a response.</summary>
    public Field(string name, FieldType type)
        : this(name, type, Wording.None) => IsOfResponse = true;

    /// <summary>A text of a request that holds a name, an id or a time.</summary>
    public Field(string name, TextKind holds)
        : this(name, FieldType.Text, ExpectedOf(holds)) => Holds = holds;

    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(Name);

    public bool IsOfResponse { get; }

    /// <summary>What the text is, if that decides its schema or the advice for it.</summary>
    public TextKind Holds { get; init; }

    /// <summary>A description. Empty if the name is enough.</summary>
    public string Doc { get; init; } = "";

    public bool IsRequired { get; init; }

    /// <summary>Whether a wrong string may have a password or a token, so that no error may repeat it.</summary>
    public bool MayHaveSecrets { get; init; }

    /// <summary>Whether null resets the field to its default. Otherwise null means that the field is absent.</summary>
    public bool IsNullable { get; init; }

    /// <summary>
    /// Whether null is an error. In an update, null asks for the default, and a required field has none.
    /// </summary>
    public bool RefusesNull { get; init; }

    /// <summary>Whether a text can also be given as a number, like an id or a time.</summary>
    public bool TakesNumber { get; init; }

    /// <summary>Whether a number of seconds can also be given as a text such as "2h".</summary>
    public bool TakesDuration { get; init; }

    /// <summary>For OpenAPI: the words that the field or its elements can be. Null for any text.</summary>
    public IReadOnlyList<string>? Choices { get; init; }

    /// <summary>For OpenAPI: the name of the choices, if several fields share them.</summary>
    public string? ChoicesName { get; init; }

    /// <summary>For OpenAPI: whether later versions can add choices.</summary>
    public bool HasOpenChoices { get; init; }

    /// <summary>For OpenAPI: the limits of the number, or of the elements.</summary>
    public (double Least, double Most)? Range { get; init; }

    /// <summary>
    /// Whether the field is always rejected with a special message. It is not listed as an allowed field.
    /// </summary>
    public bool IsRefused { get; init; }

    /// <summary>Whether a query parameter can be repeated.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>
    /// The fields of an object, or of the elements in an array. It is a function, so that it can name a static table
    /// that is initialized later.
    /// </summary>
    public Func<FieldTable>? Fields { get; init; }

    /// <summary>The type of all values in an object or array without <see cref="Fields"/>.</summary>
    public FieldType? ValueType { get; init; }

    /// <summary>A field for <see cref="TimeParser"/>.</summary>
    public static Field OfTime(string name, string doc) => new(name, TextKind.Time) { Doc = doc, TakesNumber = true };

    private static Wording ExpectedOf(TextKind kind) => kind switch
    {
        TextKind.Name => Names.Expected,
        TextKind.TaskId => Names.ExpectedId,
        TextKind.Time => TimeParser.Expected,
        _ => FieldRefusals.AString,
    };
}

/// <summary>What the text of a field holds.</summary>
internal enum TextKind
{
    Other,
    Name,
    TaskId,
    Time,
}

/// <summary>The JSON types of fields.</summary>
internal enum FieldType
{
    Text,
    Integer,
    Number,
    Boolean,
    Object,
    Array,
    ObjectOrArray,
    ObjectOrText,
}

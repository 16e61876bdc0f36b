using System.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>Reads the current value into the target. If this returns false, the JSON reader has the error.</summary>
internal delegate bool JsonFieldReader<in T>(ref StrictJson json, FieldTable table, int field, T target);

/// <summary>
/// Reads a JSON object by a table. Each field is declared once, together with the code that stores its value. The
/// checks, the error messages and the OpenAPI document follow from the table. Thread-safe once all fields are added.
/// </summary>
/// <param name="prefix">The prefix of field names in messages, such as "calendar.", or empty.</param>
internal sealed class ObjectReader<T>(string prefix = "")
    where T : class
{
    private readonly List<Field> _fields = [];
    private readonly List<JsonFieldReader<T>> _readers = [];

    /// <summary>Use this only after the last field was added.</summary>
    public FieldTable Fields => field ??= new(prefix, [.. _fields]);

    /// <summary>For a format of other people: skips unknown fields, and reads a repeated field again.</summary>
    public bool IsLenient { get; init; }

    /// <summary>A string. <paramref name="trySet"/> returns false if it is not what is expected.</summary>
    public ObjectReader<T> CheckedText(Field declared, Func<T, string, bool> trySet) => Add(
        declared,
        (ref json, table, field, target) =>
            json.String(table, field, out var text) && (trySet(target, text) || json.Refuse(table, field)));

    public ObjectReader<T> Text(Field declared, Action<T, string> set) =>
        CheckedText(declared, (target, text) => Set(set, target, text));

    /// <summary>The name of a task, a queue, a calendar or a set.</summary>
    public ObjectReader<T> Name(Field declared, Action<T, string> set) =>
        CheckedText(declared, (target, text) => Names.IsName(Encoding.UTF8.GetBytes(text)) && Set(set, target, text));

    /// <summary>A whole number. If the field is nullable, null gives 0.</summary>
    public ObjectReader<T> Integer(Field declared, int least, int most, Action<T, int> set) => Add(
        declared with { Range = (least, most) },
        (ref json, table, field, target) => json.IsNull
            ? Set(set, target, 0)
            : json.Integer(table, field, least, most, out var value) && Set(set, target, value));

    /// <summary>If the field is nullable, null gives 0.</summary>
    public ObjectReader<T> Number(Field declared, double least, double most, Action<T, double> set) => Add(
        declared with { Range = (least, most) },
        (ref json, table, field, target) => json.IsNull
            ? Set(set, target, 0)
            : json.Number(table, field, least, most, out var value) && Set(set, target, value));

    public ObjectReader<T> Flag(string name, string doc, Action<T, bool> set) => Add(
        new(name, FieldType.Boolean, FieldRefusals.Flag) { Doc = doc },
        (ref json, table, field, target) => json.Boolean(table, field, out var value) && Set(set, target, value));

    /// <summary>Adds a field of any other form.</summary>
    public ObjectReader<T> Add(Field declared, JsonFieldReader<T> read)
    {
        _fields.Add(declared);
        _readers.Add(read);
        return this;
    }

    /// <summary>Reads a whole document. Returns the error, or null. After an error, the target is incomplete.</summary>
    public ApiError? ReadDocument(ReadOnlyMemory<byte> document, T target) =>
        ReadGivenFields(document, target, out var seen) ?? Fields.FirstMissing(seen);

    /// <summary>Like <see cref="ReadDocument"/>, but a required field may be missing.</summary>
    /// <param name="document">One object.</param>
    /// <param name="target">Gets the values.</param>
    /// <param name="seen">One bit for each field that was read.</param>
    public ApiError? ReadGivenFields(ReadOnlyMemory<byte> document, T target, out ulong seen)
    {
        var json = new StrictJson(document);
        json.OpenDocument();
        seen = ReadFields(ref json, target);
        json.CloseDocument();
        return json.Error is { } error && !IsLenient ? WrongFields.Explain(error, document, Fields) : json.Error;
    }

    /// <summary>Reads the current object. If this returns false, the JSON reader has the error.</summary>
    public bool ReadObject(ref StrictJson json, T target)
    {
        var seen = ReadFields(ref json, target);
        return json.Error is null && (Fields.FirstMissing(seen) is not { } missing || json.Fail(missing));
    }

    private static bool Set<TValue>(Action<T, TValue> set, T target, TValue value)
    {
        set(target, value);
        return true;
    }

    private static int NextKnownField(ref StrictJson json, FieldTable table, ref ulong seen)
    {
        while (json.NextEntry(out var name))
        {
            if (table.Find(name) is >= 0 and var field)
            {
                seen |= 1UL << field;
                return field;
            }

            json.SkipValue();
        }

        return StrictJson.End;
    }

    private ulong ReadFields(ref StrictJson json, T target)
    {
        var table = Fields;
        var seen = 0UL;
        while (true)
        {
            var field = IsLenient ? NextKnownField(ref json, table, ref seen) : json.NextField(table, ref seen);
            if (field == StrictJson.End || !_readers[field](ref json, table, field, target))
                return seen;
        }
    }
}

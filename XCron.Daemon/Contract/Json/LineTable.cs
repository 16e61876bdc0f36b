using System.Text.Json;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>
/// The fields of an object in a line of a backup or an export. Each field is declared once, and is written, read,
/// checked and described in OpenAPI from that. A field with the value 0, false or "" is not written, unless it is
/// <see cref="Always"/> written.
/// </summary>
/// <param name="prefix">The prefix of field names in messages, such as "open_runs.", or empty.</param>
internal sealed class LineTable<T>(string prefix)
    where T : class, new()
{
    private readonly List<Entry> _entries = [];

    /// <summary>Use this only after the last field was added.</summary>
    public FieldTable Fields => Reader.Fields;

    private ObjectReader<T> Reader => field ??=
        _entries.Aggregate(new ObjectReader<T>(prefix), static (reader, entry) => reader.Add(entry.Field, entry.Read));

    public LineTable<T> Count(string name, Func<T, long> get, Action<T, long> set) => Add(
        new(name, FieldType.Integer, FieldRefusals.FromZero("2^53")),
        target => get(target) != 0,
        (line, target) => line.Json.WriteNumberValue(get(target)),
        (ref json, table, field, target) => json.Count(table, field, out var value) && Set(set, target, value));

    public LineTable<T> Integer(string name, int most, Func<T, int> get, Action<T, int> set) => Add(
        new(name, FieldType.Integer, FieldRefusals.FromZero(most)),
        target => get(target) != 0,
        (line, target) => line.Json.WriteNumberValue(get(target)),
        (ref json, table, field, target) =>
            json.Integer(table, field, 0, most, out var value) && Set(set, target, value));

    public LineTable<T> Number(string name, double least, double most, Func<T, double> get, Action<T, double> set) =>
        Add(
            new(name, FieldType.Number, FieldRefusals.Number(least, most)),
            target => get(target) != 0,
            (line, target) => line.Json.WriteNumberValue(get(target)),
            (ref json, table, field, target) =>
                json.Number(table, field, least, most, out var value) && Set(set, target, value));

    /// <summary>A time in Unix milliseconds.</summary>
    public LineTable<T> Time(string name, Func<T, long> get, Action<T, long> set) => Add(
        new(name, FieldType.Text, FieldRefusals.UnixSeconds),
        target => get(target) != 0,
        (line, target) => line.Json.WriteTimeValue(get(target)),
        (ref json, table, field, target) => json.Time(table, field, out var value) && Set(set, target, value));

    /// <summary>Times in Unix milliseconds.</summary>
    public LineTable<T> Times(string name, int most, Func<T, IList<long>> times) => Add(
        new(name, FieldType.Array, FieldRefusals.UnixTimes(most)) { ValueType = FieldType.Text },
        target => times(target).Count > 0,
        (line, target) =>
        {
            line.Json.WriteStartArray();
            foreach (var timeMs in times(target))
                line.Json.WriteTimeValue(timeMs);
            line.Json.WriteEndArray();
        },
        (ref json, table, field, target) =>
        {
            json.Array(table, field);
            while (json.NextElement() && (times(target).Count < most || json.Refuse(table, field))
                && json.Time(table, field, out var timeMs))
                times(target).Add(timeMs);
            return json.Error is null;
        });

    /// <summary>A duration in milliseconds.</summary>
    public LineTable<T> Seconds(string name, long mostMs, Func<T, long> get, Action<T, long> set) => Add(
        new(name, FieldType.Number, FieldRefusals.SecondsFromZero(mostMs / 1000)),
        target => get(target) != 0,
        (line, target) => line.Json.WriteSecondsValue(get(target)),
        (ref json, table, field, target) =>
            json.Seconds(table, field, 0, mostMs, out var value) && Set(set, target, value));

    public LineTable<T> Flag(string name, Func<T, bool> get, Action<T, bool> set) => Add(
        new(name, FieldType.Boolean, FieldRefusals.Flag),
        get,
        (line, target) => line.Json.WriteBooleanValue(get(target)),
        (ref json, table, field, target) => json.Boolean(table, field, out var value) && Set(set, target, value));

    /// <summary>A string. <paramref name="trySet"/> returns false if it is not what is expected.</summary>
    public LineTable<T> Text(string name, Wording expected, Func<T, string> get, Func<T, string, bool> trySet) => Add(
        new(name, FieldType.Text, expected),
        target => get(target).Length > 0,
        (line, target) => line.Json.WriteStringValue(get(target)),
        (ref json, table, field, target) =>
            json.String(table, field, out var text) && (trySet(target, text) || json.Refuse(table, field)));

    public LineTable<T> Text(string name, int mostCharacters, Func<T, string> get, Action<T, string> set) => Text(
        name,
        mostCharacters == int.MaxValue ? FieldRefusals.AString : FieldRefusals.Note(mostCharacters),
        get,
        (target, text) => text.Length <= mostCharacters && Set(set, target, text));

    /// <summary>One of several words. The value is its position.</summary>
    public LineTable<T> Choice(string name, string[] words, Func<T, int> get, Action<T, int> set) => Text(
        name,
        FieldRefusals.AnyOf(Wording.List(words)),
        target => words[get(target)],
        (target, word) => Array.IndexOf(words, word) is var index and >= 0 && Set(set, target, index));

    public LineTable<T> Object<TInner>(
        string name, LineTable<TInner> inner, Func<T, TInner?> get, Action<T, TInner> set)
        where TInner : class, new() => Add(
        new(name, FieldType.Object, FieldRefusals.AnObject) { Fields = () => inner.Fields },
        target => get(target) is not null,
        (line, target) => inner.Write(line, get(target)!),
        (ref json, table, field, target) =>
            json.Object(table, field) && inner.Read(ref json, out var value) && Set(set, target, value));

    public LineTable<T> List<TItem>(string name, int most, LineTable<TItem> inner, Func<T, IList<TItem>> items)
        where TItem : class, new() => Add(
        new(name, FieldType.Array, FieldRefusals.Objects(most)) { Fields = () => inner.Fields },
        target => items(target).Count > 0,
        (line, target) =>
        {
            line.Json.WriteStartArray();
            foreach (var item in items(target))
                inner.Write(line, item);
            line.Json.WriteEndArray();
        },
        (ref json, table, field, target) => inner.ReadList(ref json, table, field, most, items(target)));

    /// <summary>Adds a field of any other form. <paramref name="write"/> writes only the value.</summary>
    public LineTable<T> Add(Field field, Func<T, bool> has, Action<LineWriter, T> write, JsonFieldReader<T> read)
    {
        _entries.Add(new Entry(field, has, write, read));
        return this;
    }

    /// <summary>Describes the last field. The following methods change the last field too.</summary>
    public LineTable<T> Doc(string doc) => Change(last => last with { Field = last.Field with { Doc = doc } });

    public LineTable<T> WrittenIf(Func<T, bool> has) => Change(last => last with { Has = has });

    public LineTable<T> Always() => WrittenIf(static _ => true);

    public LineTable<T> Required() =>
        Always().Change(static last => last with { Field = last.Field with { IsRequired = true } });

    /// <summary>An export does not have the field, because programs read exports. An import always takes it.</summary>
    public LineTable<T> OnlyInBackups() => Change(static last => last with { IsOnlyInBackups = true });

    public void Write(LineWriter line, T target)
    {
        line.Json.WriteStartObject();
        foreach (var entry in _entries)
        {
            if ((entry.IsOnlyInBackups && !line.IsBackup) || !entry.Has(target))
                continue;
            line.Json.WritePropertyName(entry.Name);
            entry.Write(line, target);
        }

        line.Json.WriteEndObject();
    }

    /// <summary>Reads a whole line. Returns the error, or null. After an error, the target is incomplete.</summary>
    public ApiError? ReadLine(ReadOnlyMemory<byte> line, out T target)
    {
        var json = new StrictJson(line);
        target = new T();
        return json.OpenDocument() && Reader.ReadObject(ref json, target) && json.CloseDocument() ? null : json.Error;
    }

    private static bool Set<TValue>(Action<T, TValue> set, T target, TValue value)
    {
        set(target, value);
        return true;
    }

    private LineTable<T> Change(Func<Entry, Entry> change)
    {
        _entries[^1] = change(_entries[^1]);
        return this;
    }

    private bool Read(ref StrictJson json, out T target)
    {
        target = new T();
        return Reader.ReadObject(ref json, target);
    }

    private bool ReadList(ref StrictJson json, FieldTable outer, int field, int most, IList<T> items)
    {
        if (!json.Array(outer, field))
            return false;
        while (json.NextElement())
        {
            if (items.Count == most || !json.Object(outer, field))
                return json.Refuse(outer, field);
            if (!Read(ref json, out var item))
                return false;
            items.Add(item);
        }

        return json.Error is null;
    }

    private sealed record Entry(Field Field, Func<T, bool> Has, Action<LineWriter, T> Write, JsonFieldReader<T> Read)
    {
        public JsonEncodedText Name { get; } = JsonEncodedText.Encode(Field.Name);

        public bool IsOnlyInBackups { get; init; }
    }
}

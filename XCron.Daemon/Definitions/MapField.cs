using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>
/// An object of strings with names that the user chooses. It is stored as a repeated message of a name and a value,
/// sorted by name, because a repeated create can have the entries in another order.
/// </summary>
internal abstract class MapField(string name, int number, int most)
    : TaskField(name, number, FieldType.Object, FieldRefusals.Strings(most))
{
    private const int EntryName = 1;
    private const int EntryValue = 2;

    public override bool IsRepeated => true;

    /// <summary>Whether the values are hidden from keys with the role read.</summary>
    protected virtual bool IsSecret => false;

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.Object(Table, Position))
            return false;
        var entries = new List<TextPair>();
        while (json.NextEntry(out var key))
        {
            if (!json.Scalar(out var text))
                return json.RefuseEntry(Table, Position, key, FieldRefusals.EntryNoString(json.ShownValue()));
            var value = text.Span;
            var refusal = entries.Count == most ? FieldRefusals.TooManyEntries(most) : WhyNot(key, value);
            if ((refusal ?? Insert(entries, key, value)) is { } why)
                return json.RefuseEntry(Table, Position, key, why);
        }

        task.Set(this, Encode(entries));
        return json.Error is null;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view)
    {
        json.WriteStartObject();
        for (var entries = new WireReader(task.Bytes(this)); !entries.AtEnd;)
        {
            var key = NextEntry(ref entries, out var value);
            if (IsSecret && view == TaskView.QueryWithoutSecrets)
                json.WriteString(key, TaskWords.Masked);
            else
                json.WriteString(key, value);
        }

        json.WriteEndObject();
    }

    public override Field Describe(FieldUse use) => base.Describe(use) with { ValueType = FieldType.Text };

    /// <summary>Gives all entries the same value.</summary>
    public void Mask(ref TaskDraft task)
    {
        var masked = new List<TextPair>();
        for (var entries = new WireReader(task.Bytes(this)); !entries.AtEnd;)
            masked.Add(new(NextEntry(ref entries, out _).ToArray(), Encoding.UTF8.GetBytes(TaskWords.Masked)));
        if (masked.Count > 0)
            task.Set(this, Encode(masked));
    }

    /// <summary>Reads one stored entry and returns its name.</summary>
    protected static ReadOnlySpan<byte> NextEntry(scoped ref WireReader entries, out ReadOnlySpan<byte> value)
    {
        entries.ReadTag();
        var entry = new WireReader(entries.ReadBytes());
        var key = entry.TryReadTag((EntryName << 3) | WireTag.Bytes) ? entry.ReadBytes() : [];
        value = entry.TryReadTag((EntryValue << 3) | WireTag.Bytes) ? entry.ReadBytes() : [];
        return key;
    }

    /// <summary>What is wrong with an entry, or null.</summary>
    protected abstract Wording? WhyNot(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>The order of names. Names that compare as equal are duplicates.</summary>
    protected virtual int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => left.SequenceCompareTo(right);

    private static int SizeOf(TextPair entry) =>
        WireWriter.SizeOfText(EntryName, entry.Name.Length) + WireWriter.SizeOfText(EntryValue, entry.Value.Length);

    private Wording? Insert(List<TextPair> entries, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var index = 0;
        while (index < entries.Count && Compare(entries[index].Name, key) < 0)
            index++;
        if (index < entries.Count && Compare(entries[index].Name, key) == 0)
            return FieldRefusals.EntryTwice;
        entries.Insert(index, new TextPair(key.ToArray(), value.ToArray()));
        return null;
    }

    private byte[] Encode(List<TextPair> entries)
    {
        var encoded = new byte[entries.Sum(entry => WireWriter.SizeOfText(Number, SizeOf(entry)))];
        var writer = new WireWriter(encoded);
        foreach (var entry in entries)
        {
            writer.WriteLength(Number, SizeOf(entry));
            writer.WriteText(EntryName, entry.Name);
            writer.WriteText(EntryValue, entry.Value);
        }

        return encoded;
    }
}

/// <summary>The tags of a task.</summary>
internal sealed class TagsField(string name, int number, int most) : MapField(name, number, most)
{
    private const int MaxNameBytes = 128;
    private const int MaxValueBytes = 256;

    protected override Wording? WhyNot(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // Names cannot have a colon, because listTasks uses tag=name:value.
        if (key.Length is 0 or > MaxNameBytes || key.Contains((byte)':') || HasControls(key))
            return FieldRefusals.TagName(MaxNameBytes);
        return value.Length > MaxValueBytes || HasControls(value) ? FieldRefusals.TagValue(MaxValueBytes) : null;
    }

    private static bool HasControls(ReadOnlySpan<byte> text) =>
        text.ContainsAnyInRange((byte)0, (byte)0x1F) || text.Contains((byte)0x7F);
}

using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>
/// A task between JSON and its encoded TaskDefinition: one value for each of <see cref="TaskFields"/>, in the form in
/// which it is stored. Texts refer to the request or to the definition, so a create allocates nothing but its command.
/// This is a large struct; pass it by reference.
/// </summary>
internal struct TaskDraft
{
    public const int MaxFields = 52;

    /// <summary>In the order of their numbers, which is the order of the canonical encoding.</summary>
    private static readonly TaskField[] Stored =
        [.. TaskFields.All.Where(static field => field.Number != TaskField.NotStored).OrderBy(static f => f.Number)];

    private static readonly TaskField?[] ByNumber =
    [
        .. Enumerable.Range(0, Stored[^1].Number + 1)
            .Select(static number => Array.Find(Stored, field => field.Number == number)),
    ];

    private static readonly TaskField[] WithDefault = [.. Stored.Where(static field => field.StoredDefault != 0)];

    /// <summary>For the index of each field, the bit of its position in <see cref="Stored"/>, or 0.</summary>
    private static readonly ulong[] StoredBits =
    [
        .. Enumerable.Range(0, MaxFields)
            .Select(static index => Array.FindIndex(Stored, field => field.Index == index))
            .Select(static position => position < 0 ? 0 : 1UL << position),
    ];

    private Values _values;

    // One bit for each field that the request has, and for each of those that is null in an update.
    private ulong _given;
    private ulong _reset;

    // The StoredBits of all fields that were set. Most tasks have a few, and encoding skips the others.
    private ulong _set;

    /// <summary>A task with all defaults.</summary>
    public TaskDraft()
    {
        foreach (var field in WithDefault)
            Set(field, field.StoredDefault);
    }

    /// <summary>Whether the request is an update. Null then resets a field to its default.</summary>
    public bool IsUpdate { get; set; }

    /// <summary>For apply: whether an end_at that leaves no run is accepted. The task is then finished.</summary>
    public bool MayHaveEnded { get; set; }

    /// <summary>For an import: the next due time. 0 to compute the first one.</summary>
    public long DueMs { get; set; }

    /// <summary>For an update that keeps the due times: the next one so far, which may have passed. Or 0.</summary>
    public long KeptDueMs { get; set; }

    /// <summary>Computed by <c>TaskValidator</c>.</summary>
    public long FirstDueMs { get; set; }

    /// <summary>The highest possible jitter of the first run. Computed by <c>TaskValidator</c>.</summary>
    public long MostDelayMs { get; set; }

    /// <summary>For a new schedule with a calendar. Computed by <c>TaskValidator</c>.</summary>
    public CalendarPlan? Plan { get; set; }

    /// <summary>How many fields the request has, with a value or with null.</summary>
    public readonly int NamedFields => BitOperations.PopCount(_given);

    /// <summary>Final once the task is read. Unspecified if neither the request nor its format tells it.</summary>
    public readonly TaskType Type => (TaskType)Number(TaskFields.Type);

    public readonly bool IsOneShot => Type == TaskType.OneShot;

    public readonly bool IsGet => Bytes(TaskFields.Method).SequenceEqual("GET"u8);

    /// <summary>The size of the encoded TaskDefinition.</summary>
    public readonly int EncodedBytes
    {
        get
        {
            var total = 0;
            for (var left = _set; left != 0; left &= left - 1)
            {
                var stored = Stored[BitOperations.TrailingZeroCount(left)];
                ref readonly var value = ref _values[stored.Index];
                total += value.Bytes.IsEmpty ? WireWriter.SizeOfNumber(stored.Number, (ulong)value.Number)
                    : stored.IsRepeated ? value.Bytes.Length
                    : WireWriter.SizeOfText(stored.Number, value.Bytes.Length);
            }

            return total;
        }
    }

    /// <summary>The fields of a stored task. The bytes must not change while the draft is used.</summary>
    /// <exception cref="InvalidDataException">The definition has a field that is not declared.</exception>
    public static TaskDraft Decode(ReadOnlyMemory<byte> definition)
    {
        var task = default(TaskDraft);
        for (var reader = new WireReader(definition.Span); !reader.AtEnd;)
        {
            var start = definition.Length - reader.Rest.Length;
            var tag = reader.ReadTag();
            var field = StoredAs((int)(tag >> 3));
            if ((tag & 7) == WireTag.Varint)
            {
                task.Set(field, (long)reader.ReadVarint());
                continue;
            }

            // The value of a plain field is its content. That of a repeated field is all its entries with their tags.
            // They follow each other, so the slice begins as far before this entry as the value so far is long.
            var length = reader.ReadBytes().Length;
            var end = definition.Length - reader.Rest.Length;
            task.Set(field, definition[(field.IsRepeated ? start - task.Bytes(field).Length : end - length)..end]);
        }

        return task;
    }

    /// <summary>Whether the request has a value for the field.</summary>
    public readonly bool Has(TaskField field) => (_given & ~_reset & Bit(field)) != 0;

    /// <summary>Whether an update has null for the field.</summary>
    public readonly bool IsReset(TaskField field) => (_reset & Bit(field)) != 0;

    /// <summary>Whether something is stored for the field.</summary>
    public readonly bool IsSet(TaskField field) => Number(field) != 0 || !_values[field.Index].Bytes.IsEmpty;

    public readonly long Number(TaskField field) => _values[field.Index].Number;

    public readonly ReadOnlySpan<byte> Bytes(TaskField field) => _values[field.Index].Bytes.Span;

    public readonly string Text(TaskField field) => Encoding.UTF8.GetString(Bytes(field));

    public readonly bool IsSame(TaskField field, in TaskDraft other) =>
        Number(field) == other.Number(field) && Bytes(field).SequenceEqual(other.Bytes(field));

    public void Set(TaskField field, long number) => Change(field) = new Value { Number = number };

    public void Set(TaskField field, ReadOnlyMemory<byte> bytes) => Change(field) = new Value { Bytes = bytes };

    /// <summary>Treats the field as part of the request.</summary>
    public void MarkGiven(TaskField field) => _given |= Bit(field);

    /// <summary>Gives the field the value that it has in another task, as if the request had that value.</summary>
    public void Take(TaskField field, in TaskDraft other)
    {
        Change(field) = other._values[field.Index];
        _given |= Bit(field);
        _reset &= ~Bit(field);
    }

    /// <summary>Gives the field its default. <see cref="Has"/> is false for it from then on.</summary>
    public void Reset(TaskField field)
    {
        _reset |= Bit(field);
        Set(field, field.StoredDefault);
    }

    /// <summary>The TaskDefinition, in the same bytes as the generated code would write.</summary>
    public readonly byte[] Encode()
    {
        var definition = new byte[EncodedBytes];
        var writer = new WireWriter(definition);
        Encode(ref writer);
        return definition;
    }

    /// <inheritdoc cref="Encode()"/>
    public readonly void Encode(ref WireWriter writer)
    {
        for (var left = _set; left != 0; left &= left - 1)
        {
            var field = Stored[BitOperations.TrailingZeroCount(left)];
            ref readonly var value = ref _values[field.Index];
            if (value.Bytes.IsEmpty)
                writer.WriteNumber(field.Number, (ulong)value.Number);
            else if (field.IsRepeated)
                writer.Write(value.Bytes.Span);
            else
                writer.WriteBytes(field.Number, value.Bytes.Span);
        }
    }

    [UnscopedRef]
    private ref Value Change(TaskField field)
    {
        _set |= StoredBits[field.Index];
        return ref _values[field.Index];
    }

    private static ulong Bit(TaskField field) => 1UL << field.Index;

    private static TaskField StoredAs(int number) =>
        ((uint)number < ByNumber.Length ? ByNumber[number] : null)
        ?? throw new InvalidDataException($"Field {number} of TaskDefinition is not declared in {nameof(TaskFields)}.");

    /// <summary>A field has either a number or bytes.</summary>
    private struct Value
    {
        public long Number;
        public ReadOnlyMemory<byte> Bytes;
    }

    [InlineArray(MaxFields)]
    private struct Values
    {
        private Value _first;
    }
}

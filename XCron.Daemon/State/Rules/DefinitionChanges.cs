using System.Text;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Reduces a task's definitions before and after a change to what the journal keeps. The journal is the cluster's
/// record of who has changed what. It keeps the fields that differ, only the beginning of a long value, and never the
/// value of a header, which can be a secret. <c>ChangeRecorder</c> calls these pure functions.
/// </summary>
internal static class DefinitionChanges
{
    private const int MaxValueBytes = 512;
    private const int MaxLongCharacters = 200;

    /// <summary>A protobuf tag has the wire type in its lowest bits, and the field number above them.</summary>
    private const int WireTypeBits = 3;

    /// <summary>
    /// These fields are kept even if they are unchanged, because they say how other fields are shown.
    /// </summary>
    private static readonly int[] ContextFields =
        [TaskDefinition.TypeFieldNumber, TaskDefinition.MethodFieldNumber, TaskDefinition.CalendarFieldNumber];

    /// <summary>
    /// Writes the difference into the entry. <paramref name="before"/> is null for a new task, and
    /// <paramref name="after"/> is null for a deleted task.
    /// </summary>
    public static void Describe(ChangeEntry entry, byte[]? before, byte[]? after)
    {
        if (before is null && after is null)
            return;
        var formerName = new EncodedDefinition(before).Name;
        if (formerName != entry.Name)
            entry.FormerName = formerName;

        var oldValues = Split(before);
        var newValues = Split(after);
        var changed = oldValues.Except(newValues).Concat(newValues.Except(oldValues));
        var longFields = changed.Where(IsLong).Select(static value => value.Field).Distinct().Order().ToList();

        // The two placeholders differ, so that the journal still shows that a header has changed.
        entry.Before = Reduce(oldValues, newValues, longFields, headerPlaceholder: "0");
        entry.After = Reduce(newValues, oldValues, longFields, headerPlaceholder: "1");
        entry.LongValues.Add(longFields.Select(field => new LongValue
        {
            Field = field,
            Before = BeginningOf(oldValues, field),
            After = BeginningOf(newValues, field),
        }));
    }

    private static bool IsLong(Value value) => value.Encoded.Length > MaxValueBytes
        && value.Field is not (TaskDefinition.HeadersFieldNumber or TaskDefinition.TagsFieldNumber);

    /// <summary>Encodes the values of one side that the other side lacks, and the context fields.</summary>
    private static ByteString Reduce(
        List<Value> values, List<Value> otherSide, List<int> longFields, string headerPlaceholder)
    {
        List<byte> kept = [];
        foreach (var value in values)
        {
            var isWorthKeeping = !otherSide.Contains(value) || ContextFields.Contains(value.Field);
            if (!isWorthKeeping || longFields.Contains(value.Field))
                continue;

            if (value.Field != TaskDefinition.HeadersFieldNumber)
            {
                kept.AddRange(value.Encoded.Span);
                continue;
            }

            var masked = TaskDefinition.Parser.ParseFrom(value.Encoded);
            masked.Headers[0].Value = headerPlaceholder;
            kept.AddRange(masked.ToByteArray());
        }

        return ByteString.CopyFrom([.. kept]);
    }

    private static string BeginningOf(List<Value> values, int field)
    {
        if (values.Find(value => value.Field == field) is not { } found)
            return "";
        var reader = new WireReader(found.Encoded.Span);
        reader.ReadTag();
        var text = Encoding.UTF8.GetString(reader.ReadBytes());
        return text.Length <= MaxLongCharacters ? text : $"{RunEnding.Cut(text, MaxLongCharacters)}…";
    }

    private static List<Value> Split(EncodedDefinition definition)
    {
        List<Value> values = [];
        var reader = new WireReader(definition.Bytes);
        while (!reader.AtEnd)
        {
            var fromField = reader.Rest;
            var tag = reader.ReadTag();
            reader.Skip(tag);
            var encoded = fromField[..^reader.Rest.Length];
            values.Add(new Value((int)(tag >> WireTypeBits), ByteString.CopyFrom(encoded)));
        }

        return values;
    }

    /// <summary>One encoded protobuf field. Each header and each of the task's tags is a value of its own.</summary>
    private sealed record Value(int Field, ByteString Encoded);
}

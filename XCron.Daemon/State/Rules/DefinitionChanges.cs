using System.Text;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Reduces two definitions of a task to what the journal keeps: the fields that differ, the beginnings of long values,
/// and no value of a header. Pure functions.
/// </summary>
internal static class DefinitionChanges
{
    private const int MaxValueBytes = 512;
    private const int MaxLongCharacters = 200;

    /// <summary>These are kept although they are the same, because they say how other fields are shown.</summary>
    private static readonly int[] Context =
        [TaskDefinition.TypeFieldNumber, TaskDefinition.MethodFieldNumber, TaskDefinition.CalendarFieldNumber];

    /// <param name="entry">Gets the values.</param>
    /// <param name="before">Null if the task is new.</param>
    /// <param name="after">Null if it is deleted.</param>
    public static void Describe(ChangeEntry entry, byte[]? before, byte[]? after)
    {
        if (before is null && after is null)
            return;
        if (new EncodedDefinition(before).Name is var formerName && formerName != entry.Name)
            entry.FormerName = formerName;

        var old = Split(before);
        var now = Split(after);
        var changed = old.Except(now).Concat(now.Except(old));
        var longFields = changed.Where(IsLong).Select(static value => value.Field).Distinct().Order().ToList();
        entry.Before = Reduce(old, now, longFields, headerValue: "0");
        entry.After = Reduce(now, old, longFields, headerValue: "1");
        entry.LongValues.Add(longFields.Select(field => new LongValue
        {
            Field = field, Before = BeginningOf(old, field), After = BeginningOf(now, field),
        }));
    }

    private static bool IsLong(Value value) => value.Encoded.Length > MaxValueBytes
        && value.Field is not (TaskDefinition.HeadersFieldNumber or TaskDefinition.TagsFieldNumber);

    /// <summary>A header that has changed gets different values on the two sides, and neither is its own.</summary>
    private static ByteString Reduce(List<Value> values, List<Value> others, List<int> longFields, string headerValue)
    {
        List<byte> kept = [];
        foreach (var value in values.Where(value => !longFields.Contains(value.Field)
            && (!others.Contains(value) || Context.Contains(value.Field))))
        {
            if (value.Field != TaskDefinition.HeadersFieldNumber)
            {
                kept.AddRange(value.Encoded.Span);
                continue;
            }

            var masked = TaskDefinition.Parser.ParseFrom(value.Encoded);
            masked.Headers[0].Value = headerValue;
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
        for (var reader = new WireReader(definition.Bytes); !reader.AtEnd;)
        {
            var rest = reader.Rest;
            var tag = reader.ReadTag();
            reader.Skip(tag);
            values.Add(new Value((int)(tag >> 3), ByteString.CopyFrom(rest[..^reader.Rest.Length])));
        }

        return values;
    }

    /// <summary>A field with its tag. Each header and each tag of the task is one.</summary>
    private sealed record Value(int Field, ByteString Encoded);
}

using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Definitions;

/// <summary>Definitions with random values in the fields of the descriptor. They need not be valid tasks.</summary>
internal static class RandomDefinitions
{
    public static TaskDefinition Next(Random random) => (TaskDefinition)Fill(random, TaskDefinition.Descriptor);

    /// <summary>Numbers of all lengths.</summary>
    public static long Number(Random random) => random.NextInt64() >> random.Next(63);

    private static IMessage Fill(Random random, MessageDescriptor descriptor)
    {
        var message = descriptor.Parser.ParseFrom(ByteString.Empty);
        foreach (var field in descriptor.Fields.InFieldNumberOrder().Where(_ => random.Next(4) > 0))
        {
            if (!field.IsRepeated)
                field.Accessor.SetValue(message, Value(random, field));
            for (var count = field.IsRepeated ? random.Next(4) : 0; count > 0; count--)
                ((IList)field.Accessor.GetValue(message)).Add(Value(random, field));
        }

        return message;
    }

    private static object Value(Random random, FieldDescriptor field) => field.FieldType switch
    {
        FieldType.String => Text(random),
        FieldType.Bytes => ByteString.CopyFromUtf8(Text(random)),
        FieldType.Bool => true,
        FieldType.Int32 or FieldType.SInt32 => (int)Number(random),
        FieldType.Int64 => Number(random),
        FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, random.Next(field.EnumType.Values.Count)),
        FieldType.Message => Fill(random, field.MessageType),
        _ => throw new NotSupportedException($"{field.FullName} has the type {field.FieldType}."),
    };

    /// <summary>Texts around the sizes where a length takes one more byte.</summary>
    private static string Text(Random random) => random.Next(3) switch
    {
        0 => new string('x', random.Next(1, 5)),
        1 => new string('é', random.Next(60, 70)),
        _ => new string('z', random.Next(16_380, 16_390)),
    };
}

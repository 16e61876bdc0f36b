using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Proto.Cluster;
using XCron.Proto.Tasks;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc.Wire;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// Every message that nodes send each other, or write to the log and to snapshots, with every field set. One line each:
/// its name, its bytes, and what they say.
/// </summary>
internal static class RecordedMessages
{
    private static readonly MessageDescriptor[] Types =
    [
        .. new[]
            {
                TasksReflection.Descriptor, MembersReflection.Descriptor, ClusterReflection.Descriptor,
                RaftReflection.Descriptor,
            }
            .SelectMany(static file => file.MessageTypes),
    ];

    public static IEnumerable<string> Lines() =>
        from type in Types
        from choice in Enumerable.Range(0, type.Oneofs.Select(static one => one.Fields.Count).Append(1).Max())
        let message = Fill(type, choice)
        select $"{type.FullName} {Convert.ToBase64String(message.ToByteArray())} {message}";

    /// <summary>The message that a line recorded, as this version reads it.</summary>
    /// <returns>Null where this version has no such message any more.</returns>
    public static (IMessage? Read, string Meaning) Read(string line)
    {
        var parts = line.Split(' ', 3);
        var type = Types.SingleOrDefault(type => type.FullName == parts[0]);
        return (type?.Parser.ParseFrom(Convert.FromBase64String(parts[1])), parts[2]);
    }

    private static IMessage Fill(MessageDescriptor type, int choice)
    {
        var message = type.Parser.ParseFrom(ByteString.Empty);
        foreach (var field in type.Fields.InFieldNumberOrder())
        {
            var choices = field.RealContainingOneof?.Fields;
            if (choices is not null && choices[choice % choices.Count] != field)
                continue;

            if (field.IsMap && field.MessageType.Fields is var entry)
                ((IDictionary)field.Accessor.GetValue(message)).Add(ValueOf(entry[1]), ValueOf(entry[2]));
            else if (field.IsRepeated)
                ((IList)field.Accessor.GetValue(message)).Add(ValueOf(field));
            else
                field.Accessor.SetValue(message, ValueOf(field));
        }

        return message;
    }

    private static object ValueOf(FieldDescriptor field) => field.FieldType switch
    {
        FieldType.Message => Fill(field.MessageType, 0),
        FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, field.EnumType.Values[^1].Number),
        FieldType.String => $"s{field.FieldNumber}",
        FieldType.Bytes => ByteString.CopyFrom((byte)field.FieldNumber, 255),
        FieldType.Bool => true,
        FieldType.Double => field.FieldNumber + 0.5,
        FieldType.Int32 => field.FieldNumber + 1000,
        FieldType.UInt32 or FieldType.Fixed32 => (uint)field.FieldNumber + 1000,
        FieldType.Int64 or FieldType.SFixed64 => field.FieldNumber + 10_000_000_000,
        FieldType.SInt64 => -field.FieldNumber - 10_000_000_000,
        FieldType.UInt64 or FieldType.Fixed64 => (ulong)field.FieldNumber + 10_000_000_000,
        _ => throw new NotSupportedException($"{field.FullName} is a {field.FieldType}."),
    };
}

using System.Collections;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>What a release knows of tasks.proto, from the messages that it recorded.</summary>
internal sealed class ReleasedFields(string recording, int counters)
{
    // Each message was recorded with every field set, and each enum with its last value.
    private readonly ILookup<string, JsonObject> _recorded = File
        .ReadLines(Path.Combine(RecordCommand.Folder, $"messages-{recording}.txt"))
        .Select(static line => line.Split(' ', 3))
        .ToLookup(static parts => parts[0], static parts => JsonNode.Parse(parts[2])!.AsObject());

    /// <summary>What the previous release knows.</summary>
    public static ReleasedFields OfFloor { get; } = new("0.12.0", counters: 14);

    public bool Has(FieldDescriptor field) => ValueOf(field) is not null;

    /// <summary>The names of everything in a snapshot that the release would stop at.</summary>
    public List<string> UnknownIn(ReadOnlySpan<byte> snapshot)
    {
        var header = SnapshotHeader.Parser.ParseFrom(FirstOf(snapshot));
        List<string> unknown = [.. UnknownIn(header), .. header.Counters.Keys.Except(CounterNames.All[..counters])];
        while (!(snapshot = snapshot[TaskFrame.LengthOf(snapshot)..]).IsEmpty)
        {
            var task = TaskRecordMessage.Parser.ParseFrom(FirstOf(snapshot));
            unknown.AddRange(UnknownIn(task));
            unknown.AddRange(UnknownIn(RunHistoryMessage.Parser.ParseFrom(task.EarlierRuns)));
        }

        return unknown;
    }

    /// <summary>Clears the fields that the release does not have, also in definitions of tasks.</summary>
    public IMessage RemoveUnknown(IMessage message)
    {
        foreach (var field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            var value = field.Accessor.GetValue(message);
            if (!Has(field) && IsSet(field, message, value))
                field.Accessor.Clear(message);
            else if (value is ByteString bytes && field.Name == "definition")
                field.Accessor.SetValue(message, RemoveUnknown(TaskDefinition.Parser.ParseFrom(bytes)).ToByteString());
            foreach (var inner in (value as IList ?? new[] { value }).OfType<IMessage>())
                RemoveUnknown(inner);
        }

        return message;
    }

    private static ReadOnlySpan<byte> FirstOf(ReadOnlySpan<byte> frames) =>
        TaskFrame.MessageOf(frames[..TaskFrame.LengthOf(frames)]);

    private IEnumerable<string> UnknownIn(IMessage message) =>
        message.Descriptor.Fields.InFieldNumberOrder().SelectMany(field => field.Accessor.GetValue(message) switch
        {
            var value when !Has(field) => IsSet(field, message, value) ? [field.FullName] : [],
            IMessage inner => UnknownIn(inner),
            IList list => list.OfType<IMessage>().SelectMany(UnknownIn),
            _ => [],
        });

    private static bool IsSet(FieldDescriptor field, IMessage message, object? value) => value is ICollection items
        ? items.Count > 0
        : !Equals(value, field.Accessor.GetValue(message.Descriptor.Parser.ParseFrom(ByteString.Empty)));

    private JsonNode? ValueOf(FieldDescriptor field) => _recorded[field.ContainingType.FullName]
        .Select(message => message[field.JsonName]).FirstOrDefault(static value => value is not null);
}

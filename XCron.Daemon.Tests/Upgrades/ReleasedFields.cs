using System.Collections;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>What a release knows of tasks.proto, from the messages that it recorded.</summary>
internal sealed class ReleasedFields(string recording, int counters)
{
    private static readonly ReleasedFields V02 = new("0.2.0-9b1b0a4", counters: 13);
    private static readonly ReleasedFields V03 = new("0.3.0-11f92c8", counters: 14);
    private static readonly ReleasedFields V04 = new("0.4.0", counters: 14);
    private static readonly ReleasedFields V05 = new("0.5.0", counters: 14);
    private static readonly ReleasedFields V06 = new("0.6.0", counters: 14);
    private static readonly ReleasedFields V07 = new("0.7.0", counters: 14);
    private static readonly ReleasedFields V08 = new("0.8.0", counters: 14);
    private static readonly ReleasedFields V09 = new("0.9.0", counters: 14);

    // Each message was recorded with every field set, and each enum with its last value.
    private readonly ILookup<string, JsonObject> _recorded = File
        .ReadLines(Path.Combine(RecordCommand.Folder, $"messages-{recording}.txt"))
        .Select(static line => line.Split(' ', 3))
        .ToLookup(static parts => parts[0], static parts => JsonNode.Parse(parts[2])!.AsObject());

    public static ReleasedFields Of(ClusterVersion version) => version switch
    {
        ClusterVersion.V02 => V02,
        ClusterVersion.V03 => V03,
        ClusterVersion.V04 => V04,
        ClusterVersion.V05 => V05,
        ClusterVersion.V06 => V06,
        ClusterVersion.V07 => V07,
        ClusterVersion.V08 => V08,
        ClusterVersion.V09 => V09,
        _ => throw new ArgumentOutOfRangeException(nameof(version), version, "This version is not released."),
    };

    public bool Has(FieldDescriptor field) => ValueOf(field) is not null;

    public bool Has(FieldDescriptor field, int enumValue) => ValueOf(field) is { } last
        && enumValue <= field.EnumType.FindValueByName(last.GetValue<string>()).Number;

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

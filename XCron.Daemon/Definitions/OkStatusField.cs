using System.Text.Json;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>HTTP statuses. Their order and repetitions are lost, so that equal lists have equal bytes.</summary>
internal sealed class OkStatusField(string name, int number)
    : TaskField(name, number, FieldType.Array, FieldRefusals.OkStatus(OkStatuses.First, OkStatuses.Last))
{
    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.Array(Table, Position))
            return false;
        var stored = new SortedSet<byte>();
        while (json.NextElement() && json.Integer(Table, Position, int.MinValue, int.MaxValue, out var status))
        {
            if (status is < OkStatuses.First or > OkStatuses.Last)
                return Refuse(ref json);
            stored.Add((byte)(status - OkStatuses.First));
        }

        task.Set(this, stored.ToArray());
        return json.Error is null;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view)
    {
        json.WriteStartArray();
        foreach (var stored in task.Bytes(this))
            json.WriteNumberValue(OkStatuses.First + stored);
        json.WriteEndArray();
    }

    public override Field Describe(FieldUse use) =>
        base.Describe(use) with { ValueType = FieldType.Integer, Range = (OkStatuses.First, OkStatuses.Last) };
}

using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>Names of tasks. Their order and repetitions are lost, so that equal lists have equal bytes.</summary>
internal sealed class NeedsField(string name, int number)
    : TaskField(name, number, FieldType.Array, FieldRefusals.Needs(MaxNames))
{
    public const int MaxNames = 16;

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.Array(Table, Position))
            return false;
        var names = new SortedSet<string>(StringComparer.Ordinal);
        while (json.NextElement() && json.String(Table, Position, out var needed))
        {
            names.Add(needed);
            if (!Names.IsName(Encoding.UTF8.GetBytes(needed)) || names.Count > MaxNames)
                return Refuse(ref json);
        }

        task.Set(this, Encoding.UTF8.GetBytes(string.Join(' ', names)));
        return json.Error is null;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view)
    {
        json.WriteStartArray();
        foreach (var needed in task.Text(this).Split(' ', StringSplitOptions.RemoveEmptyEntries))
            json.WriteStringValue(needed);
        json.WriteEndArray();
    }

    public override Field Describe(FieldUse use) => base.Describe(use) with { ValueType = FieldType.Text };
}

using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>Positions among the working days of a month. They are stored as bits, so their order is lost.</summary>
internal sealed class WorkingDaysField(string name, int number)
    : TaskField(name, number, FieldType.Array, FieldRefusals.WorkingDays(Positions))
{
    public static Wording Positions => FieldRefusals.Positions(WorkRule.MaxPosition);

    /// <summary>Reads the form of a query, such as "1,-1".</summary>
    public static bool TryParse(string list, out long bits)
    {
        bits = 0;
        foreach (var part in list.Split(','))
        {
            if (!int.TryParse(part, CultureInfo.InvariantCulture, out var number) || CalendarSpec.BitOf(number) == 0)
                return false;
            bits |= CalendarSpec.BitOf(number);
        }

        return true;
    }

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.Array(Table, Position))
            return false;
        var bits = 0L;
        while (json.NextElement() && json.Integer(Table, Position, int.MinValue, int.MaxValue, out var position))
        {
            if (CalendarSpec.BitOf(position) == 0)
                return Refuse(ref json);
            bits |= CalendarSpec.BitOf(position);
        }

        task.Set(this, bits);
        return json.Error is null
            && (bits != 0 || json.Fail(ApiError.BadRequest(FieldRefusals.Empty(Path, Expected))));
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view)
    {
        json.WriteStartArray();
        foreach (var position in CalendarSpec.PositionsOf(task.Number(this)))
            json.WriteNumberValue(position);
        json.WriteEndArray();
    }

    public override Field Describe(FieldUse use) => base.Describe(use) with
    {
        ValueType = FieldType.Integer, Range = (-WorkRule.MaxPosition, WorkRule.MaxPosition),
    };
}

using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>callback.expect. Like a body, it is stored as a JSON value: an object byte for byte, or a string.</summary>
internal sealed class ExpectField(string name, int number) : TaskField(
    name, number, FieldType.ObjectOrText,
    FieldRefusals.Expect(StrictJson.MaxObjectDepth, MaxTextBytes))
{
    private const int MaxTextBytes = 1024;

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (json.IsString)
            return ReadText(ref json, ref task);
        if (!json.Object(Table, Position) || !json.RawValue(Table, Position, out var raw))
            return false;
        task.Set(this, raw);
        return true;
    }

    // The value was checked when it was read.
    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteRawValue(task.Bytes(this), skipInputValidation: true);

    private bool ReadText(ref StrictJson json, ref TaskDraft task)
    {
        if (!json.Text(Table, Position, out var utf8))
            return false;
        if (utf8.Length > MaxTextBytes)
            return Refuse(ref json);

        // Responses are trimmed, so none would match a text with white space around it.
        var text = Encoding.UTF8.GetString(utf8);
        if (text.Trim() != text)
            return Refuse(ref json);
        task.Set(this, StoredBody.OfText(utf8));
        return true;
    }
}

using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Writes and reads the body of a callback as a string in a line. That keeps its exact bytes, which receivers may
/// check.
/// </summary>
internal static class LineBody
{
    public static readonly Wording Expected = FieldRefusals.BodyText(StrictJson.MaxObjectDepth);

    /// <summary>
    /// Whether the body is written as a string. In an export, line breaks between its tokens would end the line. In a
    /// backup, a string also survives tools that reformat JSON.
    /// </summary>
    public static bool NeedsText(ReadOnlySpan<byte> body, bool isBackup) =>
        isBackup ? !body.IsEmpty : HasLineBreaks(body);

    /// <summary>A run can have begun without a body. Exports have always shown that as an empty object.</summary>
    public static void Write(LineWriter line, ReadOnlySpan<byte> body) =>
        line.Json.WriteStringValue(body.IsEmpty && !line.IsBackup ? "{}"u8 : body);

    public static bool Read(ref StrictJson json, FieldTable table, int field, out ByteString body)
    {
        var isText = json.Text(table, field, out var text);
        body = ByteString.CopyFrom(text);
        if (!isText)
            return false;
        if (body.IsEmpty || BodyField.WhyNotStorable(body.Memory) is not { } why)
            return true;
        return json.Fail(ApiError.BadRequest(ImportRefusals.BadBody(table.Path(field), why, Expected)));
    }

    /// <summary>
    /// An export never writes line breaks into an object. If an imported object has them, a tool such as jq has
    /// indented it.
    /// </summary>
    public static bool HasLineBreaks(ReadOnlySpan<byte> body) => body.ContainsAny((byte)'\r', (byte)'\n');
}

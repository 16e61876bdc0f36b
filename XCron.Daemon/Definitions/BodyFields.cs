using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>callback.body. A query shows what is sent, and an export shows what was given.</summary>
internal sealed class BodyField(string name, int number) : TaskField(
    name, number, FieldType.ObjectOrArray, FieldRefusals.Body(StrictJson.MaxObjectDepth))
{
    protected override string DefaultText => "{}";

    /// <summary>Why the bytes are no <see cref="StoredBody"/>, or null. An import can give them as a string.</summary>
    public static Wording? WhyNotStorable(ReadOnlyMemory<byte> body)
    {
        if (!StoredBody.IsText(body.Span) && body.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..])
            return ImportRefusals.NoBody;
        var reader = new Utf8JsonReader(body.Span, new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray
                    && reader.CurrentDepth == StrictJson.MaxObjectDepth)
                    return ImportRefusals.BodyTooDeep(StrictJson.MaxObjectDepth);
            }

            // This throws for a text with half of a surrogate pair.
            StoredBody.ContentOf(body);
            return null;
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            return ImportRefusals.NoBody;
        }
    }

    /// <summary>Warns of JSON under a content type that promises something else. Null for all other tasks.</summary>
    public static Wording? Warning(EncodedDefinition definition)
    {
        const uint HeadersTag = (TaskDefinition.HeadersFieldNumber << 3) | WireTag.Bytes;

        // A shortcut: the tag is a single byte, so a definition without that byte has no headers.
        if (!definition.Bytes.Contains((byte)HeadersTag))
            return null;

        for (var reader = new WireReader(definition.Bytes); !reader.AtEnd;)
        {
            var tag = reader.ReadTag();
            if (tag != HeadersTag)
            {
                reader.Skip(tag);
                continue;
            }

            // A header has two fields, each after its tag: the name, and then the value unless that is empty.
            var header = new WireReader(reader.ReadBytes());
            header.ReadTag();
            if (Ascii.EqualsIgnoreCase(header.ReadBytes(), "Content-Type"u8) && !header.AtEnd)
            {
                header.ReadTag();
                var type = header.ReadBytes();
                return (StoredBody.IsText(definition.Body) ? null : WarningOfType(type))
                    ?? WarningOfCharset(type, definition.Body);
            }
        }

        return null;
    }

    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        var isRead = json.RawValue(Table, Position, out var raw);
        task.Set(this, raw);
        return isRead;
    }

    // The value was checked when it was read.
    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) =>
        json.WriteRawValue(task.IsSet(this) ? task.Bytes(this) : "{}"u8, skipInputValidation: true);

    public override bool IsShown(in TaskDraft task, TaskView view) => !StoredBody.IsText(task.Bytes(this))
        && view switch
        {
            TaskView.Export => task.IsSet(this),
            TaskView.ExportWithoutBody => false,
            _ => !task.IsGet,
        };

    public override void Reset(ref TaskDraft task)
    {
        // callback.text is stored in this field too, and null for callback.body must not remove it.
        var text = StoredBody.IsText(task.Bytes(this)) ? task.Bytes(this).ToArray() : null;
        base.Reset(ref task);
        task.Set(this, text.AsMemory());
    }

    /// <summary>Warns of a charset other than UTF-8. Most are harmless as long as the body has only ASCII.</summary>
    private static Wording? WarningOfCharset(ReadOnlySpan<byte> contentType, ReadOnlySpan<byte> body)
    {
        if (!contentType.Contains((byte)'=')
            || Encoding.ASCII.GetString(contentType).ToUpperInvariant().Split("CHARSET=") is not [_, var rest])
            return null;
        var charset = rest.Split(';')[0].Trim(' ', '"');

        // UTF-8 and UTF8 end in 8. The other forms of UTF, such as UTF-16, encode even ASCII differently.
        var isUtf = charset.StartsWith("UTF", StringComparison.Ordinal);
        var differs = isUtf ? charset[^1] != '8' : !Ascii.IsValid(body);
        return differs ? ChangeWarnings.OtherCharset(charset) : null;
    }

    private static Wording? WarningOfType(ReadOnlySpan<byte> contentType)
    {
        var type = Encoding.ASCII.GetString(contentType).Split(';')[0].Trim().ToLowerInvariant();
        var promised = type switch
        {
            "application/x-www-form-urlencoded" or "multipart/form-data" => ChangeWarnings.AForm,
            [.., '/' or '+', 'x', 'm', 'l'] => Wording.Same("XML"),
            _ => null,
        };
        return promised is null ? null : ChangeWarnings.OtherContentType(promised);
    }
}

/// <summary>callback.text. It is stored in the place of the body, so in an update each replaces the other.</summary>
internal sealed class BodyTextField(string name, BodyField body)
    : TaskField(name, NotStored, FieldType.Text, FieldRefusals.AString)
{
    public override bool Read(ref StrictJson json, ref TaskDraft task)
    {
        var isRead = json.Text(Table, Position, out var text);
        task.Set(body, StoredBody.OfText(text));
        return isRead;
    }

    public override void Write(Utf8JsonWriter json, in TaskDraft task, TaskView view) => body.Write(json, task, view);

    public override bool IsShown(in TaskDraft task, TaskView view) =>
        view != TaskView.ExportWithoutBody && StoredBody.IsText(task.Bytes(body));

    public override void Reset(ref TaskDraft task)
    {
        base.Reset(ref task);
        if (StoredBody.IsText(task.Bytes(body)))
            task.Set(body, ReadOnlyMemory<byte>.Empty);
    }
}

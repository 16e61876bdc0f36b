using System.Runtime.CompilerServices;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// The field <c>note</c>, which every call that changes something takes. It is no part of the change, so it is taken
/// out of the body before the call reads that.
/// </summary>
internal static class ChangeNote
{
    public static readonly Field Field =
        new("note", FieldType.Text, FieldRefusals.Note(ApiLimits.MaxNoteCharacters))
        {
            Doc = "Why, for the journal. For createTask, createTasks, pauseTask, changeTasks or apply: a task that "
                + "this call pauses shows it too.",
        };

    private static readonly ObjectReader<StrongBox<string>> Reader = new ObjectReader<StrongBox<string>>()
        .CheckedText(Field, static (box, note) =>
        {
            box.Value = note;
            return Fits(note);
        });

    public static bool Fits(string note) => note.EnumerateRunes().Count() <= ApiLimits.MaxNoteCharacters;

    public static FieldTable AddTo(FieldTable body) =>
        new(body.Prefix, [.. body.Fields, Field]) { Schema = body.Schema };

    /// <summary>Takes the note out of a body. Returns the error, or null.</summary>
    /// <param name="body">If it has a note, it is replaced by a copy that has spaces there.</param>
    /// <param name="note">Empty if there is none.</param>
    public static ApiError? Take(ref ReadOnlyMemory<byte> body, out string note)
    {
        note = "";
        if (body.Span.IndexOf("\"note\""u8) < 0)
            return null;
        var found = Find(body.Span, out var errorAfterNote);
        if (errorAfterNote is not null)
            return errorAfterNote;
        if (found is not { } member)
            return null;
        var box = new StrongBox<string>("");

        // The member is read as a document of its own: {"note": "..."}.
        var error = Reader.ReadDocument((byte[])[(byte)'{', .. body.Span[member], (byte)'}'], box);

        // Blank out the note and one comma: the comma after the note, or else the comma before it.
        var rest = body.ToArray();
        var start = member.Start.Value;
        var end = member.End.Value;
        var spaces = rest.AsSpan(end).IndexOfAnyExcept(" \t\r\n"u8);
        var isCommaNext = spaces >= 0 && rest[end + spaces] == ',';
        if (isCommaNext)
            end += spaces + 1;
        else if (rest.AsSpan(0, start).LastIndexOf((byte)',') is >= 0 and var comma)
            start = comma;
        rest.AsSpan(start..end).Fill((byte)' ');
        body = rest;
        note = box.Value!;

        // If the rest still has a note, the field was given twice.
        return error ?? (Find(rest, out _) is null ? null : Reader.Fields.Duplicate(0));
    }

    /// <summary>
    /// Finds the first field "note" at the top level. Invalid JSON before the note is left for the call to report.
    /// Invalid JSON after it is reported here, because the call would first complain that "note" is an unknown field.
    /// </summary>
    private static Range? Find(ReadOnlySpan<byte> body, out ApiError? errorAfterNote)
    {
        errorAfterNote = null;
        Range? found = null;
        var json = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = ResponseJson.MaxDepth });
        try
        {
            json.Read();
            while (json.Read() && json is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 })
            {
                var start = (int)json.TokenStartIndex;
                var isNote = json.ValueSpan.SequenceEqual(Field.Utf8Name);
                json.Skip();
                found ??= isNote ? start..(int)json.BytesConsumed : null;
            }
        }
        catch (JsonException exception)
        {
            errorAfterNote = found is null ? null : StrictJson.NotJson(exception, body);
        }

        return found;
    }
}

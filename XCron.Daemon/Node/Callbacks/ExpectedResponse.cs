using System.Text;
using System.Text.Json;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Judges the body of a 2xx response by the task's callback.expect.</summary>
internal static class ExpectedResponse
{
    private const int MaxDepth = 256;
    private const int MaxShownCharacters = 64;

    /// <param name="answer">The success that the status alone would mean.</param>
    /// <param name="body">Everything that was read.</param>
    public static CallbackAnswer Judge(CallbackAnswer answer, ResponseBody body, TaskDefinition definition)
    {
        if (body.WhyUnknown is { } why)
            return InDoubt(answer, why);
        if (StoredBody.IsText(definition.Expect.Span))
            return JudgeText(answer, body, definition);

        var json = Encoding.UTF8.GetBytes(body.Decode());
        try
        {
            using var found = JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = MaxDepth });
            using var expected = JsonDocument.Parse(definition.Expect.Memory);
            return Difference(found.RootElement, expected.RootElement, "", definition) is { } error
                ? answer with { IsOk = false, Error = PlainText.Of(error) }
                : answer;
        }
        catch (JsonException)
        {
            if (body.HasUnknownCoding)
                return InDoubt(answer, ResponseBody.Compressed);
            return body.MayBeCut && IsBeginningOfJson(json)
                ? InDoubt(answer, "is cut off")
                : answer with { IsOk = false, Error = RunErrors.NotJson.English };
        }
        catch (Exception unreadable) when (unreadable is InvalidOperationException or ArgumentOutOfRangeException)
        {
            // Half of a surrogate pair, or an exponent that no number type can hold.
            return InDoubt(answer, "has a value that cannot be compared");
        }
    }

    private static CallbackAnswer JudgeText(CallbackAnswer answer, ResponseBody body, TaskDefinition definition)
    {
        var expected = Encoding.UTF8.GetString(StoredBody.ContentOf(definition.Expect.Memory).Span);
        var found = body.Decode().Trim();
        if (found == expected)
            return answer;
        if (body.HasUnknownCoding)
            return InDoubt(answer, ResponseBody.Compressed);

        // A cut in the middle of a character leaves a replacement character.
        if (body.MayBeCut && expected.StartsWith(found.TrimEnd('\uFFFD'), StringComparison.Ordinal))
            return InDoubt(answer, "is cut off");
        var shown = found.Length == 0 ? "empty" : $"\"{Shown(FailureText.WithoutSecrets(found, definition))}\"";
        var error = $"the response is {shown}; expected \"{Shown(expected)}\"";
        return answer with { IsOk = false, Error = PlainText.Of(error) };
    }

    private static CallbackAnswer InDoubt(CallbackAnswer answer, string why) =>
        answer.InDoubt($"the response {why}, so expect cannot be checked");

    /// <summary>Describes the first difference. Null if there is none.</summary>
    private static string? Difference(JsonElement found, JsonElement expected, string path, TaskDefinition definition)
    {
        if (expected.ValueKind != JsonValueKind.Object || found.ValueKind != JsonValueKind.Object)
        {
            if (JsonElement.DeepEquals(found, expected))
                return null;
            var value = Shown(FailureText.WithoutSecrets(found.GetRawText(), definition));
            return RunErrors.FieldDiffers.With(
                path.Length == 0 ? "the response" : path, value, Shown(expected.GetRawText()));
        }

        foreach (var field in expected.EnumerateObject())
        {
            var inner = path.Length == 0 ? field.Name : $"{path}.{field.Name}";
            if (!found.TryGetProperty(field.Name, out var value))
                return RunErrors.FieldMissing.With(inner, Shown(field.Value.GetRawText()));
            if (Difference(value, field.Value, inner, definition) is { } difference)
                return difference;
        }

        return null;
    }

    private static string Shown(string text) =>
        text.Length <= MaxShownCharacters ? text : $"{RunEnding.Cut(text, MaxShownCharacters)}…";

    private static bool IsBeginningOfJson(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, isFinalBlock: false, new(new JsonReaderOptions { MaxDepth = MaxDepth }));
        try
        {
            while (reader.Read())
            {
            }

            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}

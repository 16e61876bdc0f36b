using System.Buffers;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Manual;

namespace XCron.Daemon.Tests.Api;

/// <summary>
/// Compares answers with what the OpenAPI document says of them. Every answer that a test of the API reads comes by
/// here, so a field that the document lacks, or has with another type, fails the test of its call.
/// </summary>
internal static class AnswerSchemas
{
    private static readonly Lazy<JsonElement> Document =
        new(static () => JsonElement.Parse(OpenApiDocument.Write("1.0.0")));

    /// <param name="path">The call's; one that is no call's is refused like any.</param>
    /// <param name="answer">Its status and envelope.</param>
    public static void Check(string path, ApiAnswer answer)
    {
        var schema = answer.Status == 200
            ? Document.Value.GetProperty("paths").GetProperty(path).EnumerateObject().Single().Value
                .GetProperty("responses").GetProperty("200").GetProperty("content").GetProperty("application/json")
                .GetProperty("schema")
            : Document.Value.GetProperty("components").GetProperty("schemas")
                .GetProperty(ResponseFields.RefusalOf(
                    ApiCalls.All.FirstOrDefault(call => call.Path == path) ?? ApiCalls.CreateTask).Schema!);
        Assert.That(Differences(answer.Envelope, schema, "answer"), Is.Empty, $"{path}: {answer.Text}");
        if (answer.Status == 200)
        {
            Assert.That(ReadAndWritten(path, answer.Text), Is.EqualTo(answer.Text));
            var data = answer.Envelope.GetProperty("data");
            Assert.That(
                UnusedFields.Of(Path.GetFileName(path)).Where(field => Has(data, field.Split('.'))), Is.Empty,
                $"the reference of {path} leaves this out");
        }
        else if (path != ApiCalls.Import.Path || answer.Reason != ApiReason.LinesRejected)
        {
            Assert.That(ApiReason.ByCode[answer.Code], Does.Contain(answer.Reason), $"{path}: {answer.Text}");
        }
    }

    private static bool Has(JsonElement value, string[] path) => path is [] || value.ValueKind switch
    {
        JsonValueKind.Object => value.TryGetProperty(path[0], out var inner) && Has(inner, path[1..]),
        JsonValueKind.Array => value.EnumerateArray().Any(element => Has(element, path)),
        _ => false,
    };

    /// <summary>Reads the answer into the record of its call, as a client does, and writes that record.</summary>
    private static string ReadAndWritten(string path, string text)
    {
        var record = ApiCalls.All.Single(call => call.Path == path).Data!;
        var envelope = JsonSerializer.Deserialize(text, ResponseJson.TypeOf<Envelope>())!;
        var data = ((JsonElement)envelope.Data!).Deserialize(ResponseJson.ContractOf(record));
        var written = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(written, ResponseJson.WriterOptions);
        ResponseJson.Write(json, envelope with { Data = data });
        return Encoding.UTF8.GetString(written.WrittenSpan);
    }

    private static IEnumerable<string> Differences(JsonElement value, JsonElement schema, string path)
    {
        if (schema.TryGetProperty("oneOf", out var forms) && forms[0].TryGetProperty("$ref", out _))
            return value.ValueKind == JsonValueKind.Null ? [] : Differences(value, forms[0], path);
        if (schema.TryGetProperty("$ref", out var reference))
        {
            schema = Document.Value.GetProperty("components").GetProperty("schemas")
                .GetProperty(reference.GetString()!.Split('/')[^1]);
        }

        if (!schema.TryGetProperty("type", out var types))
            return [];
        string[] allowed = types.ValueKind == JsonValueKind.Array
            ? [.. types.EnumerateArray().Select(static type => type.GetString()!)]
            : [types.GetString()!];
        if (!allowed.Any(type => IsA(value, type)))
            return [$"{path} is {value.GetRawText()}, not {string.Join(" or ", allowed)}"];
        if (schema.TryGetProperty("enum", out var words)
            && !words.EnumerateArray().Any(word => JsonElement.DeepEquals(word, value)))
            return [$"{path} is {value.GetRawText()}, not one of {words}"];

        return value.ValueKind switch
        {
            JsonValueKind.Object when schema.TryGetProperty("properties", out var fields) =>
                OfFields(value, schema, fields, path),
            JsonValueKind.Object when schema.TryGetProperty("additionalProperties", out var all) =>
                value.EnumerateObject().SelectMany(field => Differences(field.Value, all, $"{path}.{field.Name}")),
            JsonValueKind.Array => value.EnumerateArray()
                .SelectMany((element, at) => Differences(element, schema.GetProperty("items"), $"{path}[{at}]")),
            _ => [],
        };
    }

    private static IEnumerable<string> OfFields(JsonElement value, JsonElement schema, JsonElement fields, string path)
    {
        var missing = schema.TryGetProperty("required", out var required)
            ? required.EnumerateArray().Select(static name => name.GetString()!)
                .Where(name => !value.TryGetProperty(name, out _)).Select(name => $"{path}.{name} is missing")
            : [];
        return missing.Concat(value.EnumerateObject().SelectMany(field =>
            fields.TryGetProperty(field.Name, out var known)
                ? Differences(field.Value, known, $"{path}.{field.Name}")
                : [$"{path}.{field.Name} is not described"]));
    }

    private static bool IsA(JsonElement value, string type) => value.ValueKind switch
    {
        JsonValueKind.Object => type == "object",
        JsonValueKind.Array => type == "array",
        JsonValueKind.String => type == "string",
        JsonValueKind.Number => type == "number" || (type == "integer" && value.TryGetInt64(out _)),
        JsonValueKind.True or JsonValueKind.False => type == "boolean",
        _ => type == "null",
    };
}

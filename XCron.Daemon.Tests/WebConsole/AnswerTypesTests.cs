using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Generates answers.d.ts from the OpenAPI document. tsc checks the console against that file.</summary>
internal sealed class AnswerTypesTests
{
    private const int Columns = 120;

    private const string Head = """
        // What the API answers: types for tsc, which no browser loads. AnswerTypesTests generates this file from
        // /openapi/v2.json, which describes each field. Times are strings of unix seconds.

        """;

    private static readonly string FilePath =
        Path.Combine(Repository.Root, "XCron.Daemon", "WebConsole", "core", "answers.d.ts");

    [Test]
    public async Task The_types_of_the_console_are_those_of_the_api()
    {
        var context = ApiHost.Request("GET", "/openapi/v2.json");
        await new ApiHost().Endpoints.HandleAsync(context);
        await context.Response.CompleteAsync();
        var served = ((MemoryStream)context.Response.Body).ToArray();

        // .ci/examples generates the types of the Express example from this file.
        await File.WriteAllBytesAsync(Path.Combine(AppContext.BaseDirectory, "openapi.json"), served);
        var document = InlinedOpenApi.Of(JsonElement.Parse(served));
        var types = new Generator().Write(JsonObject.Create(document)!);

        var generated = Path.Combine(AppContext.BaseDirectory, Path.GetFileName(FilePath));
        await File.WriteAllTextAsync(generated, types);
        Assert.That(
            (await File.ReadAllTextAsync(FilePath)).ReplaceLineEndings("\n"), Is.EqualTo(types),
            $"The API has changed. Run: cp {generated} {FilePath}");
    }

    /// <summary>An object is named after the place where it first occurs, such as TaskLastRun.</summary>
    private sealed class Generator
    {
        private readonly StringBuilder _text = new(Head.ReplaceLineEndings("\n"));
        private readonly Dictionary<string, string> _namesByFields = [];

        public string Write(JsonNode document)
        {
            foreach (var (name, schema) in document["components"]!["schemas"]!.AsObject())
            {
                if (!name.EndsWith("Refusal", StringComparison.Ordinal))
                    TypeOf(schema!, name);
            }

            List<string> calls = [];
            foreach (var (path, methods) in document["paths"]!.AsObject())
            {
                var call = path.Split('/')[^1];
                var success = methods![0]!["responses"]!["200"]!["content"]!["application/json"]?["schema"];
                if (success?["properties"]?["data"] is { } data)
                    calls.Add($"{call}: {TypeOf(data, $"{Pascal(call)}Answer")};");
            }

            Declare("Answers", calls);
            return _text.ToString();
        }

        private static string Pascal(string name) =>
            string.Concat(name.Split('_').Select(static word => char.ToUpperInvariant(word[0]) + word[1..]));

        private string TypeOf(JsonNode schema, string name)
        {
            if (schema["$ref"] is { } reference)
                return reference.ToString().Split('/')[^1];
            var types = schema["type"] is JsonArray several ? several.GetValues<string>() : [$"{schema["type"]}"];
            return string.Join(" | ", types.Select(type => type switch
            {
                "" => "unknown",
                "integer" => "number",
                "array" => $"{TypeOf(schema["items"]!, name)}[]",
                "object" when schema["properties"] is null =>
                    $"Record<string, {TypeOf(schema["additionalProperties"] ?? new JsonObject(), name)}>",
                "object" => ObjectOf(schema, name),
                _ => type,
            }));
        }

        private string ObjectOf(JsonNode schema, string name)
        {
            var required = schema["required"]?.AsArray().GetValues<string>() ?? [];
            List<string> fields =
            [
                .. from field in schema["properties"]!.AsObject()
                   let type = TypeOf(field.Value!, name + Pascal(field.Key))
                   select $"{field.Key}{(required.Contains(field.Key) ? "" : "?")}: {type};",
            ];
            if (_namesByFields.TryAdd(string.Concat(fields), name))
                Declare(name, fields);
            return _namesByFields[string.Concat(fields)];
        }

        private void Declare(string name, List<string> fields)
        {
            var line = " ";
            _text.Append("\ninterface ").Append(name).Append(" {\n");
            foreach (var field in fields)
            {
                if (line.Length + field.Length >= Columns)
                {
                    _text.Append(line).Append('\n');
                    line = " ";
                }

                line += $" {field}";
            }

            _text.Append(line).Append("\n}\n");
        }
    }
}

using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>tsc checks the console against answers.d.ts. This checks its names and types against OpenAPI.</summary>
internal sealed partial class AnswerTypesTests
{
    /// <summary>The console collects the first four from several calls, and keeps the others as JSON text.</summary>
    private static readonly string[] MadeByConsole = ["chain", "runAt", "holdups", "grid", "body", "expect"];

    private static string Source =>
        File.ReadAllText(Path.Combine(DocumentsTests.Root, "XCron.Daemon", "WebConsole", "core", "answers.d.ts"));

    private JsonNode _document = null!;

    [OneTimeSetUp]
    public async Task ReadDocumentAsync()
    {
        var host = new ApiHost();
        var context = ApiHost.Request("GET", "/openapi/v1.json");
        await host.Endpoints.HandleAsync(context);
        await context.Response.CompleteAsync();
        _document = JsonNode.Parse(((MemoryStream)context.Response.Body).ToArray())!;
    }

    [Test]
    public void The_api_has_every_field_that_the_console_reads() => Assert.That(FindDifferences(Source), Is.Empty);

    [TestCase("disk_free: number", "free: number", "Machine.free")]
    [TestCase("max_attempts: number", "max_attempts: string", "Task.retry.max_attempts")]
    [TestCase("followers?: string[]", "followers?: string", "Task.followers")]
    public void A_wrong_name_or_type_is_found(string right, string wrong, string path) =>
        Assert.That(FindDifferences(Source.Replace(right, wrong, StringComparison.Ordinal)), Is.EqualTo([path]));

    private static IEnumerable<(string Name, string Type)> PairsOf(Regex pattern, string text) =>
        pattern.Matches(text).Select(static match => (match.Groups["name"].Value, match.Groups["type"].Value.Trim()))
            .Where(static pair => !MadeByConsole.Contains(pair.Item1, StringComparer.Ordinal));

    private static string JsonTypeOf(string type) => type switch
    {
        [.., '[', ']'] => "array",
        ['{', ..] or [.., '>'] => "object",
        ['\'', ..] => "string",
        [>= '0' and <= '9', ..] => "number",
        "true" or "false" => "boolean",
        _ => type,
    };

    [GeneratedRegex(@"//[^\n]*|/\*.*?\*/| \| null", RegexOptions.Singleline)]
    private static partial Regex CommentOrNull();

    [GeneratedRegex(@"(?s)interface (?<name>\w+) (?<type>.*?\n})|type (?<name>\w+) =(?<type>.*?);")]
    private static partial Regex Declaration();

    /// <summary>A type ends at the first comma, semicolon or closing brace outside its own brackets.</summary>
    [GeneratedRegex(@"(?<name>\w+)\??:(?<type>(?:(?<open>[{<])|(?<-open>[}>])|(?(open)[^{}<>]|[^{}<>,;]))+)")]
    private static partial Regex Member();

    /// <summary>A type stands for several schemas, such as a run with and without its task. One must fit.</summary>
    private List<string> FindDifferences(string source)
    {
        var types = PairsOf(Declaration(), CommentOrNull().Replace(source, "")).ToDictionary();
        var fits = new Dictionary<string, bool>();
        foreach (var (call, type) in PairsOf(Member(), types["Answers"]))
        {
            var response = _document["paths"]![$"/xcron/{call}"]?[0]!["responses"]!["200"]!;
            Compare(call, type, response?["content"]![0]!["schema"]!["properties"]!["data"]);
        }

        return [.. fits.Where(static pair => !pair.Value).Select(static pair => pair.Key)];

        void Compare(string path, string name, JsonNode? schema)
        {
            var type = types.GetValueOrDefault(name, name);
            if (schema?["$ref"] is { } reference)
                schema = _document["components"]!["schemas"]![reference.ToString().Split('/')[^1]];
            if ((schema?["oneOf"] ?? schema?["anyOf"]) is JsonArray choices)
            {
                foreach (var choice in choices)
                    Compare(path, name, choice);
                return;
            }

            var isSame = $"{schema?["type"]}".Replace("integer", "number", StringComparison.Ordinal)
                .Contains(JsonTypeOf(type), StringComparison.Ordinal);
            fits[path] = isSame || fits.GetValueOrDefault(path);
            if (isSame && type is [.. var item, '[', ']'])
            {
                Compare($"{path}[]", item, schema!["items"]);
            }
            else if (isSame)
            {
                foreach (var (member, inner) in PairsOf(Member(), type))
                    Compare($"{(type == name ? path : name)}.{member}", inner, schema!["properties"]?[member]);
            }
        }
    }
}

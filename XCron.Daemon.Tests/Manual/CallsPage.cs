using System.Text.Json.Nodes;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Basics.Formats.Json;

namespace XCron.Daemon.Tests.Manual;

/// <summary>The OpenAPI document as a page. A field that several calls share is described at the first one.</summary>
internal sealed class CallsPage(MarkdownPage page)
{
    private const string Json = "application/json";

    private readonly JsonNode _document = JsonNode.Parse(OpenApiDocument.Write(""))!;
    private readonly Dictionary<string, string> _homes = [];

    public void Write()
    {
        var calls = _document["paths"]!.AsObject()
            .Select(static path => (Path: path.Key, Verb: path.Value!.AsObject().Single())).ToArray();
        page.Block("# Calls and fields");
        page.Block("[Using the API](../guides/api.md) has the rules that all calls share. Each node has this reference "
            + "as OpenAPI 3.1 at `/openapi/v2.json`.");
        page.Table(
            ["call", "what it does"],
            calls.Select(static call => (string[])
                [LinkTo(NameOf(call.Verb.Value!)), MarkdownPage.Plain($"{call.Verb.Value!["summary"]}")]));
        foreach (var (path, (method, call)) in calls)
            WriteCall($"{method.ToUpperInvariant()} {path}", call!);

        foreach (var (name, schema) in _document["components"]!["schemas"]!.AsObject())
        {
            page.Block($"## {ObjectName(name)}");
            WriteFields(ObjectName(name), "field", FieldsOf(schema));
        }
    }

    private static string NameOf(JsonNode call) => $"{call["operationId"]}";

    private static string ObjectName(string schema) => $"{Path.GetFileName(schema)} object";

    private static string LinkTo(string heading) =>
        $"[{heading}](#{heading.ToLowerInvariant().Replace(' ', '-').Replace(".", "")})";

    private static string MeaningOf(JsonNode field, bool isRequired)
    {
        const string Time = "a [time](../guides/api.md#times)";

        // The remarks of a call say once what null does.
        var parts = $"{field["description"]}".Replace(", or null for its default", "")
            .Split(Field.OfTime("", "").Expected.English);
        var shared = (field["items"] ?? field)["$ref"];
        return (isRequired ? "**Required.** " : "") + string.Join(Time, parts.Select(MarkdownPage.Plain))
            + (shared is null ? "" : $" See {LinkTo(ObjectName($"{shared}"))}.");
    }

    private static Row[] FieldsOf(JsonNode? schema, bool isRequest = false)
    {
        var required = schema?["required"]?.AsArray().GetValues<string>().ToArray() ?? [];
        return
        [
            .. from field in schema?["properties"]?.AsObject() ?? []
               let meaning = MeaningOf(field.Value!, isRequest && required.Contains(field.Key))
               select new Row(field.Key, meaning, FieldsOf(field.Value!["items"] ?? field.Value, isRequest)),
        ];
    }

    private void WriteCall(string request, JsonNode call)
    {
        var (name, role) = (NameOf(call), call["x-xcron-role"]);
        page.Block($"## {name}");
        page.Block($"`{request}`" + (role is null ? "" : $", with the role `{role}`"));
        page.Block(MarkdownPage.Plain($"{call["summary"]} {call["description"]}".Trim()));
        WriteFields(
            name, "parameter",
            from parameter in call["parameters"]?.AsArray() ?? []
            let isRequired = parameter!["required"]?.GetValue<bool>() is true
            select new Row($"{parameter!["name"]}", MeaningOf(parameter, isRequired), []));
        var body = call["requestBody"]?["content"]?[Json]?["schema"];
        WriteFields(name, "request", FieldsOf(body, isRequest: true));
        var data = call["responses"]!["200"]!["content"]?[Json]?["schema"]?["properties"]?["data"];
        if (data?["$ref"] is { } shared)
            page.Block($"The response has the {LinkTo(ObjectName($"{shared}"))}.");
        WriteFields(name, "response", FieldsOf(data));
    }

    private void WriteFields(string heading, string head, IEnumerable<Row> fields) =>
        page.Table([head, "meaning"], LinesOf(heading, "", [.. fields]));

    private List<string[]> LinesOf(string heading, string parent, Row[] fields)
    {
        List<string[]> lines = [];
        var byHome = fields.ToLookup(field =>
            field.IsShort || _homes.TryAdd(field.Key, heading) ? heading : _homes[field.Key]);
        foreach (var field in byHome[heading])
        {
            var path = parent + field.Name;
            var isNew = field.Inner.Length == 0 || _homes.TryAdd(field.InnerKey, $"`{path}` in {LinkTo(heading)}");
            lines.Add([$"`{path}`", isNew ? field.Meaning : $"{field.Meaning} Like {_homes[field.InnerKey]}."]);
            lines.AddRange(isNew ? LinesOf(heading, $"{path}.", field.Inner) : []);
        }

        lines.AddRange(
            from same in byHome
            where same.Key != heading
            let names = string.Join(", ", same.Select(field => $"`{parent}{field.Name}`"))
            select (string[])["also", $"{names}, as in {LinkTo(same.Key)}."]);
        return lines;
    }

    private sealed record Row(string Name, string Meaning, Row[] Inner)
    {
        /// <summary>Such a meaning is quicker to read again than to look up.</summary>
        public bool IsShort => Inner.Length == 0 && Meaning.Length < 50;

        public string InnerKey => $"({string.Concat(Inner.Select(static inner => inner.Key))})";

        public string Key => Name + Meaning + InnerKey;
    }
}

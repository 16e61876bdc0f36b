using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Moves the objects of an OpenAPI document to its components, and the enums of parameters and lists. Generators name a
/// class after its component, and would otherwise number them: Body, Callback2. A name is the path to the schema, such
/// as CreateTaskRequestCallback, so it stays the same when other calls change.
/// </summary>
internal sealed class OpenApiNames(JsonObject components)
{
    public static byte[] Add(byte[] document)
    {
        var root = JsonNode.Parse(document)!;
        var components = root["components"]!["schemas"]!.AsObject();
        var names = new OpenApiNames(components);
        foreach (var (name, component) in components.ToArray())
            names.NameParts(component!, name);
        foreach (var (_, operation) in root["paths"]!.AsObject().SelectMany(static path => path.Value!.AsObject()))
            names.NameSchemasOf(operation!);

        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, new JsonWriterOptions { Indented = true }))
            root.WriteTo(json);
        return stream.ToArray();
    }

    /// <summary>"max_attempts" and "maxAttempts" become "MaxAttempts".</summary>
    private static string Capitalized(string name) =>
        string.Concat(name.Split('_').Select(static word => char.ToUpperInvariant(word[0]) + word[1..]));

    private void NameSchemasOf(JsonNode operation)
    {
        var call = Capitalized((string)operation["operationId"]!);
        foreach (var parameter in operation["parameters"]?.AsArray() ?? [])
        {
            var schema = parameter!["schema"]!;
            var value = schema["items"] ?? schema;
            if (value["enum"] is not null)
                Move(value, call + Capitalized((string)parameter["name"]!));
        }

        if (operation["requestBody"] is { } body)
            Name(body["content"]![0]!["schema"]!, $"{call}Request");
        Name(operation["responses"]!["200"]!["content"]![0]!["schema"]!, $"{call}Response");
    }

    private void Name(JsonNode schema, string name)
    {
        NameParts(schema, name);
        if (schema["properties"] is not null)
            Move(schema, name);
    }

    private void NameParts(JsonNode schema, string name)
    {
        var item = schema["items"];
        if (item?["enum"] is not null)
            Move(item, $"{name}Item");
        else if (item is not null)
            Name(item, $"{name}Item");
        foreach (var (field, value) in schema["properties"]?.AsObject().ToArray() ?? [])
            Name(value!, name + Capitalized(field));
    }

    /// <exception cref="ArgumentException">Two schemas would have this name.</exception>
    private void Move(JsonNode schema, string name)
    {
        components.Add(name, schema.DeepClone());
        var place = schema.AsObject();
        place.Clear();
        place["$ref"] = $"#/components/schemas/{name}";
    }
}

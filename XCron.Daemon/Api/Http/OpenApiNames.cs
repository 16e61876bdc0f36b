using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Moves the objects and enums of an OpenAPI document to its components, each shape once. Generators name a class after
/// its component, and would otherwise number them: Body, Callback2. A shape is named by its title, which is that of its
/// record. One without a title is named by the first path to it, such as CreateTaskRequestCallback.
/// </summary>
internal sealed class OpenApiNames(JsonObject schemas)
{
    public const string Title = "title";

    private const string Description = "description";

    // The name of each shape. The key is its JSON.
    private readonly Dictionary<string, string> _names = [];
    private readonly JsonObject _errors = [];

    public static byte[] Add(byte[] document)
    {
        var root = JsonNode.Parse(document)!;
        var schemas = root["components"]!["schemas"]!.AsObject();
        var names = new OpenApiNames(schemas);
        foreach (var (name, component) in schemas.ToArray())
            names.NameParts(component!, name);
        foreach (var (_, operation) in root["paths"]!.AsObject().SelectMany(static path => path.Value!.AsObject()))
            names.NameSchemasOf(operation!);
        root["components"]!["responses"] = names._errors;

        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, ResponseJson.WriterOptions))
            root.WriteTo(json);
        return stream.ToArray();
    }

    /// <summary>"max_attempts" and "maxAttempts" become "MaxAttempts".</summary>
    private static string Capitalized(string name) =>
        string.Concat(name.Split('_').Select(static word => char.ToUpperInvariant(word[0]) + word[1..]));

    private static JsonArray OrNull(string reference) =>
        new(new JsonObject { ["$ref"] = reference }, new JsonObject { ["type"] = "null" });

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
            NameWhole(body["content"]![0]!["schema"]!, $"{call}Request");
        foreach (var (status, response) in operation["responses"]!.AsObject().ToArray())
        {
            if (status == "200")
                NameWhole(response!["content"]![0]!["schema"]!, $"{call}Response");
            else
                ShareError(response!);
        }
    }

    /// <summary>Most calls have the same errors. Each is named by its schema and codes, such as Refusal1000.</summary>
    private void ShareError(JsonNode response)
    {
        var schema = ((string)response["content"]![0]!["schema"]!["$ref"]!).Split('/')[^1];
        var name = schema + string.Join('_', response["x-xcron-codes"]!.AsArray());
        response.Parent![response.GetPropertyName()] = new JsonObject { ["$ref"] = $"#/components/responses/{name}" };
        _errors.TryAdd(name, response);
    }

    /// <summary>The request and the response of a call keep their names, even if another call has the same.</summary>
    private void NameWhole(JsonNode schema, string name)
    {
        NameParts(schema, name);
        if (schema["properties"] is not null)
            Move(schema, name, isShared: false);
    }

    private void Name(JsonNode schema, string name)
    {
        name = (string?)schema[Title] ?? name;
        NameParts(schema, name);
        if (schema["properties"] is not null || schema[Title] is not null)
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

    /// <summary>Replaces a shape with a reference. The field keeps its description, and can still be null.</summary>
    /// <exception cref="ArgumentException">Two shapes would have this name.</exception>
    private void Move(JsonNode schema, string name, bool isShared = true)
    {
        var shape = schema.DeepClone().AsObject();
        shape.Remove(Description, out var description);
        var isNullable = shape[Title] is not null && shape["type"] is JsonArray;
        if (isNullable)
            shape["type"] = (string?)shape["type"]![0];
        var key = shape.ToJsonString();
        if (!isShared || _names.TryAdd(key, name))
            schemas.Add(name, shape);

        var reference = $"#/components/schemas/{(isShared ? _names[key] : name)}";
        var place = schema.AsObject();
        place.Clear();
        if (isNullable)
            place["oneOf"] = OrNull(reference);
        else
            place["$ref"] = reference;
        if (description is not null)
            place[Description] = description;
    }
}

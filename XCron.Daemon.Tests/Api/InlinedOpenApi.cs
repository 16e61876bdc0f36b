using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Daemon.Tests.Api;

/// <summary>
/// Makes the OpenAPI document easy to walk. Most components are written out in each place that refers to them. Only the
/// main records stay components.
/// </summary>
internal static class InlinedOpenApi
{
    private static readonly string[] Shared =
    [
        "ActionFilter", "ApplyRefusal", "Backfill", "ChangeTasksRefusal", "Finding", "Member", "MessageParts",
        "NextStep", "PastRun", "PlanPreview", "PreviewRefusal", "Queue", "Refusal", "Run", "Task", "TaskTime",
        "UpcomingRow",
    ];

    public static JsonElement Of(JsonElement document)
    {
        var root = JsonNode.Parse(document.GetRawText())!;
        var schemas = root["components"]!["schemas"]!.AsObject();
        var errors = root["components"]!["responses"]?.AsObject() ?? [];
        var ofPlaces = schemas.Concat(errors).Where(static one => !Shared.Contains(one.Key)).ToDictionary();
        foreach (var name in ofPlaces.Keys)
            schemas.Remove(name);
        errors.Clear();
        return JsonElement.Parse(Inline(root)!.ToJsonString());

        JsonNode WrittenOut(JsonNode place, JsonNode schema)
        {
            var whole = Inline(schema)!;
            if (place["description"] is { } description)
                whole["description"] = description.DeepClone();
            if (place["oneOf"] is not null)
                whole["type"] = new JsonArray(whole["type"]!.DeepClone(), "null");
            return whole;
        }

        JsonNode? Inline(JsonNode? node) => node switch
        {
            JsonObject when (node["$ref"] ?? node["oneOf"]?[0]!["$ref"]) is { } reference
                && ofPlaces.TryGetValue(reference.ToString().Split('/')[^1], out var schema) =>
                WrittenOut(node, schema!),
            JsonObject fields => new JsonObject(fields.Select(one => KeyValuePair.Create(one.Key, Inline(one.Value)))),
            JsonArray items => new JsonArray([.. items.Select(Inline)]),
            _ => node?.DeepClone(),
        };
    }
}

using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Daemon.Tests.Api;

/// <summary>
/// Makes the OpenAPI document easy to walk. A component that is named after its place, such as CreateTaskRequest, is
/// written out in that place. Only the records that several calls share stay components.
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
        var ofPlaces = schemas.Where(static one => !Shared.Contains(one.Key)).ToDictionary();
        foreach (var name in ofPlaces.Keys)
            schemas.Remove(name);
        return JsonElement.Parse(Inline(root)!.ToJsonString());

        JsonNode? Inline(JsonNode? node) => node switch
        {
            JsonObject when node["$ref"] is { } reference
                && ofPlaces.TryGetValue(reference.ToString().Split('/')[^1], out var schema) => Inline(schema),
            JsonObject fields => new JsonObject(fields.Select(one => KeyValuePair.Create(one.Key, Inline(one.Value)))),
            JsonArray items => new JsonArray([.. items.Select(Inline)]),
            _ => node?.DeepClone(),
        };
    }
}

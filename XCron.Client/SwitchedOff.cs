using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>
/// Stands for the servers while xcron is switched off, so that a checkout works on a laptop. A read finds nothing. A
/// change has no effect, and is logged.
/// </summary>
internal static class SwitchedOff
{
    public static JsonElement Answer(string call, byte[]? body, ILogger log)
    {
        if (call.StartsWith("queryTask", StringComparison.Ordinal))
            throw new XCronException("XCron:Enabled is false, so there is no task", Servers.NotFound, "task_not_found");
        if (body is null)
            return JsonElement.Parse("""{"complete": true}""");

        var request = JsonElement.Parse(body);
        log.NotSent($"{call} {request.Text("name")}".TrimEnd());
        var results = request.Items("tasks").Select(static _ => new JsonObject { ["task_id"] = "0" });
        var data = new JsonObject { ["task_id"] = "0", ["run_id"] = "0-0", ["results"] = new JsonArray([.. results]) };
        return JsonElement.Parse(Servers.BytesOf(data));
    }
}

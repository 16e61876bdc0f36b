using System.Text.Json;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Gives a real node a daily task without done_within that has had its run today.</summary>
internal static class TodaysRun
{
    /// <summary>A schedule that is due again today, in the zone of the task.</summary>
    public const string Evening = "0 20 * * *";

    /// <summary>Returns the id and the zone of the task. Its set has its name.</summary>
    /// <param name="call">Posts a body, or makes a GET without one. Returns the whole response.</param>
    public static async Task<(string Id, string Zone)> CreateAsync(
        string name, string url, Func<string, string?, Task<JsonElement>> call)
    {
        // It is about noon in this zone, so no test crosses midnight.
        var due = TimeProvider.System.GetUtcNow().AddSeconds(4);
        var zone = FormattableString.Invariant($"Etc/GMT{due.Hour - 12:+0;-0}");
        var created = await call("createTask", $$"""
            {"name": "{{name}}", "set": "{{name}}", "format": "{{due.Second}} {{due.Minute}} 12 * * *",
             "timezone": "{{zone}}", "callback": {"url": "{{url}}"} }
            """);
        await Eventually.HoldsAsync(
            async () => $"{await call($"listRuns?name={name}", null)}".Contains("run_id"), () => $"{name} has not run");
        return (created.GetProperty("data").GetProperty("task_id").GetString()!, zone);
    }
}

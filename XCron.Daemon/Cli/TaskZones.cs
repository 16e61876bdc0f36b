using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>Looks up the zone for a cron line of a change, which lists only the fields that differ.</summary>
internal sealed class TaskZones(ApiClient api)
{
    private readonly Dictionary<(string Key, string Value), string?> _zones = [];

    /// <summary>The present zone. Null if the task is gone or has none, or if the node cannot say.</summary>
    /// <param name="key">task_id or name.</param>
    /// <param name="value">The id or the name.</param>
    public async Task<string?> FindAsync(string key, string? value)
    {
        if (value is null)
            return null;
        if (!_zones.ContainsKey((key, value)))
            _zones[(key, value)] = await ReadAsync(key, value);
        return _zones[(key, value)];
    }

    private async Task<string?> ReadAsync(string key, string value)
    {
        try
        {
            var reply = await api.SendAsync<TaskResponse>(ApiRequest.Get("queryTask", (key, value)));
            return reply.Data.Text("timezone");
        }
        catch (ApiException)
        {
            return null;
        }
    }
}

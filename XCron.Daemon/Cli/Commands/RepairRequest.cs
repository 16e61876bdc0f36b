using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>A call of retryRun for one scheduled time.</summary>
internal sealed record RepairRequest(string TaskId, Moment Time)
{
    /// <summary>
    /// No run has this attempt. It is sent for a time without a run, so that the node does not retry a run that was
    /// started for that time meanwhile.
    /// </summary>
    private const int NoAttempt = int.MaxValue;

    public string? RunId { get; init; }

    /// <summary>The last attempt of the run. A run that was cancelled before it began has none.</summary>
    public int? Attempt { get; init; }

    /// <summary>Whether the node must refuse a time that has succeeded or was dismissed meanwhile.</summary>
    public bool UnlessSettled { get; init; }

    /// <summary>Retries all that a task has not done, from a time on, as far as it has room.</summary>
    public static async Task<ChangeResponse> SendAllAsync(
        ApiClient api, string taskId, Moment from, bool isDryRun = false)
    {
        var body = new JsonObject
        {
            ["task_id"] = taskId,
            ["all"] = true,
            ["dry_run"] = isDryRun,
            ["scheduled_time"] = UnixTime.Format(from.UnixMs),
        };
        return (await api.SendAsync<ChangeResponse>(ApiRequest.Post("retryRun", body, isRepeatable: isDryRun))).Data;
    }

    public JsonObject ToBody()
    {
        var body = RunId is null
            ? new JsonObject { ["task_id"] = TaskId, ["scheduled_time"] = UnixTime.Format(Time.UnixMs) }
            : new JsonObject { ["run_id"] = RunId };
        if (Attempt > 0)
            body["attempt"] = Attempt;
        if (UnlessSettled)
            body["unless_settled"] = true;
        return body;
    }

    /// <summary>Asks what the time needs, and shows the node's warnings.</summary>
    public Task<ApiReply<ChangeResponse>> PlanAsync(ApiClient api)
    {
        var body = ToBody();
        body["dry_run"] = true;
        return api.SendAsync<ChangeResponse>(ApiRequest.Post("retryRun", body, isRepeatable: true));
    }

    /// <summary>Retries the run. Without one, it makes up for the time.</summary>
    public Task<ApiReply<ChangeResponse>> SendAsync(ApiClient api)
    {
        // A request that names the last attempt is safe to repeat: it starts nothing once the run has a later one.
        var sent = RunId is null ? this with { Attempt = NoAttempt } : this;
        return api.SendAsync<ChangeResponse>(ApiRequest.Post("retryRun", sent.ToBody(), sent.Attempt > 0));
    }
}

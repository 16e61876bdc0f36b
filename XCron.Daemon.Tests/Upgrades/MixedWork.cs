using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// Gives a cluster runs in many states, and leaves them so. Nodes of every release must agree on these states.
/// </summary>
/// <param name="node">Gets all requests.</param>
/// <param name="receiver">Accepts /job, fails /fails, and answers other paths with 200.</param>
/// <param name="silent">Never answers.</param>
internal sealed class MixedWork(DaemonProcess node, CallbackReceiver receiver, CallbackReceiver silent)
{
    public const string ClosedQueue = """{"name":"closed","paused":true}""";

    private const string Once = """ "retry":{"max_attempts":1} """;
    private const string Slowly = """ "retry":{"min_backoff":3600} """;

    /// <summary>Uses only what 0.2 has.</summary>
    public async Task LeaveRunsOpenAsync()
    {
        receiver.Answer = static callback => callback.Path switch
        {
            "/fails" => HttpStatusCode.InternalServerError,
            "/job" => HttpStatusCode.Accepted,
            _ => HttpStatusCode.OK,
        };

        // One run waits for its queue with a body that its task no longer has, and one for its retry.
        await node.CallAsync("setQueue", ClosedQueue);
        await CreateAsync("queued", receiver.Url, """ "queue":"closed" """);
        await RunAsync("queued");
        await node.CallAsync("updateTask", "{\"name\":\"queued\",\"callback\":{\"body\":{\n\"a\": 1}}}");
        await CreateAsync("retried", $"{receiver.Url}/fails", Slowly);
        await RunAsync("retried");
        await node.CallAsync("import?paused=false", $$"""
            {"task_id":"7","task":{"type":2,"format":"+9h","callback":{"url":"{{receiver.Url}}"} } }
            """);

        // Each of the three nodes sends at most one of these, so one is certainly unsent.
        for (var task = 0; task < 4; task++)
        {
            await CreateAsync($"unsent-{task}", silent.Url, Once);
            await RunAsync($"unsent-{task}");
        }

        await Eventually.HoldsAsync(
            async () => (await node.SaveAsync("backup")).Contains("\"unsent\":true", StringComparison.Ordinal),
            static () => "no run is unsent");
    }

    /// <summary>Uses what 0.3 has added, in the cases for which later versions have other rules.</summary>
    /// <param name="idle">Never answers, and has no calls yet. Behind a busy target, nothing is skipped.</param>
    public async Task RunChainsAndJobsAsync(CallbackReceiver idle)
    {
        await node.CallAsync("apply", $$"""
            {"set":"pay","tasks":[
              {"name":"job","format":"@every 9000h","overlap":"allow","keep_runs":1,"async":{"timeout":3600},{{Slowly}},
               "callback":{"url":"{{receiver.Url}}/job"} },
              {"name":"next","format":"@after job","paused":true,"callback":{"url":"{{receiver.Url}}"} },
              {"name":"cleanup","format":"@after job fails","keep_runs":1,{{Once}},
               "callback":{"url":"{{receiver.Url}}/fails"} }]}
            """);

        // A success comes late, after a later run has failed. Its follower is paused, and then gets another body.
        var (earlier, later) = (await StartJobAsync(), await StartJobAsync());
        await ReportAsync(later, """ "status":"failed","retry":false,"message":"第 2 批" """);
        await ReportAsync(earlier, """ "status":"ok" """);
        await node.CallAsync("updateTask", """{"name":"next","callback":{"body":[2]} }""");

        // One job waits for its retry, one is at work, and one is told to stop.
        await ReportAsync(await StartJobAsync(), """ "status":"failed" """);
        await ReportAsync(await StartJobAsync(), """ "status":"running","progress":0.5 """);
        await node.CallAsync("cancelRun", $$"""{"run_id":"{{(await StartJobAsync()).RunId}}"}""");

        // Skips push a failure out of the history.
        await CreateAsync("skipped", $"{receiver.Url}/fails", $""" "keep_runs":1,{Once} """);
        await RunAsync("skipped");
        await WaitForHistoryAsync("skipped", "failed");
        await node.CallAsync("updateTask", $$"""
            {"name":"skipped","format":"@every 1s","overlap":"skip","callback":{"url":"{{idle.Url}}"} }
            """);
        await WaitForHistoryAsync("skipped", "skipped");
        await node.CallAsync("pauseTask", """{"name":"skipped"}""");
    }

    private Task<JsonElement> CreateAsync(string name, string url, string options) => node.CallAsync(
        "createTask",
        $$"""
        {"type":1,"name":"{{name}}","format":"@every 9000h",{{options}},"callback":{"url":"{{url}}","timeout":900} }
        """);

    private Task<JsonElement> RunAsync(string name) => node.CallAsync("runTask", $$"""{"name":"{{name}}"}""");

    private async Task<Callback> StartJobAsync()
    {
        var run = await node.CallAsync("runTask", """{"name":"job","extra":true}""");
        var runId = run.GetProperty("run_id").GetString();
        await Eventually.HoldsAsync(
            () => Task.FromResult(receiver.Callbacks.Any(callback => callback.RunId == runId)),
            () => $"{runId} was not sent");
        return receiver.Callbacks.First(callback => callback.RunId == runId);
    }

    private Task<JsonElement> ReportAsync(Callback job, string fields) =>
        node.CallAsync("reportRun", $$"""{"token":"{{job.Headers["X-Xcron-Report-Token"]}}",{{fields}}}""");

    private Task WaitForHistoryAsync(string name, string status) => Eventually.HoldsAsync(
        async () => (await node.GetAsync($"/xcron/listRuns?name={name}&status={status}"))
            .GetProperty("data").GetProperty("runs").GetArrayLength() > 0,
        () => $"no run of {name} is {status}");
}

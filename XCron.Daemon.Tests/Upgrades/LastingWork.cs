using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>Leaves long jobs, debts, tasks in order and backfills in states that last until a person acts.</summary>
internal sealed class LastingWork
{
    /// <summary>A time that never comes.</summary>
    public const string Far = "9999999999";

    private readonly DaemonProcess _node;
    private readonly CallbackReceiver _receiver;

    /// <param name="node">Gets all requests.</param>
    /// <param name="receiver">From now on it accepts /accepts, fails /fails, and answers other paths with 200.</param>
    public LastingWork(DaemonProcess node, CallbackReceiver receiver)
    {
        (_node, _receiver) = (node, receiver);
        receiver.Answer = static callback => callback.Path switch
        {
            "/fails" => HttpStatusCode.BadGateway,
            "/accepts" => HttpStatusCode.Accepted,
            _ => HttpStatusCode.OK,
        };
    }

    /// <summary>The calendar of <see cref="SettleAsync"/>, as a body for setCalendar.</summary>
    public static string CalendarOf(string set) =>
        $$"""{"name":"{{set}}","off":["2026-10-01"],"on":["2026-10-10"],"through":"2026-12-31"}""";

    /// <summary>
    /// A set with a calendar and a chain. One long job has ended and left a run waiting in its follower, and another is
    /// at work. Its worker has a day to report after each start of the server.
    /// </summary>
    public async Task SettleAsync(string set)
    {
        await _node.CallAsync("apply", $$"""
            {"set":"{{set}}",
             "calendars":[{{CalendarOf(set)}}],
             "tasks":[{"name":"{{set}}/settle","title":"月末结算","format":"quartz(0 0 1 L * ?)","paused":true,
                       "timezone":"Asia/Shanghai","calendar":"{{set}}","day_off":"previous","keep_runs":50,
                       "async":{"timeout":604800,"heartbeat":86400},
                       "callback":{"url":"{{_receiver.Url}}/accepts","expect":{"code":0} } },
                      {"name":"{{set}}/check","format":"@after {{set}}/settle","paused":true,
                       "callback":{"url":"http://a.test","text":"a=1"} },
                      {"name":"{{set}}/poll","format":"@delay 10s","paused":true,"callback":{"url":"http://a.test"} }]}
            """);
        foreach (var status in (string[])["ok", "running"])
        {
            var count = _receiver.Callbacks.Count + 1;
            await _node.CallAsync("runTask", $$"""{"name":"{{set}}/settle"}""");
            var token = (await _receiver.WaitForAsync(count)).Last().Headers["X-Xcron-Report-Token"];
            await _node.CallAsync("reportRun", $$"""
                {"token":"{{token}}","status":"{{status}}","progress":0.5,"message":"第 1 批",
                 "worker":"pay-1","log":"a\nb"}
                """);
        }
    }

    /// <summary>
    /// A task that has finished with an outstanding time, a dismissed one and a retried run. Beside it, a paused one
    /// with the other options of 0.4. The journal has their changes.
    /// </summary>
    public async Task OweAsync(string set)
    {
        await _node.CallAsync("apply", $$"""
            {"set":"{{set}}","note":"第一版",
             "tasks":[{"name":"{{set}}/settle","format":"* * * * * *","timezone":"UTC","done_within":1,"max_runs":2,
                       "retry":{"max_attempts":1},"callback":{"url":"{{_receiver.Url}}/fails"} },
                      {"name":"{{set}}/sync","format":"@every 1h","start_at":"{{Far}}","done_within":600,
                       "only_latest":true,"callback":{"url":"http://a.test","ok_status":[302,409]} }]}
            """);
        await _node.CallAsync("pauseTask", $$"""{"name":"{{set}}/sync","note":"银行维护"}""");
        var owed = await UntilFailedAsync(set, attempts: 2);
        await _node.CallAsync("retryRun", $$"""{"run_id":"{{owed[1].GetProperty("run_id")}}"}""");
        await UntilFailedAsync(set, attempts: 3);
        await _node.CallAsync("dismissRun", $$"""
            {"name":"{{set}}/settle","scheduled_time":"{{owed[0].GetProperty("scheduled_time")}}","note":"by hand"}
            """);
    }

    /// <summary>
    /// A task in order whose first time needs a person. One time waits for it, and another is left out. Beside it, a
    /// failed run with its own body, and the other options of 0.5.
    /// </summary>
    public async Task FallBehindAsync(string set)
    {
        var first = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 3;
        var fails = $$"""
            "retry":{"max_attempts":1},"callback":{"url":"{{_receiver.Url}}/fails","expect":"OK"}
            """;
        await _node.CallAsync("apply", $$"""
            {"set":"{{set}}",
             "tasks":[{"name":"{{set}}/day","format":"* * * * * *","timezone":"UTC","done_within":1,"in_order":true,
                       "start_at":"{{first - 1}}.500","end_at":"{{first + 2}}.500",{{fails}} },
                      {"name":"{{set}}/month","format":"0 3 1 * *; 0 3 15 * *","timezone":"UTC","paused":true,
                       "start_at":"4102444800","done_within":600,"in_order":true,"needs":["{{set}}/day"],
                       "async":{"timeout":600,"heartbeat":60,"must_report":true},"callback":{"url":"http://a.test"} },
                      {"name":"{{set}}/redo","format":"@manual",{{fails}} }]}
            """);
        await _node.CallAsync("dismissRun", $$"""
            {"name":"{{set}}/day","scheduled_time":"{{first + 1}}","skip":true}
            """);
        await _node.CallAsync("runTask", $$"""{"name":"{{set}}/redo","body":{"merchant": 7} }""");
        await UntilListedAsync($"{set}/redo&status=failed", static rows => rows.Length == 1);
        await UntilListedAsync($"{set}/day&status=outstanding", static rows => rows.Length == 2);
    }

    /// <summary>
    /// A chain with a backfill that is done, and one with new ids that has stopped at a failure. Beside it, a pause
    /// with an end.
    /// </summary>
    public async Task BackfillAsync(string set)
    {
        const string Days = """ "since":"2026-10-01T00:00:00Z","until":"2026-10-03T00:00:00Z" """;
        await _node.CallAsync("apply", $$"""
            {"set":"{{set}}",
             "tasks":[{"name":"{{set}}/day","format":"0 1 * * *","timezone":"UTC","start_at":"4102444800",
                       "callback":{"url":"{{_receiver.Url}}/works"} },
                      {"name":"{{set}}/check","format":"@after {{set}}/day","retry":{"max_attempts":1},
                       "callback":{"url":"{{_receiver.Url}}/works"} },
                      {"name":"{{set}}/idle","format":"@manual","callback":{"url":"http://a.test"} }]}
            """);
        await _node.CallAsync("pauseTask", $$"""{"name":"{{set}}/idle","until":"4102444800"}""");
        await _node.CallAsync("backfill", $$"""{"name":"{{set}}/day",{{Days}} }""");
        await UntilListedAsync($"{set}/check&status=ok", static rows => rows.Length == 2);

        await _node.CallAsync("updateTask", $$"""
            {"name":"{{set}}/check","callback":{"url":"{{_receiver.Url}}/fails"} }
            """);
        var again = $$"""{"name":"{{set}}/day",{{Days}},"again":true""";
        var dryRun = await _node.PostAsync("/xcron/backfill", $$"""{{again}},"dry_run":true}""");
        var plan = dryRun.GetProperty("data").GetProperty("plan");
        await _node.CallAsync("backfill", $$"""{{again}},"plan":"{{plan}}"}""");
        await UntilListedAsync($"{set}/check&status=failed", static rows => rows.Length == 1);
    }

    /// <summary>An order with retry.for whose retries are paused, a deleted order, and a renamed task.</summary>
    public async Task RetryAsync(string set)
    {
        foreach (var (order, format) in new[] { (1, "+0s"), (2, Far) })
        {
            await _node.CallAsync("createTask", $$"""
                {"type":2,"format":"{{format}}","name":"{{set}}/{{order}}","retry":{"for":"30d"},
                 "callback":{"url":"{{_receiver.Url}}/fails"} }
                """);
        }

        await UntilListedAsync($"{set}/1&status=retrying", static rows => rows.Length == 1);
        await _node.CallAsync("pauseTask", $$"""{"name":"{{set}}/1"}""");
        await _node.CallAsync("deleteTask", $$"""{"name":"{{set}}/2","note":"已付款"}""");
        foreach (var names in (string[])[$"\"{set}/old\"", $"\"{set}/new\",\"renamed_from\":\"{set}/old\""])
        {
            await _node.CallAsync("apply", $$"""
                {"set":"{{set}}","tasks":[{"name":{{names}},"format":"@manual","callback":{"url":"http://a.test"} }]}
                """);
        }
    }

    private Task<JsonElement[]> UntilFailedAsync(string set, int attempts) =>
        UntilListedAsync($"{set}/settle&status=outstanding", rows => attempts == rows
            .Where(static row => $"{row.GetProperty("status")}" == "failed")
            .Sum(static row => row.GetProperty("attempt").GetInt32()));

    private async Task<JsonElement[]> UntilListedAsync(string query, Func<JsonElement[], bool> isReached)
    {
        JsonElement[] rows = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                var list = await _node.GetAsync($"/xcron/listRuns?name={query}");
                rows = [.. list.GetProperty("data").GetProperty("runs").EnumerateArray()];
                return isReached(rows);
            },
            () => $"other runs of {query} than {string.Join(',', rows)}");
        return rows;
    }
}

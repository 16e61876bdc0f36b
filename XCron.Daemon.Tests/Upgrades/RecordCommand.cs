using System.IO.Compression;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// Records what this version writes: to be done once for each version whose formats are new, when it is released. From
/// then on its files never change.
/// </summary>
internal static class RecordCommand
{
    public const string Usage = "record [NAME]         records this version's formats for the tests";

    private const string Far = "9999999999";

    public static readonly string Folder = Path.Combine(DocumentsTests.Root, "XCron.Daemon.Tests", "Upgrades");

    /// <param name="name">The end of the files' names. Null: the number of this version.</param>
    public static async Task RunAsync(string? name)
    {
        var version = name ?? DaemonVersion.Number;
        var data = Path.Combine(Folder, $"data-{version}.zip");
        if (File.Exists(data))
            throw new IOException($"{version} is recorded already, and recordings never change. Give another name.");

        await File.WriteAllLinesAsync(Path.Combine(Folder, $"messages-{version}.txt"), RecordedMessages.Lines());

        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static callback => callback.Path switch
        {
            "/fails" => HttpStatusCode.BadGateway,
            "/accepts" => HttpStatusCode.Accepted,
            _ => HttpStatusCode.OK,
        };
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync(UpgradeSteps.SmallLog);
        await File.WriteAllLinesAsync(Path.Combine(Folder, $"names-{version}.txt"), await PublicNames.OfAsync(daemon));
        await FillAsync(daemon, receiver);
        var (tasks, backup) = (await daemon.SaveAsync("export"), await daemon.SaveAsync("backup"));
        await daemon.StopAsync(TimeSpan.FromSeconds(60));

        await File.WriteAllTextAsync(Path.Combine(Folder, $"tasks-{version}.jsonl"), tasks);
        await File.WriteAllTextAsync(Path.Combine(Folder, $"backup-{version}.jsonl"), backup);
        await ZipFile.CreateFromDirectoryAsync(daemon.Directory, data, CompressionLevel.SmallestSize, false);
    }

    /// <summary>Tasks that stay as they are however much later they are read: in a snapshot, and in the log after it.
    /// </summary>
    private static async Task FillAsync(DaemonProcess daemon, CallbackReceiver receiver)
    {
        await daemon.CallAsync("setQueue", """{"name":"bank","max_concurrent":2,"max_per_second":0.5}""");
        await daemon.CallAsync("createTask", $$"""
            {"type":2,"format":"{{Far}}","name":"once","queue":"bank","tags":{"team":"billing"},"deadline":60,
             "retry":{"max_attempts":3,"min_backoff":2,"max_backoff":60},
             "callback":{"url":"https://shop.example/settle","method":"PUT","body":{"a": 1.0,"b":"é"},
                         "headers":{"X-b":"1","X-A":"2"},"timeout":7} }
            """);
        foreach (var path in (string[])["works", "fails"])
        {
            await daemon.CallAsync("createTask", $$"""
                {"type":1,"format":"*/5 1 * * 1-5","timezone":"Asia/Shanghai","name":"{{path}}","misfire":"skip",
                 "overlap":"allow","jitter":3,"max_runs":9,"paused":true,"retry":{"max_attempts":1},
                 "callback":{"url":"{{receiver.Url}}/{{path}}"} }
                """);
            await daemon.CallAsync("runTask", $$"""{"name":"{{path}}"}""");
        }

        await daemon.CallAsync("setQueue", """{"name":"closed","paused":true}""");
        await WaitInQueueAsync(daemon, "waits");
        await receiver.WaitForAsync(2);
        await SettleAsync(daemon, receiver, "pay");

        await OweAsync(daemon, receiver, "owes");
        await FallBehindAsync(daemon, receiver, "behind");
        await daemon.WriteSnapshotAsync();
        await daemon.CallAsync("createTask", $$"""
            {"type":1,"format":"@every 1h30m","name":"later","start_at":"{{Far}}",
             "callback":{"url":"http://a.test"} }
            """);
        await daemon.CallAsync("updateTask", """{"name":"once","jitter":1}""");
        await daemon.CallAsync("pauseTask", """{"name":"later"}""");
        await daemon.CallAsync("resumeTask", """{"name":"later"}""");
        await daemon.CallAsync("setQueue", """{"name":"gone"}""");
        await daemon.CallAsync("deleteQueue", """{"name":"gone"}""");
        await WaitInQueueAsync(daemon, "waits-too");
        await daemon.CallAsync("import", $$"""
            {"task_id":"7","task":{"type":2,"format":"{{Far}}","callback":{"url":"http://a.test"} } }
            """);
        await SettleAsync(daemon, receiver, "payroll");
        await OweAsync(daemon, receiver, "owes-too");
        await FallBehindAsync(daemon, receiver, "behind-too");
    }

    /// <summary>
    /// A task in order whose first time needs a person. One time waits for it, and another is left out. Beside it, a
    /// failed run with its own body, and the other options of 0.5.
    /// </summary>
    private static async Task FallBehindAsync(DaemonProcess daemon, CallbackReceiver receiver, string set)
    {
        var first = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 3;
        var fails = $$"""
            "retry":{"max_attempts":1},"callback":{"url":"{{receiver.Url}}/fails","expect":"OK"}
            """;
        await daemon.CallAsync("apply", $$"""
            {"set":"{{set}}",
             "tasks":[{"name":"{{set}}/day","format":"* * * * * *","timezone":"UTC","done_within":1,"in_order":true,
                       "start_at":"{{first - 1}}.500","end_at":"{{first + 2}}.500",{{fails}} },
                      {"name":"{{set}}/month","format":"0 3 1 * *; 0 3 15 * *","timezone":"UTC","paused":true,
                       "start_at":"4102444800","done_within":600,"in_order":true,"needs":["{{set}}/day"],
                       "async":{"timeout":600,"heartbeat":60,"must_report":true},"callback":{"url":"http://a.test"} },
                      {"name":"{{set}}/redo","format":"@manual",{{fails}} }]}
            """);
        await daemon.CallAsync("dismissRun", $$"""
            {"name":"{{set}}/day","scheduled_time":"{{first + 1}}","skip":true}
            """);
        await daemon.CallAsync("runTask", $$"""{"name":"{{set}}/redo","body":{"merchant": 7} }""");
        await UntilListedAsync(daemon, $"{set}/redo&status=failed", static rows => rows.Length == 1);
        await UntilListedAsync(daemon, $"{set}/day&status=outstanding", static rows => rows.Length == 2);
    }

    /// <summary>
    /// A task that has finished with an outstanding time, a dismissed one and a retried run. Beside it, a paused one
    /// with the other options of 0.4. The journal has their changes.
    /// </summary>
    private static async Task OweAsync(DaemonProcess daemon, CallbackReceiver receiver, string set)
    {
        await daemon.CallAsync("apply", $$"""
            {"set":"{{set}}","note":"第一版",
             "tasks":[{"name":"{{set}}/settle","format":"* * * * * *","timezone":"UTC","done_within":1,"max_runs":2,
                       "retry":{"max_attempts":1},"callback":{"url":"{{receiver.Url}}/fails"} },
                      {"name":"{{set}}/sync","format":"@every 1h","start_at":"{{Far}}","done_within":600,
                       "only_latest":true,"callback":{"url":"http://a.test","ok_status":[302,409]} }]}
            """);
        await daemon.CallAsync("pauseTask", $$"""{"name":"{{set}}/sync","note":"银行维护"}""");
        var owed = await UntilFailedAsync(daemon, set, attempts: 2);
        await daemon.CallAsync("retryRun", $$"""{"run_id":"{{owed[1].GetProperty("run_id")}}"}""");
        await UntilFailedAsync(daemon, set, attempts: 3);
        await daemon.CallAsync("dismissRun", $$"""
            {"name":"{{set}}/settle","scheduled_time":"{{owed[0].GetProperty("scheduled_time")}}","note":"by hand"}
            """);
    }

    private static Task<JsonElement[]> UntilFailedAsync(DaemonProcess daemon, string set, int attempts) =>
        UntilListedAsync(daemon, $"{set}/settle&status=outstanding", rows => attempts == rows
            .Where(static row => $"{row.GetProperty("status")}" == "failed")
            .Sum(static row => row.GetProperty("attempt").GetInt32()));

    private static async Task<JsonElement[]> UntilListedAsync(
        DaemonProcess daemon, string query, Func<JsonElement[], bool> isReached)
    {
        JsonElement[] rows = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                var list = await daemon.GetAsync($"/xcron/listRuns?name={query}");
                rows = [.. list.GetProperty("data").GetProperty("runs").EnumerateArray()];
                return isReached(rows);
            },
            () => $"other runs of {query} than {string.Join(',', rows)}");
        return rows;
    }

    /// <summary>
    /// A set with a calendar and a chain. One long job has ended and left a run waiting in its follower, and another is
    /// at work. Its worker has a day to report after each start of the server.
    /// </summary>
    private static async Task SettleAsync(DaemonProcess daemon, CallbackReceiver receiver, string set)
    {
        await daemon.CallAsync("apply", $$"""
            {"set":"{{set}}",
             "calendars":[{"name":"{{set}}","off":["2026-10-01"],"on":["2026-10-10"],"through":"2026-12-31"}],
             "tasks":[{"name":"{{set}}/settle","title":"月末结算","format":"quartz(0 0 1 L * ?)","paused":true,
                       "timezone":"Asia/Shanghai","calendar":"{{set}}","day_off":"previous","keep_runs":50,
                       "async":{"timeout":604800,"heartbeat":86400},
                       "callback":{"url":"{{receiver.Url}}/accepts","expect":{"code":0} } },
                      {"name":"{{set}}/check","format":"@after {{set}}/settle","paused":true,
                       "callback":{"url":"http://a.test","text":"a=1"} },
                      {"name":"{{set}}/poll","format":"@delay 10s","paused":true,"callback":{"url":"http://a.test"} }]}
            """);
        foreach (var status in (string[])["ok", "running"])
        {
            var count = receiver.Callbacks.Count + 1;
            await daemon.CallAsync("runTask", $$"""{"name":"{{set}}/settle"}""");
            var token = (await receiver.WaitForAsync(count)).Last().Headers["X-Xcron-Report-Token"];
            await daemon.CallAsync("reportRun", $$"""
                {"token":"{{token}}","status":"{{status}}","progress":0.5,"message":"第 1 批",
                 "worker":"pay-1","log":"a\nb"}
                """);
        }
    }

    /// <summary>A run that stays open, with a body that its task no longer has.</summary>
    private static async Task WaitInQueueAsync(DaemonProcess daemon, string name)
    {
        await daemon.CallAsync("createTask", $$"""
            {"type":2,"format":"{{Far}}","name":"{{name}}","queue":"closed","alert":false,
             "callback":{"url":"http://a.test","body":{"a":1} } }
            """);
        await daemon.CallAsync("runTask", $$"""{"name":"{{name}}"}""");
        await daemon.CallAsync("updateTask", $$"""{"name":"{{name}}","callback":{"body":{"a":2} } }""");
    }
}

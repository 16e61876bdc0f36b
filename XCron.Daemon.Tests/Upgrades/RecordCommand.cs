using System.IO.Compression;
using System.Text.Json;
using XCron.Daemon.Platform;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// Records what this version writes: to be done once for each version whose formats are new, when it is released. From
/// then on its files never change.
/// </summary>
internal static class RecordCommand
{
    public const string Usage = "record [NAME]         records this version's formats for the tests";

    private const string Far = LastingWork.Far;

    public static readonly string Folder = Path.Combine(Repository.Root, "XCron.Daemon.Tests", "Fixtures");

    /// <param name="name">The end of the files' names. Null: the number of this version.</param>
    public static async Task RunAsync(string? name)
    {
        var version = name ?? DaemonVersion.Number;
        var data = Path.Combine(Folder, $"data-{version}.zip");
        if (File.Exists(data))
            throw new IOException($"{version} is recorded already, and recordings never change. Give another name.");

        await File.WriteAllLinesAsync(Path.Combine(Folder, $"messages-{version}.txt"), RecordedMessages.Lines());

        await using var receiver = await CallbackReceiver.StartAsync();
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync(UpgradeSteps.SmallLog);
        await File.WriteAllLinesAsync(Path.Combine(Folder, $"names-{version}.txt"), await PublicNames.OfAsync(daemon));
        await FillAsync(daemon, receiver);
        var (tasks, backup) = (await daemon.SaveAsync("export"), await daemon.SaveAsync("backup"));
        var history = await HistoryOfAsync(daemon);
        await daemon.StopAsync(TimeSpan.FromSeconds(60));

        await File.WriteAllTextAsync(Path.Combine(Folder, $"tasks-{version}.jsonl"), tasks);
        await File.WriteAllTextAsync(Path.Combine(Folder, $"backup-{version}.jsonl"), backup);
        await File.WriteAllLinesAsync(
            Path.Combine(Folder, $"history-{version}.jsonl"), history.EnumerateArray().Select(static row => $"{row}"));
        await ZipFile.CreateFromDirectoryAsync(daemon.Directory, data, CompressionLevel.SmallestSize, false);
    }

    public static async Task<JsonElement> HistoryOfAsync(DaemonProcess daemon) =>
        (await daemon.GetAsync("/xcron/listHistory?attempts=true&limit=1000"))
            .GetProperty("data").GetProperty("runs");

    /// <summary>Tasks that stay as they are however much later they are read: in a snapshot, and in the log after it.
    /// </summary>
    private static async Task FillAsync(DaemonProcess daemon, CallbackReceiver receiver)
    {
        var work = new LastingWork(daemon, receiver);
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
        await work.SettleAsync("pay");

        await work.OweAsync("owes");
        await work.FallBehindAsync("behind");
        await work.BackfillAsync("past");
        await work.RetryAsync("order");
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
        await daemon.CallAsync("import?paused=false", $$"""
            {"task_id":"7","task":{"type":2,"format":"{{Far}}","callback":{"url":"http://a.test"} } }
            """);
        await work.SettleAsync("payroll");
        await work.OweAsync("owes-too");
        await work.FallBehindAsync("behind-too");
        await work.BackfillAsync("past-too");
        await work.RetryAsync("order-too");
    }

    /// <summary>A run that stays open, with a body that its task no longer has.</summary>
    private static async Task WaitInQueueAsync(DaemonProcess daemon, string name)
    {
        await daemon.CallAsync("createTask", $$"""
            {"type":2,"format":"{{Far}}","name":"{{name}}","queue":"closed","alert":false,
             "callback":{"url":"http://a.test","body":{"a":1} } }
            """);
        await daemon.CallAsync("runTask", $$"""{"name":"{{name}}","extra":true}""");
        await daemon.CallAsync("updateTask", $$"""{"name":"{{name}}","callback":{"body":{"a":2} } }""");
    }
}

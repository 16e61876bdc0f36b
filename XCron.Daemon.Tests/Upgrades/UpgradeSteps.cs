using System.Text.Json;
using XCron.Daemon.State;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>What an operator does with a node of any release.</summary>
internal static class UpgradeSteps
{
    /// <summary>Options with which a node soon writes a snapshot, and one that was down needs one.</summary>
    public static readonly string[] SmallLog =
        ["--raft.segment_bytes", $"{1 << 20}", "--raft.snapshot_log_bytes", $"{1 << 20}"];

    public static Task StartAsync(this DaemonProcess daemon, string[] program)
    {
        daemon.Program = program;
        daemon.Start();
        return daemon.WaitUntilReadyAsync();
    }

    public static async Task RestartAsync(this DaemonProcess daemon, string[] program)
    {
        Assert.That(await daemon.StopAsync(TimeSpan.FromSeconds(90)), Is.Zero, daemon.Output);
        await daemon.StartAsync(program);
    }

    /// <summary>Makes a call that must succeed, and returns its data.</summary>
    public static async Task<JsonElement> CallAsync(this DaemonProcess daemon, string call, string body)
    {
        var answer = await daemon.PostAsync($"/xcron/{call}", body);
        var request = $"{call} {string.Concat(body.Take(300))}";
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, $"{request}: {answer}");
        return answer.TryGetProperty("data", out var data) ? data : default;
    }

    /// <summary>Returns an export or a backup.</summary>
    public static async Task<string> SaveAsync(this DaemonProcess daemon, string call)
    {
        using var client = new HttpClient();
        return await client.GetStringAsync(new Uri($"{daemon.HttpAddress}/xcron/{call}"));
    }

    public static async Task<string?> VersionAsync(this DaemonProcess daemon) =>
        (await daemon.GetAsync("/xcron/cluster")).GetProperty("data").GetProperty("cluster_version").GetString();

    public static Task WaitForVersionAsync(this DaemonProcess daemon, ClusterVersion version) => Eventually.HoldsAsync(
        async () => await daemon.VersionAsync() == version.Name(),
        () => $"the cluster version is not {version.Name()}\n{daemon.Output}");

    /// <summary>Creates and deletes a task until a node with <see cref="SmallLog"/> has a new snapshot.</summary>
    public static async Task WriteSnapshotAsync(this DaemonProcess daemon)
    {
        // Repeated letters take no room in a recorded file.
        var body = new string('a', 200_000);
        var before = Snapshots().ToArray();
        await Eventually.HoldsAsync(
            async () =>
            {
                await daemon.CallAsync("createTask", $$"""
                    {"type":2,"format":"+9h","name":"large",
                     "callback":{"url":"http://a.test","body":{"a":"{{body}}"} } }
                    """);
                await daemon.CallAsync("deleteTask", """{"name":"large"}""");
                return Snapshots().Except(before).Any();
            },
            () => $"there is no new snapshot\n{daemon.Output}");

        IEnumerable<string> Snapshots() =>
            Directory.EnumerateFiles(daemon.Directory, "snapshot-*").Where(static file => !Path.HasExtension(file));
    }
}

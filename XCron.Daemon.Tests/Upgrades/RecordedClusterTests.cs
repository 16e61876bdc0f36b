using System.IO.Compression;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.State;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.State.Compatibility;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// Starts the directories of three nodes of an old release that were killed one by one: "behind" first; "follower"
/// after the tasks late0 to late19, an update and a delete were acknowledged; "leader" after it had appended the task
/// "unknown". The task "hang" was being sent. tasks.jsonl is the last export, and hosts.json has the nodes' addresses.
/// </summary>
[Category("Slow")]
[Category("EndToEnd")]
[Platform("Linux", Reason = "The recordings have other loopback addresses than 127.0.0.1.")]
[NonParallelizable]
internal sealed class RecordedClusterTests
{
    private const string Of02 = "cluster-0.2.0-9b1b0a4e.zip";
    private const string Of03 = "cluster-0.3.0-11f92c83.zip";
    private const string Of05 = "cluster-0.5.0-7db774ae.zip";
    private const string Of08 = "cluster-0.8.0-3f50c43e.zip";
    private const int PeerPort = 8897;
    private const int ServicePort = 8896;

    [TestCase(Of02, "follower behind")]
    [TestCase(Of08, "leader behind")]
    [TestCase(Of02, "leader follower behind", Category = "Release")]
    [TestCase(Of03, "leader follower behind", Category = "Release")]
    [TestCase(Of05, "leader follower behind", Category = "Release")]
    [TestCase(Of08, "leader follower behind", Category = "Release")]
    [TestCase(Of02, "leader behind", Category = "Release")]
    [TestCase(Of03, "follower behind", Category = "Release")]
    [TestCase(Of05, "leader behind", Category = "Release")]
    [TestCase(Of08, "follower behind", Category = "Release")]
    public async Task All_that_was_acknowledged_is_there_and_the_open_attempt_is_repeated(string file, string first)
    {
        var recorded = Recording.Read(file);
        var hosts = JsonNode.Parse(recorded["hosts.json"])!.AsObject()
            .ToDictionary(static one => one.Key, static one => (string)one.Value!);
        var export = Encoding.UTF8.GetString(recorded["tasks.jsonl"]);
        var serviceHost = IPAddress.Parse($"{hosts["leader"][..^1]}9");
        await using var service = await CallbackReceiver.StartAsync(new(serviceHost, ServicePort));
        await using var daemons = new DaemonGroup();
        var nodes = hosts.Keys.ToDictionary(static role => role, role => Unpack(file, role, hosts, daemons));
        var started = Array.ConvertAll(first.Split(' '), role => nodes[role]);

        Array.ForEach(started, static node => node.Start());
        await Task.WhenAll(started.Select(static node => node.WaitUntilReadyAsync()));

        var tasks = TasksOf(await started[0].SaveAsync("export"));
        Assert.That(await started[0].VersionAsync(), Is.EqualTo(ClusterVersions.Newest.Name()));
        Assert.That(tasks.Where(static task => task.Name != "unknown"), Is.EquivalentTo(TasksOf(export)));

        // Whether the retry of a failed run is due depends on the date of this test.
        var calls = service.Callbacks.Where(static call => call.Path != "/fails");
        await Eventually.HoldsAsync(() => Task.FromResult(calls.Any()), () => started[0].Output);

        // A node that comes late agrees with the others, also about the task whose create had no answer.
        foreach (var late in nodes.Values.Except(started))
            await late.StartAsync(DaemonProcess.ThisVersion);
        foreach (var node in nodes.Values)
            Assert.That(TasksOf(await node.SaveAsync("export")), Is.EquivalentTo(tasks));
        Assert.That(
            calls.Select(static call => (call.Path, call.Headers["X-Xcron-Attempt"])), Is.EqualTo([("/hang", "2")]));
    }

    private static DaemonProcess Unpack(string file, string role, Dictionary<string, string> hosts, DaemonGroup daemons)
    {
        var node = daemons.AddAt(
            Ports.Free() with { Peer = PeerPort },
            [
                .. UpgradeSteps.SmallLog, "--peer.self", $"{hosts[role]}:{PeerPort}",
                "--peer.peer_hosts", string.Join(',', hosts.Values.Select(static host => $"{host}:{PeerPort}")),
            ]);
        node.Host = hosts[role];
        using var archive = ZipFile.OpenRead(Recording.PathOf(file));
        foreach (var entry in archive.Entries.Where(entry => entry.FullName.Split('/')[0] == role))
        {
            var path = Path.Join(node.Directory, entry.FullName[role.Length..]);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            entry.ExtractToFile(path);
        }

        return node;
    }

    private static (string? Name, string Values)[] TasksOf(string export) =>
    [
        .. from line in export.TrimEnd().Split('\n').Select(static line => JsonNode.Parse(line)!)
           let task = line["task"]!
           select (
               (string?)task["name"],
               $"{line["task_id"]} {line["due_time"]} {(string?)line["state"] == "paused"} {task["format"]} "
               + $"{task["queue"]} {task["callback"]!["url"]} {task["callback"]!["body"]?.ToJsonString()}"),
    ];
}

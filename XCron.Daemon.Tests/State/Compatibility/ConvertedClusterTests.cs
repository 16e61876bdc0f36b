using System.Collections.Concurrent;
using System.IO.Compression;
using System.Text.Json.Nodes;
using XCron.Daemon.State;
using XCron.Daemon.State.Compatibility.Version01;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Raft;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Storage;

namespace XCron.Daemon.Tests.State.Compatibility;

/// <summary>The nodes of <see cref="Recording.Cluster"/> in one process, without sending callbacks.</summary>
[Category("EndToEnd")]
internal sealed class ConvertedClusterTests
{
    [TestCase("behind", "follower", "leader", false)]
    [TestCase("behind", "leader", "follower", true)]
    [TestCase("leader", "follower", "behind", true)]
    public async Task Any_majority_starts_with_all_that_was_acknowledged_and_the_last_node_agrees(
        string first, string second, string last, bool hasUnknown)
    {
        using var folder = new TemporaryDirectory();
        await ZipFile.ExtractToDirectoryAsync(Recording.PathOf(Recording.Cluster), folder.Path);
        var answers = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(folder.Path, "answers.json")))!;
        var hosts = new ConcurrentDictionary<NodeId, DirectTransport>();

        await using var one = await Node.StartAsync(Path.Combine(folder.Path, first), hosts);
        await using var two = await Node.StartAsync(Path.Combine(folder.Path, second), hosts);
        Assert.That(await one.Raft.ReadBarrierAsync(), "the first two are a majority");
        await using var three = await Node.StartAsync(Path.Combine(folder.Path, last), hosts);

        foreach (var (raft, state, _) in (Node[])[one, two, three])
        {
            Assert.That(await raft.ReadBarrierAsync());
            using (Assert.EnterMultipleScope())
            {
                Assert.That(state.StateHash(), Is.EqualTo(one.State.StateHash()));
                Assert.That(Enumerable.Range(0, 20).Select(late => state.FindByName($"late{late}")), Has.None.Null);
                Assert.That(state.FindByName("unknown") is not null, Is.EqualTo(hasUnknown));
                Assert.That(state.FindByName("retry")!.Run is { Sequence: 1, Attempt: 1, Failures: 1 });
                Assert.That(state.FindByName("hang")!.Run is { Sequence: 1, Attempt: 1, Failures: 0 });
                foreach (var (name, answer) in answers.AsObject())
                    Assert.That(RunsOf(state.FindByName(name)!), Is.EqualTo(RunsOf(answer![1]!)), name);
            }
        }
    }

    private static IEnumerable<string> RunsOf(TaskRecord task) =>
        from run in task.History?.ToList() ?? []
        select $"{(run.Sequence == 0 ? "" : RunId.Format(task.Id, run.Sequence))} {run.Status}".ToUpperInvariant();

    private static IEnumerable<string> RunsOf(JsonNode listRuns) =>
        from run in listRuns["runs"]!.AsArray()
        select $"{run["run_id"]} {run["status"]}".ToUpperInvariant();

    private sealed record Node(RaftNode Raft, SchedulerState State, RaftDirectory Directory) : IAsyncDisposable
    {
        public static async Task<Node> StartAsync(string path, ConcurrentDictionary<NodeId, DirectTransport> hosts)
        {
            RaftDirectory.Upgrade(path, new TaskConverter());
            Membership members;
            using (var stored = RaftRecovery.Open(path))
                members = stored.Report.Membership!;
            var (directory, state) = (RaftDirectory.Open(path), new SchedulerState(version: ClusterVersion.V02));
            var address = members.Find(directory.NodeId)!.Address;
            var options = new RaftOptions
            {
                ElectionTimeout = TimeSpan.FromMilliseconds(300),
                HeartbeatInterval = TimeSpan.FromMilliseconds(30),
                RequestTimeout = TimeSpan.FromMinutes(1),
                SegmentBytes = 1 << 20,
            };
            var raft = await RaftNode.StartAsync(directory, options, state, new DirectTransport(address, hosts));
            return new(raft, state, directory);
        }

        public async ValueTask DisposeAsync()
        {
            await Raft.DisposeAsync();
            Directory.Dispose();
        }
    }
}

using XCron.Daemon.State;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Jobs;

internal sealed class NodeChangeTests
{
    private const string Second = """{"host": "10.0.0.2:8899"}""";

    [Test]
    public async Task A_node_that_was_drained_while_down_owns_shards_only_when_it_is_alone()
    {
        using var world = new JobWorld();
        var (first, second) = (world.Self with { Node = new(1) }, world.Self with { Node = new(2) });
        var header = new SnapshotHeader();

        await world.DoAsync("drainPeer", Second);
        world.Tasks.Ownership.Renew(Sessions.Of(first)).Renew(Sessions.Of(second)).WriteTo(header);

        var loaded = Ownership.Read(header).Renew(Sessions.Of(second));
        Assert.That(loaded.Owners, Is.All.EqualTo(first));
        Assert.That(loaded.End(second, 1).Renew(Sessions.Of(second)).Owners, Is.All.EqualTo(first));
        Assert.That(loaded.End(first, 1).Owners, Is.All.EqualTo(second));
        Assert.That(loaded.WithDrained([]).Owners.Count(second.Equals), Is.EqualTo(ShardId.Count / 2));
    }

    [Test]
    public async Task Only_real_changes_have_entries_and_a_backup_keeps_them()
    {
        using var world = new JobWorld();
        using var restored = new JobWorld();

        foreach (var call in (string[])["addPeer", "transferLeader", "drainPeer", "drainPeer", "removePeer"])
            await world.DoAsync(call, Second);
        var stranger = await world.PostAsync("drainPeer", """{"host": "10.0.0.9:8899"}""");
        await restored.DoAsync("import?paused=false", await world.BackupAsync());

        var changes = (await restored.GetAsync("listChanges?name=10.0.0.2:8899")).GetProperty("changes");
        Assert.That(
            changes.EnumerateArray().Select(static one => $"{one.GetProperty("action")} {one.GetProperty("kind")}"),
            Is.EqualTo(["remove node", "drain node"]));
        Assert.That(world.Tasks.Ownership.Drained, Is.Empty);
        Assert.That(stranger.Message, Does.Contain("is not a member"));
    }
}

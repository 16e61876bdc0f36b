using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Runtime;

internal sealed class SnapshotKeeperTests
{
    // The loop deletes a part of the log when it hears of a snapshot.
    [TestCase(false, ExpectedResult = 1)]
    [TestCase(true, ExpectedResult = 0)]
    public int The_loop_hears_only_of_a_snapshot_that_is_on_disk(bool syncFails)
    {
        var (disk, background, told) = (new SimulatedDisk(), new BackgroundWork(), 0);
        using var keeper = new SnapshotKeeper(
            new SnapshotStore(disk, Sample.Identity), _ => ++told > 0, background.Add, TimeProvider.System,
            NullLogger.Instance);
        if (syncFails)
            disk.FailNextSync();

        keeper.Write(Sample.Mark(5, 1), new BytesView([1]));
        background.RunOne();

        return told;
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task A_view_that_throws_stops_the_node(CancellationToken cancellation)
    {
        using var single = new SingleNode();
        await using var node = await single.StartAsync(new BrokenMachine());

        await Assert.ThatAsync(() => node.SnapshotAsync(cancellation), Throws.Exception);

        await Assert.ThatAsync(() => node.Completion.WaitAsync(cancellation), Throws.TypeOf<FormatException>());
    }

    // If the node went on, a follower that needs this snapshot would wait for it forever.
    [Test]
    public void Damage_in_a_snapshot_that_a_peer_asks_for_stops_the_node()
    {
        var (disk, background, mark) = (new SimulatedDisk(), new BackgroundWork(), Sample.Mark(5, 1));
        var store = new SnapshotStore(disk, Sample.Identity);
        using var keeper =
            new SnapshotKeeper(store, static _ => true, background.Add, TimeProvider.System, NullLogger.Instance);
        Sample.WriteSnapshot(store, mark, [1]);
        disk.FlipBit(SnapshotName.For(mark.Index, mark.Term), 0);

        Assert.That(keeper.Open(mark.Index, mark.Term), Is.Null);
        Assert.That(background.RunOne, Throws.TypeOf<LogDamagedException>());
    }

    private sealed class BrokenMachine : SumMachine, IStateMachine, ISnapshotView
    {
        ISnapshotView IStateMachine.Capture() => this;

        public ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken) =>
            throw new FormatException();

        public void Dispose()
        {
        }
    }
}

using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Cluster;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Runtime;

internal sealed class NodeAssemblyTests
{
    // A follower forwards proposals before its next write. If the next process got the same number, it would take the
    // outcomes of those proposals for its own.
    [Test]
    public async Task The_number_of_a_process_is_on_disk_before_the_process_can_propose()
    {
        var disk = StoppedNode.Make();

        var node = await BuildAsync(disk, Sample.Membership);

        foreach (var after in disk.AfterPowerFailures())
        {
            Assert.That(
                DirectoryExamination.Examine(after).HardState.Process, Is.EqualTo(node.Loop.Core.Proposals.Process));
        }
    }

    // With the epoch of its log, the node would stop at its first handshake, as if it had been left behind.
    [Test]
    public async Task A_node_keeps_the_epoch_that_it_has_joined_while_its_log_has_an_older_one()
    {
        var node = await BuildAsync(StoppedNode.Make(), Sample.Membership.WithEpoch(2));

        Assert.That((node.Loop.Core.Membership.Epoch, node.Epoch), Is.EqualTo((0L, 2L)));
    }

    // A recovered directory can have proposals of a process that its hard state does not know.
    [Test]
    public async Task The_number_of_a_process_is_above_that_of_its_proposals_in_the_log()
    {
        var (disk, earlier) = (StoppedNode.Make(), new ProposalId(Sample.Identity.Node, 1L << 50, 1));
        using (var log = Sample.Open(disk, snapshot: new SnapshotStore(disk, Sample.Identity).Latest))
            log.Write(Sample.Entry(log.LastIndex.Value + 1) with { Proposal = earlier });

        var node = await BuildAsync(disk, Sample.Membership);

        Assert.That(node.Loop.Core.Proposals.Process, Is.GreaterThan(earlier.Process));
    }

    private static ValueTask<NodeAssembly> BuildAsync(SimulatedDisk disk, Membership initial) =>
        NodeAssembly.BuildAsync(
            disk, initial, Sample.Identity.Node, new() { SegmentBytes = 4096 }, new SumMachine(),
            new DirectTransport("a:1", new()), static _ => { }, NullLogger.Instance, CancellationToken.None);
}

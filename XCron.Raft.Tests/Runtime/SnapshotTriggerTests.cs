using XCron.Raft.Runtime;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Runtime;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SnapshotTriggerTests
{
    private const int LogBytes = 1024 * 1024;
    private const int EntryBytes = 1024;

    private readonly KeyValueMachine _machine = new();
    private readonly SnapshotTrigger _trigger;
    private int _taken;
    private long _applied;

    public SnapshotTriggerTests() =>
        _trigger = new SnapshotTrigger(LogBytes, (Make.Cluster(1), Make.At(1)), null, (_, _) => _taken++);

    [Test]
    public void One_is_due_each_time_the_log_has_grown_by_so_much()
    {
        Apply(LogBytes / EntryBytes);
        Assert.That(_taken, Is.EqualTo(1));
        _trigger.Ended(Sample.Mark(_applied, 1));

        Apply((LogBytes / EntryBytes) - 100);
        Assert.That(_taken, Is.EqualTo(1));
        Apply(100);
        Assert.That(_taken, Is.EqualTo(2));
    }

    [Test]
    public void One_that_could_not_be_written_is_tried_again_soon_since_a_disk_may_be_full_of_the_log()
    {
        Apply(LogBytes / EntryBytes);
        _trigger.Ended(null);
        Apply(2);

        Assert.That(_taken, Is.EqualTo(2));
    }

    [Test]
    public async Task A_caller_who_asks_while_one_is_written_gets_the_next_one()
    {
        Apply(LogBytes / EntryBytes);
        var done = new TaskCompletionSource<LogIndex>();
        _trigger.Request(done, _machine, new LogIndex(_applied), new Term(1));

        _trigger.Ended(Sample.Mark(_applied - 10, 1));
        Apply(1);
        _trigger.Ended(Sample.Mark(_applied, 1));

        Assert.That((_taken, (await done.Task).Value), Is.EqualTo((2, _applied)));
    }

    [Test]
    public async Task A_second_snapshot_at_the_same_index_keeps_the_fallback()
    {
        using var single = new SingleNode();
        await single.RunAsync(new SumMachine(), 1, 0, 2, 0, 0);
        single.Damage("snapshot-*", ^1);
        var state = new SumMachine();

        await single.RunAsync(state);

        Assert.That((state.Sum, state.Restores), Is.EqualTo((3L, 1)));
    }

    // The entries with these facts are gone, so a node that starts from the next snapshot has no other source.
    [Test]
    public void The_next_snapshot_keeps_the_members_proposals_and_leaderships_of_an_installed_one()
    {
        SnapshotMark next = null!;
        var trigger = new SnapshotTrigger(LogBytes, (Make.Cluster(1), Make.At(1)), null, (mark, _) => next = mark);
        var installed = new SnapshotMark(Make.At(9), new(2), Make.Cluster(3), Make.At(7))
        {
            Proposals = [new ProposalId(Make.Id(2), 1, 5)],
            Lineage = new([new(Make.At(2), new(2), 77)]),
        };

        trigger.Restored(installed);
        trigger.Request(new(), _machine, installed.Index, installed.Term);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(next.Membership.Members, Is.EqualTo(installed.Membership.Members));
            Assert.That(next.MembershipIndex, Is.EqualTo(installed.MembershipIndex));
            Assert.That(next.Proposals, Is.EqualTo(installed.Proposals));
            Assert.That(next.Lineage.Starts, Is.EqualTo(installed.Lineage.Starts));
        }
    }

    // Otherwise, a backup would silently be that of an older snapshot.
    [Test]
    public void A_caller_learns_that_its_snapshot_could_not_be_written()
    {
        var done = new TaskCompletionSource<LogIndex>();
        _trigger.Request(done, _machine, Make.At(5), new Term(1));

        _trigger.Ended(null);

        Assert.That(done.Task.Exception?.InnerException, Is.TypeOf<IOException>());
    }

    [Test]
    public void The_log_between_the_last_two_snapshots_is_kept_for_the_fallback()
    {
        var cluster = new ExecutorCluster(1, new() { Seed = 1, SnapshotLogBytes = 1 << 30, CachedLogBytes = 1 });
        var node = cluster.Elect();
        for (var command = 1; command <= 40; command++)
        {
            cluster.Propose(node, bytes: 1000);
            cluster.Run(20);
            if (command % 20 == 0)
                node.Process!.Parts.Applier.TryRequestSnapshot(new());
        }

        cluster.Run(100);
        node.Kill();
        var snapshots = node.Disk.List().Where(static name => name.StartsWith("snapshot-", StringComparison.Ordinal));
        node.Disk.FlipBit(snapshots.Max(StringComparer.Ordinal)!, 0);

        Assert.That(node.Start(), Is.Null);
        Assert.That(cluster.RunUntil(() => node.Machine.Commands.Count == 40));
    }

    private void Apply(int entries)
    {
        for (var i = 0; i < entries; i++)
        {
            _trigger.Count(Make.Command(++_applied, 1, EntryBytes));
            _trigger.TakeIfDue(_machine, new LogIndex(_applied), new Term(1));
        }
    }
}

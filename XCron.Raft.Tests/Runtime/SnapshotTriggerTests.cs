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

    private void Apply(int entries)
    {
        for (var i = 0; i < entries; i++)
        {
            _trigger.Count(Make.Command(++_applied, 1, EntryBytes));
            _trigger.TakeIfDue(_machine, new LogIndex(_applied), new Term(1));
        }
    }
}

using XCron.Raft.Runtime;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Runtime;

/// <summary>A read waits for entry 1. It may go on only when the state machine really has that entry.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ApplierTests
{
    private readonly KeyValueMachine _machine = new();
    private readonly TaskCompletionSource _restore = new();
    private readonly List<NodeInput> _told = [];
    private readonly ReadBatch _read = new(static () => { });
    private readonly Applier _applier;

    public ApplierTests()
    {
        _applier = NewApplier(_machine, _ => new ValueTask(_restore.Task));
        Do(new ApplierJob.WaitFor(Make.At(1), _read));
    }

    [Test]
    public async Task A_read_goes_on_only_after_Apply()
    {
        var wasEarly = true;
        _machine.Meanwhile = () => wasEarly = _read.Done.IsCompleted;

        Do(new ApplierJob.Apply([Command(1)]));

        Assert.That(wasEarly, Is.False);
        Assert.That(_read.Done.IsCompleted && await _read.Done);
    }

    [Test]
    public async Task A_read_goes_on_only_after_the_restore_has_ended()
    {
        Do(new ApplierJob.Restore(Sample.Mark(5, 1)));
        var wasEarly = _read.Done.IsCompleted;

        _restore.SetResult();
        _applier.RunOnce();

        Assert.That(wasEarly, Is.False);
        Assert.That(_read.Done.IsCompleted && await _read.Done);
    }

    [Test]
    public void A_snapshot_that_could_not_be_opened_does_not_count_as_restored()
    {
        _restore.SetException(new DiskFullException("snapshot", "No file descriptor is left."));

        Do(new ApplierJob.Restore(Sample.Mark(5, 1)));

        Assert.That(_told, Has.One.Items.And.All.TypeOf<NodeInput.SnapshotFailed>());
        Assert.That(_read.Done.IsCompleted, Is.False);
    }

    [Test]
    public async Task A_stop_fails_the_reads_that_wait_and_those_that_the_applier_has_not_taken_yet()
    {
        var queued = new ReadBatch(static () => { });
        _applier.TryPost(new ApplierJob.WaitFor(Make.At(1), queued));

        _applier.EndWaits();

        Assert.That(_read.Done.IsCompleted && queued.Done.IsCompleted);
        Assert.That((await _read.Done, await queued.Done), Is.EqualTo((false, false)));
    }

    [Test]
    public void A_snapshot_that_arrives_after_the_log_has_passed_it_is_not_restored()
    {
        _restore.SetResult();
        Do(new ApplierJob.Apply([Command(1), Command(2)]));

        Do(new ApplierJob.Restore(Sample.Mark(1, 1)));
        Do(new ApplierJob.Apply([Command(3)]));

        Assert.That(_told.OfType<NodeInput.SnapshotInstalled>(), Is.Empty);
        Assert.That(_machine.Commands, Is.EqualTo([1, 2, 3]));
    }

    [Test]
    public void A_persistent_state_gets_its_later_commands_again_after_a_snapshot_has_replaced_it()
    {
        var machine = new PersistentKeyValueMachine();
        machine.Apply([Command(1)], new ApplyResult[1]);
        var snapshot = machine.Save();
        machine.Apply([Command(2)], new ApplyResult[1]);
        var applier = NewApplier(machine, _ => machine.RestoreAsync(new MemoryStream(snapshot), default));

        applier.TryPost(new ApplierJob.Restore(Sample.Mark(1, 1)));
        applier.TryPost(new ApplierJob.Apply([Command(2), Command(3)]));
        applier.RunOnce();

        Assert.That(machine.Commands, Is.EqualTo([1, 2, 3]));
    }

    // Peers compare their logs with the index and the term of a snapshot.
    [Test]
    public void A_snapshot_directly_after_a_restore_has_the_index_and_term_of_the_restored_one()
    {
        SnapshotMark next = null!;
        var trigger = new SnapshotTrigger(long.MaxValue, (Make.Cluster(1), Make.At(1)), null, (mark, _) => next = mark);
        var applier = new Applier(_machine, new AwaitedOutcomes(Make.Id(1)), trigger, static _ => default, Tell, null);

        applier.TryPost(new ApplierJob.Restore(Sample.Mark(5, 3)));
        applier.TryRequestSnapshot(new());
        applier.RunOnce();

        Assert.That((next.Index.Value, next.Term.Value), Is.EqualTo((5L, 3L)));
    }

    private static LogEntry Command(long index) =>
        new(Make.At(index), new(1), new KeyValueCommand(index, 0, 0, null).Encode(0));

    private Applier NewApplier(IStateMachine machine, Func<SnapshotMark, ValueTask> restore)
    {
        var trigger = new SnapshotTrigger(long.MaxValue, (Make.Cluster(1), Make.At(1)), null, static (_, _) => { });
        return new Applier(machine, new AwaitedOutcomes(Make.Id(1)), trigger, restore, Tell, null);
    }

    private bool Tell(NodeInput input)
    {
        _told.Add(input);
        return true;
    }

    private void Do(ApplierJob job)
    {
        _applier.TryPost(job);
        _applier.RunOnce();
    }
}

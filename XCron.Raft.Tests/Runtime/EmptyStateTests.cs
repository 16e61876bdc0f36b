using XCron.Raft.Runtime;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Runtime;

/// <summary>Restarts of a plain state machine before its first snapshot.</summary>
internal sealed class EmptyStateTests
{
    private SingleNode _single = null!;

    [SetUp]
    public void SetUp() => _single = new();

    [TearDown]
    public void TearDown() => _single.Dispose();

    [Test]
    public async Task A_state_that_was_kept_is_emptied_before_the_log_is_applied_again()
    {
        var machine = new SumMachine();
        await _single.RunAsync(machine, 100);

        await _single.RunAsync(machine);

        Assert.That(machine.Sum, Is.EqualTo(100));
        Assert.That(_single.Events.Warnings, Is.EqualTo([nameof(RaftTrace.StateEmptied)]));
    }

    [Test]
    public async Task A_state_that_was_kept_and_cannot_be_emptied_is_reported()
    {
        var machine = new SumMachine { CanRestore = false };
        await _single.RunAsync(machine, 100);

        await _single.RunAsync(machine);

        Assert.That(_single.Events.Warnings, Is.EqualTo([nameof(RaftTrace.StateNotEmptied)]));
    }

    [Test]
    public async Task An_empty_state_machine_with_stubs_starts_as_before([Values] bool canCapture)
    {
        await _single.RunAsync(new SumMachine { CanCapture = canCapture, CanRestore = false }, 100);
        var machine = new SumMachine { CanCapture = canCapture, CanRestore = false };

        await _single.RunAsync(machine);

        Assert.That(machine.Sum, Is.EqualTo(100));
        Assert.That(_single.Events.Warnings, Has.Exactly(canCapture ? 0 : 1).Items);
    }

    [Test]
    public async Task A_damaged_capture_is_not_restored()
    {
        await _single.RunAsync(new SumMachine(), 100);
        _single.Damage(EmptyStateFile.Name, 0);
        var machine = new SumMachine();

        await _single.RunAsync(machine);

        Assert.That((machine.Sum, machine.Restores), Is.EqualTo((100L, 0)));
        Assert.That(_single.Events.Warnings, Is.EqualTo([nameof(RaftTrace.EmptyStateDamaged)]));
    }
}

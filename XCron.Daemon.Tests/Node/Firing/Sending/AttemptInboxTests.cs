using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

/// <summary>Which attempts are open: to be sent, on their way, or not recorded.</summary>
internal sealed class AttemptInboxTests
{
    private const long Task = 7;
    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private AttemptInbox _inbox = null!;

    [SetUp]
    public void SetUp() => _inbox = Sample.Inbox(TimeProvider.System);

    [Test]
    public void An_attempt_is_open_from_its_grant_until_it_is_recorded_and_is_offered_once()
    {
        Offer(run: 1, attempt: 1);
        Offer(run: 1, attempt: 1);
        var granted = _inbox.OpenCount;
        _inbox.Forget(Task, 1, 1);

        Assert.That((granted, _inbox.OpenCount), Is.EqualTo((1, 0)));
        Assert.That(_inbox.Swap([]), Has.Count.EqualTo(1));
    }

    [Test]
    public void The_next_attempt_of_a_run_takes_the_place_of_the_last_which_cannot_end_it()
    {
        Offer(run: 1, attempt: 1);
        Offer(run: 1, attempt: 2);
        _inbox.Forget(Task, 1, 1);
        var open = _inbox.OpenCount;
        _inbox.Forget(Task, 1, 2);
        Offer(run: 1, attempt: 3);
        var third = _inbox.OpenCount;
        _inbox.Forget(Task, 1, 3);

        Assert.That((open, third, _inbox.OpenCount), Is.EqualTo((1, 1, 0)));
    }

    private void Offer(long run, int attempt)
    {
        var open = TestRuns.Claimed(run, 1000, attempt, Self);
        var record = new TaskRecord
        {
            Id = new TaskId(Task), CreateTimeMs = 1, Revision = 1, DefinitionBytes = [], Phase = TaskPhase.Scheduled,
        };
        _inbox.Offer(record, open);
    }
}

using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

internal sealed class SendCheckTests
{
    private const long StartMs = 1_700_000_000_000;
    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private static readonly OwnerSession Other = new(new NodeId(2), 22);

    private ManualClock _clock = null!;
    private MemoryLog _log = null!;
    private MemoryProposer _proposer = null!;
    private bool _maySend;
    private Action _whenAsked = null!;
    private SendCheck _check = null!;
    private AttemptTicket _ticket;

    [SetUp]
    public void SetUp()
    {
        (_maySend, _whenAsked) = (true, static () => { });
        _clock = new ManualClock(StartMs);
        _log = new MemoryLog();
        _proposer = new MemoryProposer(_log);
        _check = new SendCheck(_log.Tasks, _proposer, MaySend, Self, _clock);
        _log.AssignAll(Self);
        var id = _log.Create(7, StartMs, Sample.OneShot());
        Claim(Self, ClaimAction.Start);
        var record = _log.Tasks.Find(id)!;
        _ticket = new AttemptTicket(id, 1, 1, record.Revision) { Lane = Sample.Lane() };
    }

    [Test]
    public void What_it_has_claimed_it_sends_as_long_as_it_has_the_right()
    {
        var before = _check.Check(_ticket, out _);
        _maySend = false;

        Assert.That((before, _check.Check(_ticket, out _)), Is.EqualTo((SendVerdict.Clear, SendVerdict.Unsure)));
    }

    [Test]
    public void What_was_claimed_by_another_while_it_looked_at_its_right_is_gone()
    {
        // Its session is ended, another claims the run, and the session is back, all before it looks at the state.
        _whenAsked = () =>
        {
            _log.AssignAll(Other);
            Claim(Other, ClaimAction.Reclaim);
            _log.AssignAll(Self);
        };

        Assert.That(_check.Check(_ticket, out _), Is.EqualTo(SendVerdict.Gone));
    }

    [Test]
    public void A_run_that_another_has_claimed_is_gone()
    {
        _log.AssignAll(Other);
        Claim(Other, ClaimAction.Reclaim);

        Assert.That(_check.Check(_ticket, out _), Is.EqualTo(SendVerdict.Gone));
    }

    [Test]
    public void A_node_with_a_full_disk_gives_attempts_back_only_if_another_has_taken_its_shards()
    {
        var full = State.Sessions.Of(Self, proposed: 2);
        full.DiskFull = true;

        _log.Apply(TaskCommands.EncodeRenew(full));
        var isLeavingAlone = _check.IsLeaving;
        _log.Apply(State.Sessions.Renew(Other));

        Assert.That((isLeavingAlone, _check.IsLeaving), Is.EqualTo((false, true)));
    }

    [Test]
    public void A_deleted_task_is_gone()
    {
        _log.Delete(new TaskId(7));

        Assert.That(_check.Check(_ticket, out _), Is.EqualTo(SendVerdict.Gone));
    }

    [Test]
    public void A_session_that_owns_nothing_any_more_does_not_send()
    {
        _log.AssignAll(Other);

        Assert.That(_check.Check(_ticket, out _), Is.EqualTo(SendVerdict.Unsure));
    }

    [Test]
    public void A_session_that_is_up_sends_what_it_claimed_before_the_shard_moved()
    {
        _log.GiveAllTo(Other);

        Assert.That(_check.Check(_ticket, out _), Is.EqualTo(SendVerdict.Clear));
    }

    [Test]
    public void A_state_that_does_not_yet_show_the_grant_is_unsure()
    {
        Assert.That(
            _check.Check(_ticket with { Revision = _ticket.Revision + 1 }, out _), Is.EqualTo(SendVerdict.Unsure));
    }

    private void Claim(OwnerSession session, ClaimAction action)
    {
        var record = _log.Tasks.Find(new TaskId(7))!;
        var claim = new ClaimRun
        {
            TaskId = 7,
            Revision = record.Revision,
            Action = action,
            ScheduledMs = record.NextDueMs,
        };
        _log.Apply(TaskCommands.EncodeClaims(session, StartMs, [claim]));
    }

    private bool MaySend()
    {
        var may = _maySend;
        _whenAsked();
        return may;
    }
}

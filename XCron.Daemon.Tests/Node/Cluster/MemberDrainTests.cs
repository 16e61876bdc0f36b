using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.State;
using XCron.Raft;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Node.Cluster;

[CancelAfter(10_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class MemberDrainTests
{
    private static readonly PeerOptions Options = new();

    private readonly ManualTime _time = new();
    private readonly InMemoryRaft _raft = new(1, 2, 3);

    [Test]
    public async Task A_member_is_removed_once_it_knows_that_it_owns_nothing_and_has_nothing_on_its_way(
        CancellationToken cancellationToken)
    {
        var log = Three();
        var drain = new MemberDrain(_raft, log.Tasks, Options, _time);
        var leaving = log.Tasks.Ownership.Find(new NodeId(3))!.Session;
        var start = _time.GetUtcNow();
        _raft.Propose = command =>
        {
            var drained = log.Apply(command);
            Renew(busy: _time.GetUtcNow() - start < TimeSpan.FromSeconds(2));
            return new(drained);
        };

        var answer = drain.TryDrainAsync("node3:8899", cancellationToken);
        await _time.FireUntilAsync(answer, TimeSpan.FromMilliseconds(250));

        Assert.That(await answer, Is.True);
        Assert.That(_time.GetUtcNow() - start, Is.InRange(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2.5)));
        Assert.That(log.Tasks.Ownership.Owners, Does.Not.Contain(leaving));

        void Renew(bool busy)
        {
            var renewal = Sessions.Of(leaving, _time.GetTimestamp());
            (renewal.Applied, renewal.Busy) = (log.Applied.Value, busy);
            log.Apply(TaskCommands.EncodeRenew(renewal));
        }
    }

    [Test]
    public async Task A_member_that_does_not_answer_for_its_callbacks_is_removed_all_the_same(
        CancellationToken cancellationToken)
    {
        var drain = new MemberDrain(_raft, Three().Tasks, Options, _time);
        var start = _time.GetUtcNow();

        var answer = drain.TryDrainAsync("node3:8899", cancellationToken);
        await _time.FireUntilAsync(answer, TimeSpan.FromMilliseconds(250));

        Assert.That(await answer, Is.True);
        Assert.That(_time.GetUtcNow() - start, Is.EqualTo(Options.DrainTimeout + Options.RequestTimeout));
    }

    [Test]
    public async Task A_member_is_removed_though_a_full_disk_refuses_its_drain(CancellationToken cancellationToken)
    {
        var drain = new MemberDrain(_raft, Three().Tasks, Options, _time);
        _raft.Propose = static _ => new(new ProposeOutcome.Rejected(RejectReason.DiskFull));

        var answer = await drain.TryDrainAsync("node3:8899", cancellationToken);

        Assert.That(answer, Is.True);
    }

    /// <summary>All members are alive.</summary>
    private MemoryLog Three()
    {
        var log = new MemoryLog();
        _raft.Propose = command => new(log.Apply(command));
        log.Share(_raft.Membership.Members.Select(static member => new OwnerSession(member.Id, 1)));
        return log;
    }
}

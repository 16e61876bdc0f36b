using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SilentMembersTests
{
    private static readonly MemberHealth A = new(new NodeId(1), "a", IsUp: true) { HasAnswered = true };
    private static readonly MemberHealth B = new(new NodeId(2), "b", IsUp: true) { HasAnswered = true };

    private readonly MemoryLog _log = new();

    [TestCase("certificate_expiring", "b", ExpectedResult = true)]
    [TestCase("certificate_expiring", "a", ExpectedResult = false)]
    [TestCase("clock_wrong", "b", ExpectedResult = true)]
    [TestCase("node_not_ready", "b", ExpectedResult = true)]
    [TestCase("second_cluster", "b", ExpectedResult = true)]
    [TestCase("stranger", "b", ExpectedResult = true)]
    [TestCase("link_broken", "b", "a", ExpectedResult = true)]
    [TestCase("link_broken", "a", "b", ExpectedResult = true)]
    [TestCase("writes_refused", "b", null, "disk", ExpectedResult = true)]
    [TestCase("writes_refused", null, null, "memory", ExpectedResult = false)]
    [TestCase("writes_failing", "b", ExpectedResult = true)]
    [TestCase("writes_failing", "a", ExpectedResult = false)]
    [TestCase("writes_failing", null, ExpectedResult = true)]
    [TestCase("node_cloned", "a", ExpectedResult = true)]
    [TestCase("data_lost", "5f2c81d0", ExpectedResult = true)]
    [TestCase("queue_paused", "b", ExpectedResult = false)]
    public bool A_problem_can_hide_behind_member_b_only_while_it_is_silent(
        string kind, string? name, string? peer = null, string? detail = null)
    {
        var reported = new Finding { Kind = kind, Name = name, Peer = peer, Detail = detail, Until = new(1) };

        Assert.That(MayHide(reported, A, B), Is.False, "it answers");
        Assert.That(MayHide(reported, A), Is.False, "it was removed");
        return MayHide(reported, A, B with { HasAnswered = false });
    }

    [Test]
    public void A_member_that_answers_but_is_gone_from_the_log_is_silent()
    {
        _log.Apply(TaskCommands.EncodeIncident(new() { Kind = IncidentKind.MemberGone, NodeId = 2, Host = "b" }));

        Assert.That(MayHide(new() { Kind = FindingKinds.WritesFailing, Name = "b" }, A, B));
    }

    private bool MayHide(Finding reported, params MemberHealth[] members) =>
        new SilentMembers(_log.Tasks, new SetFigures { Members = members }).MayHide(reported);
}

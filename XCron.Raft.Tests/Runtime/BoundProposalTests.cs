using XCron.Raft.Runtime;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>Proposals that are bound to a term. Each outcome must come before the request timeout of 2 s.</summary>
internal sealed class BoundProposalTests
{
    private const int PromptMs = 1000;

    private static readonly ProposeOutcome TermEnded = new ProposeOutcome.Rejected(RejectReason.TermEnded);

    private ExecutorCluster _cluster = null!;
    private SimulatedNode _leader = null!;
    private SimulatedNode[] _others = null!;
    private Term _term;

    [SetUp]
    public void SetUp()
    {
        _cluster = new ExecutorCluster(3);
        _leader = _cluster.Elect();
        _others = [.. _cluster.Nodes.Where(node => node != _leader)];
        _term = _leader.Process!.Loop.Core.Term;
    }

    [Test]
    public void Only_the_leader_of_the_term_accepts_it()
    {
        var outcomes = Await(
            Bound(),
            _cluster.Propose(_others[0], term: _term),
            _cluster.Propose(_leader, term: default(Term)),
            _cluster.Propose(_leader, term: _term.Next));

        Assert.That((outcomes[0] as ProposeOutcome.Applied)?.Term, Is.EqualTo(_term));
        Assert.That(outcomes[1..], Is.All.EqualTo(TermEnded));
    }

    [Test]
    public void A_leader_that_was_paused_does_not_write_through_its_successor()
    {
        _leader.PausedUntilMs = _cluster.NowMs + 4000;
        _cluster.Run(4000);

        var outcomes = Await(Bound(), _cluster.Propose(_leader));

        Assert.That(outcomes[0], Is.EqualTo(TermEnded));
        Assert.That(outcomes[1], Is.InstanceOf<ProposeOutcome.Applied>());
        Assert.That(_leader.Machine.Commands, Is.EqualTo([2]));
    }

    [Test]
    public void An_entry_that_the_successor_lacks_is_rejected_without_any_further_proposal()
    {
        Isolate();
        var bound = Bound();
        AwaitSuccessor();
        Assert.That(bound(), Is.Null, "the old leader cannot know yet");

        _cluster.Network.HealAll();

        Assert.That(Await(bound), Is.All.EqualTo(TermEnded));
    }

    [Test]
    public void Ordinary_proposals_between_lost_bound_ones_reach_the_successor()
    {
        Isolate();
        Func<ProposeOutcome?>[] asked =
            [Bound(), _cluster.Propose(_leader), Bound(), _cluster.Propose(_leader), Bound()];
        AwaitSuccessor();

        _cluster.Network.HealAll();
        var outcomes = Await(asked);
        Await(_cluster.Propose(_leader));

        Assert.That(new[] { outcomes[0], outcomes[2], outcomes[4] }, Is.All.EqualTo(TermEnded));
        Assert.That(_leader.Machine.Commands, Is.EqualTo([2, 4, 6]));
    }

    [Test]
    public void An_entry_that_the_successor_commits_is_applied_with_its_own_term()
    {
        foreach (var other in _others)
            _cluster.Network.Cut(other.Id, _leader.Id);
        var bound = Bound();
        AwaitSuccessor();

        _cluster.Network.HealAll();

        Assert.That(Await(bound)[0], Is.InstanceOf<ProposeOutcome.Applied>().With.Property("Term").EqualTo(_term));
    }

    [Test]
    public void During_a_handover_it_is_rejected_while_an_ordinary_one_goes_to_the_successor()
    {
        _leader.Process!.Loop.TryPost(new NodeInput.TransferLeadership(_others[0].Id, new()));

        var outcomes = Await(Bound(), _cluster.Propose(_leader));

        Assert.That(outcomes[0], Is.EqualTo(TermEnded));
        Assert.That((outcomes[1] as ProposeOutcome.Applied)?.Term, Is.EqualTo(_term.Next));
    }

    [Test]
    public void A_snapshot_without_the_proposal_shows_that_it_is_rejected()
    {
        Isolate();
        var bound = Bound();
        AwaitSuccessor();
        for (var i = 0; i < 8; i++)
            Await(_cluster.Propose(_cluster.Leader!, bytes: 2000));

        _cluster.Network.HealAll();

        Assert.That(Await(bound), Is.All.EqualTo(TermEnded));
        Assert.That(_leader.Machine.Restores, Is.Positive);
    }

    private Func<ProposeOutcome?> Bound() => _cluster.Propose(_leader, term: _term);

    private void Isolate()
    {
        foreach (var other in _others)
        {
            _cluster.Network.Cut(_leader.Id, other.Id);
            _cluster.Network.Cut(other.Id, _leader.Id);
        }
    }

    private void AwaitSuccessor() => Assert.That(_cluster.RunUntil(() => _cluster.Leader is { } now && now != _leader));

    private ProposeOutcome?[] Await(params Func<ProposeOutcome?>[] asked)
    {
        Assert.That(_cluster.RunUntil(() => asked.All(outcome => outcome() is not null), PromptMs));
        return [.. asked.Select(outcome => outcome())];
    }
}

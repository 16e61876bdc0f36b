namespace XCron.Raft.Tests.Simulation;

/// <summary>Rare events that show in how proposals end: refusals for a while, and service after them.</summary>
internal sealed class OutcomeCoverage(Coverage coverage)
{
    private readonly HashSet<NodeId> _overloaded = [];
    private readonly HashSet<NodeId> _full = [];

    public void Ended(ClientOracle.Asked asked, ProposeOutcome outcome)
    {
        var node = asked.Node;
        switch (outcome)
        {
            case ProposeOutcome.Rejected { Reason: RejectReason.Overloaded }:
                _overloaded.Add(node.Id);
                break;
            case ProposeOutcome.Rejected { Reason: RejectReason.DiskFull }:
                _full.Add(node.Id);
                break;
            case ProposeOutcome.Rejected { Reason: RejectReason.TermEnded }:
                Assert.That(asked.Bound, Is.Not.Null, "only a bound proposal ends with its term");
                coverage.Reached(RareEvent.BoundProposalRejected);
                break;
            case ProposeOutcome.Applied applied:
                if (node.Process?.Loop.Core.Term > asked.Bound)
                    coverage.Reached(RareEvent.BoundProposalOutlivedTerm);
                if (node.Process?.Loop.Core.Role.Kind == RaftRole.Follower)
                    coverage.Reached(RareEvent.ProposedAtFollower);
                if (asked.Led != default && applied.Term > asked.Led)
                    coverage.Reached(RareEvent.ProposalOutlivedLeader);
                if (_overloaded.Remove(node.Id))
                    coverage.Reached(RareEvent.OverloadedThenServed);
                if (_full.Remove(node.Id))
                    coverage.Reached(RareEvent.DiskFullThenServed);
                break;
        }
    }
}

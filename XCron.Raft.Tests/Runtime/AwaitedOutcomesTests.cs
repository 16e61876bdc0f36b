using XCron.Raft.Runtime;
using XCron.Raft.Tests.Core;

namespace XCron.Raft.Tests.Runtime;

/// <summary>Process 2 of node 1 waits for its first proposal. Process 1 also had a proposal with that number.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AwaitedOutcomesTests
{
    private readonly AwaitedOutcomes _outcomes = new(Make.Id(1)) { Process = 2 };
    private readonly Proposal _proposal = new(new ProposalPool()) { Number = 1 };

    public AwaitedOutcomesTests() => _outcomes.Add(_proposal);

    [TestCase(1, 2, ExpectedResult = true)]
    [TestCase(1, 1, ExpectedResult = false)]
    [TestCase(2, 2, ExpectedResult = false)]
    public bool A_caller_gets_only_the_result_of_an_entry_of_its_own_node_and_process(int node, long process)
    {
        var taken = new List<Proposal?>();

        _outcomes.Take([Make.Command(2, 1) with { Proposal = new(Make.Id(node), process, 1) }], taken);

        return taken.Single() == _proposal;
    }
}

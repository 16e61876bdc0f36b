using XCron.Raft.Core;

namespace XCron.Raft.Tests.Core;

internal sealed class DuplicateFilterTests
{
    // Each process counts from 1. With the old number, a restarted node would take its new proposals for committed.
    [Test]
    public void The_number_of_an_earlier_process_says_nothing_about_a_later_one()
    {
        var filter = new DuplicateFilter([new ProposalId(Make.Id(1), Process: 1, Number: 5)]);

        Assert.That((filter.NumberOf(Make.Id(1), 1), filter.NumberOf(Make.Id(1), 2)), Is.EqualTo((5L, 0L)));
    }

    [Test]
    public void Proposals_are_listed_in_the_order_of_their_nodes()
    {
        var filter = new DuplicateFilter([new ProposalId(Make.Id(2), 1, 1), new ProposalId(Make.Id(1), 1, 1)]);

        Assert.That(filter.ToArray().Select(id => id.Node), Is.EqualTo(new[] { Make.Id(1), Make.Id(2) }));
    }
}

using XCron.Raft.Cluster;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Cluster;

internal sealed class NodeAccessTests
{
    // Node 1 leads. A wrong answer lets node 3 set aside data that the cluster still needs.
    [TestCase("123", "", "12", ExpectedResult = true)]
    [TestCase("123", "", "13", ExpectedResult = false)]
    [TestCase("123", "", "23", ExpectedResult = false)]
    [TestCase("1234", "", "123", ExpectedResult = false)]
    [TestCase("124", "135", "1234", ExpectedResult = false)]
    [TestCase("124", "135", "125", ExpectedResult = true)]
    public bool A_node_is_not_needed_if_every_majority_has_the_committed_entries_without_it(
        string voters, string outgoing, string complete)
    {
        var status = new ExecutorCluster(1).Nodes[0].Raft.Status with
        {
            Membership = Make.Joint(Numbers(voters), Numbers(outgoing)),
            Commit = Make.At(9),
            Durable = LastOf(1),
            Peers = [.. Numbers("2345").Select(peer => new PeerStatus(Make.Id(peer), LastOf(peer), TimeSpan.Zero))],
        };

        return NodeAccess.IsCompleteWithout(status, Make.Id(3));

        LogIndex LastOf(int node) => Make.At(Numbers(complete).Contains(node) ? 9 : 8);
    }

    [TestCase("node2:1", ExpectedResult = 9)]
    [TestCase("copy:1", ExpectedResult = 0)]
    public long Acknowledgements_count_for_a_member_only_if_they_came_from_its_address(string from)
    {
        var peer = new PeerStatus(Make.Id(2), Make.At(9), TimeSpan.Zero) { Address = from };
        var status = new ExecutorCluster(1).Nodes[0].Raft.Status with { Peers = [peer] };

        return NodeAccess.AcknowledgedBy(status, new(Make.Id(2), "node2:1")).Value;
    }

    [Test]
    public void A_node_keeps_the_epoch_that_it_has_joined_while_its_log_has_an_older_one()
    {
        var node = new ExecutorCluster(1).Nodes[0];

        Assert.That(new NodeAccess(node.Raft, node.Transport!, leastEpoch: 2).Epoch, Is.EqualTo(2));
    }

    private static int[] Numbers(string digits) => [.. digits.Select(static digit => digit - '0')];
}

using Google.Protobuf;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Tests.Cluster;

/// <summary>
/// The nodes a, b and c are one letter each. This node is a.
/// <code>
/// E, D  alone and undecided: empty, or with data     e, d  the same, without peer_hosts
/// S     alone, and still reading its log             n     new, without a cluster
/// C     a member of one cluster                      J     joining the cluster of a
/// -     does not answer
/// </code>
/// </summary>
internal sealed class StandaloneDecisionTests
{
    private static readonly string[] Hosts = ["a", "b", "c"];

    [TestCase("EEE", "Leave")]
    [TestCase("Een", "Leave")]
    [TestCase("EDE", "Leave")]
    [TestCase("EC-", "Leave")]
    [TestCase("DEe", "Stay")]
    [TestCase("Dnn", "Stay")]
    [TestCase("EJ-", "Stay")]
    [TestCase("DE-", "Wait c")]
    [TestCase("EE-", "Wait c")]
    [TestCase("DSE", "Wait b")]
    [TestCase("DDE", "Split a b")]
    [TestCase("Dd-", "Split a b")]
    [TestCase("EDd", "Split b c")]
    [TestCase("DCC", "Split a b")]
    public void With_peer_hosts(string nodes, string expected) =>
        Assert.That(Decide(nodes, mayForm: true), Is.EqualTo(expected));

    [TestCase("Ee-", "Leave")]
    [TestCase("EC-", "Leave")]
    [TestCase("Enn", "Stay")]
    [TestCase("E-n", "Wait b")]
    [TestCase("EEn", "Wait b")]
    [TestCase("Den", "Split a b")]
    [TestCase("DCC", "Split a b")]
    public void With_join(string nodes, string expected) =>
        Assert.That(Decide(nodes, mayForm: false), Is.EqualTo(expected));

    [TestCase("ndn", "Join b")]
    [TestCase("ned", "Join c")]
    [TestCase("nen", "Join b")]
    [TestCase("nDC", "Join c")]
    [TestCase("nC-", "Join b")]
    [TestCase("nd-", "Wait c")]
    [TestCase("nDn", "Wait b")]
    [TestCase("nEn", "Wait b")]
    [TestCase("ndS", "Wait c")]
    [TestCase("nee", "Wait b c")]
    [TestCase("nDd", "Disagree b and c belong to different clusters")]
    public void A_new_node_joins_a_lone_one_only_if_that_is_certain_to_remain(string nodes, string expected)
    {
        var replies = Others(nodes).Where(static other => other.Reply is not null)
            .ToDictionary(static other => other.Host, static other => other.Reply!);

        var decision = FormationDecision.Decide(new NodeId(1), "a", Hosts, replies, new()) switch
        {
            FormationDecision.LeftOut leftOut => $"Join {leftOut.Address}",
            FormationDecision.Wait wait => $"Wait {string.Join(' ', wait.Unheard)}",
            FormationDecision.Disagree disagree => $"Disagree {disagree.Why.Split(',')[0]}",
            var other => $"{other}",
        };

        Assert.That(decision, Is.EqualTo(expected));
    }

    [Test]
    public void A_node_with_data_never_leaves_and_stays_only_if_no_other_can_have_data([Values] bool mayForm)
    {
        const string All = "EDedSnC-";
        foreach (var others in All.SelectMany(static b => All.Select(c => $"{b}{c}")))
        {
            var decision = Decide($"D{others}", mayForm);

            Assert.That(decision, Is.Not.EqualTo("Leave"), others);
            if (others.Any("DdSC-".Contains))
                Assert.That(decision, Is.Not.EqualTo("Stay"), others);
        }
    }

    private static string Decide(string nodes, bool mayForm) =>
        StandaloneDecision.Decide(Reply(nodes, 0)!, Others(nodes), mayForm) switch
        {
            StandaloneDecision.Wait wait => $"Wait {string.Join(' ', wait.Hosts)}",
            StandaloneDecision.Split split => $"Split {string.Join(' ', split.Hosts)}",
            var other => other.GetType().Name,
        };

    private static (string Host, IdentifyReply? Reply)[] Others(string nodes) =>
        [("b", Reply(nodes, 1)), ("c", Reply(nodes, 2))];

    private static IdentifyReply? Reply(string nodes, int place)
    {
        var (letter, self) = (nodes[place], new Member(new NodeId((ulong)place + 1), Hosts[place]));
        var reply = new IdentifyReply { NodeId = self.Id.Value, Address = self.Address, PeerHosts = { Hosts } };
        if (letter is '-' or 'n')
            return letter == 'n' ? reply : null;

        var cluster = new Guid(letter switch { 'C' => 9, 'J' => 1, _ => place + 1 }, 0, 0, new byte[8]);
        reply.ClusterId = ByteString.CopyFrom(cluster.ToByteArray());
        reply.Membership = ByteString.CopyFrom(new Membership(cluster, [self]).Encode());
        reply.IsUndecided = letter is 'E' or 'D' or 'S';
        reply.Standing = letter switch
        {
            'E' or 'e' => Standing.AloneAndEmpty,
            'D' or 'd' => Standing.AloneWithData,
            'S' => Standing.Starting,
            _ => Standing.NotAlone,
        };
        return reply;
    }
}

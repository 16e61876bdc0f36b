using XCron.Raft.Cluster;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>Nodes that compare digests every 200 ms. A test changes the states of some behind their backs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DigestTests
{
    private ExecutorCluster _cluster = null!;

    // The first leader, and then the followers.
    private SimulatedNode[] _nodes = [];

    [Test]
    public void Equal_states_go_on_under_load_and_after_restarts()
    {
        Start(3);

        for (var round = 0; round < 300; round++)
        {
            _cluster.Propose(_nodes[0]);
            _cluster.Run(10);
            if (round % 100 != 50)
                continue;

            _nodes[1].Kill();
            _nodes[1].Start();
        }

        Assert.That(_nodes.Select(static node => node.Process!.Loop.Core.Digests.Own.Index.Value), Is.All.AtLeast(250));
        Assert.That(_nodes.Select(WhyNotReady), Is.All.Null);
    }

    /// <summary>Each digit is the state of a node. The result has an x for each node that stops.</summary>
    [TestCase("001", ExpectedResult = "--x")]
    [TestCase("100", ExpectedResult = "x--")]
    [TestCase("012", ExpectedResult = "xxx")]
    [TestCase("01", ExpectedResult = "xx")]
    [TestCase("00012", ExpectedResult = "---xx")]
    [TestCase("00112", ExpectedResult = "xxxxx")]
    public string A_node_stops_if_no_majority_can_have_its_state(string states)
    {
        Start(states.Length);
        foreach (var (node, state) in _nodes.Zip(states))
            Change(node, state - '0');

        RunUntilStops();

        return string.Concat(_nodes.Select(static node => node.Process is null ? 'x' : '-'));
    }

    [Test]
    public void Two_nodes_that_differ_are_not_ready_until_the_third_decides()
    {
        Start(3);
        _nodes[2].Kill();
        Change(_nodes[1], 1);

        _cluster.Run(1000);
        Assert.That(WhyNotReady(_nodes[0]), Does.Contain($"differs from that of {_nodes[1].Address}"));
        Assert.That(WhyNotReady(_nodes[1]), Does.Contain($"differs from that of {_nodes[0].Address}"));

        _nodes[2].Start();
        Assert.That(RunUntilStops(), Has.One.Items.And.All.Contain($"{_nodes[0].Address} has"));
        Assert.That((_nodes[1].Process, WhyNotReady(_nodes[0])), Is.EqualTo(((object?)null, (string?)null)));
    }

    [Test]
    public void A_node_that_has_stopped_does_not_start_again([Values] bool isDiskFull)
    {
        Start(3);
        Change(_nodes[1], 1);
        RunUntilStops(beforeVerdict: node => node.Disk.BytesUntilFull = isDiskFull ? 0 : null);

        Assert.That(_nodes[1].Start, Throws.TypeOf<StateDivergedException>().With.Message.Contains("earlier process"));
    }

    private static string? WhyNotReady(SimulatedNode node) =>
        MembershipHost.WhyNotInStep(ExecutorCluster.StatusOf(node));

    private static void Change(SimulatedNode node, int state) => node.Machine.Apply(
        [new(node.Machine.Applied, new(1), new KeyValueCommand(1000 + state, 0, 0, null).Encode(0))],
        new ApplyResult[1]);

    private void Start(int voters)
    {
        _cluster = new ExecutorCluster(voters, new SimulationPlan { Seed = 1, HasDigests = true });
        var leader = _cluster.Elect();
        _nodes = [.. _cluster.Nodes.OrderBy(node => node != leader)];
    }

    /// <summary>Ends each process that fails, and returns what they have said.</summary>
    private List<string> RunUntilStops(Action<SimulatedNode>? beforeVerdict = null)
    {
        List<string> messages = [];
        for (var ms = 0; ms < 3000; ms++)
        {
            _cluster.Time.Advance(1);
            _cluster.Network.DeliverDue();
            foreach (var node in _nodes)
            {
                try
                {
                    node.Turn();
                }
                catch (StateDivergedException failure)
                {
                    messages.Add(failure.Message);
                    beforeVerdict?.Invoke(node);
                    node.Process!.StoreVerdict(failure);
                    node.Crash();
                }
            }
        }

        return messages;
    }
}

using Grpc.Net.Client;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Every node opens its ports before its Raft node runs. One that waits for its peers stays there.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class StartingNodeTests : DaemonFixture
{
    [Test]
    public async Task It_answers_other_nodes()
    {
        var node = await StartWaitingAsync();
        using var channel = GrpcChannel.ForAddress($"http://{node.Address}");
        var peer = new ClusterPeer.ClusterPeerClient(channel);

        var status = await peer.StatusAsync(new StatusRequest());
        var copy = await peer.CopyHistoryAsync(new CopyRequest());

        using var _ = Assert.EnterMultipleScope();
        Assert.That(status.Condition.NotReady, Is.Not.Empty);
        Assert.That(copy.AskAgain);
    }

    [Test]
    public async Task It_sends_a_test_callback_for_all_nodes_alone()
    {
        var node = await StartWaitingAsync();

        var answer = await node.PostAsync(
            "/xcron/testCallback", $$"""{"callback": {"url": "{{Receiver.Url}}"}, "all_nodes": true}""");

        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(1), $"{answer}");
    }

    [Test]
    public async Task It_does_not_say_that_it_belongs_to_another_cluster()
    {
        var node = await StartWaitingAsync();
        using var client = new HttpClient { DefaultRequestHeaders = { { "X-Xcron-Cluster", $"{Guid.Empty}" } } };

        using var response = await client.GetAsync(new Uri($"{node.HttpAddress}/xcron/listTasks"));

        Assert.That(await response.Content.ReadAsStringAsync(), Does.Contain("is starting").And.Contain("not_written"));
    }

    private async Task<DaemonProcess> StartWaitingAsync()
    {
        var node = Daemons.Add("--peer.join", Daemons.Add().Address);
        node.Start();
        await node.WaitUntilLiveAsync();
        return node;
    }
}

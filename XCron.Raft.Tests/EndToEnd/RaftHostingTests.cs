using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using XCron.Raft.Grpc;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>A node in an application's host.</summary>
[Category("EndToEnd")]
internal sealed class RaftHostingTests
{
    [Test]
    public async Task A_hosted_service_can_depend_on_the_node()
    {
        using var folder = new TemporaryDirectory();
        using var directory = RaftDirectory.Open(folder.Path);
        directory.Form(new Membership(Guid.NewGuid(), [new Member(directory.NodeId, "127.0.0.1:1")]));
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHostedService<Proposer>().AddRaft<CountingMachine>(directory);
        using var host = builder.Build();

        await host.StartAsync();
        await host.StopAsync();

        var proposer = host.Services.GetServices<IHostedService>().OfType<Proposer>().Single();
        Assert.That(proposer.Outcome, Is.InstanceOf<ProposeOutcome.Applied>());
        Assert.That(host.Services.GetRequiredService<RaftNode>().Completion.IsCompletedSuccessfully);
    }

    private sealed class Proposer(RaftNode node) : IHostedService
    {
        public ProposeOutcome? Outcome { get; private set; }

        public async Task StartAsync(CancellationToken cancellationToken) =>
            Outcome = await node.ProposeAsync(new byte[8]);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

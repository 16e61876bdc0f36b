using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using XCron.Raft.Runtime;
using static XCron.Raft.Tests.EndToEnd.HostedCluster;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Nodes in web applications, as the guide describes them.</summary>
[Category("EndToEnd")]
internal sealed class HostedClusterTests
{
    [TearDown]
    public void TearDown() => Environment.ExitCode = 0;

    [Test]
    public async Task A_request_in_progress_can_use_the_node_while_the_application_stops()
    {
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var cluster = new HostedCluster
        {
            Map = app => app.MapGet("/", async context =>
            {
                var closing = context.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
                arrived.SetResult();
                await Task.Delay(Limit, TimeProvider.System, closing.ConnectionClosedRequested)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
                var outcome = await NodeOf(app).ProposeAsync(new byte[1]);
                await context.Response.WriteAsync(outcome.GetType().Name);
            }),
        };
        var leader = await cluster.FormAsync(3);
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var answer = client.GetStringAsync(new Uri(leader.Urls.Single()));
        await arrived.Task.WaitAsync(Limit);

        await leader.StopAsync().WaitAsync(Limit);

        Assert.That(await answer, Is.EqualTo(nameof(ProposeOutcome.Applied)));
        Assert.That(NodeOf(leader).Completion.IsCompletedSuccessfully);
        Assert.That(Environment.ExitCode, Is.Zero);
    }

    [Test]
    public async Task A_failed_node_ends_the_application_with_exit_code_1()
    {
        await using var cluster = new HostedCluster();
        var app = await cluster.FormAsync(1);

        await NodeOf(app).ProposeAsync(ReadOnlyMemory<byte>.Empty);
        await app.WaitForShutdownAsync().WaitAsync(Limit);

        Assert.That(Environment.ExitCode, Is.EqualTo(1));
    }

    [Test]
    public async Task A_learner_can_be_promoted_right_after_it_was_added()
    {
        await using var cluster = new HostedCluster();
        var leader = NodeOf(await cluster.FormAsync(1));
        var joiner = await cluster.JoinAsync();

        var added = await leader.AddLearnerAsync(joiner);
        var promoted = await leader.PromoteAsync(joiner.Id);

        Assert.That(new[] { added, promoted }, Is.All.InstanceOf<ChangeOutcome.Changed>());
        Assert.That(leader.Status.Membership.Voters, Has.Length.EqualTo(2));
    }

    [Test]
    public async Task The_node_does_not_work_in_the_context_of_its_callers()
    {
        await using var cluster = new HostedCluster();
        using var request = new Activity("request").Start();
        var leader = NodeOf(await cluster.FormAsync(1));

        await leader.ReadBarrierAsync();
        await leader.AddLearnerAsync(await cluster.JoinAsync());
        await leader.SnapshotAsync();
        await cluster.Events.LoggedAsync(nameof(RaftTrace.PeerConnected)).WaitAsync(Limit);

        Assert.That(cluster.Events.WithActivity, Is.All.EqualTo(nameof(RaftTrace.Recovered)), "a part of the start");
    }
}

using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Hosting;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Hosting;

[CancelAfter(60_000)]
internal sealed class HealthCheckTests
{
    [Test]
    public async Task A_node_that_has_a_leader_and_cannot_serve_a_read_is_not_healthy(CancellationToken cancellation)
    {
        await using var lagging = await LaggingNode.StartAsync(cancellation);
        var check = new HostedCluster(
            lagging.Options, lagging.State, lagging.Node, null!, NullLoggerFactory.Instance, null!);

        var checking = check.CheckHealthAsync(new() { Registration = new("raft", check, null, null) }, cancellation);
        await lagging.Time.FireUntilAsync(checking, lagging.Options.Raft.RequestTimeout);

        Assert.That((await checking).Status, Is.EqualTo(HealthStatus.Unhealthy));
        Assert.That((await checking).Description, Does.Contain("this node is behind"));
    }
}

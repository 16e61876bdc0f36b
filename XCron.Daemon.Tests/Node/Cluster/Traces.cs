using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Cluster;

namespace XCron.Daemon.Tests.Node.Cluster;

internal static class Traces
{
    public static PeersTrace None => new(NullLogger<PeersTrace>.Instance);
}

using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Cluster;

namespace XCron.Raft.Tests.Cluster;

internal static class Traces
{
    public static ClusterTrace None => new(NullLogger.Instance);
}

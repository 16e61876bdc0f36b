using XCron.Daemon.Api.Operations;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// A client with several addresses names the cluster that it has used so far. An address of another cluster then takes
/// none of its calls, and the client needs no extra request to find that out.
/// </summary>
internal static class ExpectedCluster
{
    public const string Header = "X-Xcron-Cluster";

    private const string Any = "any";

    private static readonly ApiError Other = new(
        ApiCode.NoLeader,
        $"this node is not in the cluster that {Header} names, so nothing was written; give the client only addresses "
        + "of one cluster, and restart it",
        ApiReason.NotWritten);

    /// <summary>Returns the error. Otherwise, a request with the header gets this cluster's id in it.</summary>
    public static ApiError? Refuse(HttpRequest request, IClusterView cluster)
    {
        if (!request.Headers.TryGetValue(Header, out var expected))
            return null;
        var own = cluster.ClusterId?.ToString();
        if (expected != Any && expected != own)
            return Other;
        request.HttpContext.Response.Headers[Header] = own;
        return null;
    }
}

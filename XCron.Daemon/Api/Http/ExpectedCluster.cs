using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// A client with several addresses names the cluster that it has used so far. An address of another cluster then takes
/// none of its calls, and the client needs no extra request to find that out.
/// </summary>
internal static class ExpectedCluster
{
    public const string Header = "X-Xcron-Cluster";

    /// <summary>A client that knows no cluster yet sends this, and learns the id from the response.</summary>
    private const string Any = "any";

    private static readonly ApiError Other = new(
        ApiCode.NoLeader,
        NodeRefusals.OtherCluster(Header),
        ApiReason.NotWritten);

    private static readonly ApiError Starting = new(
        ApiCode.NoLeader,
        NodeRefusals.ClusterUnknown,
        ApiReason.NotWritten);

    /// <summary>A node opens its ports before it has read its log. Until then, it cannot answer the header.</summary>
    public static bool IsTooEarly(HttpRequest request, IClusterView cluster) =>
        request.Headers.TryGetValue(Header, out var expected) && expected != Any && cluster.ClusterId is null;

    /// <summary>Returns the error. Otherwise, a request with the header gets this cluster's id in it.</summary>
    public static ApiError? Refuse(HttpRequest request, IClusterView cluster)
    {
        if (!request.Headers.TryGetValue(Header, out var expected))
            return null;
        var own = cluster.ClusterId?.ToString();
        if (expected != Any && expected != own)
            return own is null ? Starting : Other;
        request.HttpContext.Response.Headers[Header] = own;
        return null;
    }
}

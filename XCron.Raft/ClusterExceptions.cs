using Grpc.Core;

namespace XCron.Raft;

/// <summary>
/// This node can belong to no cluster as it is configured, or another directory fills its seat. The message says what
/// to do.
/// </summary>
public sealed class FormationException : Exception
{
    internal FormationException(string message)
        : base(message)
    {
    }
}

/// <summary>
/// A call to a peer failed because it was unreachable, the connection broke, or the peer refused. The inner exceptions
/// have the cause.
/// </summary>
public sealed class PeerCallException : IOException
{
    internal PeerCallException(string message, bool refused, Exception? inner = null)
        : base(message, inner) => Refused = refused;

    /// <summary>
    /// Who answers at the address, if it is not the member that was called. For example "node 1f… of cluster 6a…". The
    /// call was not sent.
    /// </summary>
    public string? Stranger { get; private init; }

    /// <summary>Whether the peer rejected this node's secret. Then somebody must correct the configuration.</summary>
    internal bool Refused { get; }

    /// <summary>Whether the peer has refused the call because of this node's address.</summary>
    internal Distrust Distrust { get; init; }

    internal static PeerCallException OfStranger(string address, string stranger) =>
        new($"{address}: {stranger} answers there", refused: false) { Stranger = stranger };

    internal static PeerCallException Of(
        string address, RpcException failure, string? why = null, Distrust distrust = Distrust.None)
    {
        var isSecretRefused = failure.StatusCode is StatusCode.PermissionDenied or StatusCode.Unauthenticated;
        return new($"{address}: {why ?? failure.Status.Detail}", isSecretRefused, failure) { Distrust = distrust };
    }
}

/// <summary>Who has refused a call because of the caller's address.</summary>
internal enum Distrust
{
    None,

    /// <summary>A node that has not said to which cluster it belongs.</summary>
    ByAnyCluster,

    /// <summary>A node of the cluster that the call has named.</summary>
    ByOwnCluster,
}

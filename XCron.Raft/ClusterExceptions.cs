using Grpc.Core;

namespace XCron.Raft;

/// <summary>
/// This node can belong to no cluster as it is configured, or its directory is a copy. The message says what to do.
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

    /// <summary>Whether the peer rejected this node's secret. Then somebody must correct the configuration.</summary>
    internal bool Refused { get; }

    internal static PeerCallException Of(string address, RpcException failure, string? why = null) => new(
        $"{address}: {why ?? failure.Status.Detail}",
        failure.StatusCode is StatusCode.PermissionDenied or StatusCode.Unauthenticated,
        failure);
}

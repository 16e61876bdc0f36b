using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// Judges a caller by its address, unless it must prove itself by a secret or has shown a certificate. Every call on
/// the port for other nodes passes it. See "Who may call" in docs/internals/raft.md. Thread-safe.
/// </summary>
internal sealed class PeerGate(KnownMachines machines, GrpcTransportOptions options, ILogger logger)
{
    // In the trailers of a refusal. It says whether the caller has named the cluster of this node.
    private const string Trailer = "xcron-untrusted";
    private const string OwnCluster = "own-cluster";
    private const string AnyCluster = "any-cluster";

    private readonly LogFilter _logged = new(options.TimeProvider, TimeSpan.FromMinutes(1));

    /// <summary>Why a node has refused a call, if the cause was the address of the caller.</summary>
    public static Distrust DistrustOf(RpcException failure) => failure.Trailers.GetValue(Trailer) switch
    {
        null => Distrust.None,
        OwnCluster => Distrust.ByOwnCluster,
        _ => Distrust.ByAnyCluster,
    };

    /// <param name="call">The call.</param>
    /// <param name="namesThisCluster">The caller knows the id of this node's cluster. The refusal confirms it.</param>
    /// <exception cref="RpcException">The caller is not trusted.</exception>
    public async ValueTask CheckAsync(ServerCallContext call, bool namesThisCluster = false)
    {
        if (options.Secrets.Presented.Length > 0)
            return;

        // TLS alone proves only who answers.
        var http = call.GetHttpContext();
        if (options.PeerTls is not null && http.Connection.ClientCertificate is not null)
            return;

        // A call without an address has not come over a network.
        if (http.Connection.RemoteIpAddress is not { } remote)
            return;

        var terms = options.Terms;
        var caller = KnownMachines.Unmapped(remote);
        if (IsForwarded(http.Request.Headers))
        {
            throw Refusal(
                $"a proxy at {caller} has forwarded this call. Give all nodes the same {terms.SharedSecret}",
                namesThisCluster);
        }

        var rules = options.Rules();
        var isTrusted = rules?.Trusts(caller) == true || await machines.IncludeAsync(caller).ConfigureAwait(false);
        rules?.Judged(caller, isTrusted);
        if (!isTrusted)
        {
            throw Refusal(
                $"{caller} is no address of this cluster. If a node has been started there or has moved there, "
                + $"{terms.HowToAdd}. If a node's packets come from another address than its own, as behind NAT, give "
                + $"all nodes the same {terms.SharedSecret}",
                namesThisCluster);
        }
    }

    private static bool IsForwarded(IHeaderDictionary headers) =>
        headers.ContainsKey("Forwarded") || headers.ContainsKey("X-Forwarded-For") || headers.ContainsKey("Via");

    /// <summary>Not PermissionDenied, after which a caller waits 10 s. The next lookup may let it in.</summary>
    private RpcException Refusal(string why, bool namesThisCluster)
    {
        if (_logged.IsNews(why))
            RaftTrace.CallerNotTrusted(logger, why);
        var trailers = new Metadata { { Trailer, namesThisCluster ? OwnCluster : AnyCluster } };
        return new RpcException(new Status(StatusCode.FailedPrecondition, why), trailers);
    }
}

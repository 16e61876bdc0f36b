using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using XCron.Raft.Cluster;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// The first message of every stream in both directions. It contains the node, the cluster and the supported versions.
/// If something does not match, the connection is rejected with a reason.
/// </summary>
internal static class Handshake
{
    // In the trailers of a rejection because of an old epoch: the epoch of the node that rejects.
    private const string EpochTrailer = "xcron-epoch";
    private const uint ProtocolMin = 2;
    private const uint ProtocolMax = 2;

    public static Hello HelloOf(IRaftTransportHost host, string secret) => new()
    {
        ClusterId = ByteString.CopyFrom(host.ClusterId.ToByteArray()),
        ProtocolMin = ProtocolMin,
        ProtocolMax = ProtocolMax,
        SharedSecret = secret,
        Epoch = host.Epoch,
        Process = host.ProcessTag,
        Address = host.Origin?.Address ?? "",
        Moving = host.Origin is { IsMoving: true },
        Trusted = host.Origin is { IsTrusted: true },
    };

    /// <summary>Completes when this process may send requests. See <see cref="SeatProof"/>.</summary>
    public static Task Seated(IRaftTransportHost host) => host.Origin?.Proof?.Given ?? Task.CompletedTask;

    /// <summary>The first message on a stream that this process opens.</summary>
    /// <param name="host">This node.</param>
    /// <param name="peer">The member that is meant.</param>
    /// <param name="isMember">False if the stream only tells that node of its removal.</param>
    /// <param name="location">The address that is dialled.</param>
    /// <param name="secret">That of this node.</param>
    public static Envelope CallOf(IRaftTransportHost host, Member peer, bool isMember, string location, string secret)
    {
        var call = EnvelopeOf(host, peer.Id, secret);
        (call.Hello.Seat, call.Hello.Dialled) = (isMember ? peer.Address : "", location);
        call.Hello.Unreached = !Seated(host).IsCompleted;
        return call;
    }

    /// <summary>
    /// Call this for a stream that has passed <see cref="Check"/>. Throws if the caller has found this process only by
    /// another address, because a clone must not answer for its original.
    /// </summary>
    public static void ProveSeat(Hello hello, IRaftTransportHost host)
    {
        host.Origin?.Proof?.Called(hello.Dialled);
        if (!Seated(host).IsCompleted)
            throw Refusal($"no node has reached this process at its own address, {host.Origin!.Address}");
    }

    /// <summary>The process that has sent a request. Null if it states no address.</summary>
    public static Origin? OriginOf(Hello hello) =>
        hello.Address.Length == 0 ? null : new(hello.Address) { IsMoving = hello.Moving, IsTrusted = hello.Trusted };

    /// <summary>Checks the first answer on a stream, and returns the process that has sent it.</summary>
    /// <param name="answer">The handshake of the node that was called.</param>
    /// <param name="peer">The member that was meant.</param>
    /// <param name="location">The address that was dialled. It stands for a process that states none.</param>
    /// <param name="host">This node.</param>
    /// <param name="secrets">Those of this node.</param>
    public static Origin? CheckAnswer(
        Envelope answer, Member peer, string location, IRaftTransportHost host, SharedSecrets secrets)
    {
        Check(answer.Hello, new NodeId(answer.To), host, secrets);
        if (answer.From != peer.Id.Value)
            throw Refusal($"node {new NodeId(answer.From)} answers there, not {peer.Id}");

        if (host.Origin is null)
            return null;

        // A stale name can lead to the original of a moved node. It counts for nothing, so it must not keep the lane.
        var origin = OriginOf(answer.Hello) ?? new(location) { IsMoving = location != peer.Address };
        return origin.IsMoving || origin.IsTrusted || origin.Address == location || origin.Address == peer.Address
            ? origin
            : throw Refusal($"the process that answers there has the address {origin.Address}");
    }

    /// <summary>
    /// Returns the call if it comes from another cluster that has a member at this node. A node without a secret
    /// does not compare the caller's.
    /// </summary>
    public static ForeignCall? ForeignCallOf(Hello? hello, Guid ownCluster, SharedSecrets secrets)
    {
        var isForeign = hello is { ClusterId.Length: 16 } && new Guid(hello.ClusterId.Span) != ownCluster
            && (secrets.Presented.Length == 0 || secrets.Match(hello.SharedSecret) is not null)
            && hello.Seat.Length > 0;
        return isForeign ? new(new Guid(hello!.ClusterId.Span), hello.Address, hello.Seat) : null;
    }

    public static Envelope EnvelopeOf(IRaftTransportHost host, NodeId peer, string secret) => new()
    {
        From = host.Self.Value,
        To = peer.Value,
        Hello = HelloOf(host, secret),
    };

    /// <summary>
    /// Throws if the caller may not talk to this node. <c>to</c> is the node that the caller expects.
    /// </summary>
    /// <returns>The secret for the answer. It is one that the caller has, so it does not learn the next.</returns>
    public static string Check(Hello? hello, NodeId to, IRaftTransportHost host, SharedSecrets secrets)
    {
        if (hello is null)
            throw Refusal("the stream did not start with a handshake");

        if (secrets.Match(hello.SharedSecret) is not { } secret)
            throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is wrong"));
        if (hello.ClusterId.Length != 16 || new Guid(hello.ClusterId.Span) is var cluster && cluster != host.ClusterId)
            throw Refusal($"cluster id differs; this node belongs to {host.ClusterId}");
        CheckEpoch(hello.Epoch, host);
        if (to != host.Self)
            throw Refusal($"this node is {host.Self}, not {to}");
        if (hello.ProtocolMax < ProtocolMin || hello.ProtocolMin > ProtocolMax)
        {
            throw Refusal(
                $"protocol {hello.ProtocolMin}-{hello.ProtocolMax}; this node supports {ProtocolMin}-{ProtocolMax}");
        }

        return secret;
    }

    /// <summary>Whether the caller has the data of this cluster from an older epoch.</summary>
    public static bool IsFromBeforeRecovery(Hello? hello, IRaftTransportHost host) =>
        hello is { ClusterId.Length: 16, Epoch: >= 0 } && new Guid(hello.ClusterId.Span) == host.ClusterId
        && hello.Epoch < host.Epoch;

    /// <summary>The newer epoch of the cluster, if the caller was rejected for this reason.</summary>
    public static long? NewerEpochOf(RpcException refusal) =>
        long.TryParse(
            refusal.Trailers.GetValue(EpochTrailer), NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
            ? epoch
            : null;

    /// <summary>Whether a node has answered, and one of the two does not accept the other.</summary>
    public static bool IsRefusal(RpcException failure) =>
        failure.StatusCode is StatusCode.FailedPrecondition or StatusCode.PermissionDenied;

    /// <summary>Nodes with different epochs have different histories, so they must not exchange any data.</summary>
    private static void CheckEpoch(long theirs, IRaftTransportHost host)
    {
        var ours = host.Epoch;
        if (theirs < ours)
        {
            var trailers = new Metadata { { EpochTrailer, ours.ToString(CultureInfo.InvariantCulture) } };
            throw Refusal(
                $"this cluster was recovered and now has epoch {ours}, but the caller's data has epoch {theirs}: it "
                + "can join again with an empty directory",
                trailers);
        }

        if (theirs > ours)
        {
            host.Superseded(theirs);
            throw Refusal(
                $"the cluster was recovered without this node and now has epoch {theirs}, but this node's data has "
                + $"epoch {ours}: it can join again with an empty directory");
        }
    }

    private static RpcException Refusal(string why, Metadata? trailers = null) =>
        new(new Status(StatusCode.FailedPrecondition, why), trailers ?? []);
}

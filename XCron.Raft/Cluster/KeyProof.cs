using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Shows that the sender of a request to join has <see cref="ClusterRules.AdmissionKey"/>. It is an HMAC of the
/// cluster, the sender's id and its address, so whoever overhears it cannot use it for another node. A proof travels
/// only in that request, and never in a reply.
/// </summary>
internal static class KeyProof
{
    /// <summary>Returns no bytes for an empty key.</summary>
    public static ByteString Of(MemberRequest request, ReadOnlyMemory<byte> key)
    {
        if (key.IsEmpty)
            return ByteString.Empty;

        var cluster = Convert.ToHexString(request.ClusterId.Span);
        var claim = $"take in\n{cluster}\n{new NodeId(request.NodeId)}\n{request.Host}";
        return ByteString.CopyFrom(HMACSHA256.HashData(key.Span, Encoding.UTF8.GetBytes(claim)));
    }

    public static bool Holds(MemberRequest request, ReadOnlyMemory<byte> key) =>
        !key.IsEmpty && CryptographicOperations.FixedTimeEquals(Of(request, key).Span, request.Proof.Span);
}

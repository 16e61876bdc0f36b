using Google.Protobuf;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>Calls other nodes. Thread-safe. Every failure of a call is a <see cref="PeerCallException"/>.</summary>
internal interface IMemberDialer
{
    /// <summary>Asks who is at exactly this address.</summary>
    Task<IdentifyReply> IdentifyAsync(string address, IdentifyRequest request, CancellationToken cancellationToken);

    /// <summary>Asks the member that has this address in the log, even if it has moved.</summary>
    Task<MemberReply> ChangeMembersAsync(string address, MemberRequest request, CancellationToken cancellationToken);
}

/// <summary>The question that a member asks to learn which node is at an address.</summary>
internal static class PeerProbe
{
    /// <exception cref="OperationCanceledException">There was no answer within the connect timeout.</exception>
    public static async Task<IdentifyReply> ProbeAsync(
        this IMemberDialer dialer, string address, NodeId self, MemberOptions options, TimeProvider time,
        CancellationToken cancellationToken, Guid? cluster = null)
    {
        using var late = new CancellationTokenSource(options.ConnectTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        var request = new IdentifyRequest
        {
            NodeId = self.Value, Address = options.Address, SharedSecret = options.Secrets.Presented, Dialled = address,
            ClusterId = ByteString.CopyFrom(cluster?.ToByteArray() ?? []),
        };
        return await dialer.IdentifyAsync(address, request, either.Token);
    }

    /// <summary>
    /// Returns the addresses of a node's members and of those that it is adding, or null if it does not answer.
    /// </summary>
    public static async Task<string[]?> AskForMembersAsync(
        this IMemberDialer dialer, string address, MemberOptions options, TimeProvider time,
        CancellationToken cancellationToken)
    {
        // A question without an id changes nothing in the node that answers it.
        if (await dialer.TryProbeAsync(address, NodeId.None, options, time, cancellationToken) is not { } node)
            return null;
        return [.. KnownMembership.AddressesOf(node), .. node.FoundHosts, .. node.Invitations?.Hosts ?? []];
    }

    /// <summary>
    /// Whether a member still runs at its address in the log. Then a node with its id at another address is a copy.
    /// </summary>
    public static async Task<bool> StillAnswersAsync(
        this IMemberDialer dialer, Member member, NodeId self, MemberOptions options, TimeProvider time,
        CancellationToken cancellationToken) =>
        await dialer.TryProbeAsync(member.Address, self, options, time, cancellationToken) is { } node
        && node.NodeId == member.Id.Value && node.Address == member.Address;

    /// <summary>Returns null if there was no answer, for whatever reason.</summary>
    public static async Task<IdentifyReply?> TryProbeAsync(
        this IMemberDialer dialer, string address, NodeId self, MemberOptions options, TimeProvider time,
        CancellationToken cancellationToken)
    {
        try
        {
            return await dialer.ProbeAsync(address, self, options, time, cancellationToken);
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}

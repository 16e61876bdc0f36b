using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Finds the cluster that a new node was configured to join: asks the configured hosts until one belongs to a cluster.
/// </summary>
internal sealed class ClusterSearch(
    PeerIdentity identity,
    IReadOnlyList<string> hosts,
    IMemberDialer dialer,
    MemberOptions options,
    TimeProvider timeProvider,
    Random random,
    ClusterTrace trace)
{
    // The hosts that have refused this node's address when they were last asked.
    private readonly HashSet<string> _refusing = [];

    /// <summary>
    /// Called with what the hosts have said, after each round that has found no cluster. A host that refuses this
    /// node's address may well have one.
    /// </summary>
    public Action<string> NotFound { get; init; } = static _ => { };

    /// <summary>Returns the members of the cluster as one of its nodes knows them, without this node.</summary>
    public Task<Membership> RunAsync(CancellationToken stopping) =>
        new AskAround(
            [.. hosts.Where(address => address != identity.Address)],
            options.ConnectTimeout,
            options,
            timeProvider,
            random,
            trace.NoClusterYet)
        {
            RoundFailed = RoundFailed,
        }.RunAsync(AskAsync, stopping);

    private void RoundFailed(string heard)
    {
        if (_refusing.Count == 0)
            NotFound(heard);
    }

    private async Task<HostAnswer> AskAsync(string address, CancellationToken cancellationToken)
    {
        var request = new IdentifyRequest
        {
            NodeId = identity.Self.Value, Address = identity.Address, SharedSecret = options.Secrets.Presented,
            Dialled = address,
        };
        IdentifyReply reply;
        try
        {
            _refusing.Remove(address);
            reply = await dialer.IdentifyAsync(address, request, cancellationToken);
        }
        catch (PeerCallException failure) when (failure.Distrust != Distrust.None)
        {
            _refusing.Add(address);
            return HostAnswer.Not("it does not trust the address of this node");
        }

        if (KnownMembership.Read(reply, identity.Self) is not { } known)
            return HostAnswer.Not("it belongs to no cluster yet");
        if (reply.IsUndecided)
            return HostAnswer.Not("it is still forming its cluster; its log says more");

        trace.ClusterFound(known.ClusterId, address, known);
        return HostAnswer.Of(known);
    }
}

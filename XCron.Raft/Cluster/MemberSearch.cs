using System.Collections.Concurrent;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Asks around while this node has no leader. So it finds members that have moved and whose votes are needed, and
/// learns whether it still has its own seat. A member that it finds asks for the change in the log itself (<see
/// cref="Admission"/>). Finding a member gives it no weight, so a wrong address costs only time.
/// </summary>
internal sealed class MemberSearch(
    IMemberAccess raft,
    IMemberDialer dialer,
    AddressBook addresses,
    SeatMonitor seat,
    IReadOnlyList<string> hosts,
    MemberOptions options,
    TimeProvider timeProvider,
    Random random,
    ClusterTrace trace)
{
    private readonly RoundWaits _backoff = new(options, random);

    // The address from which each node has last called, if the log has another one or none.
    private readonly ConcurrentDictionary<NodeId, string> _callers = new();

    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                await LookAsync(stopping);
                await Task.Delay(_backoff.Next(), timeProvider, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
    }

    /// <summary>A node has called from this address. Thread-safe.</summary>
    public void Heard(NodeId id, string address)
    {
        if (id == NodeId.None || id == raft.Self || !Member.IsAddress(address))
            return;

        // The only node that can win an election may be a voter that this log does not have yet. It asks for votes only
        // after somebody has called it back.
        var member = raft.Membership.Find(id);
        if (member?.Address == address)
            addresses.Stayed(member);
        else if (member is not null || (raft.Leader == NodeId.None && _callers.Count < Membership.MaxMembers))
            _callers[id] = address;
    }

    /// <summary>Asks every host where a member may be, once.</summary>
    /// <exception cref="FormationException">Another process has this node's seat.</exception>
    public async Task LookAsync(CancellationToken cancellationToken)
    {
        var (membership, leader) = (raft.Membership, raft.Leader);
        addresses.Follow(membership);
        var isSettled = leader != NodeId.None && (leader == raft.Self || !raft.CannotReach(leader))
            && seat.FormerAddress is null && membership.Members.All(member => addresses.Of(member) == member.Address);
        if (isSettled)
            return;

        var nodes = await AskAroundAsync(membership, cancellationToken);
        seat.Heed([.. nodes.Select(static node => node.Reply)]);
        foreach (var member in membership.Members.Where(member => member.Id != raft.Self))
        {
            if (HostOf(member, nodes) is { } host && addresses.Found(member, host) && host != member.Address)
                trace.MemberFound(member.Id, member.Address, host);
        }
    }

    /// <summary>Prefers the address in the log, because a process elsewhere may be a copy.</summary>
    private string? HostOf(Member member, Answer[] nodes)
    {
        var own = Array.FindAll(nodes, node => node.Reply.NodeId == member.Id.Value);
        if (!addresses.HasLeft(member)
            && Array.Exists(own, node => node.Host == member.Address && node.Reply.Address == member.Address))
            return member.Address;

        // The old process of a member neither moves nor knows more. One that is still starting does not say which.
        var index = raft.LastCommitted.Index.Value;
        var moved = own.Where(node => !node.Reply.HasMoving || node.Reply.Moving || node.Reply.CommittedIndex > index)
            .OrderByDescending(static node => node.Reply.HasMoving)
            .ThenByDescending(node => node.Host == addresses.Of(member));
        return moved.FirstOrDefault()?.Host;
    }

    /// <summary>Returns the answers from this cluster and epoch. It also asks the hosts that they name.</summary>
    private async Task<Answer[]> AskAroundAsync(Membership membership, CancellationToken cancellationToken)
    {
        var logged = membership.Members.Select(static member => member.Address);
        string[] avoided = [options.Address, .. membership.Members.Where(addresses.HasLeft).Select(one => one.Address)];
        string[] known = [.. logged, .. addresses.FoundHosts, .. hosts, .. _callers.Values];
        _callers.Clear();
        var first = await AskAsync(known.Except(avoided), cancellationToken);
        var named = first.SelectMany(static node =>
            node.Reply.FoundHosts.Concat(KnownMembership.AddressesOf(node.Reply)));
        return [.. first, .. await AskAsync(named.Except([.. known, .. avoided]), cancellationToken)];
    }

    private async Task<Answer[]> AskAsync(IEnumerable<string> asked, CancellationToken cancellationToken) =>
        [.. (await Task.WhenAll(asked.Select(host => AskAsync(host, cancellationToken)))).OfType<Answer>()];

    private async Task<Answer?> AskAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            var reply = await dialer.ProbeAsync(host, raft.Self, options, timeProvider, cancellationToken);
            var isOurs = KnownMembership.Of(reply.Membership) is { } theirs
                && (theirs.ClusterId, theirs.Epoch) == (raft.Membership.ClusterId, raft.Epoch);
            return isOurs ? new Answer(host, reply) : null;
        }
        catch (PeerCallException failure)
        {
            if (failure.Refused)
                trace.SecretRefused(host, failure.Message);
            return null;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null; // no answer in time
        }
    }

    private sealed record Answer(string Host, IdentifyReply Reply);
}

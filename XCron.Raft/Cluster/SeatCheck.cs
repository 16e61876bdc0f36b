using System.Collections.Concurrent;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Tells a node that has moved from a copy of its directory. A copy that is started by mistake would take the seat of
/// its original. The check comes before the Raft node starts, and only asks other nodes who they are, so it changes
/// nothing in a cluster that is running.
/// </summary>
internal sealed class SeatCheck(
    PeerIdentity identity, IMemberDialer dialer, AddressBook book, MemberOptions options, TimeProvider time,
    ClusterTrace trace)
{
    /// <summary>The first calls of a process are slow, so one timeout does not show that a node is gone.</summary>
    private const int MaxProbes = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly ClusterTerms _terms = options.Terms;

    // Where nodes of this cluster have refused this node's address in the current look.
    private readonly ConcurrentDictionary<string, bool> _refusing = new();

    /// <exception cref="FormationException">The answer is from another process of this node.</exception>
    public static void RefuseCopy(IdentifyReply? node, PeerIdentity identity, ClusterTerms terms)
    {
        if (node is null || node.NodeId != identity.Self.Value || node.Incarnation == identity.Incarnation)
            return;

        throw new FormationException(
            $"Node {identity.Self} still answers at {node.Address}, so this {terms.Directory} is a copy of its "
            + $"directory. To move the node, stop it there first. {terms.HowToTestCopy}");
    }

    /// <summary>Returns when the Raft node may start.</summary>
    /// <param name="stored">The members in the directory; null if this node's address is known to be the same.</param>
    /// <param name="waiting">Is told why the node waits.</param>
    /// <param name="stopping">Ends the wait.</param>
    /// <exception cref="FormationException">This directory is a copy.</exception>
    public async Task WaitAsync(Membership? stored, Action<string> waiting, CancellationToken stopping)
    {
        if (stored?.Find(identity.Self) is not { } own || own.Address == identity.Address)
        {
            // A cloned machine has the configuration of the original too.
            if (identity.PeerHosts.Count + options.Join.Count > 0)
                RefuseCopy(await ProbeAsync(identity.Address, stopping), identity, _terms);
            return;
        }

        string? told = null;
        while (await WhyWaitAsync(stored, stopping) is { } why)
        {
            if (told != why)
                trace.MoveWaits(own.Address, identity.Address, why);
            waiting(told = why);
            await Task.Delay(Interval, time, stopping);
        }
    }

    /// <summary>Looks once for a node whose address has changed. Returns null if the node may start.</summary>
    /// <exception cref="FormationException">This directory is a copy.</exception>
    public async Task<string?> WhyWaitAsync(Membership stored, CancellationToken stopping)
    {
        _refusing.Clear();
        string[] addresses = [.. stored.Members.Select(static member => member.Address)];
        var running = await FindAsync(addresses, stored.ClusterId, stopping);

        // The members may have changed since the copy was made.
        var newer = running.SelectMany(KnownMembership.AddressesOf).Except(addresses);
        running = [.. running, .. await FindAsync(newer, stored.ClusterId, stopping)];

        // Once the move is in a log, it is the original that has to go. That log may be at an address that only the
        // configuration has.
        var configured = identity.PeerHosts.Concat(options.Join).Except([identity.Address]);
        if (Array.Exists(running, HasThisAddress) || (Array.Exists(running, node => node.NodeId == identity.Self.Value)
            && Array.Exists(await FindAsync(configured, stored.ClusterId, stopping), HasThisAddress)))
            return null;
        foreach (var node in running)
            RefuseCopy(node, identity, _terms);

        // A node that refuses this one does not say who it is, so it may be the original.
        if (_refusing.Keys.Min(StringComparer.Ordinal) is { } refusing)
        {
            return $"its cluster still runs at {refusing}, which does not trust this address, so {_terms.Directory} "
                + $"may be a copy. To move this node, stop the original and {_terms.HowToAdd}";
        }

        // If a known address leads to this process, only its spelling has changed.
        if (identity.PeerHosts.Count == 0 || running.Any(IsThisProcess))
            return null;

        // The original may be down for a moment. Then only the peers show which nodes this one is meant for.
        var named = await FindAsync(identity.PeerHosts.Except([identity.Address]), stored.ClusterId, stopping);
        foreach (var node in named)
            RefuseCopy(node, identity, _terms);
        if (running.Length > 0 && !running.Any(node => named.Any(other => other.Address == node.Address)))
        {
            return $"its cluster still runs at {string.Join(", ", running.Select(static node => node.Address))}, "
                + $"which {_terms.Peers} does not name, so {_terms.Directory} may be a copy. To move this node, add "
                + $"one of these addresses to {_terms.Peers}. To move all nodes, stop the old ones";
        }

        if (named.Length == 0 && stored.Voters.Any(voter => voter != identity.Self))
            return $"no other node of its cluster answers at {_terms.Peers} yet";

        // The list of peers has a new address for every member.
        if (running.Length == 0 && identity.PeerHosts.Count >= addresses.Length
            && !identity.PeerHosts.Intersect(addresses).Any())
            book.AllMoved(stored);
        return null;
    }

    /// <summary>Returns the nodes of the cluster that answer at these addresses.</summary>
    private async Task<IdentifyReply[]> FindAsync(
        IEnumerable<string> addresses, Guid cluster, CancellationToken stopping)
    {
        var replies = await Task.WhenAll(addresses.Select(async address =>
        {
            IdentifyReply? reply = null;
            for (var probe = 0; probe < MaxProbes && reply is null; probe++)
                reply = await ProbeAsync(address, stopping, cluster);
            return reply;
        }));
        return [.. replies.OfType<IdentifyReply>().Where(reply => KnownMembership.ClusterOf(reply) == cluster)];
    }

    /// <summary>Returns null if there was no answer.</summary>
    private async Task<IdentifyReply?> ProbeAsync(string address, CancellationToken stopping, Guid? cluster = null)
    {
        try
        {
            return await dialer.ProbeAsync(address, identity.Self, options, time, stopping, cluster);
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            stopping.ThrowIfCancellationRequested();
            if (failure is PeerCallException { Distrust: Distrust.ByOwnCluster })
                _refusing[address] = true;
            return null;
        }
    }

    private bool HasThisAddress(IdentifyReply node) => !node.CommittedMembership.IsEmpty
        && KnownMembership.Of(node.Membership)?.Find(identity.Self)?.Address == identity.Address;

    private bool IsThisProcess(IdentifyReply node) =>
        node.NodeId == identity.Self.Value && node.Incarnation == identity.Incarnation;
}

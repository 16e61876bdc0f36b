using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Compares the address of a running node with the one that its cluster has for it. If they differ, either this node
/// has moved, or a copy of its directory has taken its seat. Thread-safe.
/// </summary>
internal sealed class SeatMonitor
{
    private readonly IMemberAccess _raft;
    private readonly Seat _seat;
    private readonly PeerIdentity _identity;
    private readonly ClusterTerms _terms;
    private readonly TimeProvider _time;

    // The newest membership that the directory knew to be committed at the start, and its own addresses in the log.
    private readonly LogIndex _startIndex;
    private readonly string?[] _startAddresses;

    // Written by the search, read by all: the newest committed membership that another node has shown, where a node has
    // this one if that is an address which this directory has never asked for, and the silent voters of other logs.
    private volatile Shown? _shown;
    private volatile string? _copyAt;
    private volatile Member[] _silentVoters = [];

    // Written by the search too: where another log has this node, if this directory has asked for that and gone back.
    private volatile string? _askedAt;

    // Written by the search too: whether running nodes have answered it for a while, and since when they have.
    private volatile bool _reachesOthers;
    private long? _answeredSince;

    /// <summary>Create this right after the start of the node.</summary>
    public SeatMonitor(IMemberAccess raft, Seat seat, PeerIdentity identity, ClusterTerms terms, TimeProvider time)
    {
        (_raft, _seat, _identity, _terms, _time) = (raft, seat, identity, terms, time);
        var (index, committed) = raft.LastCommitted;
        (_startIndex, _startAddresses) = (index, [AddressIn(committed), AddressIn(raft.Membership)]);
    }

    /// <summary>Where the cluster has this node, if this directory was there before.</summary>
    public string? FormerAddress
    {
        get
        {
            var (index, committed) = _raft.LastCommitted;
            Membership[] lists =
                _shown is { } shown && shown.Index > index ? [shown.Members] : [_raft.Membership, committed];
            return lists.Select(AddressIn)
                .FirstOrDefault(address => address is not null && address != Here && !IsForeign(address));
        }
    }

    /// <summary>Whether another node has shown that the cluster went on without this member.</summary>
    public bool IsLeftOut => _raft.LastCommitted is var (index, committed) && AddressIn(committed) is not null
        && _shown is { } shown && shown.Index > index && AddressIn(shown.Members) is null;

    /// <summary>Whether the others have had time to reach this process at its address, and none has.</summary>
    public bool IsUnreached => _reachesOthers && _identity.Origin?.Proof is { Given.IsCompleted: false }
        && AddressIn(_raft.Membership) is not null && !_raft.IsLeader;

    private string Here => _identity.Address;

    /// <summary>Why this node does not count, or null.</summary>
    /// <param name="refusal">Why the leader has refused the move, or null.</param>
    public string? WhyNotSeated(string? refusal)
    {
        if ((FormerAddress ?? (_raft.Leader == NodeId.None ? _askedAt : null)) is not { } former)
        {
            return _raft.Leader == NodeId.None && _copyAt is { } copy
                ? $"a copy of this node's {_terms.Directory} has asked for its seat at {copy}. Start the copy. If it "
                    + $"is lost for good, {_terms.HowToTrustMove}"
                : null;
        }

        var moved = $"this node has moved from {former} to {Here}, and the cluster has not recorded that yet";
        var missing = OtherVotersOf(_raft.Membership).Where(member => _raft.CannotReach(member.Id))
            .UnionBy(_silentVoters, static member => member.Id).Select(static member => member.Address).ToArray();
        return refusal is not null ? $"{moved}. The cluster refuses: {refusal}"
            : _raft.Leader != NodeId.None || missing.Length == 0 ? moved
            : _identity.Origin is { IsTrusted: true } ? $"{moved}. It waits for {string.Join(", ", missing)}"
            : $"{moved}. It waits for {string.Join(", ", missing)}. If "
                + $"{(missing is [_] ? "that node is" : "those nodes are")} lost for good, {_terms.HowToTrustMove}";
    }

    /// <summary>Looks at this node's own log.</summary>
    /// <returns>False if the notes are not up to date yet. Call this again later.</returns>
    /// <exception cref="FormationException">This node has retired.</exception>
    public async Task<bool> LookAsync(CancellationToken stopping)
    {
        var (index, committed) = _raft.LastCommitted;
        RetireIfTaken(index, committed);
        if (AddressIn(committed) != Here || FormerAddress is not null)
            return true;

        // A node that has gone back to an old address finds it in its log before it has read of its later moves.
        var notes = _seat.Notes;
        var wasElsewhere = notes.Asked.Append(notes.Address).Any(address => address != Here && address.Length > 0);
        if (wasElsewhere && (_raft.Leader == NodeId.None || !await _raft.ReadBarrierAsync(stopping)))
            return false;

        (index, committed) = _raft.LastCommitted;
        return AddressIn(committed) == Here && _seat.TryConfirm(index);
    }

    /// <summary>Looks at the answers of nodes of this cluster and epoch.</summary>
    /// <exception cref="FormationException">This node has retired, or is a copy whose original runs.</exception>
    public void Heed(IReadOnlyList<IdentifyReply> nodes)
    {
        var others = nodes.Where(node => node.NodeId != _raft.Self.Value).ToArray();
        var isAnswered = Array.Exists(others, static node => !node.CommittedMembership.IsEmpty);
        _answeredSince = isAnswered ? _answeredSince ?? _time.GetTimestamp() : null;
        _reachesOthers = _answeredSince is { } since && _time.GetElapsedTime(since) >= SeatClaims.Patience / 2;
        foreach (var node in others)
        {
            var index = new LogIndex(node.CommittedIndex);
            if (index > (_shown?.Index ?? LogIndex.Zero) && KnownMembership.Of(node.CommittedMembership) is { } members)
                _shown = new Shown(index, members);
        }

        if (_shown is { } shown && shown.Index > _raft.LastCommitted.Index)
            RetireIfTaken(shown.Index, shown.Members);

        var lists = others.Where(node => node.CommittedIndex >= _startIndex.Value || node.CommittedMembership.IsEmpty)
            .Select(static node => KnownMembership.Of(node.Membership)).OfType<Membership>().ToArray();
        var addresses = Array.ConvertAll(lists, AddressIn);
        _copyAt = Array.Find(addresses, IsForeign);
        _askedAt = addresses.Intersect(_seat.Notes.Asked).FirstOrDefault(address => address != Here);

        // The only node that can win an election may have a voter that this log does not have yet.
        _silentVoters =
            [.. lists.SelectMany(OtherVotersOf).Where(voter => others.All(node => node.NodeId != voter.Id.Value))];

        // Once the move is in a log, it is the original that has to go.
        if (FormerAddress is { } former && AddressIn(_raft.Membership) != Here && !addresses.Contains(Here))
        {
            foreach (var node in nodes.Where(node => node.Address == former))
                SeatCheck.RefuseCopy(node, _identity, _terms);
        }
    }

    private void RetireIfTaken(LogIndex index, Membership committed)
    {
        if (index > LogIndex.Max(_startIndex, _seat.Notes.Index) && AddressIn(committed) is var address
            && IsForeign(address))
        {
            throw _seat.Retire($"Node {_raft.Self} has moved to {address}, with a copy of its {_terms.Directory}.");
        }
    }

    /// <summary>Whether only another directory can have asked for this address.</summary>
    private bool IsForeign(string? address) => address is not null && address != Here
        && _identity.Origin is not { IsTrusted: true } && _seat.Notes is var notes && !notes.Asked.Contains(address)
        && (notes.Index > _startIndex ? address != notes.Address : !_startAddresses.Contains(address));

    private string? AddressIn(Membership membership) => membership.Find(_raft.Self)?.Address;

    private IEnumerable<Member> OtherVotersOf(Membership membership) =>
        membership.Members.Where(member => member.Id != _raft.Self && membership.IsVoter(member.Id));

    private sealed record Shown(LogIndex Index, Membership Members);
}

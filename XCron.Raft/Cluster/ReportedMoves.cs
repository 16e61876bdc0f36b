using System.Collections.Concurrent;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// The new addresses that members report while no leader can put them in the log. The election may need their votes, so
/// <see cref="MemberSearch"/> looks there. Only a request to be taken in counts, because its sender has passed the
/// <see cref="SeatCheck"/>. Keeps one address for each member. Thread-safe.
/// </summary>
internal sealed class ReportedMoves(IMemberAccess raft, ClusterTerms terms)
{
    private readonly ConcurrentDictionary<NodeId, string> _hosts = new();
    private readonly ConcurrentDictionary<NodeId, (Term Term, LogIndex Index)> _acknowledged = new();

    /// <summary>Returns a refusal if the request comes from an old copy, and otherwise null.</summary>
    public MemberReply? Heard(MemberRequest request)
    {
        var (membership, id) = (raft.Membership, new NodeId(request.NodeId));
        var isReport = request.Action == MemberRequest.Types.Action.TakeIn && raft.Leader == NodeId.None
            && request.Epoch == raft.Epoch && request.ClusterId.Span.SequenceEqual(membership.ClusterId.ToByteArray())
            && id != raft.Self && membership.Find(id) is { } member && member.Address != request.Host;
        if (!isReport)
            return null;
        if (IsOldCopy(id, request.LastIndex))
            return MemberReplies.OldCopy(request.Host, id, terms);

        _hosts[id] = request.Host;
        return null;
    }

    /// <summary>Returns each report once. A member repeats its request until the log has its address.</summary>
    public IEnumerable<string> Take()
    {
        foreach (var id in _hosts.Keys)
        {
            if (_hosts.TryRemove(id, out var host))
                yield return host;
        }
    }

    /// <summary>Call this regularly, so that a leader still knows an old copy after it has lost its majority.</summary>
    public void NoteProgress()
    {
        foreach (var member in raft.Membership.Members)
        {
            if (raft.IsLeader && raft.LastIndexOf(member.Id) is { } index)
                _acknowledged[member.Id] = (raft.Term, index);
        }
    }

    // The leader of a later term may have shortened the member's log. Nodes before 0.5 send no index.
    private bool IsOldCopy(NodeId id, long lastIndex) =>
        lastIndex > 0 && _acknowledged.TryGetValue(id, out var known)
        && known.Term == raft.Term && known.Index.Value > lastIndex;
}

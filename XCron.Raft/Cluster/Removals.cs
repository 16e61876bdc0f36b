using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>Removes members. Runs on the leader.</summary>
internal sealed class Removals(IMemberAccess raft, TimeProvider timeProvider)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    public RemovedNodes Removed { get; } = RemovedNodes.Watch(raft);

    public Task<MemberReply> RemoveAsync(string host, CancellationToken cancellationToken) =>
        raft.Membership.FindAt(host) is { } member
            ? RemoveAsync(member.Id, cancellationToken)
            : AwaitGoneAsync(host, cancellationToken);

    /// <summary>
    /// Handles a node that is not a member any more, or is being removed. The caller may switch the node off after the
    /// reply, so the removal must be committed first.
    /// </summary>
    private async Task<MemberReply> AwaitGoneAsync(string host, CancellationToken cancellationToken)
    {
        var wasLeaving = raft.Membership.IsLeaving(host);
        while (raft.IsLeader && (raft.Membership.IsLeaving(host) || raft.CommittedMembership is null))
            await Task.Delay(Look, timeProvider, cancellationToken);

        if (!raft.IsLeader || raft.Membership.FindAt(host) is not null)
            return MemberReplies.NotLeader;
        return wasLeaving ? MemberReplies.Done : MemberReplies.Refused(raft.Membership.NoMember(host));
    }

    private async Task<MemberReply> RemoveAsync(NodeId id, CancellationToken cancellationToken)
    {
        // Do this before the removal, because the node may ask to join again at any time.
        Removed.Add(id);
        var outcome = await raft.RemoveAsync(id, cancellationToken);
        if (outcome is ChangeOutcome.Refused)
            Removed.Forget(id);
        return MemberReplies.Of(outcome);
    }
}

/// <summary>
/// The nodes that were removed most recently. Their old requests to join must not bring them back: a node may have
/// asked before it was removed, or may not know that it was a member. Each node keeps this list, because a request can
/// wait in a paused node until another one leads. Thread-safe and bounded.
/// </summary>
internal sealed class RemovedNodes
{
    private const int Most = 64;

    private readonly Lock _gate = new();
    private readonly List<NodeId> _ids = [];
    private Membership _seen;

    private RemovedNodes(Membership seen) => _seen = seen;

    /// <summary>Follows the membership for as long as the node runs.</summary>
    public static RemovedNodes Watch(IMemberAccess raft)
    {
        var removed = new RemovedNodes(raft.Membership);
        raft.Changed += () => removed.Follow(raft);
        return removed;
    }

    public void Add(NodeId id)
    {
        lock (_gate)
        {
            _ids.Remove(id);
            _ids.Add(id);
            if (_ids.Count > Most)
                _ids.RemoveAt(0);
        }
    }

    /// <summary>Call this if the removal failed or the operator adds the node again.</summary>
    public void Forget(NodeId id)
    {
        lock (_gate)
            _ids.Remove(id);
    }

    public bool Contains(NodeId id)
    {
        lock (_gate)
            return _ids.Contains(id);
    }

    /// <summary>A learner can also vanish because a new leader has undone its addition, and may ask again.</summary>
    private void Follow(IMemberAccess raft)
    {
        lock (_gate)
        {
            var (former, now) = (_seen, raft.Membership);
            _seen = now;
            foreach (var member in former.Members.Where(one => former.IsVoter(one.Id) && now.Find(one.Id) is null))
                Add(member.Id);
            _ids.RemoveAll(id => former.Find(id) is null && now.Find(id) is not null);
        }
    }
}

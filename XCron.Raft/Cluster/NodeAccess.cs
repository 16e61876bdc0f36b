using System.Collections.Immutable;

namespace XCron.Raft.Cluster;

/// <summary>Gives the code for the members access to a running node.</summary>
/// <param name="node">The node.</param>
/// <param name="transport">Its transport.</param>
/// <param name="leastEpoch">The epoch in its directory. A node that has just joined reads the log from its beginning,
/// where the epoch may be older.</param>
internal sealed class NodeAccess(RaftNode node, IRaftTransport transport, long leastEpoch) : IMemberAccess
{
    public event Action? Changed;

    public NodeId Self => node.Id;

    public NodeId Leader => node.Leadership.Leader;

    public bool IsLeader => node.Leadership.Role == RaftRole.Leader;

    public Term Term => node.Leadership.Term;

    public Membership Membership => node.Status.Membership;

    public Membership? CommittedMembership =>
        node.Status is var status && status.MembershipIndex <= status.Commit ? status.Membership : null;

    public (LogIndex Index, Membership Membership) LastCommitted => node.Status.LastCommitted;

    public LogIndex LastIndex => node.Status.LastIndex;

    public bool HasCommands => node.HasCommands;

    public long Epoch => Math.Max(leastEpoch, Membership.Epoch);

    /// <summary>Whether a majority of the voters has all committed entries, without counting the given one.</summary>
    public static bool IsCompleteWithout(RaftStatus status, NodeId id)
    {
        return IsMajority(status.Membership.Voters)
            && (status.Membership.Outgoing.IsEmpty || IsMajority(status.Membership.Outgoing));

        bool IsMajority(ImmutableArray<NodeId> voters) => voters.Count(Has) > voters.Length / 2;

        bool Has(NodeId voter) => voter != id && (voter == status.Self
            ? status.Durable >= status.Commit
            : status.Peers.Any(peer => peer.Id == voter && peer.Match >= status.Commit));
    }

    public static LogIndex AcknowledgedBy(RaftStatus status, Member member) =>
        status.Peers.FirstOrDefault(peer => peer.Id == member.Id && peer.Address == member.Address)?.Match ?? default;

    public bool CannotReach(NodeId id) => transport.CannotReach(id);

    public bool IsCaughtUp(NodeId id) => PeerOf(id) is { IsCaughtUp: true };

    public bool IsCompleteWithout(NodeId id) => IsCompleteWithout(node.Status, id);

    public TimeSpan? SilentFor(NodeId id) => PeerOf(id)?.SinceContact;

    public LogIndex AcknowledgedBy(Member member) => AcknowledgedBy(node.Status, member);

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        node.CatchUpAsync(cancellationToken);

    public Task<ChangeOutcome> AddLearnerAsync(Member member, CancellationToken cancellationToken) =>
        node.AddLearnerAsync(member, cancellationToken: cancellationToken);

    public Task<ChangeOutcome> ReplaceAsync(NodeId old, Member replacement, CancellationToken cancellationToken) =>
        node.ReplaceAsync(old, replacement, cancellationToken: cancellationToken);

    public Task<ChangeOutcome> PromoteAsync(NodeId id, CancellationToken cancellationToken) =>
        node.PromoteAsync(id, cancellationToken: cancellationToken);

    public Task<ChangeOutcome> RemoveAsync(NodeId id, CancellationToken cancellationToken) =>
        node.RemoveAsync(id, cancellationToken: cancellationToken);

    public Task<TransferOutcome> TransferLeadershipAsync(NodeId target, CancellationToken cancellationToken) =>
        node.TransferLeadershipAsync(target, cancellationToken);

    /// <summary>Starts the loops that raise <see cref="Changed"/> until the node stops.</summary>
    public Task[] Watch(CancellationToken stopping) =>
        [PassOnAsync(node.WatchLeadershipAsync(stopping)), PassOnAsync(node.WatchMembershipAsync(stopping))];

    private PeerStatus? PeerOf(NodeId id) => node.Status.Peers.FirstOrDefault(peer => peer.Id == id);

    private async Task PassOnAsync<T>(IAsyncEnumerable<T> changes)
    {
        await foreach (var _ in changes)
            Changed?.Invoke();
    }
}

using System.Collections.Immutable;
using XCron.Daemon.Cluster;
using XCron.Daemon.Tasks.Encodings;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// The local Raft node for the other parts of the daemon. This object exists before the node, which may have to wait
/// for its cluster. Until then, commands and reads wait for the node, up to the request timeout. Other members need the
/// node.
/// </summary>
internal sealed class RaftAccess(NodeId self, TimeSpan requestTimeout, TimeProvider time) : ILocalNode
{
    private readonly TaskCompletionSource _attached = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _leastEpoch;

    // Null until Attach, which sets it once and completes the task above.
    private volatile RaftNode? _node;

    public event Action? Changed;

    public NodeId Self => self;

    public RaftStatus? Status => _node?.Status;

    public bool IsAlone => Status is { Membership: { Outgoing.IsEmpty: true, Members.Length: 1 } } status
        && status.Membership.Members[0].Id == self;

    public bool IsDiskFull => Status?.Disk is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full;

    public NodeId Leader => Node.Leadership.Leader;

    public bool IsLeader => Node.Leadership.Role == RaftRole.Leader;

    public Term Term => Node.Leadership.Term;

    public Membership Membership => Node.Status.Membership;

    public long Epoch => Math.Max(_leastEpoch, Membership.Epoch);

    public Membership? CommittedMembership =>
        Node.Status is var status && status.MembershipIndex <= status.Commit ? status.Membership : null;

    public bool IsCaughtUp(NodeId id) => PeerOf(id) is { IsCaughtUp: true };

    public bool IsCompleteWithout(NodeId id) => IsCompleteWithout(Node.Status, id);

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

    public TimeSpan? SilentFor(NodeId id) => PeerOf(id)?.SinceContact;

    public LogIndex? LastIndexOf(NodeId id) => id == Self ? Status?.LastIndex : PeerOf(id)?.Match;

    public Task<ChangeOutcome> AddLearnerAsync(Member member, CancellationToken cancellationToken) =>
        Node.AddLearnerAsync(member, cancellationToken: cancellationToken);

    public Task<ChangeOutcome> ReplaceAsync(NodeId old, Member replacement, CancellationToken cancellationToken) =>
        Node.ReplaceAsync(old, replacement, cancellationToken: cancellationToken);

    public Task<ChangeOutcome> PromoteAsync(NodeId id, CancellationToken cancellationToken) =>
        Node.PromoteAsync(id, cancellationToken: cancellationToken);

    public Task<ChangeOutcome> RemoveAsync(NodeId id, CancellationToken cancellationToken) =>
        Node.RemoveAsync(id, cancellationToken: cancellationToken);

    public Task<TransferOutcome> TransferLeadershipAsync(NodeId target, CancellationToken cancellationToken) =>
        Node.TransferLeadershipAsync(target, cancellationToken);

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) => _node is { } node
        ? node.ProposeAsync(command, CommandUrgency.Of(command.Span))
        : ProposeLaterAsync(command);

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => _node is { } node
        ? node.ReadBarrierAsync(cancellationToken)
        : ReadLaterAsync(cancellationToken);

    /// <param name="node">The started node.</param>
    /// <param name="leastEpoch">The epoch in its directory. A node that has just joined reads the log from its
    /// beginning, where the epoch may be older.</param>
    public void Attach(RaftNode node, long leastEpoch)
    {
        _leastEpoch = leastEpoch;
        _node = node;
        _attached.SetResult();
    }

    /// <summary>
    /// Raises <see cref="Changed"/> for every change of the leader and the members, until the node stops.
    /// </summary>
    public Task WatchAsync(CancellationToken stopping) => FirstFailure.OfAsync(
        PassOnAsync(Node.WatchLeadershipAsync(stopping)), PassOnAsync(Node.WatchMembershipAsync(stopping)));

    private RaftNode Node => _node ?? throw new InvalidOperationException("The node has not started.");

    private async ValueTask<ProposeOutcome> ProposeLaterAsync(ReadOnlyMemory<byte> command) =>
        await IsAttachedAsync(CancellationToken.None)
            ? await ProposeAsync(command)
            : new ProposeOutcome.Rejected(RejectReason.NoLeader);

    private async ValueTask<bool> ReadLaterAsync(CancellationToken cancellationToken) =>
        await IsAttachedAsync(cancellationToken) && await Node.ReadBarrierAsync(cancellationToken);

    private async ValueTask<bool> IsAttachedAsync(CancellationToken cancellationToken)
    {
        await _attached.Task.WaitAsync(requestTimeout, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return _node is not null;
    }

    private PeerStatus? PeerOf(NodeId id) => Node.Status.Peers.FirstOrDefault(peer => peer.Id == id);

    private async Task PassOnAsync<T>(IAsyncEnumerable<T> changes)
    {
        await foreach (var _ in changes)
            Changed?.Invoke();
    }
}

using System.Threading.Channels;

namespace XCron.Raft.Cluster;

/// <summary>
/// The local node, as the code for the members needs it. It can change the members only while it leads. Thread-safe.
/// Reading a property never blocks.
/// </summary>
internal interface IMemberAccess
{
    NodeId Self { get; }

    /// <summary>The leader as far as this node knows; <see cref="NodeId.None"/> if it knows none.</summary>
    NodeId Leader { get; }

    bool IsLeader { get; }

    Term Term { get; }

    /// <summary>The configuration in force.</summary>
    Membership Membership { get; }

    /// <summary>The membership in force, if it is committed. Null while it could still be undone.</summary>
    Membership? CommittedMembership { get; }

    /// <summary>The newest membership that is known to be committed, and its index.</summary>
    (LogIndex Index, Membership Membership) LastCommitted { get; }

    /// <summary>How often the cluster was recovered from a lost quorum, as far as this node knows.</summary>
    long Epoch { get; }

    /// <summary>
    /// Raised after the leader, role, term or membership has changed. The properties already have the new values.
    /// Handlers must return at once.
    /// </summary>
    event Action? Changed;

    /// <inheritdoc cref="IRaftTransport.CannotReach"/>
    bool CannotReach(NodeId id);

    /// <summary>While this node leads: whether a peer has caught up enough to become a voter.</summary>
    bool IsCaughtUp(NodeId id);

    /// <summary>
    /// While this node leads: whether a majority of the voters has all committed entries, without counting the given
    /// one.
    /// </summary>
    bool IsCompleteWithout(NodeId id);

    /// <summary>While this node leads: how long a peer has been silent; null if the node is not a peer.</summary>
    TimeSpan? SilentFor(NodeId id);

    /// <summary>The last entry in this node's log.</summary>
    LogIndex LastIndex { get; }

    /// <summary>While this node leads: the last entry that a member has acknowledged from its address, or 0.</summary>
    LogIndex AcknowledgedBy(Member member);

    /// <inheritdoc cref="RaftNode.HasCommands"/>
    bool HasCommands => true;

    /// <inheritdoc cref="RaftNode.CatchUpAsync"/>
    ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken);

    Task<ChangeOutcome> AddLearnerAsync(Member member, CancellationToken cancellationToken);

    Task<ChangeOutcome> ReplaceAsync(NodeId old, Member replacement, CancellationToken cancellationToken);

    Task<ChangeOutcome> PromoteAsync(NodeId id, CancellationToken cancellationToken);

    Task<ChangeOutcome> RemoveAsync(NodeId id, CancellationToken cancellationToken);

    Task<TransferOutcome> TransferLeadershipAsync(NodeId target, CancellationToken cancellationToken);
}

/// <summary>Wakes one loop after <see cref="IMemberAccess.Changed"/>. Several changes count as one.</summary>
internal sealed class MemberWatch : IDisposable
{
    private readonly IMemberAccess _raft;
    private readonly TimeProvider _time;
    private readonly Channel<bool> _wakes =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    public MemberWatch(IMemberAccess raft, TimeProvider time)
    {
        (_raft, _time) = (raft, time);
        raft.Changed += Wake;
    }

    /// <param name="atMost">Null: until the next change.</param>
    /// <param name="stopping">Ends the wait with an exception.</param>
    public async Task WaitAsync(TimeSpan? atMost, CancellationToken stopping)
    {
        await using var late =
            _time.CreateTimer(_ => Wake(), null, atMost ?? Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        await _wakes.Reader.ReadAsync(stopping);
    }

    public void Dispose() => _raft.Changed -= Wake;

    private void Wake() => _wakes.Writer.TryWrite(true);
}

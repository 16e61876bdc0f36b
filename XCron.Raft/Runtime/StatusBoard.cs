using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using XCron.Raft.Core;

namespace XCron.Raft.Runtime;

/// <summary>
/// Publishes the status of the node for other threads. Changes of the role are published immediately, and others at
/// most every 20 ms, so that the cost on the hot path is negligible.
/// </summary>
internal sealed class StatusBoard
{
    private const int IntervalMs = 20;

    private readonly RaftCore _core;
    private readonly NodeParts _parts;
    private volatile RaftStatus _current;
    private long _refreshedMs;
    private bool _mustRefresh;

    public StatusBoard(RaftCore core, NodeParts parts)
    {
        _core = core;
        _parts = parts;
        _current = Build(0);
    }

    public RaftStatus Current => _current;

    public NodeId Self => _current.Self;

    /// <summary>When the loop should run again to update the status, in ms.</summary>
    public long RefreshMs => IsStale ? IntervalMs : long.MaxValue;

    private bool IsStale =>
        _core.Log.Commit != _current.Commit || _core.Log.Applied != _current.Applied
        || _core.InstallingSnapshot != _current.InstallingSnapshot
        || _core.ConflictingCandidate != _current.ConflictingCandidate || Disputed != _current.Disputed
        || _core.Log.LastIndex != _current.LastIndex || _core.Log.Durable != _current.Durable;

    private (NodeId Node, LogIndex Index) Disputed => (_core.Digests.Disputed.Node, _core.Digests.Disputed.Index);

    public void MustRefresh() => _mustRefresh = true;

    /// <summary>Publishes the last status. Does not read the core, which may have failed.</summary>
    public void End() => _current = _current with { Role = RaftRole.Follower, Leader = NodeId.None, Peers = [] };

    public void Refresh(long nowMs)
    {
        var isDue = nowMs - _refreshedMs >= IntervalMs && (IsStale || _core.Role.Kind == RaftRole.Leader);
        if (!isDue && !_mustRefresh)
            return;

        _mustRefresh = false;
        _refreshedMs = nowMs;
        _current = Build(nowMs);
    }

    private RaftStatus Build(long nowMs)
    {
        var peers = ImmutableArray.CreateBuilder<PeerStatus>();
        foreach (var peer in _core.Peers)
        {
            var silentMs = Math.Max(0, nowMs - peer.LastContactMs);
            peers.Add(new PeerStatus(peer.Id, peer.Match, TimeSpan.FromMilliseconds(silentMs))
            {
                IsCaughtUp = _core.IsCaughtUp(peer.Id),
                Address = peer.Origin?.Address,
            });
        }

        return new RaftStatus
        {
            Self = _core.Self,
            Role = _core.Role.Kind,
            Term = _core.Term,
            Leader = _core.Leader,
            Commit = _core.Log.Commit,
            Applied = _core.Log.Applied,
            LastIndex = _core.Log.LastIndex,
            Durable = _core.Log.Durable,
            SnapshotIndex = _core.Log.Snapshot?.Index ?? LogIndex.Zero,
            InstallingSnapshot = _core.InstallingSnapshot,
            Membership = _core.Membership,
            MembershipIndex = _core.Log.MembershipIndex,
            LastCommitted = _core.Log.LastCommitted,
            ConflictingCandidate = _core.ConflictingCandidate,
            Disputed = Disputed,
            LogBytes = _parts.Log.DurableBytes,
            Disk = _core.Disk,
            PendingProposals = _parts.Outcomes.Count,
            Peers = peers.ToImmutable(),
        };
    }
}

/// <summary>
/// A linked list of changes. Each watcher has its own position in it, so none misses a change. Changes that all
/// watchers have seen are garbage collected.
/// </summary>
internal sealed class ChangeLog<T>(T first)
{
    private volatile Link _last = new(first);

    public T Current => _last.Change;

    /// <summary>Called by the loop only.</summary>
    public void Add(T change)
    {
        var link = new Link(change);
        var before = _last;
        _last = link;
        before.Next.SetResult(link);
    }

    /// <summary>There are no more changes. All watchers end.</summary>
    public void Close() => _last.Next.TrySetResult(null);

    /// <summary>The current state, then every change, until the node stops.</summary>
    public async IAsyncEnumerable<T> WatchAsync(Waits waits, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (Link? link = _last; link is not null;)
        {
            yield return link.Change;
            link = await waits.For(link.Next.Task, Timeout.InfiniteTimeSpan, cancellation);
        }
    }

    private sealed class Link(T change)
    {
        public T Change => change;

        public TaskCompletionSource<Link?> Next { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

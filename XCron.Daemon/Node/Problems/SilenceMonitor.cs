using XCron.Daemon.Node.Overview;
using XCron.Raft;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Judges the silence of each member. Every node does so all the time, so the measurement does not start again when
/// another node becomes the watcher.
/// </summary>
internal sealed class SilenceMonitor(NodeId self, TimeProvider time)
{
    /// <summary>So much silence within a minute is a problem. It is longer than a restart takes.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(30);

    /// <summary>Nodes that start together get this long to hear each other.</summary>
    private static readonly TimeSpan MinWatched = TimeSpan.FromSeconds(10);

    private readonly long _origin = time.GetTimestamp();

    private Dictionary<NodeId, Silence> _silences = [];

    // Since when this node has followed the log without a break, counted from the origin. Null while it does not.
    private TimeSpan? _watchedSince;

    // Replaced by each iteration. Requests and the reconciler read it.
    private volatile Dictionary<NodeId, Presence> _verdicts = [];

    /// <summary>Thread-safe.</summary>
    public Presence Of(NodeId member) => _verdicts.GetValueOrDefault(member, Presence.InDoubt);

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    /// <param name="isUpToDate">To a node that does not follow the log, all others seem silent.</param>
    public void RunOnce(IReadOnlyList<MemberHealth> members, bool isUpToDate)
    {
        if (!isUpToDate)
        {
            _watchedSince = null;
            _verdicts = [];
            return;
        }

        var now = time.GetElapsedTime(_origin);
        _watchedSince ??= now;
        _silences = members.ToDictionary(static one => one.Id, one => _silences.GetValueOrDefault(one.Id) ?? new());
        _verdicts = members.ToDictionary(static one => one.Id, one => Judge(one, _watchedSince.Value, now));
    }

    private Presence Judge(MemberHealth member, TimeSpan watchedSince, TimeSpan now)
    {
        var silence = _silences[member.Id];
        if (member.IsUp)
        {
            silence.NoteHeard();

            // A node that keeps dropping out is back only after a whole minute without silence. This node cannot hear
            // its own silence, so it must have followed the log for that minute.
            var isBack = member.Id == self
                ? now - watchedSince >= Silence.Window
                : !silence.IsRepeated || silence.InWindow(now) == TimeSpan.Zero;
            return isBack ? Presence.Heard : Presence.InDoubt;
        }

        // A loading member cannot write to the log yet. If that lasts, status reports node_not_ready.
        if (member.IsLoading)
        {
            silence.NoteHeard();
            return Presence.InDoubt;
        }

        if (member.HoldsLostChanges)
            return Presence.HoldsLostChanges;

        // The member is gone after GoneAfter of silence within the last minute. This process may have started later, so
        // an old last renewal in the log counts too, once it has watched the silence for MinWatched without a break.
        silence.NoteSilent(now - member.SilentFor, watchedSince, now);
        var isGone = silence.InWindow(now) >= GoneAfter
            || (silence.LastPiece >= MinWatched && time.GetUtcNow() - member.LastRenewal >= GoneAfter);
        if (!isGone)
            return Presence.InDoubt;
        var isDown = !member.IsReached && (!silence.IsRepeated || silence.LastPiece >= GoneAfter);
        return isDown ? Presence.Down : Presence.Silent;
    }
}

/// <summary>A member as this node sees it.</summary>
/// <param name="IsUp">Whether it was heard in the log recently.</param>
/// <param name="LastRenewal">When it last renewed its session, if this process has read that in the log.</param>
internal sealed record MemberHealth(NodeId Id, bool IsUp, DateTimeOffset? LastRenewal = null)
{
    /// <summary>How long ago this process applied its last renewal. Zero if it has applied none.</summary>
    public TimeSpan SilentFor { get; init; }

    /// <summary>Whether some node can call it. Then it is not down, even if it is silent.</summary>
    public bool IsReached { get; init; }

    /// <summary>Whether it says that it is getting the state from the leader.</summary>
    public bool IsLoading { get; init; }

    /// <summary>Whether it says that it may have the only copy of some changes.</summary>
    public bool HoldsLostChanges { get; init; }
}

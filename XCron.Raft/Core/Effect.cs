namespace XCron.Raft.Core;

/// <summary>
/// An action that the core requests. The runtime performs the actions in order and reports the results to the core as
/// inputs.
/// </summary>
internal abstract record Effect
{
    private protected Effect()
    {
    }

    /// <summary>
    /// Write this to disk in this order: the reset, the truncation, the entries, the hard state. Then call OnDurable
    /// with the sequence. Each drain has at most one write, and sequences rise by one.
    /// </summary>
    public sealed record Write : Effect
    {
        public required long Sequence { get; init; }

        /// <summary>The log now begins after this snapshot. All older content is void.</summary>
        public SnapshotMark? ResetTo { get; init; }

        /// <summary>Entries from this index on are void.</summary>
        public LogIndex? TruncateFrom { get; init; }

        public LogEntry[] Entries { get; init; } = [];

        public HardState? HardState { get; init; }

        /// <summary>
        /// A hint, so that a restarted node can apply entries without waiting for a leader. Can be outdated.
        /// </summary>
        public required LogIndex Commit { get; init; }
    }

    /// <summary>
    /// Send the message when the write with the sequence AfterWrite is durable. 0: send it immediately.
    /// </summary>
    public sealed record Send(Message Message, long AfterWrite) : Effect;

    /// <summary>
    /// Apply these committed entries in order, then call OnApplied. They include all kinds of entries and have no gaps.
    /// </summary>
    public sealed record Apply(LogEntry[] Entries) : Effect;

    /// <summary>The read can be answered when Index is applied.</summary>
    public sealed record ReadReady(long ReadId, LogIndex Index) : Effect;

    /// <summary>The read got no index, because there is no leader or the leader changed. It can be repeated.</summary>
    public sealed record ReadFailed(long ReadId) : Effect;

    /// <summary>
    /// Load the leader's snapshot to disk and restore it. Then call OnSnapshotInstalled or OnSnapshotFailed. There is
    /// only one at a time. If the leader changes, a new request replaces the old one.
    /// </summary>
    public sealed record InstallSnapshot(NodeId Leader, LogIndex Index, Term EntryTerm) : Effect;

    /// <summary>Read entries that are no longer in memory from disk, then call OnEntriesLoaded.</summary>
    public sealed record LoadEntries(NodeId Peer, LogIndex From, int MaxBytes) : Effect;

    /// <summary>This proposal of this node is not committed and never will be.</summary>
    public sealed record ProposalRefused(long Number, RejectReason Reason) : Effect;

    /// <summary>Role, term or leader changed.</summary>
    public sealed record RoleChanged(RaftRole Role, Term Term, NodeId Leader) : Effect;
}

/// <summary>The requested actions that the core has not handed out yet.</summary>
internal sealed class Outbox
{
    private readonly List<(Message Message, bool AfterWrite)> _sends = [];
    private readonly List<Effect> _others = [];

    /// <summary>
    /// Sends the message immediately, unless the term or vote is not on disk yet. Other nodes must not learn of a term
    /// that this node could forget in a crash.
    /// </summary>
    public void Send(Message message) => _sends.Add((message, false));

    /// <summary>
    /// Sends the message when everything that the core has written up to this drain is on disk. This is the only place
    /// that implements the rule "persist before you send" (Raft figure 2).
    /// </summary>
    public void SendWhenDurable(Message message) => _sends.Add((message, true));

    public void Add(Effect effect) => _others.Add(effect);

    /// <param name="pendingWrite">The newest write that is not durable yet, or 0.</param>
    /// <param name="pendingHardState">The write of the newest term and vote if it is not durable yet, or 0.</param>
    /// <param name="into">Where the effects are added.</param>
    public void Drain(long pendingWrite, long pendingHardState, List<Effect> into)
    {
        foreach (var (message, afterWrite) in _sends)
            into.Add(new Effect.Send(message, afterWrite ? pendingWrite : pendingHardState));
        into.AddRange(_others);
        _sends.Clear();
        _others.Clear();
    }
}

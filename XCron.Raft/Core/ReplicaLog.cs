using System.Collections.Immutable;

namespace XCron.Raft.Core;

/// <summary>
/// The log of this node. Tracks which entries still have to be written, and which are on disk, committed, handed out
/// for applying, and applied.
/// </summary>
internal sealed class ReplicaLog
{
    // The memory of an entry in addition to its payload. Without this, there would be no limit for empty entries.
    private const int EntryOverheadBytes = 128;

    private readonly CoreOptions _options;
    private readonly LogView _view;
    private readonly Durability _durability;
    private readonly ConfigurationHistory _configurations;
    private LogIndex _unwritten;
    private DuplicateFilter _proposals; // of all that is committed
    private LogIndex? _truncateFrom;
    private SnapshotMark? _resetTo;
    private LogIndex _handedOut;
    private LogIndex _settled;
    private long _sequence;
    private long _unappliedBytes; // of entries that are committed and not applied
    private (Membership Current, Membership Committed, Seating Seating)? _seating;

    public ReplicaLog(CoreOptions options, RecoveredState recovered)
    {
        _options = options;
        _view = new LogView(recovered, options.CachedLogBytes);
        _configurations = new ConfigurationHistory(recovered);
        Snapshot = recovered.Snapshot;
        Applied = _handedOut = _settled = recovered.Applied;
        Commit = LogIndex.Max(Applied, LogIndex.Min(recovered.Commit, _view.LastIndex));
        _durability = new Durability(_view.LastIndex);
        _unwritten = _view.LastIndex.Next;
        _proposals = new DuplicateFilter(recovered.Proposals);
        foreach (var entry in recovered.Entries)
            UnsettledBytes += CostOf(entry.Payload);
        Committed(Applied, Commit);
    }

    public LogView View => _view;

    public Agreement Agreement => new(_view, Commit);

    public LogIndex LastIndex => _view.LastIndex;

    public LogIndex Durable => _durability.Index;

    // Invariant: Applied <= handed out <= Commit <= LastIndex.
    public LogIndex Commit { get; private set; }

    public LogIndex Applied { get; private set; }

    /// <summary>The last entry that may be applied now.</summary>
    public LogIndex Applicable => _options.AppliesOnlyDurable ? LogIndex.Min(Commit, Durable) : Commit;

    /// <summary>
    /// Bytes of entries that are not yet both on disk and applied on this node. They must stay in memory, regardless of
    /// the size of the cache.
    /// </summary>
    public long UnsettledBytes { get; private set; }

    /// <summary>
    /// Whether a follower accepts more entries. Committed entries wait in memory for the state machine, so there must
    /// be a limit in case it is stuck. Uncommitted entries do not count. The leader limits them itself, and a new
    /// leader can commit nothing before the followers have accepted all of them and its own first entry.
    /// </summary>
    public bool HasRoom => _unappliedBytes < _options.MaxUncommittedBytes;

    public SnapshotMark? Snapshot { get; private set; }

    public Membership Membership => _configurations.Current;

    public LogIndex MembershipIndex => _configurations.CurrentIndex;

    /// <inheritdoc cref="ConfigurationHistory.LastCommitted"/>
    public (LogIndex Index, Membership Membership) LastCommitted => _configurations.LastCommitted(Commit);

    public Seating Seating
    {
        get
        {
            var (current, committed) = (Membership, LastCommitted.Membership);
            if (_seating?.Current != current || _seating.Value.Committed != committed)
                _seating = (current, committed, new Seating(current, committed));
            return _seating.Value.Seating;
        }
    }

    /// <inheritdoc cref="ConfigurationHistory.MayBeNeeded"/>
    public bool MayBeNeeded(NodeId voter) => _configurations.MayBeNeeded(voter);

    /// <summary>The newest write asked for.</summary>
    public long Sequence => _sequence;

    /// <summary>The newest write that is not on disk yet, or 0.</summary>
    public long PendingSequence => _durability.Sequence < _sequence ? _sequence : 0;

    public long DurableSequence => _durability.Sequence;

    /// <summary>The memory that an entry needs.</summary>
    public static long CostOf(ReadOnlyMemory<byte> payload) => payload.Length + EntryOverheadBytes;

    /// <summary>The newest committed proposal of this process.</summary>
    public long CommittedNumberOf(NodeId node, long process) => _proposals.NumberOf(node, process);

    /// <summary>The process of this node's newest committed proposal, or 0.</summary>
    public long CommittedProcessOf(NodeId node) => _proposals.Of(node).Process;

    /// <summary>The newest proposals in the whole log, including uncommitted entries.</summary>
    public DuplicateFilter AllProposals()
    {
        var all = new DuplicateFilter(_proposals.ToArray());
        for (var index = Commit.Next; index <= LastIndex; index = index.Next)
            all.Add(_view.Entry(index).Proposal);
        return all;
    }

    /// <returns>Whether another configuration is in force now.</returns>
    public bool Append(LogEntry entry)
    {
        _view.Append(entry);
        UnsettledBytes += CostOf(entry.Payload);
        return _configurations.Appended(entry);
    }

    /// <returns>Whether another configuration is in force now.</returns>
    public bool TruncateFrom(LogIndex index)
    {
        Invariant.Require(index > Commit, "what is committed is never truncated");
        for (var gone = index; gone <= LastIndex; gone = gone.Next)
            UnsettledBytes -= CostOf(_view.Entry(gone).Payload);
        _view.TruncateFrom(index);
        _durability.TruncateFrom(index);
        if (index < _unwritten)
        {
            _truncateFrom = _truncateFrom is { } earlier ? LogIndex.Min(earlier, index) : index;
            _unwritten = index;
        }

        return _configurations.TruncatedFrom(index);
    }

    public void CommitTo(LogIndex index)
    {
        Invariant.Require(index <= LastIndex, "only what the log holds is committed");
        if (index <= Commit)
            return;

        Committed(Commit, index);
        Commit = index;
        _configurations.Committed(index);
    }

    public void ConfirmWrite(long sequence)
    {
        _durability.Confirm(sequence);
        Settle();
    }

    public void ConfirmApplied(LogIndex index)
    {
        Invariant.Require(index <= Commit, "only what is committed is applied");
        MoveApplied(LogIndex.Max(Applied, index));
        _handedOut = LogIndex.Max(_handedOut, Applied);
        Settle();
        _view.Evict(LogIndex.Min(Applied, LogIndex.Min(Durable, _unwritten.Previous)));
    }

    /// <summary>A snapshot of this node is on disk. Cuts the log before keepFrom.</summary>
    public void SnapshotTaken(SnapshotMark mark, LogIndex keepFrom)
    {
        if (Snapshot is not null && mark.Index <= Snapshot.Index)
            return;

        Snapshot = mark;

        // Never cut entries after the snapshot, because peers that need older entries get the snapshot.
        var covered = LogIndex.Min(mark.Index, LogIndex.Min(Applied, Durable));
        _view.ForgetBefore(LogIndex.Min(keepFrom, covered.Next));
    }

    /// <summary>A leader's snapshot is on disk and restored into the state machine.</summary>
    /// <returns>False if it contains nothing new.</returns>
    public bool InstallSnapshot(SnapshotMark mark)
    {
        if (mark.Index <= Applied)
            return false;

        Agreement.Require(mark.Index, mark.Term, mark.Lineage);
        Snapshot = mark;
        if (_view.Matches(mark.Index, mark.Term))
        {
            // Raft §7: entries after the snapshot's are kept where the log agrees with it.
            CommitTo(mark.Index);
            MoveApplied(mark.Index);
            _handedOut = LogIndex.Max(_handedOut, mark.Index);
            Settle();
            return true;
        }

        Invariant.Require(mark.Index > Commit, "what is committed is never dropped for a snapshot");
        _view.Reset(mark);
        _configurations.Reset(mark);
        _durability.Reset(mark.Index);
        (_resetTo, _truncateFrom, _unwritten) = (mark, null, mark.Index.Next);
        _proposals = new DuplicateFilter(mark.Proposals);
        Commit = Applied = _handedOut = _settled = mark.Index;
        UnsettledBytes = _unappliedBytes = 0;
        return true;
    }

    /// <summary>Everything that has to be written, as one write, or null.</summary>
    public Effect.Write? TakeWrite(HardState? hardState)
    {
        var entries = LastIndex >= _unwritten
            ? _view.Slice(_unwritten, LastIndex, int.MaxValue, long.MaxValue)
            : [];
        if (entries.Length == 0 && hardState is null && _truncateFrom is null && _resetTo is null)
            return null;

        var write = new Effect.Write
        {
            Sequence = ++_sequence,
            ResetTo = _resetTo,
            TruncateFrom = _truncateFrom,
            Entries = entries,
            HardState = hardState,
            Commit = Commit,
        };
        _durability.Wrote(_sequence, LastIndex);
        (_resetTo, _truncateFrom, _unwritten) = (null, null, LastIndex.Next);
        return write;
    }

    /// <summary>
    /// The next committed entries to apply. Null if there are none, or if enough are handed out already.
    /// </summary>
    public Effect.Apply? TakeApply()
    {
        var room = _options.MaxUnappliedEntries - (int)(_handedOut - Applied);
        if (_handedOut >= Applicable || room <= 0)
            return null;

        var entries = _view.Slice(_handedOut.Next, Applicable, room, _options.MaxApplyBytes);
        _handedOut = entries[^1].Index;
        return new Effect.Apply(entries);
    }

    private void Settle()
    {
        for (var upTo = LogIndex.Min(Applied, Durable); _settled < upTo; _settled = _settled.Next)
            UnsettledBytes -= CostOf(_view.Entry(_settled.Next).Payload);
    }

    private void Committed(LogIndex from, LogIndex upTo)
    {
        for (var index = from; index < upTo; index = index.Next)
        {
            var entry = _view.Entry(index.Next);
            _unappliedBytes += CostOf(entry.Payload);
            _proposals.Add(entry.Proposal);
        }
    }

    private void MoveApplied(LogIndex index)
    {
        for (; Applied < index; Applied = Applied.Next)
            _unappliedBytes -= CostOf(_view.Entry(Applied.Next).Payload);
    }
}

/// <summary>The state that a node finds on its disk.</summary>
/// <param name="HardState">Its term and vote.</param>
/// <param name="Snapshot">The newest snapshot, already restored into the state machine; null before the first.</param>
/// <param name="Entries">The log after the applied entries, without gaps. All of it is durable.</param>
/// <param name="Commit">The last entry that is known to be committed. At least the index of the snapshot.</param>
internal sealed record RecoveredState(
    HardState HardState, SnapshotMark? Snapshot, IReadOnlyList<LogEntry> Entries, LogIndex Commit)
{
    /// <summary>
    /// For a node that joins a cluster: the membership that it received, until the log contains one. The node is not a
    /// member of it, so it does not start elections.
    /// </summary>
    public Membership? Told { get; init; }

    /// <summary>The last entry in the state machine: from the snapshot, or applied while the log was read.</summary>
    public LogIndex Applied { get; init; } = Snapshot?.Index ?? LogIndex.Zero;

    /// <summary>
    /// Some entries between the snapshot and <see cref="Applied"/>: the first one of each term, and all configurations.
    /// The others are only on disk.
    /// </summary>
    public IReadOnlyList<LogEntry> Landmarks { get; init; } = [];

    /// <summary>The newest proposal of each node up to <see cref="Applied"/>.</summary>
    public ImmutableArray<ProposalId> Proposals { get; init; } = Snapshot?.Proposals ?? [];
}

/// <summary>
/// Tracks which entries are on this node's disk. Each write is stored with its last index. A truncation lowers these
/// indexes, so that a late report about replaced entries does not confirm the new ones.
/// </summary>
internal sealed class Durability(LogIndex start)
{
    private readonly List<(long Sequence, LogIndex Last)> _pending = [];

    /// <summary>The last entry on disk.</summary>
    public LogIndex Index { get; private set; } = start;

    /// <summary>The last write on disk.</summary>
    public long Sequence { get; private set; }

    public void Wrote(long sequence, LogIndex last) => _pending.Add((sequence, last));

    public void Confirm(long sequence)
    {
        Invariant.Require(sequence >= Sequence, "writes become durable in order");
        Sequence = sequence;
        var done = 0;
        while (done < _pending.Count && _pending[done].Sequence <= sequence)
            Index = LogIndex.Max(Index, _pending[done++].Last);
        _pending.RemoveRange(0, done);
    }

    public void TruncateFrom(LogIndex index)
    {
        Index = LogIndex.Min(Index, index.Previous);
        for (var i = 0; i < _pending.Count; i++)
            _pending[i] = _pending[i] with { Last = LogIndex.Min(_pending[i].Last, index.Previous) };
    }

    /// <summary>The log starts again after an installed snapshot, which is already on disk.</summary>
    public void Reset(LogIndex snapshot)
    {
        _pending.Clear();
        Index = snapshot;
    }
}

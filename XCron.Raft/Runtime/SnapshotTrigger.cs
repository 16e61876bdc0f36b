using System.Collections.Immutable;
using XCron.Raft.Core;

namespace XCron.Raft.Runtime;

/// <summary>
/// Decides when to take a snapshot, and knows its position in the log. Owned by the applier. There is at most one
/// snapshot at a time.
/// </summary>
internal sealed class SnapshotTrigger
{
    /// <summary>
    /// After a failure, the next snapshot is due when the log has grown by this fraction of the normal size.
    /// </summary>
    private const int RetryShare = 1024;

    private readonly long _logBytes;
    private readonly Action<SnapshotMark, ISnapshotView> _write;
    private readonly List<TaskCompletionSource<LogIndex>> _waiting = [];
    private Membership _membership;
    private LogIndex _membershipIndex;
    private DuplicateFilter _proposals;
    private Lineage _lineage;
    private long _bytesSince;
    private bool _isWriting;

    // How many of the waiting callers asked before the current snapshot was taken. The others wait for the next one.
    private int _served;

    /// <param name="logBytes">How many payload bytes are applied between two snapshots.</param>
    /// <param name="start">The position and the membership of the state machine at the start.</param>
    /// <param name="snapshot">The snapshot in the state machine, or null.</param>
    /// <param name="write">Writes the view to disk on another thread and posts <see
    /// cref="ApplierJob.SnapshotEnded"/>.</param>
    public SnapshotTrigger(
        long logBytes,
        (Membership Membership, LogIndex Index) start,
        SnapshotMark? snapshot,
        Action<SnapshotMark, ISnapshotView> write)
    {
        _proposals = new DuplicateFilter(snapshot?.Proposals ?? []);
        _lineage = Lineage.Of(snapshot);
        _logBytes = logBytes;
        _write = write;
        (_membership, _membershipIndex) = start;
    }

    /// <summary>The newest applied proposal of each node.</summary>
    public ImmutableArray<ProposalId> Proposals => _proposals.ToArray();

    /// <summary>
    /// The last command that the state already had at the start. Until the applier has got there, a snapshot would
    /// contain more than its index says.
    /// </summary>
    public LogIndex NotBefore { get; set; }

    /// <summary>Call this for every entry before it is applied.</summary>
    public void Count(LogEntry entry)
    {
        const int EntryOverheadBytes = 32;
        _bytesSince += entry.Payload.Length + EntryOverheadBytes;
        _proposals.Add(entry.Proposal);
        _lineage = _lineage.Append(entry);
        if (entry.Kind != EntryKind.Configuration)
            return;

        _membership = Membership.Decode(entry.Payload.Span);
        _membershipIndex = entry.Index;
    }

    public void TakeIfDue(IStateMachine stateMachine, LogIndex applied, Term term)
    {
        if (!_isWriting && applied >= NotBefore && (_bytesSince >= _logBytes || _waiting.Count > 0))
            Take(stateMachine, applied, term);
    }

    /// <summary>Takes a snapshot now, or right after the current one.</summary>
    public void Request(TaskCompletionSource<LogIndex> done, IStateMachine stateMachine, LogIndex applied, Term term)
    {
        if (applied == LogIndex.Zero)
        {
            done.TrySetResult(LogIndex.Zero);
            return;
        }

        _waiting.Add(done);
        TakeIfDue(stateMachine, applied, term);
    }

    public void Ended(SnapshotMark? mark)
    {
        _isWriting = false;

        // The log may have filled the disk. In the meantime, deleted data may have made the snapshot small enough.
        if (mark is null)
            _bytesSince = Math.Max(_bytesSince, _logBytes - Math.Max(1, _logBytes / RetryShare));
        foreach (var done in _waiting[.._served])
        {
            if (mark is null)
                done.TrySetException(new IOException("The snapshot could not be written. The log messages say why."));
            else
                done.TrySetResult(mark.Index);
        }

        _waiting.RemoveRange(0, _served);
    }

    public void Restored(SnapshotMark mark)
    {
        _membership = mark.Membership;
        _membershipIndex = mark.MembershipIndex;
        _proposals = new DuplicateFilter(mark.Proposals);
        _lineage = Lineage.Of(mark);
        _bytesSince = 0;
    }

    public void EndWaits()
    {
        foreach (var done in _waiting)
            done.TrySetCanceled();
    }

    private void Take(IStateMachine stateMachine, LogIndex applied, Term term)
    {
        _bytesSince = 0;
        _isWriting = true;
        _served = _waiting.Count;
        var mark = new SnapshotMark(applied, term, _membership, _membershipIndex)
        {
            Proposals = Proposals, Lineage = _lineage,
        };
        stateMachine.SnapshotBegins(applied, term);
        _write(mark, stateMachine.Capture());
    }
}

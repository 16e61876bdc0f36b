using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Tasks.Sources;

namespace XCron.Raft.Runtime;

/// <summary>
/// A proposal and the awaitable for its outcome in one pooled object. It returns to the pool when the outcome is read,
/// so the ValueTask must be awaited exactly once.
/// </summary>
internal sealed class Proposal : NodeInput, IValueTaskSource<ProposeOutcome>
{
    private readonly ProposalPool _pool;
    private ManualResetValueTaskSourceCore<ProposeOutcome> _completion;

    // The timestamp of the proposal, or 0 if nobody listens to the metric.
    private long _began;

    internal Proposal(ProposalPool pool)
    {
        _pool = pool;
        _completion.RunContinuationsAsynchronously = true;
    }

    public ReadOnlyMemory<byte> Payload { get; private set; }

    /// <summary>The time of the proposal, in ms of the node's monotonic clock.</summary>
    public long StartMs { get; private set; }

    public ProposalUrgency Urgency { get; private set; }

    /// <summary>The term to which it is bound, or null.</summary>
    public Term? Term { get; private set; }

    /// <summary>Valid when the core has accepted the proposal.</summary>
    public long Number { get; set; }

    public ValueTask<ProposeOutcome> Outcome => new(this, _completion.Version);

    /// <summary>Copies the payload, because the log sends it to slow followers long after the outcome.</summary>
    public void Begin(ReadOnlyMemory<byte> payload, long nowMs, ProposalUrgency urgency = default, Term? term = null)
    {
        var copy = GC.AllocateUninitializedArray<byte>(payload.Length);
        payload.Span.CopyTo(copy);
        Term = term;
        Payload = copy;
        Urgency = urgency;
        StartMs = nowMs;
        _began = RaftMetrics.ProposalSeconds.Enabled ? TimeProvider.System.GetTimestamp() : 0;
    }

    /// <summary>Called exactly once for each proposal.</summary>
    public void Complete(ProposeOutcome outcome)
    {
        if (outcome is ProposeOutcome.Unknown)
            RaftMetrics.ProposalsUnknown.Add(1);
        _completion.SetResult(outcome);
    }

    ProposeOutcome IValueTaskSource<ProposeOutcome>.GetResult(short token)
    {
        // Measured here, so that the proposer pays for it and not the applier.
        var outcome = _completion.GetResult(token);
        if (_began != 0 && outcome is ProposeOutcome.Applied)
            RaftMetrics.ProposalSeconds.Record(TimeProvider.System.GetElapsedTime(_began).TotalSeconds);
        Payload = default;
        _completion.Reset();
        _pool.Return(this);
        return outcome;
    }

    ValueTaskSourceStatus IValueTaskSource<ProposeOutcome>.GetStatus(short token) => _completion.GetStatus(token);

    void IValueTaskSource<ProposeOutcome>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);
}

/// <summary>The pool of proposals. Thread-safe. Its size is limited.</summary>
internal sealed class ProposalPool
{
    private const int Kept = 4096;

    private readonly ConcurrentQueue<Proposal> _idle = new();
    private int _count;

    public Proposal Rent()
    {
        if (!_idle.TryDequeue(out var proposal))
            return new Proposal(this);

        Interlocked.Decrement(ref _count); // pairs with Return
        return proposal;
    }

    public void Return(Proposal proposal)
    {
        if (Interlocked.Increment(ref _count) <= Kept)
            _idle.Enqueue(proposal);
        else
            Interlocked.Decrement(ref _count);
    }
}

/// <summary>
/// The proposals of this process that have no outcome yet, by number. The loop adds them and ends old ones. The applier
/// completes them.
/// </summary>
/// <param name="self">The node that makes these proposals.</param>
internal sealed class AwaitedOutcomes(NodeId self)
{
    public static readonly ProposeOutcome UnknownOutcome = new ProposeOutcome.Unknown();
    private static readonly ProposeOutcome PassedOver = new ProposeOutcome.Rejected(RejectReason.Overloaded);
    private static readonly ProposeOutcome TermEnded = new ProposeOutcome.Rejected(RejectReason.TermEnded);

    private readonly Lock _gate = new();
    private readonly Dictionary<long, Proposal> _pending = [];

    // Invariant: none below is pending.
    private long _oldest = 1;

    /// <summary>Set only while no proposal is pending.</summary>
    public long Process
    {
        private get;
        set
        {
            lock (_gate)
                field = value;
        }
    }

    public int Count
    {
        get
        {
            lock (_gate)
                return _pending.Count;
        }
    }

    public void Add(Proposal proposal)
    {
        lock (_gate)
            _pending.Add(proposal.Number, proposal);
    }

    /// <summary>
    /// Moves the proposal of each entry in the batch to <paramref name="taken"/>, or null if this process did not
    /// propose the entry. Numbers rise along the log. So if an older proposal is still pending, it has no entry and
    /// never will, and is rejected.
    /// </summary>
    public void Take(ReadOnlySpan<LogEntry> batch, List<Proposal?> taken)
    {
        lock (_gate)
        {
            foreach (var entry in batch)
            {
                if (entry.Proposal.Node != self || entry.Proposal.Process != Process)
                {
                    taken.Add(null);
                    continue;
                }

                EndBefore(entry.Proposal.Number, static skipped => skipped.Term is null ? PassedOver : TermEnded);
                taken.Add(_pending.Remove(entry.Proposal.Number, out var proposal) ? proposal : null);
            }
        }
    }

    public bool TryTake(long number, [MaybeNullWhen(false)] out Proposal proposal)
    {
        lock (_gate)
            return _pending.Remove(number, out proposal);
    }

    /// <summary>The oldest proposal, if it is older than the given time.</summary>
    public bool TryTakeOlder(long startMs, [MaybeNullWhen(false)] out Proposal proposal)
    {
        lock (_gate)
        {
            proposal = null;
            if (_pending.Count == 0)
                return false;

            while (!_pending.TryGetValue(_oldest, out proposal))
                _oldest++;
            return proposal.StartMs < startMs && _pending.Remove(_oldest);
        }
    }

    /// <summary>
    /// A snapshot replaced the entries. It does not contain which proposals were applied, and with what result.
    /// </summary>
    public void Restored(SnapshotMark mark)
    {
        var newest = mark.Proposals.FirstOrDefault(id => id.Node == self);
        lock (_gate)
        {
            if (newest.Process == Process)
                EndBefore(newest.Number + 1, static _ => UnknownOutcome);
        }
    }

    private void EndBefore(long number, Func<Proposal, ProposeOutcome> outcomeOf)
    {
        for (; _oldest < number && _pending.Count > 0; _oldest++)
        {
            if (_pending.Remove(_oldest, out var proposal))
                proposal.Complete(outcomeOf(proposal));
        }

        _oldest = Math.Max(_oldest, number);
    }
}

using System.Runtime.InteropServices;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Passes granted attempts from the applier to the dispatcher. Also tracks which attempts are granted and not yet
/// recorded, so that none is sent twice. Its size is limited by the open runs: each has at most one attempt, which
/// needs about 100 bytes. Thread-safe. Never waits.
/// </summary>
internal sealed class AttemptInbox(Endpoints endpoints, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly ChangeSignal _signal = new();

    // The attempt of each run.
    private readonly Dictionary<RunKey, int> _known = [];
    private readonly Dictionary<string, QueueLimiter> _paces = new(StringComparer.Ordinal);

    private List<GrantedAttempt> _filling = [];

    public Endpoints Endpoints => endpoints;

    /// <summary>The attempts that are waiting, in progress, or have an unrecorded result.</summary>
    public int OpenCount
    {
        get
        {
            lock (_gate)
                return _known.Count;
        }
    }

    /// <summary>Adds the open attempt of a run, unless it is already known.</summary>
    public void Offer(TaskRecord record, OpenRun run)
    {
        var kind = Lane.KindOf(record, run, run.ClaimedMs);
        var lane = endpoints.Open(record.Id.Value, record.Definition, kind, record.Queue?.Name ?? "");
        if (!TryAdd(record, run, lane, out var isFirst))
            endpoints.Close(lane);

        // The first one wakes the dispatcher.
        if (isFirst)
            _signal.Set();
    }

    /// <summary>Removes an attempt that is recorded or no longer belongs to this session.</summary>
    public void Forget(long task, long runSequence, int attempt)
    {
        lock (_gate)
        {
            var key = new RunKey(task, runSequence);
            if (_known.TryGetValue(key, out var known) && known == attempt)
                _known.Remove(key);
        }
    }

    /// <summary>The pace at which this session sends the callbacks of a queue.</summary>
    public QueueLimiter PaceOf(string queue)
    {
        lock (_gate)
        {
            if (!_paces.TryGetValue(queue, out var pace))
                _paces.Add(queue, pace = new QueueLimiter(time));
            return pace;
        }
    }

    public void ForgetQueues(Func<string, bool> isDeleted)
    {
        lock (_gate)
        {
            foreach (var queue in _paces.Keys)
            {
                if (isDeleted(queue))
                    _paces.Remove(queue);
            }
        }
    }

    /// <summary>Takes all new attempts and leaves an empty list. For the dispatcher.</summary>
    public List<GrantedAttempt> Swap(List<GrantedAttempt> empty)
    {
        lock (_gate)
        {
            var full = _filling;
            _filling = empty;
            return full;
        }
    }

    /// <summary>Wakes the dispatcher to check the postponed attempts.</summary>
    public void Nudge() => _signal.Set();

    public ValueTask WaitAsync(CancellationToken cancellationToken) => _signal.WaitAsync(cancellationToken);

    private bool TryAdd(TaskRecord record, OpenRun run, Lane lane, out bool isFirst)
    {
        lock (_gate)
        {
            var key = new RunKey(record.Id.Value, run.Sequence);
            ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(_known, key, out var exists);
            isFirst = false;
            if (exists && known == run.Attempt)
                return false;
            known = run.Attempt;
            var pace = record.Queue is { } queue ? PaceOf(queue.Name) : null;
            pace?.Claimed();
            var ticket = new AttemptTicket(record.Id, run.Sequence, run.Attempt, record.Revision)
            {
                Pace = pace,
                Lane = lane,
                QueueSlots = record.Queue?.Limits.MaxConcurrent ?? 0,
            };
            _filling.Add(new GrantedAttempt(ticket, record.DefinitionBytes.Length));
            isFirst = _filling.Count == 1;
            return true;
        }
    }

    private readonly record struct RunKey(long Task, long Sequence)
    {
        /// <summary>Consecutive tasks get consecutive buckets, so a burst stays in the processor's cache.</summary>
        public override int GetHashCode() => (Task + Sequence).GetHashCode();
    }
}

/// <summary>A new attempt with the size of its task's definition.</summary>
internal readonly record struct GrantedAttempt(AttemptTicket Ticket, int DefinitionBytes);

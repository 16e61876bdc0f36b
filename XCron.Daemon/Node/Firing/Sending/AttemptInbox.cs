using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Passes granted attempts from the applier to the dispatcher. Also tracks which attempts are granted and not yet
/// recorded, so that none is sent twice. Its size is limited by the open runs: each has at most one attempt, which
/// needs about 100 bytes. Thread-safe. Never waits.
/// </summary>
internal sealed class AttemptInbox(FiringLoad load)
{
    private readonly Lock _gate = new();
    private readonly ChangeSignal _signal = new();

    // The number of the open attempt of each run. Invariant: load.OpenAttempts is the count of these.
    private readonly Dictionary<RunKey, int> _known = [];

    private List<GrantedAttempt> _filling = [];

    public FiringLoad Load => load;

    public Endpoints Endpoints => load.Endpoints;

    /// <inheritdoc cref="FiringLoad.OpenAttempts"/>
    public int OpenCount => load.OpenAttempts;

    /// <summary>Adds the open attempt of a run, unless it is already known.</summary>
    public void Offer(TaskRecord record, OpenRun run)
    {
        var kind = Lane.KindOf(record, run, run.ClaimedMs);
        var lane = Endpoints.Open(record.Id.Value, record.Definition, kind, record.Queue?.Name ?? "");
        if (!TryAdd(record, run, lane, out var isFirst))
            Endpoints.Close(lane);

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
            load.OpenAttempts = _known.Count;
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
            load.OpenAttempts = _known.Count;
            var limiter = record.Queue is { } queue ? load.LimiterOf(queue.Name) : null;
            limiter?.Claimed();
            var ticket = new AttemptTicket(record.Id, run.Sequence, run.Attempt, record.Revision)
            {
                Limiter = limiter,
                Lane = lane,
                QueueSlots = record.Queue?.Limits.MaxConcurrent ?? 0,
                MayBeSlow = SlowCalls.ArePossible(record.Definition),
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

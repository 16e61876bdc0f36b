using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using XCron.Daemon.Basics.Timing;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Passes granted attempts from the applier to the dispatcher. Also tracks which attempts are granted and not yet
/// recorded, so that none is sent twice. Its size is limited by the open runs: each has at most one attempt, which
/// needs 80 bytes. Thread-safe. Never waits.
/// </summary>
internal sealed class AttemptInbox(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly ChangeSignal _signal = new();

    // The attempt of each run.
    private readonly Dictionary<RunKey, int> _known = [];
    private readonly Dictionary<string, QueuePace> _paces = new(StringComparer.Ordinal);

    // The attempts of each target that have not ended, and at which number of them the timing loop wants to know.
    private readonly Dictionary<TargetId, (int Open, int WakeAt)> _targets = [];
    private List<GrantedAttempt> _filling = [];

    /// <summary>Called when a target has come down to the number that was given to <see cref="OpenOf"/>.</summary>
    public Action TargetHasRoom { get; init; } = static () => { };

    public ServiceAccounts Accounts { get; init; } = new();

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
        var target = TargetId.Of(record.Definition, Accounts);
        lock (_gate)
        {
            var key = new RunKey(record.Id.Value, run.Sequence);
            ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(_known, key, out var exists);
            if (exists && known == run.Attempt)
                return;
            known = run.Attempt;
            var pace = record.Queue is { } queue ? PaceOf(queue.Name) : null;
            pace?.Claimed();
            ref var load = ref CollectionsMarshal.GetValueRefOrAddDefault(_targets, target, out exists);
            load = exists ? (load.Open + 1, load.WakeAt) : (1, -1);
            var ticket = new AttemptTicket(record.Id, run.Sequence, run.Attempt, record.Revision)
            {
                Pace = pace,
                Target = target,
            };
            _filling.Add(new GrantedAttempt(ticket, record.DefinitionBytes));
            if (_filling.Count > 1)
                return; // the first one has woken the dispatcher
        }

        _signal.Set();
    }

    /// <summary>An attempt needs its target no more. Call this once for each ticket.</summary>
    public void Ended(TargetId target)
    {
        bool hasRoom;
        lock (_gate)
        {
            ref var load = ref CollectionsMarshal.GetValueRefOrNullRef(_targets, target);
            hasRoom = --load.Open == load.WakeAt;
            if (load.Open == 0)
                _targets.Remove(target);
        }

        if (hasRoom)
            TargetHasRoom();
    }

    /// <summary>The number of attempts to a target that are waiting or in progress.</summary>
    /// <param name="target">The target.</param>
    /// <param name="wakeAt">See <see cref="TargetHasRoom"/>. It replaces the number of an earlier call.</param>
    public int OpenOf(TargetId target, int wakeAt)
    {
        lock (_gate)
        {
            ref var load = ref CollectionsMarshal.GetValueRefOrNullRef(_targets, target);
            if (Unsafe.IsNullRef(ref load))
                return 0;
            load.WakeAt = wakeAt;
            return load.Open;
        }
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
    public QueuePace PaceOf(string queue)
    {
        lock (_gate)
        {
            if (!_paces.TryGetValue(queue, out var pace))
                _paces.Add(queue, pace = new QueuePace(time));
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
            (var full, _filling) = (_filling, empty);
            return full;
        }
    }

    /// <summary>Wakes the dispatcher to check the postponed attempts.</summary>
    public void Nudge() => _signal.Set();

    public ValueTask WaitAsync(CancellationToken cancellationToken) => _signal.WaitAsync(cancellationToken);

    private readonly record struct RunKey(long Task, long Sequence)
    {
        /// <summary>Consecutive tasks get consecutive buckets, so a burst stays in the processor's cache.</summary>
        public override int GetHashCode() => (Task + Sequence).GetHashCode();
    }
}

/// <summary>A new attempt with the definition of its task, from which the dispatcher reads the target.</summary>
internal readonly record struct GrantedAttempt(AttemptTicket Ticket, byte[] Definition);

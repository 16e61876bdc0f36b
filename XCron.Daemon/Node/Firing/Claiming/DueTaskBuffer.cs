using System.Runtime.InteropServices;
using XCron.Daemon.Platform.Timing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Passes due tasks from the timing loop to the claims, in the order of their turns. The timing loop adds a task again
/// only after <see cref="ClaimBatcher"/> has released it, so no task is here twice. The timing loop also leaves its
/// reports of waiting runs here, which go into the log with the next command of claims. Thread-safe.
/// </summary>
internal sealed class DueTaskBuffer
{
    private readonly Lock _gate = new();
    private readonly Queue<DueTask> _tasks = new();

    // The tasks that did not fit into the last command. They count until the next PutOff, also while they are taken.
    // Otherwise the timing loop would fill their place each time, until no other task could have its turn.
    private readonly List<DueTask> _putOff = [];
    private List<QueueWait> _waits = [];
    private List<TargetWait> _targetWaits = [];
    private readonly ChangeSignal _signal = new();

    public int Count
    {
        get
        {
            lock (_gate)
                return _tasks.Count + _putOff.Count;
        }
    }

    public void Add(List<DueTask> tasks)
    {
        lock (_gate)
        {
            foreach (var task in CollectionsMarshal.AsSpan(tasks))
                _tasks.Enqueue(task);
        }

        _signal.Set();
    }

    /// <summary>Wakes the claiming loop.</summary>
    public void Nudge() => _signal.Set();

    /// <summary>
    /// Adds the tasks that were put off to the list, and then moves others until it has this many. Returns whether
    /// there are more. Call <see cref="PutOff"/> before the next call.
    /// </summary>
    public bool Take(List<DueTask> taken, int most)
    {
        lock (_gate)
        {
            taken.AddRange(_putOff);
            while (taken.Count < most && _tasks.TryDequeue(out var task))
                taken.Add(task);
            return _tasks.Count > 0;
        }
    }

    /// <summary>Sets which of the taken tasks are left for the next command.</summary>
    public void PutOff(List<DueTask> tasks)
    {
        lock (_gate)
        {
            _putOff.Clear();
            _putOff.AddRange(tasks);
        }
    }

    /// <summary>Sets the changed numbers of waiting runs in queues, for the next command.</summary>
    public void SetQueueWaits(List<QueueWait> waits)
    {
        lock (_gate)
            _waits = waits;
        _signal.Set();
    }

    /// <summary>Sets the periods in which due runs have waited for busy targets, for the next command.</summary>
    public void SetTargetWaits(List<TargetWait> waits)
    {
        lock (_gate)
            _targetWaits = waits;
        _signal.Set();
    }

    /// <summary>Moves both kinds of waits into the command.</summary>
    public void TakeWaits(ClaimRuns command)
    {
        lock (_gate)
        {
            command.Waits.Add(_waits);
            _waits.Clear();
            command.TargetWaits.Add(_targetWaits);
            _targetWaits.Clear();
        }
    }

    public ValueTask WaitAsync(CancellationToken cancellationToken) => _signal.WaitAsync(cancellationToken);
}

/// <summary>A task whose turn it is to be claimed.</summary>
/// <remarks>
/// HeldSinceMs is when it would have been claimed if its target had been free, or 0 if it has not waited. IsTooLate
/// says that it comes from a ready queue of the kind <see cref="ReadyKind.TooLate"/>.
/// </remarks>
internal readonly record struct DueTask(long Id, long HeldSinceMs = 0, bool IsTooLate = false);

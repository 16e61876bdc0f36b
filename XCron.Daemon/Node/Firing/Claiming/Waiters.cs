using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Remembers which tasks of this session <see cref="TaskAgenda"/> must arm again although their records have not
/// changed. A task with in_order waits for its <i>blocking task</i>, the task whose unsettled time holds it back. A
/// retrying task waits for the end of an outage at its service. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// No wake-up is lost, because the applier reports a blocking task after it has changed it. So the loop has either seen
/// that change when it noted the wait, or gets the report in a later iteration. A task that no longer waits stays here
/// until its blocking task changes, which does no harm.
/// </remarks>
internal sealed class Waiters
{
    private readonly Dictionary<TaskId, HashSet<TaskId>> _byBlocker = [];
    private readonly Dictionary<long, ServiceKey> _retrying = [];
    private readonly Queue<TaskId> _woken = [];
    private readonly HashSet<TaskId> _isWoken = [];

    public bool HasWoken => _woken.Count > 0;

    public void Add(TaskId waiter, BlockingTime blocking)
    {
        var blocker = blocking.Task?.Id ?? BlockingTime.Missing;
        if (!_byBlocker.TryGetValue(blocker, out var waiters))
        {
            waiters = [];
            _byBlocker[blocker] = waiters;
        }

        waiters.Add(waiter);
    }

    /// <summary>Wakes the tasks that wait for this blocking task. Null wakes all.</summary>
    public void Wake(TaskId? blocker)
    {
        if (blocker is { } only)
        {
            WakeWaitersOf(only);
            return;
        }

        foreach (var each in _byBlocker.Keys.ToArray())
            WakeWaitersOf(each);
    }

    public void AddRetrying(TaskRecord task) => _retrying[task.Id.Value] = ServiceKey.Of(task.Definition);

    public void RemoveRetrying(long id)
    {
        const int ManyTasks = 1024;
        if (_retrying.Count == 0 || !_retrying.Remove(id))
            return;

        // Frees the memory of a large outage.
        if (_retrying.Capacity > Math.Max(ManyTasks, 8 * _retrying.Count))
            _retrying.TrimExcess();
    }

    public void RemoveRetrying(Func<long, bool> isRemoved)
    {
        foreach (var id in _retrying.Keys.Where(isRemoved))
            _retrying.Remove(id);
    }

    /// <summary>Wakes the retrying tasks of these endpoints and hosts.</summary>
    public void WakeRetrying(HashSet<uint> services)
    {
        foreach (var (id, service) in _retrying)
        {
            if (services.Contains(service.Endpoint) || services.Contains(service.Host))
                Enqueue(new TaskId(id));
        }
    }

    public bool TryTakeWoken(out TaskId waiter) => _woken.TryDequeue(out waiter) && _isWoken.Remove(waiter);

    private void WakeWaitersOf(TaskId blocker)
    {
        if (!_byBlocker.Remove(blocker, out var waiters))
            return;
        foreach (var waiter in waiters)
            Enqueue(waiter);
    }

    private void Enqueue(TaskId waiter)
    {
        if (_isWoken.Add(waiter))
            _woken.Enqueue(waiter);
    }
}

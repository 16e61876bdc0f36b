using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Remembers which tasks of this session wait because of in_order, by their <i>holder</i>: the task whose unsettled
/// time holds them back. <see cref="TaskAgenda"/> arms them again when the holder changes. Only for the thread of the
/// timing loop.
/// </summary>
/// <remarks>
/// No wake-up is lost, because the applier reports a holder after it has changed it. So the loop has either seen that
/// change when it noted the wait, or gets the report in a later turn. A task that no longer waits stays here until its
/// holder changes, which does no harm.
/// </remarks>
internal sealed class Waiters
{
    private readonly Dictionary<TaskId, HashSet<TaskId>> _byHolder = [];
    private readonly Queue<TaskId> _woken = [];
    private readonly HashSet<TaskId> _isWoken = [];

    public bool HasWoken => _woken.Count > 0;

    public void Add(TaskId waiter, Hold hold)
    {
        var holder = hold.Task?.Id ?? Hold.Missing;
        if (!_byHolder.TryGetValue(holder, out var waiters))
        {
            waiters = [];
            _byHolder[holder] = waiters;
        }

        waiters.Add(waiter);
    }

    /// <summary>Wakes the tasks that wait for this holder. Null wakes all.</summary>
    public void Wake(TaskId? holder)
    {
        if (holder is { } only)
        {
            WakeWaitersOf(only);
            return;
        }

        foreach (var each in _byHolder.Keys.ToArray())
            WakeWaitersOf(each);
    }

    public bool TryTakeWoken(out TaskId waiter) => _woken.TryDequeue(out waiter) && _isWoken.Remove(waiter);

    private void WakeWaitersOf(TaskId holder)
    {
        if (!_byHolder.Remove(holder, out var waiters))
            return;
        foreach (var waiter in waiters)
        {
            if (_isWoken.Add(waiter))
                _woken.Enqueue(waiter);
        }
    }
}

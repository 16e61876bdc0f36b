namespace XCron.Raft.Tests.Simulation;

/// <summary>The timers of one simulated process.</summary>
/// <param name="nowMs">Its monotonic clock.</param>
internal sealed class ProcessTimers(Func<long> nowMs)
{
    private readonly PriorityQueue<(ProcessTimer Timer, long Setting), (long DueMs, long Order)> _timers = new();
    private long _order;

    /// <summary>When the next timer is due by that clock, or null.</summary>
    public long? NextDueMs
    {
        get
        {
            while (_timers.TryPeek(out var next, out var when))
            {
                if (next.Timer.IsSetAs(next.Setting))
                    return when.DueMs;
                _timers.Dequeue();
            }

            return null;
        }
    }

    public ITimer Create(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ProcessTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    public void Clear() => _timers.Clear();

    /// <summary>Fires what is due by now; to be called as the process. Returns whether there was anything.</summary>
    public bool FireDue()
    {
        var fired = false;
        while (_timers.TryPeek(out var next, out var when) && when.DueMs <= nowMs())
        {
            _timers.Dequeue();
            if (!next.Timer.IsSetAs(next.Setting))
                continue;
            next.Timer.Fire();
            fired = true;
        }

        return fired;
    }

    private void Enter(ProcessTimer timer, long setting, TimeSpan dueTime)
    {
        var dueMs = nowMs() + (long)Math.Ceiling(dueTime.TotalMilliseconds);
        _timers.Enqueue((timer, setting), (dueMs, _order++));
    }

    private sealed class ProcessTimer(ProcessTimers timers, TimerCallback callback, object? state) : ITimer
    {
        private long _setting;
        private bool _isSet;
        private TimeSpan _period;

        public bool IsSetAs(long setting) => _isSet && setting == _setting;

        public void Fire()
        {
            Change(_period, _period);
            callback(state);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _setting++;
            _period = period;
            _isSet = dueTime != Timeout.InfiniteTimeSpan;
            if (_isSet)
                timers.Enter(this, _setting, dueTime);
            return true;
        }

        public void Dispose() => _isSet = false;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

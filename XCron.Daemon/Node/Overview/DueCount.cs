using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Counts the future runs for the timeline, up to the time "ahead" from now. It counts plain one-time tasks by the
/// index, and reads the others. It does so only when somebody asks, and so rarely that it uses at most 2 % of a core.
/// Thread-safe.
/// </summary>
internal sealed class DueCount(ITaskReader tasks, TimeProvider time, TimeSpan ahead) : IDisposable
{
    /// <summary>A count is used for this many times as long as counting took.</summary>
    private const int ReuseFactor = 50;

    /// <summary>
    /// How long one call counts. The next call continues. Reading a million tasks takes 0.4 s.
    /// </summary>
    private static readonly TimeSpan MaxTimePerCall = TimeSpan.FromMilliseconds(100);

    // Guards the fields below.
    private readonly SemaphoreSlim _gate = new(1);

    // The last complete count, and the timestamp until which it is used.
    private DueTable? _current;
    private long _reuseUntil;

    // The next count and the tasks that it does not contain yet. Null while nothing is being counted.
    private DueTable? _next;
    private TaskScan? _uncounted;

    /// <summary>
    /// Adds to each step of the timeline how many runs are due in it, and how many were due but have not started. The
    /// arrays have one element for each step of stepMs, beginning at fromMs.
    /// </summary>
    /// <returns>Whether all tasks were counted. With very many tasks, the first calls return false, and the next calls
    /// count more.</returns>
    public async Task<bool> AddToAsync(
        long fromMs, long stepMs, int[] due, int[] overdue, CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            var started = time.GetTimestamp();
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            var needsNewCount = _current is null || started >= _reuseUntil;
            if (_uncounted is null && needsNewCount)
            {
                _next = new DueTable(nowMs, ahead, tasks.Calendars);
                _uncounted = new TaskScan(tasks)
                {
                    Filter = new() { WithoutTraits = TaskTraits.Paused },
                    DueByMs = nowMs + (long)ahead.TotalMilliseconds,
                    TryCount = _next.TryAdd,
                };
                _reuseUntil = started;
            }

            if (_uncounted is not null && TryCountRest(_next!, _uncounted, started))
            {
                _uncounted.Dispose();
                _current = _next;
                _next = null;
                _uncounted = null;
            }

            _current?.CountRepeatsUntil(fromMs + (stepMs * due.Length));

            // Each call adds its own time, so this covers a count that takes several calls.
            _reuseUntil += (time.GetTimestamp() - started) * ReuseFactor;
            (_current ?? _next!).AddTo(fromMs, stepMs, nowMs, due, overdue);
            return _current is not null;
        }
        finally
        {
            _gate.Release();
        }
    }

    public void Dispose()
    {
        _uncounted?.Dispose();
        _gate.Dispose();
    }

    /// <summary>Returns false if the time of this call has run out before the last task.</summary>
    private bool TryCountRest(DueTable table, TaskScan uncounted, long started)
    {
        const int TasksBetweenClockChecks = 1024;
        for (var count = 1; uncounted.MoveNext(); count++)
        {
            table.Add(new TaskFrame(uncounted.Frame));
            if (count % TasksBetweenClockChecks == 0 && time.GetElapsedTime(started) >= MaxTimePerCall)
                return false;
        }

        return true;
    }
}

/// <summary>
/// How many runs of all tasks are due in each 10 seconds, as of one moment. Even very many tasks usually have few
/// different schedules, so the times are computed once for all tasks with the same schedule. Not thread-safe.
/// </summary>
internal sealed class DueTable(long countedAtMs, TimeSpan ahead, CalendarTable calendars)
{
    /// <summary>The 10 seconds of a step of this table. A step of the timeline (stepMs) can be longer.</summary>
    public const long StepMs = OutcomeCounts.StepMs;

    /// <summary>
    /// Overdue runs are counted at their due times, or at the start of this period if they are older.
    /// </summary>
    private static readonly TimeSpan Behind = TimeSpan.FromDays(1);

    /// <summary>If there are more schedules, only the next run of the other tasks is counted.</summary>
    private const int MaxSchedules = 5000;

    private readonly long _firstStep = (countedAtMs - (long)Behind.TotalMilliseconds) / StepMs;
    private readonly int[] _due = new int[(int)((ahead + Behind).TotalMilliseconds / StepMs)];
    private readonly Dictionary<ScheduleKey, SharedSchedule> _repeating = [];
    private readonly byte[] _keyBuffer = new byte[ScheduleKey.UsualBytes];

    /// <summary>Counts a one-time task that is not due yet. False for any task that must be read.</summary>
    public bool TryAdd(IndexEntry task)
    {
        if ((task.Traits & ~TaskTraits.Delayed) != TaskTraits.None || task.EarliestRunMs <= countedAtMs)
            return false;
        Count(task.EarliestRunMs, 1);
        return true;
    }

    public void Add(in TaskFrame task)
    {
        if (task.Phase == TaskPhase.Paused)
            return;

        // A run that waits for its queue is not overdue.
        if (task.QueuedDueMs != 0 && !IsInQueue(task))
            Count(task.QueuedDueMs, 1);
        if (task.NextDueMs == 0 || IndexOf(task.NextDueMs) >= _due.Length)
            return;

        // A run is not overdue while its jitter delays it.
        var nextMs = task.NextDueMs > countedAtMs ? task.NextDueMs : task.NextRunMs;
        if (nextMs > countedAtMs || !IsInQueue(task))
            Count(nextMs, 1);

        // CountRepeatsUntil counts the runs after the next one, once for each schedule. A one-time task has no key.
        if (ScheduleKey.Of(task, _keyBuffer, calendars) is not { } key)
            return;
        if (_repeating.TryGetValue(key, out var same))
            same.Tasks++;
        else if (_repeating.Count < MaxSchedules)
            _repeating.Add(key.WithOwnBuffer(), new SharedSchedule(key.WithOwnBuffer(), task.NextDueMs, countedAtMs));
    }

    /// <summary>Counts the repeated runs up to the given time, without those that were already counted.</summary>
    public void CountRepeatsUntil(long untilMs)
    {
        foreach (var schedule in _repeating.Values)
        {
            while (schedule.CurrentMs != 0 && schedule.CurrentMs < untilMs && IndexOf(schedule.CurrentMs) < _due.Length)
            {
                if (schedule.MoveNext())
                    Count(schedule.CurrentMs, schedule.Tasks);
            }
        }
    }

    /// <summary>Adds the due runs to the future steps, and the runs that have not started to the past steps.</summary>
    public void AddTo(long fromMs, long stepMs, long nowMs, Span<int> due, Span<int> overdue)
    {
        // Runs that were due within the last second may be just about to start.
        const long StartDelayMs = 1000;
        var countedStep = (countedAtMs - StartDelayMs) / StepMs;
        for (var index = (int)Math.Max(0, IndexOf(fromMs)); index < _due.Length; index++)
        {
            var step = _firstStep + index;
            var timelineStep = ((step * StepMs) - fromMs) / stepMs;
            if (timelineStep >= due.Length)
                return;
            if (timelineStep < 0 || _due[index] == 0)
                continue;

            // The steps between the count and now are left out, because their runs have most likely started.
            if (step < countedStep)
                overdue[(int)timelineStep] += _due[index];
            else if ((step + 1) * StepMs > nowMs)
                due[(int)timelineStep] += _due[index];
        }
    }

    private static bool IsInQueue(in TaskFrame task) => !task.Definition.Queue.IsEmpty;

    private long IndexOf(long dueMs) => (dueMs / StepMs) - _firstStep;

    private void Count(long dueMs, int tasks)
    {
        var index = Math.Max(0, IndexOf(dueMs));
        if (index < _due.Length)
            _due[index] += tasks;
    }
}

using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Counts the runs of the time ahead. For that it must read all tasks that are due in this time. It does so only when
/// somebody asks, and so rarely that it uses at most 2 % of a core. Thread-safe.
/// </summary>
internal sealed class DueCount(ITaskReader tasks, TimeProvider time, TimeSpan ahead) : IDisposable
{
    /// <summary>A count is used for this many times as long as counting took.</summary>
    private const int RestsPerWork = 50;

    /// <summary>
    /// How long one call counts. The next call continues. A million tasks take 0.4 s of processor time.
    /// </summary>
    private static readonly TimeSpan LongestLook = TimeSpan.FromMilliseconds(100);

    // Guards the fields below.
    private readonly SemaphoreSlim _looking = new(1);
    private DueTable? _known;
    private long _goodUntil;

    // The next count and the tasks that it does not contain yet. Null while nothing is being counted.
    private DueTable? _next;
    private TaskScan? _uncounted;

    /// <summary>Adds to each step how many runs are due in it, and how many were due but have not started.</summary>
    /// <returns>Whether all tasks were counted. With very many tasks, the first calls return false, and the next calls
    /// count more.</returns>
    public async Task<bool> AddToAsync(
        long fromMs, long stepMs, int[] due, int[] overdue, CancellationToken cancellationToken)
    {
        await _looking.WaitAsync(cancellationToken);
        try
        {
            var started = time.GetTimestamp();
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            if (_uncounted is null && (_known is null || started >= _goodUntil))
            {
                _next = new DueTable(nowMs, ahead, tasks.Calendars);
                _uncounted = new TaskScan(tasks) { DueByMs = nowMs + (long)ahead.TotalMilliseconds };
                _goodUntil = started;
            }

            if (_uncounted is not null && HasCountedAll(_next!, _uncounted, started))
            {
                _uncounted.Dispose();
                _known = _next;
                _next = null;
                _uncounted = null;
            }

            _known?.Reach(fromMs + (stepMs * due.Length));
            _goodUntil += (time.GetTimestamp() - started) * RestsPerWork;
            (_known ?? _next!).AddTo(fromMs, stepMs, nowMs, due, overdue);
            return _known is not null;
        }
        finally
        {
            _looking.Release();
        }
    }

    public void Dispose()
    {
        _uncounted?.Dispose();
        _looking.Dispose();
    }

    private bool HasCountedAll(DueTable table, TaskScan uncounted, long started)
    {
        const int BetweenLooksAtTheClock = 1024;
        for (var count = 1; uncounted.MoveNext(); count++)
        {
            table.Add(new TaskFrame(uncounted.Frame));
            if (count % BetweenLooksAtTheClock == 0 && time.GetElapsedTime(started) >= LongestLook)
                return false;
        }

        return true;
    }
}

/// <summary>
/// How many runs of all tasks are due in each 10 seconds, as of one moment. Even very many tasks usually have few
/// different schedules, so the times are computed once for all tasks with the same schedule. Not thread-safe.
/// </summary>
internal sealed class DueTable(long madeMs, TimeSpan ahead, CalendarTable calendars)
{
    public const long StepMs = OutcomeCounts.StepMs;

    /// <summary>
    /// Overdue runs are counted at their due times, or at the start of this period if they are older.
    /// </summary>
    private static readonly TimeSpan Behind = TimeSpan.FromDays(1);

    /// <summary>If there are more schedules, only the next run of the other tasks is counted.</summary>
    private const int MostSchedules = 5000;

    private readonly long _firstStep = (madeMs - (long)Behind.TotalMilliseconds) / StepMs;
    private readonly int[] _due = new int[(int)((ahead + Behind).TotalMilliseconds / StepMs)];
    private readonly Dictionary<ScheduleKey, SharedSchedule> _repeating = [];
    private readonly byte[] _terms = new byte[ScheduleKey.UsualBytes];

    public void Add(in TaskFrame task)
    {
        if (task.Phase == TaskPhase.Paused)
            return;

        // A run that waits for its queue is not overdue.
        if (task.QueuedDueMs != 0 && !IsInQueue(task))
            Count(task.QueuedDueMs, 1);
        if (task.NextDueMs == 0 || PlaceOf(task.NextDueMs) >= _due.Length)
            return;

        // A run is not overdue while its jitter delays it.
        var nextMs = task.NextDueMs > madeMs ? task.NextDueMs : task.NextRunMs;
        if (nextMs > madeMs || !IsInQueue(task))
            Count(nextMs, 1);
        if (ScheduleKey.Of(task, _terms, calendars) is not { } key)
            return;
        if (_repeating.TryGetValue(key, out var same))
            same.Tasks++;
        else if (_repeating.Count < MostSchedules)
            _repeating.Add(key.ToKept(), new SharedSchedule(key.ToKept(), task.NextDueMs, madeMs));
    }

    /// <summary>Counts the repeated runs up to the given time, without those that were already counted.</summary>
    public void Reach(long untilMs)
    {
        foreach (var tasks in _repeating.Values)
        {
            while (tasks.LastMs != 0 && tasks.LastMs < untilMs && PlaceOf(tasks.LastMs) < _due.Length)
            {
                if (tasks.MoveOn())
                    Count(tasks.LastMs, tasks.Tasks);
            }
        }
    }

    /// <summary>Adds the due runs to the future steps, and the runs that have not started to the past steps.</summary>
    public void AddTo(long fromMs, long stepMs, long nowMs, Span<int> due, Span<int> overdue)
    {
        // Runs that were due within the last second may be just about to start.
        const long UsualMs = 1000;
        var madeStep = (madeMs - UsualMs) / StepMs;
        for (var place = (int)Math.Max(0, PlaceOf(fromMs)); place < _due.Length; place++)
        {
            var step = _firstStep + place;
            var to = ((step * StepMs) - fromMs) / stepMs;
            if (to >= due.Length)
                return;
            if (to < 0 || _due[place] == 0)
                continue;

            // Runs that became due after this count was made have most likely started.
            if (step < madeStep)
                overdue[(int)to] += _due[place];
            else if ((step + 1) * StepMs > nowMs)
                due[(int)to] += _due[place];
        }
    }

    private static bool IsInQueue(in TaskFrame task) => !task.Definition.Queue.IsEmpty;

    private long PlaceOf(long dueMs) => (dueMs / StepMs) - _firstStep;

    private void Count(long dueMs, int tasks)
    {
        var place = Math.Max(0, PlaceOf(dueMs));
        if (place < _due.Length)
            _due[place] += tasks;
    }
}

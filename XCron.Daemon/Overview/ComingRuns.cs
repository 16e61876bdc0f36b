using XCron.Daemon.Schedules;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Overview;

/// <summary>
/// Finds and counts future runs. To count them, it must read all tasks. It does that only when somebody asks, and so
/// rarely that it uses at most 2 % of a core. Thread-safe.
/// </summary>
internal sealed class ComingRuns(ITaskReader tasks, TimeProvider time) : IDisposable
{
    /// <summary>A count is used for this many times as long as counting took.</summary>
    private const int RestsPerWork = 50;

    /// <summary>
    /// How long one call counts. The next call continues. A million tasks take 0.4 s of processor time.
    /// </summary>
    private static readonly TimeSpan LongestLook = TimeSpan.FromMilliseconds(150);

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
                _next = new DueTable(nowMs);
                _uncounted = new TaskScan(tasks);
                _goodUntil = started;
            }

            if (_uncounted is not null && HasCountedAll(_next!, _uncounted, started))
            {
                _uncounted.Dispose();
                (_known, _next, _uncounted) = (_next, null, null);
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

    /// <summary>Returns the next runs, earliest first.</summary>
    public List<TaskRun> Find(DueQuery query)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var found = new FirstFew<TaskRun, RunPlace>(query.Most);
        var times = new Dictionary<ScheduleKey, List<long>>();
        var terms = new byte[ScheduleKey.UsualBytes];
        using var scan = query.Only is { } only ? new TaskScan(tasks, [only]) : new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (task.NextDueMs == 0 || task.NextDueMs >= query.UntilMs || task.Phase == TaskPhase.Paused ||
                !Offer(found, query, task, task.NextDueMs) || ScheduleKey.Of(task, terms) is not { } key)
            {
                continue;
            }

            if (!times.TryGetValue(key, out var later))
            {
                key = key.ToKept();
                times.Add(key, later = query.TimesAfterFirst(new SharedSchedule(key, task.NextDueMs, nowMs)));
            }

            foreach (var afterFirstMs in later)
            {
                if (!Offer(found, query, task, task.NextDueMs + afterFirstMs))
                    break;
            }
        }

        return found.Take();
    }

    public void Dispose()
    {
        _uncounted?.Dispose();
        _looking.Dispose();
    }

    /// <summary>Returns whether a later run of the same task may also be among the first.</summary>
    private static bool Offer(FirstFew<TaskRun, RunPlace> found, DueQuery query, in TaskFrame task, long dueMs)
    {
        var place = RunPlace.OfDue(dueMs, task.Id);
        if (dueMs < query.SinceMs || query.After is { } after && place.CompareTo(after) <= 0)
            return true;
        if (dueMs >= query.UntilMs || !found.Wants(place))
            return false;
        var run = TaskRun.Due(task, dueMs);
        if (!run.Url.StartsWith(query.UrlPrefix, StringComparison.Ordinal) || (query.Queue ?? run.Queue) != run.Queue
            || (query.OnlyWaiting && run.Queue == TaskQueue.Default))
            return false;
        found.Add(run, place);
        return true;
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

/// <summary>Selects future runs.</summary>
internal sealed record DueQuery
{
    /// <summary>Only runs of this task; null for all tasks.</summary>
    public TaskId? Only { get; init; }

    /// <summary>The start of the period.</summary>
    public required long SinceMs { get; init; }

    /// <summary>The end of the period, exclusive.</summary>
    public required long UntilMs { get; init; }

    /// <summary>The last run of the previous page.</summary>
    public RunPlace? After { get; init; }

    public required string UrlPrefix { get; init; }

    /// <summary>Only runs of this queue; null for all queues.</summary>
    public string? Queue { get; init; }

    /// <summary>Only runs that wait for their queue. Nothing waits in the default queue.</summary>
    public bool OnlyWaiting { get; init; }

    public required int Most { get; init; }

    /// <summary>
    /// Returns the times of a schedule that may be in the result, in milliseconds after the first time.
    /// </summary>
    public List<long> TimesAfterFirst(SharedSchedule schedule)
    {
        // Tasks that share an interval differ by up to one step, so include times that are just too early for the first
        // task.
        var sinceMs = Math.Max(SinceMs, -(After?.EndMs ?? 0)) - DueTable.StepMs;
        var later = new List<long>();
        schedule.SkipTo(sinceMs);
        while (later.Count <= Most && schedule.MoveOn() && schedule.LastMs < UntilMs)
            later.Add(schedule.LastMs - schedule.FirstMs);
        return later;
    }
}

/// <summary>
/// How many runs of all tasks are due in each 10 seconds, as of one moment. Even very many tasks usually have few
/// different schedules, so the times are computed once for all tasks with the same schedule. Not thread-safe.
/// </summary>
internal sealed class DueTable(long madeMs)
{
    public const long StepMs = OutcomeCounts.StepMs;

    /// <summary>Runs after this time are not counted.</summary>
    public static readonly TimeSpan Ahead = TimeSpan.FromDays(8);

    /// <summary>
    /// Overdue runs are counted at their due times, or at the start of this period if they are older.
    /// </summary>
    private static readonly TimeSpan Behind = TimeSpan.FromDays(1);

    /// <summary>If there are more schedules, only the next run of the other tasks is counted.</summary>
    private const int MostSchedules = 5000;

    private readonly long _firstStep = (madeMs - (long)Behind.TotalMilliseconds) / StepMs;
    private readonly int[] _due = new int[(int)((Ahead + Behind).TotalMilliseconds / StepMs)];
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
        if (task.NextDueMs > madeMs || !IsInQueue(task))
            Count(task.NextDueMs, 1);
        if (ScheduleKey.Of(task, _terms) is not { } key)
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

    private static bool IsInQueue(in TaskFrame task) => !EncodedDefinition.QueueOf(task.Definition).IsEmpty;

    private long PlaceOf(long dueMs) => (dueMs / StepMs) - _firstStep;

    private void Count(long dueMs, int tasks)
    {
        var place = Math.Max(0, PlaceOf(dueMs));
        if (place < _due.Length)
            _due[place] += tasks;
    }
}

/// <summary>The times of all tasks that have the same schedule and the same next time.</summary>
/// <param name="key">What the tasks have in common.</param>
/// <param name="firstMs">Their next time.</param>
/// <param name="nowMs">The current time. All times missed before it count as one run.</param>
internal sealed class SharedSchedule(ScheduleKey key, long firstMs, long nowMs)
{
    /// <summary>
    /// At most this many times are computed, which is 8 days of a schedule that runs every minute. For faster
    /// schedules, the later times are estimated from the average interval.
    /// </summary>
    private const int MostComputed = 12_000;

    private readonly ISchedule? _schedule = key.Parse(firstMs);
    private long _runsLeft = key.RunsLeft;
    private int _computed;
    private long _spanMs;

    /// <summary>How many tasks have these times.</summary>
    public int Tasks { get; set; } = 1;

    public long FirstMs { get; } = firstMs;

    /// <summary>The current time of the schedule; 0 if there is none left.</summary>
    public long LastMs { get; private set; } = firstMs;

    /// <summary>Skips all times up to the given one.</summary>
    public void SkipTo(long moment)
    {
        if (moment <= LastMs || _schedule is null)
            return;
        if (key.RunsLeft != long.MaxValue)
            _runsLeft -= _schedule.Count(Math.Max(LastMs, nowMs), moment);
        LastMs = moment;
    }

    /// <summary>Moves to the next time. Returns false if there is none.</summary>
    public bool MoveOn()
    {
        var nextMs = --_runsLeft <= 0 || _schedule is null ? 0
            : _computed < MostComputed ? _schedule.NextAfter(Math.Max(LastMs, nowMs))
            : LastMs + (_spanMs / _computed);
        if (_computed < MostComputed)
        {
            _computed++;
            _spanMs += nextMs - LastMs;
        }

        LastMs = key.EndAtMs != 0 && nextMs > key.EndAtMs ? 0 : nextMs;
        return LastMs != 0;
    }
}

/// <summary>Everything that determines the due times of a periodic task from its next time on.</summary>
/// <param name="Terms">The encoded type, expression and time zone from the beginning of the definition. They stay
/// encoded, because decoding them for each task would be slow.</param>
/// <param name="Next">The next time. For intervals, whose times differ between tasks, it is rounded to 10
/// seconds.</param>
/// <param name="EndAtMs">0 for none.</param>
/// <param name="RunsLeft">How many runs max_runs still allows.</param>
internal readonly record struct ScheduleKey(ReadOnlyMemory<byte> Terms, long Next, long EndAtMs, long RunsLeft)
{
    /// <summary>Enough for most terms.</summary>
    public const int UsualBytes = 256;

    /// <summary>Returns the key of a task, or null if it runs only once.</summary>
    /// <param name="task">The task.</param>
    /// <param name="terms">A buffer for the terms. The key is valid until the buffer is used again.</param>
    public static ScheduleKey? Of(in TaskFrame task, byte[] terms)
    {
        var definition = task.Definition;
        var (termsBytes, endAtMs, runsLeft) = (0, 0L, long.MaxValue);
        var reader = new WireReader(definition);
        while (!reader.AtEnd)
        {
            switch (reader.ReadTag())
            {
                case DefinitionTag.Type:
                    if (reader.ReadVarint() == (ulong)TaskType.OneShot)
                        return null;
                    break;
                case DefinitionTag.Timezone:
                    var timezone = reader.ReadBytes();
                    definition.Overlaps(timezone, out var offset);
                    termsBytes = offset + timezone.Length;
                    break;
                case DefinitionTag.EndAtMs:
                    endAtMs = (long)reader.ReadVarint();
                    break;
                case DefinitionTag.MaxRuns:
                    runsLeft = (long)reader.ReadVarint() - (task.IsNew ? 0 : task.ToRecord().CountedRuns);
                    break;
                case var tag:
                    reader.Skip(tag);
                    break;
            }
        }

        var asked = definition[..termsBytes];
        return new ScheduleKey(
            asked.TryCopyTo(terms) ? terms.AsMemory(0, termsBytes) : asked.ToArray(),
            asked.Contains((byte)'@') ? task.NextDueMs / DueTable.StepMs : task.NextDueMs,
            endAtMs,
            runsLeft);
    }

    public ScheduleKey ToKept() => this with { Terms = Terms.ToArray() };

    public ISchedule? Parse(long startMs)
    {
        var terms = TaskDefinition.Parser.ParseFrom(Terms.Span);
        return (ScheduleParser.Parse(terms.Format, terms.Timezone, startMs) as ScheduleParse.Parsed)?.Schedule;
    }

    public bool Equals(ScheduleKey other) =>
        Next == other.Next && EndAtMs == other.EndAtMs && RunsLeft == other.RunsLeft
        && Terms.Span.SequenceEqual(other.Terms.Span);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.AddBytes(Terms.Span);
        hash.Add(Next);
        return hash.ToHashCode();
    }
}

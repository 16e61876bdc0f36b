using System.Text;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Lists future runs for the API, and counts them for the timeline. It computes the times only once for all tasks that
/// have the same <see cref="ScheduleKey"/>. Thread-safe.
/// </summary>
/// <remarks>
/// Two tasks with "@every 1h" are next due at 9:00:02 and 9:00:05. Both times fall into the same bucket of ten seconds,
/// so the tasks share a key. The later times are computed for the first task, and shifted by three seconds for the
/// second.
/// </remarks>
internal sealed class UpcomingRuns(ITaskReader tasks, TimeProvider time) : IDisposable
{
    /// <summary>Runs after this time are not counted.</summary>
    private static readonly TimeSpan Ahead = TimeSpan.FromDays(8);

    /// <summary>Few tasks are due within this time, so their count is cheap and can be fresh.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromMinutes(20);

    // _soon counts twice as far as it is asked, because a count is reused while the time moves on.
    private readonly DueCount _soon = new(tasks, time, Soon * 2);
    private readonly DueCount _all = new(tasks, time, Ahead);

    /// <inheritdoc cref="DueCount.AddToAsync"/>
    public Task<bool> AddToAsync(
        long fromMs, long stepMs, int[] due, int[] overdue, CancellationToken cancellationToken)
    {
        var isSoon = fromMs + (stepMs * due.Length) <= (time.GetUtcNow() + Soon).ToUnixTimeMilliseconds();
        return (isSoon ? _soon : _all).AddToAsync(fromMs, stepMs, due, overdue, cancellationToken);
    }

    /// <summary>Returns the next runs, earliest first.</summary>
    public List<TaskRun> Find(DueQuery query)
    {
        // The times that were missed before nowMs count as one run. With 0, each of these times is listed.
        var nowMs = query.MissesNothing ? 0 : time.GetUtcNow().ToUnixTimeMilliseconds();
        var found = new FirstFew<TaskRun, RunCursor>(query.MaxRuns);
        var times = new Dictionary<ScheduleKey, List<long>>();
        var keyBuffer = new byte[ScheduleKey.UsualBytes];
        using var scan = query.Only is { } only ? new TaskScan(tasks, [only]) : ScanFor(query.Tasks);
        scan.DueByMs = query.UntilMs;
        var window = query.Only is null ? WindowOf(query) : null;
        scan.Filter = scan.Filter with { Window = window };
        while (scan.MoveNext())
        {
            // Once the result is full, tasks that are due after its last run need not be read.
            if (found.Last is { } last)
                window?.EndWith(-last.EndMs, last.Task);
            var task = new TaskFrame(scan.Frame);
            if (!MayHaveRunsIn(query, task) || !Offer(found, query, task, task.NextDueMs))
                continue;
            if (ScheduleKey.Of(task, keyBuffer, tasks.Calendars) is not { } key)
                continue;

            if (!times.TryGetValue(key, out var later))
            {
                key = key.WithOwnBuffer();
                later = query.TimesAfterFirst(new SharedSchedule(key, task.NextDueMs, nowMs));
                times.Add(key, later);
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
        _soon.Dispose();
        _all.Dispose();
    }

    private static RunWindow WindowOf(DueQuery query)
    {
        var window = new RunWindow(isNewestFirst: true) { Recurring = TaskTraits.Periodic };
        if (query.After is { EndMs: < 0 } after && -after.EndMs >= query.SinceMs)
            window.BeginAfter(-after.EndMs, after.Task);
        else
            window.BeginAfter(query.SinceMs, new TaskId(long.MaxValue));
        return window;
    }

    /// <summary>A scan of the tasks that may match. The caller still checks each of them.</summary>
    private TaskScan ScanFor(RunSelector selector) => new(tasks)
    {
        Filter = new() { Queue = selector.Queue is null ? null : ScanKeys.HashOfQueue(selector.Queue) },
        OnlyPeriodic = selector.Type == TaskType.Periodic,
        Names = selector.NamePrefix.Length > 0
            ? NameRange.Of(Encoding.UTF8.GetBytes(selector.NamePrefix))
            : NameRange.OfPattern(Encoding.UTF8.GetBytes(selector.Match ?? selector.Family ?? "")),
    };

    private static bool MayHaveRunsIn(DueQuery query, in TaskFrame task)
    {
        if (task.NextDueMs == 0 || task.NextDueMs >= query.UntilMs)
            return false;
        if (task.Phase == TaskPhase.Paused && !query.MissesNothing)
            return false;
        return query.Tasks.Type is not { } type || task.Definition.Type == type;
    }

    /// <summary>
    /// Adds a run to the result if it belongs there. Returns whether a later run of the same task can belong there.
    /// </summary>
    private static bool Offer(FirstFew<TaskRun, RunCursor> found, DueQuery query, in TaskFrame task, long dueMs)
    {
        var cursor = RunCursor.OfDue(dueMs, task.Id);
        var isOnEarlierPage = query.After is { } after && cursor.CompareTo(after) <= 0;
        if (dueMs < query.SinceMs || isOnEarlierPage)
            return true;
        if (dueMs >= query.UntilMs || !found.Wants(cursor))
            return false;

        var run = TaskRun.Due(task, dueMs);
        if (!run.IsOfTaskIn(query.Tasks))
            return false;
        if (query.OnlyWaiting && run.Queue == TaskQueue.Default && !task.Definition.IsInOrder)
            return false;
        found.Add(run, cursor);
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
    public RunCursor? After { get; init; }

    /// <summary>Selects the tasks. The period of this selector is ignored.</summary>
    public required RunSelector Tasks { get; init; }

    /// <summary>Only runs that wait for their queue, or for their turn in order.</summary>
    public bool OnlyWaiting { get; init; }

    /// <summary>Set it for a single task in order, which also sends each time of an outage or a pause.</summary>
    public bool MissesNothing { get; init; }

    /// <summary>The maximum number of runs in the result.</summary>
    public required int MaxRuns { get; init; }

    /// <summary>
    /// Returns the times of a schedule that may be in the result, in milliseconds after the first time.
    /// </summary>
    public List<long> TimesAfterFirst(SharedSchedule schedule)
    {
        // The cursor of a future run holds its due time as a negative EndMs. RunCursor.OfDue says why.
        var previousPageEndMs = -(After?.EndMs ?? 0);

        // The times are computed for one task, and shifted for the others. These can be up to one bucket later, so a
        // time that is just too early for this task can be in the period for another.
        var sinceMs = Math.Max(SinceMs, previousPageEndMs) - DueTable.StepMs;
        var later = new List<long>();
        schedule.SkipTo(sinceMs);
        while (later.Count <= MaxRuns && schedule.MoveNext() && schedule.CurrentMs < UntilMs)
            later.Add(schedule.CurrentMs - schedule.FirstMs);
        return later;
    }
}

/// <summary>Walks through the times of all tasks that have the same schedule and the same next time.</summary>
/// <param name="key">What the tasks have in common.</param>
/// <param name="firstMs">Their next time.</param>
/// <param name="nowMs">The current time. All times missed before it count as one run.</param>
internal sealed class SharedSchedule(ScheduleKey key, long firstMs, long nowMs)
{
    /// <summary>
    /// At most this many times are computed, which is 8 days of a schedule that runs every minute. For faster
    /// schedules, the later times are estimated from the average interval.
    /// </summary>
    private const int MaxComputed = 12_000;

    private readonly ISchedule? _schedule = key.Parse(firstMs);
    private long _runsLeft = key.RunsLeft;
    private int _computed;
    private long _spanMs;

    /// <summary>How many tasks have these times.</summary>
    public int Tasks { get; set; } = 1;

    public long FirstMs { get; } = firstMs;

    /// <summary>
    /// Where the walk stands: at a time of the schedule, or after <see cref="SkipTo"/> at the moment given there. 0 if
    /// no time is left.
    /// </summary>
    public long CurrentMs { get; private set; } = firstMs;

    /// <summary>Skips all times up to the given one.</summary>
    public void SkipTo(long moment)
    {
        if (moment <= CurrentMs || _schedule is null)
            return;
        if (key.RunsLeft != long.MaxValue)
            _runsLeft -= _schedule.Count(Math.Max(CurrentMs, nowMs), moment);
        CurrentMs = moment;
    }

    /// <summary>Skips the times after the current one up to the given one, and returns how many will run.</summary>
    public long CountTo(long moment)
    {
        var count = _schedule?.Count(CurrentMs, key.EndAtMs == 0 ? moment : Math.Min(moment, key.EndAtMs)) ?? 0;

        // _runsLeft still includes the current time, which is not counted here.
        count = Math.Max(0, Math.Min(count, _runsLeft - 1));
        SkipTo(moment);
        return count;
    }

    /// <summary>Moves to the next time. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        _runsLeft--;
        var nextMs = FindNextMs();
        if (_computed < MaxComputed)
        {
            _computed++;
            _spanMs += nextMs - CurrentMs;
        }

        var isAfterEnd = key.EndAtMs != 0 && nextMs > key.EndAtMs;
        CurrentMs = isAfterEnd ? 0 : nextMs;
        return CurrentMs != 0;
    }

    private long FindNextMs()
    {
        if (_runsLeft <= 0 || _schedule is null)
            return 0;
        if (_computed < MaxComputed)
            return _schedule.NextAfter(Math.Max(CurrentMs, nowMs));

        var averageIntervalMs = _spanMs / _computed;
        return CurrentMs + averageIntervalMs;
    }
}

/// <summary>Everything that determines the due times of a periodic task from its next time on.</summary>
/// <param name="Spec">The encoded type, expression and time zone from the beginning of the definition. They stay
/// encoded, because decoding them for each task would be slow.</param>
/// <param name="Next">The next time. For intervals, whose times differ between tasks, it is the number of the
/// 10-second bucket that contains the time.</param>
/// <param name="EndAtMs">The task's end_at, or 0 if it has none.</param>
/// <param name="RunsLeft">How many runs max_runs still allows. long.MaxValue means no limit.</param>
internal readonly record struct ScheduleKey(ReadOnlyMemory<byte> Spec, long Next, long EndAtMs, long RunsLeft)
{
    /// <summary>Enough for most specs.</summary>
    public const int UsualBytes = 256;

    /// <summary>Null for a task without a calendar.</summary>
    public (CalendarSpec Spec, WorkCalendar Days)? Calendar { get; init; }

    /// <summary>Returns the key of a task, or null if it runs only once.</summary>
    /// <param name="buffer">A buffer for the spec. The key is valid until the buffer is used again.</param>
    public static ScheduleKey? Of(in TaskFrame task, byte[] buffer, CalendarTable calendars)
    {
        var definition = task.Definition.Bytes;

        // The type, the expression and the time zone come first in a definition. So the spec ends with the time zone.
        var specBytes = 0;
        var endAtMs = 0L;
        var runsLeft = long.MaxValue;
        CalendarSpec? calendarSpec = null;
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
                    specBytes = offset + timezone.Length;
                    break;
                case DefinitionTag.EndAtMs:
                    endAtMs = (long)reader.ReadVarint();
                    break;
                case DefinitionTag.MaxRuns:
                    runsLeft = (long)reader.ReadVarint() - (task.IsNew ? 0 : task.ToRecord(queue: null).CountedRuns);
                    break;
                case DefinitionTag.Calendar:
                    reader.ReadBytes();
                    calendarSpec = task.Definition.Calendar;
                    break;
                case var tag:
                    reader.Skip(tag);
                    break;
            }
        }

        var encodedSpec = definition[..specBytes];

        // An interval has one of these two characters, as in "@every 1h" or "rate(1 hour)". "@daily" matches too. That
        // does no harm, because tasks with the same cron line and the same bucket have the same times.
        var mayBeInterval = encodedSpec.ContainsAny("@("u8);
        return new ScheduleKey(
            encodedSpec.TryCopyTo(buffer) ? buffer.AsMemory(0, specBytes) : encodedSpec.ToArray(),
            mayBeInterval ? task.NextDueMs / DueTable.StepMs : task.NextDueMs,
            endAtMs,
            runsLeft)
        {
            Calendar = calendarSpec is { } rule && calendars.Find(rule.Name) is { } calendar
                ? (rule, calendar.Days)
                : null,
        };
    }

    /// <summary>Returns a copy that stays valid when the buffer of <see cref="Of"/> is used again.</summary>
    public ScheduleKey WithOwnBuffer() => this with { Spec = Spec.ToArray() };

    public ISchedule? Parse(long startMs)
    {
        var spec = TaskDefinition.Parser.ParseFrom(Spec.Span);
        if (ScheduleParser.Parse(spec.Format, spec.Timezone, startMs) is not ScheduleParse.Parsed parsed)
            return null;
        return Calendar is var (rule, days) ? rule.RuleBy(days).Apply(parsed) : parsed.Schedule;
    }

    public bool Equals(ScheduleKey other) =>
        Next == other.Next && EndAtMs == other.EndAtMs && RunsLeft == other.RunsLeft && Calendar == other.Calendar
        && Spec.Span.SequenceEqual(other.Spec.Span);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.AddBytes(Spec.Span);
        hash.Add(Next);
        return hash.ToHashCode();
    }
}

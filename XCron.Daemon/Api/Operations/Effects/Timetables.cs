using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>
/// Finds the <see cref="Timetable"/> of a task, which is that of the first task of its chain.
/// <see cref="ChangeEffects"/> has two instances: one for the tasks as they are, and one for the tasks as a request
/// leaves them. Not thread-safe.
/// </summary>
/// <param name="find">Finds a task by its name.</param>
/// <param name="schedules">Both instances share it, so that equal schedules are the same object.</param>
internal sealed class Timetables(Func<string, TaskRecord?> find, CalendarTable calendars, Timetables.Shared schedules)
{
    // Caches the result of StartOf for each predecessor, by its name. The way up enters null, and the way down replaces
    // it. So a walk that meets a name again, in a cycle, ends with null.
    private readonly Dictionary<string, ChainStart?> _starts = new(StringComparer.Ordinal);

    public TaskRecord? Find(string name) => find(name);

    /// <summary>Walks up a chain. Returns null if a predecessor is missing, or in a cycle.</summary>
    public ChainStart? StartOf(TaskRecord task)
    {
        ChainStart? start = new(task, task.Definition.Watch);
        var links = new Stack<AfterSchedule>();
        while (start?.Task.Definition.After is { } after)
        {
            links.Push(after);
            var isFirstVisit = _starts.TryAdd(after.Name, null);
            if (!isFirstVisit)
                start = _starts[after.Name];
            else
                start = find(after.Name) is { } earlier ? new(earlier, earlier.Definition.Watch) : null;
        }

        // Walk back down. A follower inherits the watch only if it runs after a success.
        while (start is not null && links.TryPop(out var link))
        {
            _starts[link.Name] = start;
            if (link.When != AfterWhen.Succeeds)
                start = start with { Watch = default };
        }

        return start;
    }

    /// <summary>Null if the times of the task's chain are not known in advance.</summary>
    public Timetable? Of(TaskRecord? task)
    {
        if (task is null || StartOf(task)?.Task is not { } first)
            return null;
        if (first.Definition.Type != TaskType.Periodic || schedules.Parse(first, calendars) is not { } parsed)
            return null;
        first = CalendarPlanner.AsReplanned(first, calendars, schedules.NowMs);
        return schedules.Cache.FindDueTimes(first, calendars) is { } due
            ? new Timetable(first, parsed.Schedule, due, parsed.Zone)
            : null;
    }

    /// <summary>
    /// Caches parsed schedules and their counts, because many tasks share few schedules, and counting is slow.
    /// </summary>
    internal sealed class Shared(long nowMs)
    {
        public const int CountedYears = 4;

        private const long CountedMs = ((CountedYears * 365) + 1) * 86_400_000L;

        private readonly Dictionary<(string, string, CalendarSpec?, long?), ScheduleParse.Parsed?> _parsed = [];
        private readonly Dictionary<ISchedule, long> _counts = [];

        public long NowMs => nowMs;

        public ScheduleCache Cache { get; } = new();

        /// <summary>The runs of the next <see cref="CountedYears"/> years.</summary>
        public long Count(ISchedule schedule)
        {
            if (!_counts.TryGetValue(schedule, out var count))
            {
                count = schedule.Count(nowMs, nowMs + CountedMs);
                _counts[schedule] = count;
            }

            return count;
        }

        public ScheduleParse.Parsed? Parse(TaskRecord task, CalendarTable calendars)
        {
            var spec = task.Definition.Spec;
            var calendarSpec = task.Definition.Calendar;
            var calendar = calendarSpec is null ? null : calendars.Find(calendarSpec.Value.Name);
            var key = (spec.Format, spec.Timezone, calendarSpec, calendar?.Hash);
            if (_parsed.TryGetValue(key, out var known))
                return known;

            // The times of @delay depend on when runs end, so they are unknown. An interval is backdated, so that it
            // also has the times before now.
            var result = ScheduleParser.Parse(spec.Format, spec.Timezone, nowMs) switch
            {
                ScheduleParse.Parsed { Schedule: DelaySchedule } => null,
                ScheduleParse.Parsed parsed when calendar is not null =>
                    parsed with { Schedule = new CalendarPlanner(parsed, calendarSpec!.Value, calendar).Schedule },
                ScheduleParse.Parsed { Schedule: IntervalSchedule every } parsed =>
                    parsed with { Schedule = every.Backdate() },
                var other => other as ScheduleParse.Parsed,
            };
            _parsed[key] = result;
            return result;
        }
    }
}

/// <summary>
/// The first task of a chain, whose schedule decides when a later step runs, and the watch (done_within) that this step
/// inherits from it.
/// </summary>
internal sealed record ChainStart(TaskRecord Task, WatchSpec Watch);

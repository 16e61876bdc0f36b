using System.Runtime.InteropServices;
using System.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// GET /xcron/listUpcoming: one row for each periodic task and each family of one-time tasks. The requested span is cut
/// into steps, such as hours, and a row has the number of runs in each step. Runs are counted and not listed, so a task
/// that runs each second costs no more than a task that runs once in each step.
/// </summary>
internal sealed class ListUpcomingOperation(StateAccess state, ApiSettings settings)
    : IQueryOperation<ListUpcomingOperation.Query, UpcomingResponse>
{
    private const int MaxStepsOfAllRows = 100_000;

    public static readonly FieldTable Parameters = new(
        "",
        [
            .. TimeSteps.Fields,
            .. TaskFilter.Fields,
            KindFilter.MergeField,
            PageLimit.Field with { Doc = $"For each list. It is at most {MaxStepsOfAllRows} divided by the steps." },
            ReadConsistency.Parameter,
        ]);

    public ApiError? Read(QueryValues query, out Query? request)
    {
        var steps = default(TimeSteps);
        var limit = 0;
        var merges = false;
        var consistency = default(ReadConsistency);
        var error = TaskFilter.Read(query, state.Time, out var filter) ?? KindFilter.ReadMerge(query, out merges)
            ?? TimeSteps.Read(query, state.NowMs, out steps) ?? PageLimit.Read(query, out limit)
            ?? ReadConsistency.Read(query, out consistency);
        request = error is null
            ? new Query(filter!, steps, Math.Min(limit, MaxStepsOfAllRows / steps.Count), merges, consistency)
            : null;
        return error;
    }

    public async ValueTask<ApiResult<UpcomingResponse>> RunAsync(Query request, ICaller caller) =>
        await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error ? error : Answer(request, caller);

    private UpcomingResponse Answer(Query request, ICaller caller)
    {
        // A run that was due before now is late, and not upcoming.
        var sinceMs = Math.Max(request.Steps.FromMs, state.NowMs);
        var periodic = new PeriodicRows(state, request, sinceMs);
        var pausedQueues = state.Tasks.Queues.All.Where(static queue => queue.Limits.IsPaused)
            .Select(static queue => Encoding.UTF8.GetBytes(queue.Name)).ToArray();
        var families = new FamilyRows(request, sinceMs, beginsNow: request.Steps.FromMs <= state.NowMs, pausedQueues);

        new TaskCensus(state.Tasks, state.Time, request.Filter, request.Steps.FromMs, request.Steps.StepMs)
        {
            ReadsEach = pausedQueues.Length > 0,
        }.Take(request.Steps.ToMs, Add, caller.Aborted);

        var language = caller.Audience.Language;
        UpcomingRow[] tasks = [.. periodic.ToRows(language, settings.DefaultZone).Take(request.Limit + 1)];
        UpcomingRow[] once = [.. families.ToRows().Take(request.Limit + 1)];
        return new UpcomingResponse
        {
            Tasks = tasks.Take(request.Limit),
            Families = once.Take(request.Limit),
            More = Math.Max(tasks.Length, once.Length) > request.Limit,
        };

        void Add(in TaskFrame task, int count)
        {
            if (task.NextDueMs == 0 || task.NextDueMs >= request.Steps.ToMs)
                return;
            if (task.Definition.Type == TaskType.Periodic)
                periodic.Add(task);
            else
                families.Add(task, count);
        }
    }

    private static UpcomingRow RowOf(TaskId id, EncodedDefinition task) => new()
    {
        TaskId = id.ToString(),
        Name = ResponseValue.OrNull(task.Name),
        Title = ResponseValue.OrNull(task.Title),
        Steps = [],
    };

    internal sealed record Query(
        TaskFilter Filter, TimeSteps Steps, int Limit, bool Merges, ReadConsistency Consistency);

    /// <summary>Collects the first periodic tasks: rare tasks before frequent ones, and then by the next run.</summary>
    private sealed class PeriodicRows(StateAccess state, Query query, long sinceMs)
    {
        private const int MaxRareRunsADay = 4;
        private const int MaxSchedules = 5000;

        private readonly FirstFew<(TaskId, ScheduleKey, long NextMs), (bool IsFrequent, long FirstMs, TaskId)> _first =
            new(query.Limit + 1);

        // For each schedule, its first run and the number of its runs in the whole span, or null if it has none. Many
        // tasks share a schedule, so this is computed once.
        private readonly Dictionary<ScheduleKey, UpcomingStep?> _totals = [];
        private readonly byte[] _keyBuffer = new byte[ScheduleKey.UsualBytes];
        private readonly TimeSteps _wholeSpan =
            new(query.Steps.FromMs, query.Steps.ToMs - query.Steps.FromMs, 1);

        public void Add(in TaskFrame task)
        {
            // Before the schedule is computed, ask whether the task could get a row even in the best case.
            if (!_first.Wants((IsFrequent: false, task.NextDueMs, task.Id)))
                return;

            // The key points into a buffer that the next task overwrites, so a key that is kept needs its own.
            if (ScheduleKey.Of(task, _keyBuffer, state.Tasks.Calendars) is not { } key)
                return;
            if (_totals.Count == MaxSchedules)
                _totals.Clear();
            if (!_totals.TryGetValue(key, out var total))
            {
                var keptKey = key.WithOwnBuffer();
                total = StepsOf(key, task.NextDueMs, _wholeSpan).FirstOrDefault();
                _totals[keptKey] = total;
            }

            if (total is null)
                return;
            var rank = (IsFrequent(total.Runs), total.Time.UnixMs, task.Id);
            if (_first.Wants(rank))
                _first.Add((task.Id, key.WithOwnBuffer(), task.NextDueMs), rank);
        }

        /// <summary>After each task come its followers, which share its times, its pause and its wait.</summary>
        public IEnumerable<UpcomingRow> ToRows(Language language, Zone defaultZone)
        {
            var reports = new RunReports(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);
            foreach (var (head, key, nextMs) in _first.Take())
            {
                var steps = StepsOf(key, nextMs, query.Steps);
                var chain = new Stack<(TaskId Id, UpcomingRow? Predecessor)>([(head, null)]);
                while (steps.Count > 0 && chain.TryPop(out var next))
                {
                    var task = state.Tasks.Find(next.Id);
                    if (task is null || task.Definition.After is { When: AfterWhen.Fails })
                        continue;
                    var isPaused = task.Phase == TaskPhase.Paused;
                    var blocker = Backlog.Of(task, state.Tasks, state.NowMs) is { } backlog
                        ? reports.Of(backlog, task).WithWords(language)
                        : next.Predecessor?.WaitsFor;
                    var definition = EncodedDefinition.Decode(task.DefinitionBytes);
                    var row = RowOf(task.Id, task.Definition) with
                    {
                        Description = ScheduleWords.Of(task, definition, language),
                        Timezone = next.Predecessor is null ? ResponseValue.OrNull(definition.Timezone) : null,
                        Predecessor = next.Predecessor?.TaskId,
                        Paused = isPaused || next.Predecessor is { Paused: true },
                        PausedUntil =
                            isPaused ? Moment.OrNull(task.Pause?.UntilMs ?? 0) : next.Predecessor?.PausedUntil,

                        // A blocking run for which one only has to wait, as when it is running normally, is not shown.
                        WaitsFor = blocker?.Next?.Action == NextActions.Wait ? null : blocker,
                        QueuePaused =
                            task.Queue is { Limits.IsPaused: true } || next.Predecessor is { QueuePaused: true },
                        Frequent = IsFrequent(steps.Sum(static step => step.Runs)),
                        Steps = steps,
                    };
                    yield return row;
                    foreach (var follower in task.Followers.OrderDescending())
                        chain.Push((follower, row));
                }
            }
        }

        private bool IsFrequent(long runs) =>
            runs > MaxRareRunsADay * Math.Ceiling(TimeSpan.FromMilliseconds(_wholeSpan.StepMs).TotalDays);

        /// <summary>
        /// Returns the first run and the number of runs for each step that has any. CountTo moves the schedule to the
        /// end of the step, so each pass of the loop is one step.
        /// </summary>
        private List<UpcomingStep> StepsOf(ScheduleKey key, long nextMs, TimeSteps span)
        {
            var schedule = new SharedSchedule(key, nextMs, state.NowMs);
            var steps = new List<UpcomingStep>();
            schedule.SkipTo(sinceMs - 1);
            var hasTime = nextMs >= sinceMs || schedule.MoveNext();
            for (; hasTime && schedule.CurrentMs < span.ToMs; hasTime = schedule.MoveNext())
            {
                var timeMs = schedule.CurrentMs;
                steps.Add(new() { Time = new Moment(timeMs), Runs = 1 + schedule.CountTo(span.EndOfStep(timeMs) - 1) });
            }

            return steps;
        }
    }

    /// <summary>
    /// Collects the one-time tasks by family. The family with the most runs comes first. Its tasks that are paused
    /// without an end, and those in a paused queue, have rows of their own.
    /// </summary>
    private sealed class FamilyRows(Query query, long sinceMs, bool beginsNow, byte[][] pausedQueues)
    {
        /// <summary>More than are listed, so that many small families do not take the place of a large one.</summary>
        private const int MaxCounted = 10_000;

        // By Hold.
        private readonly FamilyGroups<FamilyRuns>[] _families = Array.ConvertAll(
            Enum.GetValues<Suspension>(),
            _ => new FamilyGroups<FamilyRuns>(query.Merges ? Grouping.Merged : Grouping.ByFamily, MaxCounted));

        private enum Suspension
        {
            None,
            Pause,
            Queue,
        }

        public void Add(in TaskFrame task, int count)
        {
            var paused = task.Phase == TaskPhase.Paused ? task.ToRecord(queue: null) : null;
            var suspension = paused is not null && paused.Pause is not { UntilMs: > 0 } ? Suspension.Pause
                : IsPaused(task.Definition.Queue) ? Suspension.Queue
                : Suspension.None;
            var dueMs = paused is null || suspension == Suspension.Pause ? task.NextDueMs : AfterPause(paused);

            // A resume sends the overdue tasks first. So show them at the start, if the span begins now.
            if (suspension != Suspension.None && dueMs != 0 && dueMs < sinceMs && beginsNow)
                dueMs = sinceMs;
            if (dueMs < sinceMs || dueMs >= query.Steps.ToMs
                || _families[(int)suspension].Find(task.Definition) is not { } family)
                return;

            family.First ??= RowOf(task.Id, task.Definition);
            family.Add(query.Steps.EndOfStep(dueMs), dueMs, runs: count);
        }

        public IEnumerable<UpcomingRow> ToRows() =>
            from suspension in Enum.GetValues<Suspension>()
            from family in _families[(int)suspension].Take()
            let steps = family.Group.Steps.Values
            let runs = steps.Sum(static step => step.Runs)
            orderby runs descending, steps.Min().FirstMs, family.Name.Text
            // A family with only one run also shows the id and the name of that task.
            select (runs == 1 ? family.Group.First! : new UpcomingRow { Steps = [] }) with
            {
                Family = family.Name.Text,
                Match = family.Name.Match,
                Paused = suspension == Suspension.Pause,
                QueuePaused = suspension == Suspension.Queue,
                Steps =
                [
                    .. from one in steps.Order() select new UpcomingStep { Time = new(one.FirstMs), Runs = one.Runs },
                ],
            };

        /// <summary>When a task runs whose pause has an end. 0 if that is too late for it.</summary>
        private static long AfterPause(TaskRecord task)
        {
            var untilMs = task.Pause!.UntilMs;
            var lateMs = untilMs - task.NextDueMs;
            if (lateMs <= 0)
                return task.NextDueMs;
            var spec = task.Definition.Spec;
            var isDropped = spec.Misfire == Misfire.Skip || (spec.DeadlineMs != 0 && lateMs > spec.DeadlineMs);
            return isDropped ? 0 : untilMs;
        }

        private bool IsPaused(ReadOnlySpan<byte> queue)
        {
            foreach (var name in pausedQueues)
            {
                if (queue.SequenceEqual(name))
                    return true;
            }

            return false;
        }
    }

    private sealed class FamilyRuns : IFamilyGroup<FamilyRuns>
    {
        public UpcomingRow? First { get; set; }

        /// <summary>The steps that have runs. The key is the end of the step.</summary>
        public Dictionary<long, (long FirstMs, long Runs)> Steps { get; } = [];

        public void Add(long endMs, long firstMs, long runs)
        {
            ref var step = ref CollectionsMarshal.GetValueRefOrAddDefault(Steps, endMs, out var had);
            step = (had ? Math.Min(step.FirstMs, firstMs) : firstMs, step.Runs + runs);
        }

        public void Add(FamilyRuns other)
        {
            First ??= other.First;
            foreach (var (endMs, step) in other.Steps)
                Add(endMs, step.FirstMs, step.Runs);
        }
    }
}

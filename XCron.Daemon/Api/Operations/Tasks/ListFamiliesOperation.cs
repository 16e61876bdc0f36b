using System.Runtime.InteropServices;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// GET /xcron/listFamilies: counts the matching one-time tasks by family. A family is a name or a URL with * in place
/// of each id, such as order/*/cancel. Each call counts the tasks, so that families cost nothing while nobody asks.
/// </summary>
internal sealed class ListFamiliesOperation(StateAccess state)
    : IQueryOperation<ListFamiliesOperation.Query, FamilyListResponse>
{
    private const int MaxListed = 1000;

    /// <summary>More than are listed, so that many small families do not take the place of a large one.</summary>
    private const int MaxCounted = 10 * MaxListed;

    private const string Since = "since";
    private const string Until = "until";

    public static readonly FieldTable Parameters = new(
        "",
        [
            .. TaskFilter.Fields,
            Field.OfTime(Since, "Only tasks that run next at this time or later."),
            Field.OfTime(Until, "Only tasks that run next before this time."),
            KindFilter.MergeField,
            ReadConsistency.Parameter,
        ]);

    public ApiError? Read(QueryValues query, out Query? request)
    {
        var sinceMs = 0L;
        var untilMs = long.MaxValue;
        var merges = false;
        var consistency = default(ReadConsistency);
        var error = TaskFilter.Read(query, state.Time, out var filter)
            ?? query.ReadTime(Since, state.NowMs, ref sinceMs)
            ?? query.ReadTime(Until, state.NowMs, ref untilMs)
            ?? KindFilter.ReadMerge(query, out merges)
            ?? ReadConsistency.Read(query, out consistency);

        // A task without a next run has the time 0, and must not match an until.
        if (untilMs != long.MaxValue)
            sinceMs = Math.Max(1, sinceMs);
        request = error is null ? new Query(filter!, sinceMs, untilMs, merges, consistency) : null;
        return error;
    }

    public async ValueTask<ApiResult<FamilyListResponse>> RunAsync(Query request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        var (families, tasks) = Count(request, caller.Aborted);
        FamilyResponse[] listed =
        [
            .. families.Take().Select(static one => one.Group.ToResponse(one.Name))
                .OrderByDescending(static one => one.Failing).ThenByDescending(static one => one.Tasks)
                .ThenBy(static one => one.Family, StringComparer.Ordinal).Take(MaxListed),
        ];
        return new FamilyListResponse { Families = listed, OtherTasks = tasks - listed.Sum(static one => one.Tasks) };
    }

    private (FamilyGroups<Tally> Families, long Tasks) Count(Query query, CancellationToken aborted)
    {
        var families = new FamilyGroups<Tally>(query.Merges ? Grouping.Merged : Grouping.ByFamily, MaxCounted);
        var tasks = 0L;
        var nowMs = state.NowMs;

        new TaskCensus(state.Tasks, state.Time, query.Filter, query.SinceMs, stepMs: query.UntilMs - query.SinceMs)
            .Take(query.UntilMs, Add, aborted);
        return (families, tasks);

        void Add(in TaskFrame task, int count)
        {
            var nextMs = TaskStates.NextRunMs(task);
            var isInRange = query.SinceMs <= nextMs && nextMs < query.UntilMs;
            if (!isInRange || task.Definition.Type != TaskType.OneShot)
                return;

            tasks += count;

            // If there is no room for another family, the task counts only in other_tasks.
            families.Find(task.Definition)?.Add(task, count, TaskStates.Of(task, nowMs), nextMs);
        }
    }

    internal sealed record Query(
        TaskFilter Filter, long SinceMs, long UntilMs, bool Merges, ReadConsistency Consistency);

    /// <summary>The counts of one family.</summary>
    private sealed class Tally : IFamilyGroup<Tally>
    {
        private readonly Dictionary<string, long> _states = new(StringComparer.Ordinal);
        private readonly CauseTally _causes = new();

        // One task of the family. The response names it only if it is the only one.
        private (TaskId Id, string Name) _sample;
        private long _tasks;
        private long _failing;
        private long _retrying;
        private long _nextMs;

        public void Add(in TaskFrame task, int count, string state, long nextMs)
        {
            if (_tasks == 0)
                _sample = (task.Id, task.Definition.Name);
            _tasks += count;
            CollectionsMarshal.GetValueRefOrAddDefault(_states, state, out _) += count;
            NoteNext(nextMs);
            if (!task.MayHaveFailed)
                return;

            var record = task.ToRecord(queue: null);
            _retrying += record.Runs.FindFailing() is { IsHeld: false } ? 1 : 0;
            if (record.OpenFailure is not { } failure)
                return;

            _failing++;
            _causes.Add(failure, failure.IsUrlChanged ? "" : EndpointUrl.Of(task.Definition.Utf8Url));
        }

        public void Add(Tally other)
        {
            _sample = other._sample;
            _tasks += other._tasks;
            _failing += other._failing;
            _retrying += other._retrying;
            NoteNext(other._nextMs);
            foreach (var (state, count) in other._states)
                CollectionsMarshal.GetValueRefOrAddDefault(_states, state, out _) += count;
            _causes.Add(other._causes);
        }

        public FamilyResponse ToResponse(FamilyName name) => new()
        {
            Family = name.Text,
            Match = name.Match,
            Tasks = _tasks,
            States = _states,
            Failing = _failing,
            Retrying = _retrying,
            NextRunTime = Moment.OrNull(_nextMs),
            Error = _causes.Largest?[0].Error,
            Causes = _causes.Largest,
            OtherCauses = _causes.Others,
            TaskId = _tasks == 1 ? _sample.Id.ToString() : null,
            Name = _tasks == 1 ? ResponseValue.OrNull(_sample.Name) : null,
        };

        private void NoteNext(long nextMs)
        {
            if (nextMs != 0 && (_nextMs == 0 || nextMs < _nextMs))
                _nextMs = nextMs;
        }
    }
}

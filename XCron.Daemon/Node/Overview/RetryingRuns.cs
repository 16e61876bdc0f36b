using System.Text;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the problem runs_retrying: runs of one-time tasks that have failed and are late. During an upgrade, it also
/// counts the first attempts that members with 0.7 hold back, because those do not report them as late. It reads only
/// due tasks, and only while there are such runs. A result that took long to find is used again for a while.
/// Thread-safe.
/// </summary>
internal sealed class RetryingRuns(ITaskReader tasks, TimeProvider time)
{
    /// <summary>The oldest families get a problem each. All others share one, which has no name.</summary>
    public const int MaxFamilies = 10;

    private const int MaxCounted = 1000;
    private const int MaxNamedTasks = 100;
    private const int MaxResults = 64;

    /// <summary>A result is used for this many times as long as it took, unless it took no time to speak of.</summary>
    private const int ReuseFactor = 20;

    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string?, bool, bool), (Retrying[] Found, long Began, TimeSpan Took)> _results = [];

    public Retrying[] Find(Query query)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var endpoints = tasks.TargetWaits.EndpointsHeldBy07(nowMs);
        if (endpoints.Count == 0 && tasks.Counters.Retrying == 0)
            return [];

        // Callers wait for each other, so that many requests cost one search.
        lock (_lock)
        {
            var key = (query.Team?.Text, query.OnlyAlerting, query.IsByEndpoint);
            if (_results.TryGetValue(key, out var last) && time.GetElapsedTime(last.Began) < ReuseFactor * last.Took)
                return last.Found;
            var began = time.GetTimestamp();
            var found = Search(nowMs - (long)query.LateAfter.TotalMilliseconds, endpoints, query);
            if (_results.Count == MaxResults)
                _results.Clear();
            if (time.GetElapsedTime(began) is var took && took > Quick)
                _results[key] = (found, began, took);
            return found;
        }
    }

    private static bool WaitsForEndpoint(EncodedDefinition definition, HashSet<uint> endpoints) =>
        endpoints.Count > 0 && definition.RetryForMs != 0
        && (endpoints.Contains(EndpointUrl.HashOf(definition.Utf8Url))
            || endpoints.Contains(EndpointUrl.HashOfOrigin(definition.Utf8Url)));

    /// <summary>Since when the task has failed or waited, or the maximum. Also its run that is failing.</summary>
    private static (long SinceMs, OpenRun? Failing) Judge(in TaskFrame task, HashSet<uint> endpoints)
    {
        var dueMs = Math.Max(task.NextRunMs, task.CreateTimeMs);
        if (task.IsRunning && task.ToRecord(queue: null).Runs is var runs)
        {
            // A run that began before the cluster had 0.7 has not stored when it failed.
            if (runs.FindFailing() is { } failing)
            {
                var sinceMs = failing.FailingSinceMs != 0 ? failing.FailingSinceMs : failing.ScheduledMs;
                return (failing.Marks.HasFlag(RunMarks.Dismissed) ? long.MaxValue : sinceMs, failing);
            }

            dueMs = runs[0].IsWithWorker ? long.MaxValue : runs[0].ScheduledMs + runs[0].DelayMs;
        }

        return (WaitsForEndpoint(task.Definition, endpoints) ? dueMs : long.MaxValue, null);
    }

    private Retrying[] Search(long lateByMs, HashSet<uint> endpoints, Query query)
    {
        var (_, team, onlyAlerting, isByEndpoint) = query;
        var (families, others) = (new Dictionary<string, Tally>(StringComparer.Ordinal), new Tally());
        var byName = families.GetAlternateLookup<ReadOnlySpan<char>>();
        Span<byte> bytes = stackalloc byte[Family.MaxBytes];
        Span<char> letters = stackalloc char[Family.MaxBytes];
        using var scan = new TaskScan(tasks) { DueByMs = lateByMs };
        while (scan.MoveNext())
        {
            // Whoever has paused a task or its queue knows why it waits.
            var task = new TaskFrame(scan.Frame);
            if (task.Phase != TaskPhase.Scheduled || task.Definition.Type != TaskType.OneShot
                || team?.Covers(task.Definition.Utf8Name) == false || (onlyAlerting && task.Definition.IsWithoutAlert)
                || tasks.Queues.Of(task.Definition) is { Limits.IsPaused: true })
                continue;
            var (sinceMs, failing) = Judge(task, endpoints);
            if (sinceMs > lateByMs)
                continue;
            var name =
                isByEndpoint ? EndpointUrl.Write(task.Definition.Utf8Url, bytes) : task.Definition.WriteFamily(bytes);
            var family = letters[..Encoding.UTF8.GetChars(name, letters)];
            if (!byName.TryGetValue(family, out var tally))
                tally = families.Count < MaxCounted ? byName[family] = new Tally() : others;
            tally.Add(task, sinceMs, failing);
        }

        var oldestFirst = families.OrderBy(static one => one.Value.SinceMs)
            .ThenBy(static one => one.Key, StringComparer.Ordinal).ToList();
        var named = isByEndpoint ? MaxCounted : MaxFamilies;
        foreach (var (_, tally) in oldestFirst.Skip(named))
            others.Add(tally);
        return
        [
            .. oldestFirst.Take(named).Select(static one => one.Value.Sum(one.Key)),
            .. others.Count == 0 ? [] : (Retrying[])[others.Sum(family: null)],
        ];
    }

    /// <param name="LateAfter">How long a run must have failed or waited.</param>
    /// <param name="Team">Null for all tasks.</param>
    /// <param name="OnlyAlerting">Whether to leave out the tasks with "alert": false.</param>
    /// <param name="IsByEndpoint">Whether the endpoint of a task takes the place of its family.</param>
    internal sealed record Query(TimeSpan LateAfter, NamePrefix? Team, bool OnlyAlerting, bool IsByEndpoint);

    private sealed class Tally
    {
        private readonly List<FoundTask> _tasks = [];

        // The latest failed attempt. Without any, the endpoint of the first task.
        private (long EndMs, string Error, string? Endpoint) _latest = (0, "", null);

        private long _retryDueMs = long.MaxValue;

        public long Count { get; private set; }

        public long SinceMs { get; private set; } = long.MaxValue;

        public void Add(in TaskFrame task, long sinceMs, OpenRun? failing)
        {
            var failed = failing?.LastAttempt;
            if (failing is { NextAttemptMs: not 0 } && task.Definition.RetryForMs != 0)
                _retryDueMs = Math.Min(_retryDueMs, failing.NextAttemptMs);
            (Count, SinceMs) = (Count + 1, Math.Min(SinceMs, sinceMs));
            if (_latest.Endpoint is null || failed?.EndMs > _latest.EndMs)
                _latest = (failed?.EndMs ?? 0, failed?.Error ?? "", EndpointUrl.Of(task.Definition.Utf8Url));
            if (_tasks.Count < MaxNamedTasks)
                _tasks.Add(new() { TaskId = task.Id.ToString(), Name = ResponseValue.OrNull(task.Definition.Name) });
        }

        public void Add(Tally other)
        {
            (Count, SinceMs) = (Count + other.Count, Math.Min(SinceMs, other.SinceMs));
            _latest = _latest.Endpoint is null || other._latest.EndMs > _latest.EndMs ? other._latest : _latest;
            _tasks.AddRange(other._tasks.Take(Math.Min(1, MaxNamedTasks - _tasks.Count)));
        }

        public Retrying Sum(string? family) => new(ToFinding(family), _retryDueMs);

        private Finding ToFinding(string? family) => new()
        {
            Kind = FindingKinds.RunsRetrying,
            Name = family,
            Count = Count,
            Since = new Moment(SinceMs),
            Detail = ResponseValue.OrNull(_latest.Error),
            Endpoint = _latest.Endpoint,
            Tasks = _tasks,
        };
    }
}

/// <summary>The retrying runs of one family or endpoint.</summary>
/// <param name="Finding">Their problem.</param>
/// <param name="RetryDueMs">When the earliest of their retries with retry.for is due, or the maximum.</param>
internal sealed record Retrying(Finding Finding, long RetryDueMs);

using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Finds the outages of services, whose end gives the waiting runs their retries. This learns from the log, so all
/// nodes see the same outages. Nothing here is stored. After a restart, the log shows the outages since the last
/// snapshot, and <see cref="Recall"/> finds the earlier ones. Thread-safe.
/// </summary>
/// <remarks>
/// An outage is of an endpoint or of a whole host. The second matters where each task has a path of its own.
/// </remarks>
internal sealed class Outages(ICapacityListener? listener = null)
{
    /// <summary>The limit for endpoints, and that for hosts. Further ones have no outages.</summary>
    private const int MaxHistories = 4096;

    /// <summary>Longer than any wait between two attempts.</summary>
    private const long ForgetAfterMs = 3 * 3_600_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<uint, OutcomeHistory> _endpoints = [];
    private readonly Dictionary<uint, OutcomeHistory> _hosts = [];

    // The endpoints and hosts whose outages have ended since the timing loop last asked.
    private HashSet<uint>? _ended;

    // Written under the lock. A success reads it without, and costs nothing while no service has failed.
    private volatile bool _hasHistories;

    /// <summary>The run is the one that the state has after this failure.</summary>
    public void NoteFailure(TaskRecord task, OpenRun run, FinishedRun attempt)
    {
        var key = ServiceKey.Of(task.Definition);
        var isFirstAttempt = run.FailingSinceMs == attempt.StartMs;
        var endMs = attempt.EndMs;

        // The run can take no turn during its attempt, nor during a Retry-After.
        var busyMs = Math.Max(attempt.TookMs, run.EarliestRetryMs - endMs);
        lock (_gate)
        {
            var (host, endpoint) = FindOrAdd(key);
            host?.Failed(run.FailingSinceMs, isFirstAttempt, endMs, busyMs);
            endpoint?.Failed(run.FailingSinceMs, isFirstAttempt, endMs, busyMs);
        }
    }

    /// <summary>
    /// Call this for each task that is read from the store: after a start, and when the node gains shards. A run that
    /// is read twice counts twice. That only spreads the turns after the outage over a longer time, at most 5 s.
    /// </summary>
    public void Recall(TaskRecord task)
    {
        foreach (var run in task.Runs)
        {
            if (run is not { MayBeWoken: true, FailingSinceMs: not 0, LastAttempt: { } attempt })
                continue;
            var key = ServiceKey.Of(task.Definition);
            lock (_gate)
            {
                var (host, endpoint) = FindOrAdd(key);
                host?.Recall(run.FailingSinceMs, attempt.EndMs);
                endpoint?.Recall(run.FailingSinceMs, attempt.EndMs);
            }
        }
    }

    /// <inheritdoc cref="OutcomeHistory.TakeStartupRuns"/>
    public int TakeStartupRuns(EndpointId endpoint, int wanted, long startMs, long nowMs)
    {
        lock (_gate)
            return _endpoints.GetValueOrDefault(endpoint.Hash)?.TakeStartupRuns(wanted, startMs, nowMs) ?? wanted;
    }

    /// <summary>Whether <see cref="TakeStartupRuns"/> lets no run go at the moment.</summary>
    public bool HoldsStartupRuns(EndpointId endpoint, long nowMs)
    {
        lock (_gate)
            return _endpoints.GetValueOrDefault(endpoint.Hash)?.HoldsStartupRuns(nowMs) == true;
    }

    /// <summary>Returns whether the success ends an outage. It may be noted twice.</summary>
    public bool NoteSuccess(TaskRecord task, long endMs)
    {
        if (!_hasHistories)
            return false;

        var key = ServiceKey.Of(task.Definition);
        bool endsOutage;
        lock (_gate)
            endsOutage = Succeed(_endpoints, key.Endpoint) | Succeed(_hosts, key.Host);
        if (endsOutage)
            listener?.CapacityFreed();
        return endsOutage;

        bool Succeed(Dictionary<uint, OutcomeHistory> histories, uint hash)
        {
            if (histories.GetValueOrDefault(hash)?.Succeeded(endMs) != true)
                return false;
            (_ended ??= []).Add(hash);
            return true;
        }
    }

    /// <summary>The endpoints and hosts whose outages have ended since the last call, or null.</summary>
    public HashSet<uint>? TakeEnded()
    {
        lock (_gate)
        {
            var ended = _ended;
            _ended = null;
            return ended;
        }
    }

    /// <summary>
    /// Returns the record as its owner should see it: a run whose outage has ended has its turn as its retry time.
    /// Otherwise this returns the same object. The applier accepts such an early claim, see
    /// <see cref="OpenRun.EarliestRetryMs"/>.
    /// </summary>
    public TaskRecord WithTurns(TaskRecord task, long nowMs)
    {
        if (!_hasHistories)
            return task;
        foreach (var run in task.Runs)
        {
            if (run.MayBeWoken && TurnMs(task, run, nowMs) is var turnMs && turnMs != 0)
                task = task with { Runs = WithRetryAt(task.Runs, run, RetryAtMs(task, run, turnMs)) };
        }

        return task;
    }

    /// <summary>Call this now and then.</summary>
    public void ForgetOld(long nowMs)
    {
        lock (_gate)
        {
            ForgetOld(_endpoints, nowMs);
            ForgetOld(_hosts, nowMs);
            _hasHistories = _endpoints.Count + _hosts.Count > 0;
        }
    }

    private static void ForgetOld(Dictionary<uint, OutcomeHistory> histories, long nowMs)
    {
        foreach (var (hash, history) in histories)
        {
            if (Math.Abs(nowMs - history.LastFailureMs) > ForgetAfterMs)
                histories.Remove(hash);
        }
    }

    /// <summary>Call this under the lock. A history is null if there is no room for it.</summary>
    private (OutcomeHistory? Host, OutcomeHistory? Endpoint) FindOrAdd(ServiceKey key)
    {
        _hasHistories = true;
        var host = FindOrAdd(_hosts, key.Host);
        return (host, FindOrAdd(_endpoints, key.Endpoint, host));
    }

    private static OutcomeHistory? FindOrAdd(
        Dictionary<uint, OutcomeHistory> histories, uint hash, OutcomeHistory? host = null)
    {
        if (!histories.TryGetValue(hash, out var history) && histories.Count < MaxHistories)
            histories[hash] = history = new(host);
        return history;
    }

    private static OpenRuns WithRetryAt(OpenRuns runs, OpenRun run, long retryAtMs) =>
        runs.Map(other => other.Sequence == run.Sequence ? other with { RetryAtMs = retryAtMs } : other);

    /// <summary>A one-time run that is due already waits for its turn too, unless its time is running out.</summary>
    private static long RetryAtMs(TaskRecord task, OpenRun run, long turnMs)
    {
        turnMs = Math.Max(turnMs, run.EarliestRetryMs);
        var lastMs = task.Definition.Type == TaskType.OneShot ? LastAttempt.DueMs(task, run) : LastAttempt.None;
        var mayWait = lastMs != LastAttempt.None && turnMs < lastMs;
        return mayWait ? turnMs : Math.Min(turnMs, run.RetryAtMs);
    }

    private long TurnMs(TaskRecord task, OpenRun run, long nowMs)
    {
        var key = ServiceKey.Of(task.Definition);
        lock (_gate)
        {
            return Math.Max(
                _endpoints.GetValueOrDefault(key.Endpoint)?.TurnMs(run, nowMs) ?? 0,
                _hosts.GetValueOrDefault(key.Host)?.TurnMs(run, nowMs) ?? 0);
        }
    }
}

/// <summary>The hashes of a task's endpoint and host.</summary>
internal readonly record struct ServiceKey(uint Endpoint, uint Host)
{
    public static ServiceKey Of(EncodedDefinition definition)
    {
        var url = Endpoints.UrlOf(definition);
        return new(EndpointUrl.HashOf(url), EndpointUrl.HashOfOrigin(url));
    }
}

using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Collects the evidence on whether the called services work, from the attempts of all nodes in the log. It also knows
/// since when it has been able to collect it. Nothing here is stored, so a node that starts has no evidence.
/// Thread-safe.
/// </summary>
/// <param name="lateAfter">Returns the setting late_after.</param>
internal sealed class ServiceMonitor(Func<TimeSpan> lateAfter, TimeProvider time)
{
    /// <summary>Further endpoints are judged by their host. Further hosts have no evidence.</summary>
    private const int MaxServices = 4096;

    /// <summary>
    /// Further runs need no notes. If so many fail alone, their alert is open. If so many are resumed, their attempts
    /// soon give evidence for the others.
    /// </summary>
    private const int MaxNotes = 100_000;

    /// <summary>
    /// An endpoint with fewer recent attempts, or with those of only one task, is judged by its host. That matters
    /// where each task has its own path, such as /price/red-shoes.
    /// </summary>
    private const int EnoughAttempts = 3;

    /// <summary>If this node has not followed the log for so long, its watch begins anew. An election is shorter.
    /// </summary>
    private const long BreakMs = 15_000;

    private readonly Lock _lock = new();

    // By the hash of the endpoint, and by the hash of its scheme, host and port.
    private readonly Dictionary<uint, RecentAttempts> _endpoints = [];
    private readonly Dictionary<uint, RecentAttempts> _hosts = [];

    // Only for tasks with an open run that has failed.
    private readonly Dictionary<TaskId, RetryNotes> _notes = [];

    private long _watchedSinceMs = time.GetUtcNow().ToUnixTimeMilliseconds();

    // When this node was last seen to follow the log. Null until that is checked for the first time.
    private long? _followedMs;

    /// <summary>Since when this node has followed the log without a break.</summary>
    public long WatchedSinceMs
    {
        get
        {
            var nowMs = NowMs;
            lock (_lock)
                return IsInBreak(nowMs) ? nowMs : _watchedSinceMs;
        }
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long QuarterMs => (long)lateAfter().TotalMilliseconds / 4;

    /// <summary>Call this about once a second.</summary>
    public Task RunOnceAsync(bool followsLog)
    {
        var nowMs = NowMs;
        var quarterMs = QuarterMs;
        lock (_lock)
        {
            if (IsInBreak(nowMs))
                _watchedSinceMs = nowMs;
            if (followsLog || _followedMs is null)
                _followedMs = nowMs;
            ForgetIdle(_endpoints, nowMs, quarterMs);
            ForgetIdle(_hosts, nowMs, quarterMs);
            if (_notes.Count == 0)
                _notes.TrimExcess();
        }

        return Task.CompletedTask;
    }

    /// <summary>The state now has runs whose attempts this node has not seen.</summary>
    public void StateReplaced()
    {
        var nowMs = NowMs;
        lock (_lock)
        {
            _watchedSinceMs = nowMs;
            _notes.Clear();
        }
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (before.Runs.Find(run.Sequence) is not { } open)
            return;

        // A run also fails when its time is over. Its last attempt was counted when that ended.
        var endsWithAttempt = open.State is RunState.Claimed or RunState.Accepted;
        if (endsWithAttempt && run.Status is RunStatus.Ok or RunStatus.Failed)
            Note(before, open, run.Status == RunStatus.Ok ? null : run, run.EndMs);
        if (open.IsFailing || run.Status != RunStatus.Ok)
            Forget(before.Id);
    }

    public void OpenRunsChanged(TaskRecord before, TaskRecord after)
    {
        foreach (var run in after.Runs)
        {
            if (before.Runs.Find(run.Sequence) is not { } former)
                continue;

            if (run.HasFailedSince(former))
                Note(after, former, run.LastAttempt, run.LastAttempt!.EndMs);
            else if (run.IsConfirmedByWorker && !former.IsConfirmedByWorker)
                Note(after, former, failure: null, Math.Max(run.Job!.AcceptedMs, run.Job.LastReportMs));

            var isResumed = before.Phase == TaskPhase.Paused && after.Phase != TaskPhase.Paused;
            var hasNewUrl = run.IsUrlChanged && !after.Definition.Utf8Url.SequenceEqual(before.Definition.Utf8Url);
            if (run.IsFailing && (isResumed || hasNewUrl))
                NoteFreshStart(after.Id, attemptsAtFormerUrl: hasNewUrl ? run.Attempt : 0);
        }
    }

    public void Forget(TaskId task)
    {
        lock (_lock)
            _notes.Remove(task);
    }

    /// <summary>All fields are 0 if there is nothing to note.</summary>
    public RetryNotes NotesOf(TaskId task)
    {
        lock (_lock)
            return _notes.GetValueOrDefault(task);
    }

    public ServiceHealth HealthOf(ReadOnlySpan<byte> url, long nowMs, TimeSpan span)
    {
        var endpoint = EndpointUrl.HashOf(url);
        var host = EndpointUrl.HashOfOrigin(url);
        var spanMs = (long)span.TotalMilliseconds;
        var quarterMs = QuarterMs;
        lock (_lock)
        {
            var attempts = _endpoints.GetValueOrDefault(endpoint);
            var own = attempts?.Read(nowMs, spanMs, quarterMs) ?? default;
            if (own.Works || (own.Attempts >= EnoughAttempts && !attempts!.IsOfOneTask))
                return own;
            return _hosts.GetValueOrDefault(host)?.Read(nowMs, spanMs, quarterMs) ?? own;
        }
    }

    private static bool IsRecent(long timeMs, long nowMs, long quarterMs) =>
        Math.Abs(nowMs - timeMs) < RecentAttempts.KeptQuarters * quarterMs;

    /// <summary>A refusal, a timeout or the error of a gateway says nothing about the run that has got it.</summary>
    private static bool WasTaken(TaskRecord task, FinishedRun failure) =>
        AttemptFailure.Of(task, failure) == FailureKind.ErrorResponse;

    private static void ForgetIdle(Dictionary<uint, RecentAttempts> services, long nowMs, long quarterMs)
    {
        foreach (var (hash, attempts) in services)
        {
            if (!IsRecent(attempts.LastEndMs, nowMs, quarterMs))
                services.Remove(hash);
        }
    }

    private static RecentAttempts? FindOrAdd(Dictionary<uint, RecentAttempts> services, uint hash)
    {
        if (!services.TryGetValue(hash, out var attempts) && services.Count < MaxServices)
            services[hash] = attempts = new();
        return attempts;
    }

    /// <summary>A step of the clock is a break too, because the times of the evidence are then wrong.</summary>
    private bool IsInBreak(long nowMs) => _followedMs is { } lastMs && Math.Abs(nowMs - lastMs) >= BreakMs;

    /// <param name="run">The run during the attempt.</param>
    /// <param name="failure">Null if the attempt has succeeded.</param>
    private void Note(TaskRecord task, OpenRun run, FinishedRun? failure, long endMs)
    {
        // An attempt at a former URL says nothing about the present one. A node that catches up sees old attempts.
        var quarterMs = QuarterMs;
        if (run.IsUrlChanged || !IsRecent(endMs, NowMs, quarterMs))
            return;

        var url = task.Definition.Utf8Url;
        var endpointHash = EndpointUrl.HashOf(url);
        var hostHash = EndpointUrl.HashOfOrigin(url);
        lock (_lock)
        {
            var endpoint = FindOrAdd(_endpoints, endpointHash);
            var host = FindOrAdd(_hosts, hostHash);
            if (failure is null)
            {
                NoteSuccess(host, isAtHost: true, endMs, quarterMs);
                NoteSuccess(endpoint, isAtHost: false, endMs, quarterMs);
                return;
            }

            host?.NoteFailure(task.Id, endMs, quarterMs);
            endpoint?.NoteFailure(task.Id, endMs, quarterMs);
            var isComparedWithHost = endpoint is null or { IsOfOneTask: true };
            var mayBeAlone = (isComparedWithHost ? host : endpoint) is { IsInTrouble: false };
            if (!_notes.TryGetValue(task.Id, out var notes) && !(mayBeAlone && _notes.Count < MaxNotes))
                return;
            _notes[task.Id] = notes with
            {
                WasLastAlone = false,
                WasLastTakenRetry = run.IsFailing && WasTaken(task, failure),
                IsComparedWithHost = isComparedWithHost,
            };
        }
    }

    /// <summary>A success shows which tasks have failed alone before it. The caller holds the lock.</summary>
    private void NoteSuccess(RecentAttempts? service, bool isAtHost, long endMs, long quarterMs)
    {
        foreach (var task in service?.NoteSuccess(endMs, quarterMs) ?? [])
        {
            // A task without notes has ended since it failed.
            if (!_notes.TryGetValue(task, out var notes) || notes.IsComparedWithHost != isAtHost)
                continue;
            var isInSpell = notes.WasLastTakenRetry && service!.NoteRetryFailedAlone(endMs, 4 * quarterMs);
            _notes[task] = notes with
            {
                FirstAloneMs = notes.FirstAloneMs ?? endMs,
                WasLastAlone = true,
                TakenRetriesAlone = notes.TakenRetriesAlone + (notes.WasLastTakenRetry ? 1 : 0),
                IsInSpell = isInSpell,
            };
        }
    }

    private void NoteFreshStart(TaskId task, int attemptsAtFormerUrl)
    {
        var nowMs = NowMs;
        lock (_lock)
        {
            if (!_notes.TryGetValue(task, out var notes) && _notes.Count == MaxNotes)
                return;
            _notes[task] = attemptsAtFormerUrl == 0
                ? notes with { FreshStartMs = nowMs }
                : new() { FreshStartMs = nowMs, AttemptsAtFormerUrl = attemptsAtFormerUrl };
        }
    }
}

/// <summary>What this node has seen of a retrying run, and the state does not say.</summary>
internal readonly record struct RetryNotes
{
    /// <summary>When its task was last resumed or got another URL.</summary>
    public long FreshStartMs { get; init; }

    /// <summary>The attempts up to this number went to another URL.</summary>
    public int AttemptsAtFormerUrl { get; init; }

    /// <summary>When it was first seen to fail alone, which means between two successes of other runs.</summary>
    public long? FirstAloneMs { get; init; }

    public bool WasLastAlone { get; init; }

    /// <summary>Whether its last attempt was a retry that the service has taken and failed.</summary>
    public bool WasLastTakenRetry { get; init; }

    /// <summary>How many such retries of this run have failed alone.</summary>
    public int TakenRetriesAlone { get; init; }

    /// <summary>Whether such retries kept failing alone at its service when it last failed alone.</summary>
    public bool IsInSpell { get; init; }

    /// <summary>Whether the other runs are those of its whole host, because its endpoint has had none.</summary>
    public bool IsComparedWithHost { get; init; }
}

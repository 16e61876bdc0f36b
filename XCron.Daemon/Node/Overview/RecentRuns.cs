using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The recent runs of the whole cluster: the latest runs, the latest failed runs, the open runs, and the number of runs
/// by outcome for each 10 seconds of the last day. The applier reports every change to it, and the API reads it. All of
/// this is in memory and has a fixed maximum size. After a snapshot is loaded, background work "seeds" the lists with
/// the earlier runs from the histories of the tasks. Thread-safe.
/// </summary>
internal sealed class RecentRuns(ITaskReader tasks) : IStateObserver, IRecentRuns
{
    /// <summary>How many of the latest runs are kept, and how many of the latest failed runs.</summary>
    public const int MaxKeptRuns = FailureLog.Kept;

    /// <summary>How many tasks with current runs are noted. If there are more, the state still counts them.</summary>
    private const int MaxOpenTasks = 10_000;

    /// <summary>How many failed attempts are kept. These are attempts after which a retry was planned.</summary>
    private const int MaxKeptAttempts = 5000;

    /// <summary>A run that starts later than this after its scheduled time counts as late.</summary>
    private const long OnTimeMs = 1000;

    private readonly DismissedFailures _dismissed = new(tasks);
    private readonly Lock _lock = new();

    // The lock guards all fields below. Hold it only for a short time, because every applied change needs it.
    private readonly EndedRunList<TaskRun> _latest = new(KeyIfReopenable);
    private readonly EndedRunList<TaskRun> _failed = new(KeyIfReopenable);
    private readonly HashSet<TaskId> _open = [];
    private readonly Queue<KeptAttempt> _attempts = new();
    private readonly FailingTasks _failing = new();
    private readonly ExpiredTasks _expired = new();
    private readonly OutcomeCounts _outcomes = new();

    // Rises whenever the state is replaced, so that the seeding of an older state is discarded.
    private int _generation;

    // The latest scheduled time of any run. If it is in the future, a clock was ahead.
    private long _latestScheduledMs;
    private EarlyTasks? _early;
    private IncompleteRuns? _incomplete;
    private QueueBacklogs? _backlogs;
    private ServiceMonitor? _services;

    // The latest end of a run that is not in _latest, and the latest end of a failed run that is not in _failed.
    private long _forgottenUntilMs;
    private long _failedForgottenUntilMs;

    /// <summary>Longer URLs, responses and messages are shortened here. The tasks have them in full.</summary>
    public int MaxCharacters { get; init; } = int.MaxValue;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Returns the setting late_after.</summary>
    public Func<TimeSpan> LateAfter { get; init; } = static () => TimeSpan.FromMinutes(1);

    /// <summary>Starts background work. Null: on the thread pool.</summary>
    public Func<Func<Task>, Task>? Start { get; init; }

    /// <summary>Completes when the histories of a loaded state have been read.</summary>
    public Task Seeded { get; private set; } = Task.CompletedTask;

    public ServiceMonitor Services => _services ?? LazyInitializer.EnsureInitialized(ref _services, NewServices);

    private QueueBacklogs Backlogs => _backlogs ?? LazyInitializer.EnsureInitialized(ref _backlogs, NewBacklogs);

    public void AttemptGranted(OwnerSession session, TaskRecord record) => Backlogs.AttemptGranted(record);

    public void QueueChanged() => Backlogs.QueuesChanged();

    public void OpenRunsChanged(TaskRecord before, TaskRecord after)
    {
        Backlogs.OpenRunsChanged(before, after);
        Services.OpenRunsChanged(before, after);
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        Services.RunEnded(before, run);
        Backlogs.RunEnded(before, run);
        _dismissed.RunEnded(before, run);
        var ended = TaskRun.Of(before, run).Shorten(MaxCharacters);
        var isLate = HasStartedLate(before, run);
        lock (_lock)
        {
            Keep(_latest, ended, ref _forgottenUntilMs);
            _outcomes.Add(run.ScheduledMs, run.Status, isLate);
            _latestScheduledMs = Math.Max(_latestScheduledMs, run.LastScheduledMs);
            if (RunEnding.IsSkipAtDeadline(run))
                _expired.Add(before, run.EndMs);
            if (!run.IsFailure)
                return;
            Keep(_failed, ended, ref _failedForgottenUntilMs);
            _failing.Add(before, sinceMs: run.EndMs, lastMs: run.EndMs);
        }
    }

    public void EndWithdrawn(TaskId task, FinishedRun run)
    {
        lock (_lock)
        {
            _latest.Remove(task, run.Sequence);
            _failed.Remove(task, run.Sequence);
            _outcomes.Remove(run.ScheduledMs, run.Status);
        }
    }

    public void FailureRelisted(TaskRecord deleted, FinishedRun run)
    {
        var failed = TaskRun.Of(deleted, run).Shorten(MaxCharacters);
        lock (_lock)
            Keep(_failed, failed, ref _failedForgottenUntilMs);
    }

    public void AttemptFailed(TaskId task, FinishedRun attempt)
    {
        var record = tasks.Find(task);
        var run = record?.Runs.Find(attempt.Sequence);
        var url = run is null ? "" : TaskRun.Of(record!, run).Shorten(MaxCharacters).Url;
        lock (_lock)
        {
            if (_attempts.Count == MaxKeptAttempts)
                _attempts.Dequeue();
            _attempts.Enqueue(new(task, TaskRun.Shorten(attempt, MaxCharacters), url));
        }
    }

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        // A task that was just created is in none of the lists.
        if (record is { Revision: 1, IsNew: true })
            return;

        // The record is null if the task was deleted.
        if (record is null)
        {
            _dismissed.Remove(id);
            Services.Forget(id);
        }

        lock (_lock)
        {
            NoteOpen(id, record);
            if (record is { Runs.IsEmpty: false })
                NoteScheduled(record);
            if (record is null)
                _expired.Remove(id);
            if (record is not { HasFailed: true })
                _failing.Remove(id);
            else if (record.Runs.HasFailure)
                _failing.Add(record, sinceMs: record.OpenFailure!.EndMs, lastMs: record.OpenFailure.EndMs);
        }
    }

    public void HistoryRestored() => StateReplaced();

    public void StateReplaced()
    {
        Backlogs.QueuesChanged();
        Services.StateReplaced();
        _dismissed.Clear();
        int generation;
        lock (_lock)
        {
            _generation++;
            generation = _generation;
            _latest.Clear();
            _failed.Clear();
            _open.Clear();
            _outcomes.Clear();
            _failing.Clear();
            _expired.Clear();
            _forgottenUntilMs = 0;
            _failedForgottenUntilMs = tasks.Failures.ForgottenUntilMs;
        }

        // Freeze the state at this log entry, so that no run is counted both from the histories and from a later
        // change.
        var view = tasks.Freeze();
        var failures = tasks.Failures.Read();
        var counters = tasks.Counters;
        var earlierSeeding = Seeded;
        Seeded = (Start ?? Task.Run)(async () =>
        {
            await earlierSeeding;
            using (view)
                Seed(view, failures, counters, generation);
        });
    }

    /// <summary>
    /// Returns how many tasks are failing (their last run failed), and since when at least one has been failing; 0 for
    /// none.
    /// </summary>
    public (int Tasks, long SinceMs) ReadFailing()
    {
        lock (_lock)
            return (_failing.Count, _failing.SinceMs);
    }

    /// <summary>
    /// Returns the tasks whose last run failed; null while the histories of a loaded state are being read.
    /// </summary>
    public FailingTask[]? ReadFailingTasks(TaskType? type = null)
    {
        lock (_lock)
            return Seeded.IsCompletedSuccessfully ? _failing.ToArray(type) : null;
    }

    /// <summary>Returns the tasks that have sent runs early, and now wait beyond their next run.</summary>
    public TaskId[] FindAheadOfClock()
    {
        long latestMs;
        lock (_lock)
        {
            latestMs = _latestScheduledMs;
            _early ??= new(tasks, Time);
        }

        return _early.Find(latestMs);
    }

    /// <inheritdoc cref="IncompleteRuns.Find"/>
    public IncompleteFamily[] FindIncomplete(IncompleteQuery query)
    {
        lock (_lock)
            _incomplete ??= new(tasks, CandidatesFor, _dismissed, Backlogs, Services, Time);
        return _incomplete.Find(query);
    }

    /// <inheritdoc cref="QueueBacklogs.Find"/>
    public QueueBacklog[] FindBacklogs(BacklogQuery query) => Backlogs.Find(query);

    /// <summary>Whether all open runs are kept.</summary>
    public bool HasAllOpen
    {
        get
        {
            lock (_lock)
                return Seeded.IsCompletedSuccessfully && _open.Count >= tasks.Counters.WithOpenRuns;
        }
    }

    /// <summary>
    /// Returns the latest scheduled time that a forgotten run can have. The latest end of such a run serves as that
    /// bound. It is 0 if all runs are kept, and long.MaxValue until seeding has ended.
    /// </summary>
    public long ForgottenUntilMs(bool onlyFailed)
    {
        lock (_lock)
        {
            if (!Seeded.IsCompletedSuccessfully)
                return long.MaxValue;
            return onlyFailed ? _failedForgottenUntilMs : _forgottenUntilMs;
        }
    }

    /// <summary>Returns all kept runs, each once, in any order.</summary>
    public List<TaskRun> Read()
    {
        var runs = ReadOpen();
        TaskRun[] latest;
        TaskRun[] failed;
        lock (_lock)
        {
            latest = [.. _latest];
            failed = [.. _failed];
        }

        // A run may have ended between the two reads. It is then in both results, and only its end is returned.
        var open = runs.ToLookup(static run => (run.Task, run.Open!.Sequence));
        var ended = latest.SelectMany(end => open[(end.Task, end.Ended!.Sequence)].Where(run => Ends(end, run)))
            .ToHashSet<TaskRun>(ReferenceEqualityComparer.Instance);
        runs.RemoveAll(ended.Contains);

        // A failed run is in both lists while it is one of the latest runs. Both lists then hold the same object.
        var known = failed.Length == 0 ? [] : latest.ToHashSet<TaskRun>(ReferenceEqualityComparer.Instance);
        runs.AddRange(latest);
        runs.AddRange(failed.Where(run => !known.Contains(run)));
        return runs;
    }

    /// <summary>Returns the runs in progress, including those that wait for a retry.</summary>
    public List<TaskRun> ReadOpen()
    {
        TaskId[] ids;
        lock (_lock)
            ids = [.. _open];

        // Most runs end within milliseconds, before anybody reads them. So their rows are built only here.
        return
        [
            .. from task in ids.Select(tasks.Find)
               where task is not null
               from run in task.Runs
               select TaskRun.Of(task, run).Shorten(MaxCharacters),
        ];
    }

    /// <summary>Returns the kept attempts of a task by the number of their run, newest first.</summary>
    public ILookup<long, FinishedRun> ReadAttempts(TaskId task)
    {
        lock (_lock)
        {
            return _attempts.Where(kept => kept.Task == task).Reverse()
                .ToLookup(static kept => kept.Attempt.Sequence, static kept => kept.Attempt);
        }
    }

    /// <summary>Returns the kept attempts of all tasks, and the latest end that a forgotten attempt can have.</summary>
    public (KeptAttempt[] Kept, long ForgottenUntilMs) ReadAllAttempts()
    {
        lock (_lock)
            return ([.. _attempts], _attempts.Count < MaxKeptAttempts ? 0 : _attempts.Peek().Attempt.EndMs);
    }

    /// <summary>Adds the outcomes of the runs whose scheduled times are in each of the steps.</summary>
    public void AddOutcomes(long fromMs, long stepMs, Span<Outcomes> steps)
    {
        lock (_lock)
            _outcomes.AddTo(fromMs, stepMs, steps);
    }

    private static void Keep(EndedRunList<TaskRun> runs, TaskRun run, ref long forgottenUntilMs)
    {
        if (runs.Count == MaxKeptRuns)
            forgottenUntilMs = Math.Max(forgottenUntilMs, runs.Dequeue().Ended!.EndMs);
        runs.Enqueue(run);
    }

    private static bool HasStartedLate(TaskRecord before, FinishedRun run)
    {
        if (before.Runs.Find(run.Sequence) is not { IsFromSchedule: true, Attempt: 1 } open)
            return false;

        // The time for which a run has waited for its queue does not count.
        var expectedStartMs = before.Queue is null ? open.NotBeforeMs : open.ClaimedMs;
        return run.StartMs - expectedStartMs > OnTimeMs;
    }

    /// <summary>
    /// Whether an end belongs to an open run with the same number. An end from before the claim does not, because a
    /// restore can reopen a run that had ended.
    /// </summary>
    private static bool Ends(TaskRun end, TaskRun open) => end.Ended!.EndMs >= open.Open!.ClaimedMs;

    /// <summary>
    /// Only a failed or cancelled run can be reopened, so only such a run needs a key for its removal.
    /// </summary>
    private static (TaskId, long)? KeyIfReopenable(TaskRun run) =>
        run.Ended is { Status: RunStatus.Failed or RunStatus.Cancelled } ended ? (run.Task, ended.Sequence) : null;

    private QueueBacklogs NewBacklogs() => new(tasks, Services, Time);

    private ServiceMonitor NewServices() => new(LateAfter, Time);

    private TaskId[] CandidatesFor(IncompleteKind what)
    {
        TaskId[] ids;
        lock (_lock)
        {
            ids = what == IncompleteKind.Expired
                ? _expired.ShownAt(Time.GetUtcNow().ToUnixTimeMilliseconds())
                : Array.ConvertAll(_failing.ToArray(TaskType.OneShot), static one => one.Task);
        }

        // The ids are sorted so that all nodes name the same tasks.
        Array.Sort(ids);
        return ids;
    }

    private void NoteScheduled(TaskRecord record)
    {
        foreach (var run in record.Runs)
            _latestScheduledMs = Math.Max(_latestScheduledMs, run.ScheduledMs);
    }

    private void NoteOpen(TaskId id, TaskRecord? record)
    {
        if (record is null || record.Runs.IsEmpty)
            _open.Remove(id);
        else if (_open.Count < MaxOpenTasks)
            _open.Add(id);
    }

    /// <summary>
    /// Adds the runs of a loaded state to the lists. It runs in the background, while further runs end.
    /// </summary>
    private void Seed(FrozenTasks view, IReadOnlyList<FailedRun> failures, StateCounters counters, int generation)
    {
        var stored = new StoredRuns();
        foreach (var run in failures.Reverse().Select(TaskRun.Of))
            stored.Failed[run.Cursor] = run;

        // onlyOld skips the tasks that have not run yet.
        foreach (var record in view.Tasks(onlyOld: true))
            ReadTask(record, stored);

        lock (_lock)
        {
            if (generation == _generation)
                AddStored(stored, counters);
        }
    }

    private void ReadTask(TaskRecord record, StoredRuns stored)
    {
        if (!record.Runs.IsEmpty || record.HasFailed)
            NoteCurrentState(record);
        var view = new RecordRunsView(record);
        var history = view.Rows;
        _dismissed.Seed(view);
        stored.SkipCount += record.MissedCount;
        if (record.MissedCount > 0 && history.Find(RunEnding.IsSkipAtDeadline) is { } expiry)
            NoteExpiry(record, expiry);
        stored.ForgottenUntilMs = Math.Max(stored.ForgottenUntilMs, view.ForgottenUntilMs);
        foreach (var run in history)
        {
            stored.LatestScheduledMs = Math.Max(stored.LatestScheduledMs, run.LastScheduledMs);
            if (run.Status != RunStatus.Skipped)
                stored.RunCount++;
            stored.Outcomes.Add(run.ScheduledMs, run.Status, WasLate(record, run, history));
            ListRun(record, run, stored);
        }
    }

    /// <summary>
    /// Offers a run from a history to the list of the latest runs. A failed run is in the list of failures only if the
    /// log of failures has it, and otherwise counts as forgotten there.
    /// </summary>
    private void ListRun(TaskRecord record, FinishedRun run, StoredRuns stored)
    {
        var cursor = new RunCursor(run.EndMs, run.ScheduledMs, record.Id, run.Sequence);
        var isInFailureLog = stored.Failed.ContainsKey(cursor);
        if (run.IsFailure && !isInFailureLog)
            stored.FailedForgottenUntilMs = Math.Max(stored.FailedForgottenUntilMs, run.EndMs);
        if (!stored.Latest.Wants(cursor) && !isInFailureLog)
            return;

        // The history is the better source, because it has the response and the whole URL. But if the task has got
        // another URL since, only the log of failures knows what the run has called.
        var ended = isInFailureLog && run.IsUrlChanged
            ? stored.Failed[cursor]
            : TaskRun.Of(record, run).Shorten(MaxCharacters);
        stored.Latest.Add(ended, cursor);
        if (isInFailureLog)
            stored.Failed[cursor] = ended;
    }

    /// <summary>The caller holds the lock.</summary>
    private void AddStored(StoredRuns stored, StateCounters counters)
    {
        PutBefore(_latest, stored.Latest.Take(), ref _forgottenUntilMs);
        PutBefore(_failed, [.. stored.Failed.Values], ref _failedForgottenUntilMs);
        _outcomes.Add(stored.Outcomes);
        _latestScheduledMs = Math.Max(_latestScheduledMs, stored.LatestScheduledMs);
        _failedForgottenUntilMs = Math.Max(_failedForgottenUntilMs, stored.FailedForgottenUntilMs);

        // The counters of the cluster also include the runs of deleted tasks. If they count more than the histories
        // have shown, runs are missing, and these can be from any time up to now.
        var nowMs = Time.GetUtcNow().ToUnixTimeMilliseconds();
        var hasAll = stored.RunCount >= counters.RunsOk + counters.RunsFailed + counters.RunsCancelled
            && stored.SkipCount >= counters.RunsSkipped;
        var knownGapMs = Math.Max(stored.ForgottenUntilMs, _failedForgottenUntilMs);
        _forgottenUntilMs = Math.Max(_forgottenUntilMs, hasAll ? Math.Min(knownGapMs, nowMs) : nowMs);
    }

    /// <summary>Estimates from the history what <see cref="HasStartedLate"/> knows for a run that ends now.</summary>
    private static bool WasLate(TaskRecord task, FinishedRun run, List<FinishedRun> history)
    {
        // Most runs were on time, and for them the definition of the task need not be decoded.
        var delayMs = run.StartMs - run.ScheduledMs;
        if (run.Attempt != 1 || delayMs <= OnTimeMs)
            return false;
        if (delayMs <= OnTimeMs + task.Definition.Spec.JitterMs)
            return false;

        // A run that has waited for its queue, or for the run of its predecessor (AfterRun), is not late.
        var hasWaitedOnPurpose = task.Queue is not null || run.AfterRun.Length > 0;
        return !hasWaitedOnPurpose && !WasStartedByHand(run, history);
    }

    /// <summary>If Monday's run starts after Tuesday's run has ended, a person has started it.</summary>
    private static bool WasStartedByHand(FinishedRun run, List<FinishedRun> history) =>
        history.Exists(other => other.EndMs < run.StartMs && other.ScheduledMs >= run.ScheduledMs);

    /// <summary>
    /// Notes whether a task has open runs or is failing. It reads the task again, because the task may have changed
    /// since the seeding froze the state.
    /// </summary>
    private void NoteCurrentState(TaskRecord seen)
    {
        // The rows are newest first, so this is the oldest failure since the last success.
        var firstFailure = new RecordRunsView(seen).Rows
            .TakeWhile(static run => run.Status != RunStatus.Ok)
            .LastOrDefault(static run => run.Status == RunStatus.Failed);
        lock (_lock)
        {
            var record = tasks.Find(seen.Id);
            NoteOpen(seen.Id, record);
            NoteScheduled(seen);
            if (record is { OpenFailure: { } open })
            {
                var sinceMs = Math.Min((firstFailure ?? open).EndMs, open.EndMs);
                _failing.Add(record, sinceMs, new RecordRunsView(record).LastFailureMs);
            }
        }
    }

    private void NoteExpiry(TaskRecord seen, FinishedRun skip)
    {
        lock (_lock)
        {
            if (tasks.Find(seen.Id) is not null)
                _expired.Add(seen, skip.EndMs);
        }
    }

    private static void PutBefore(
        EndedRunList<TaskRun> runs, List<TaskRun> earlierLatestFirst, ref long forgottenUntilMs)
    {
        TaskRun[] observedSinceLoad = [.. runs];
        runs.Clear();
        foreach (var run in earlierLatestFirst.AsEnumerable().Reverse().Concat(observedSinceLoad))
            Keep(runs, run, ref forgottenUntilMs);
    }

    /// <summary>What seeding has read from the histories and the log of failures so far.</summary>
    private sealed class StoredRuns
    {
        /// <summary>
        /// Holds one run more than is kept. That run is dropped later, and shows up to when runs are forgotten.
        /// </summary>
        public FirstFew<TaskRun, RunCursor> Latest { get; } = new(MaxKeptRuns + 1);

        /// <summary>The runs in the log of failures, latest first.</summary>
        public OrderedDictionary<RunCursor, TaskRun> Failed { get; } = [];

        public OutcomeCounts Outcomes { get; } = new();

        public long LatestScheduledMs { get; set; }

        public long RunCount { get; set; }

        public long SkipCount { get; set; }

        public long ForgottenUntilMs { get; set; }

        public long FailedForgottenUntilMs { get; set; }
    }
}

using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The recent runs of the whole cluster: the latest runs, the latest failed runs, the current runs, and the number of
/// runs by outcome for each 10 seconds of the last day. All of this is in memory and has a fixed maximum size. Runs
/// from before this node started are read from the state. Thread-safe.
/// </summary>
internal sealed class RecentRuns(ITaskReader tasks) : IStateObserver, IRecentRuns
{
    /// <summary>How many of the latest runs are kept, and how many of the latest failed runs.</summary>
    public const int Kept = FailureLog.Kept;

    /// <summary>How many tasks with current runs are noted. If there are more, the state still counts them.</summary>
    private const int MostOpen = 10_000;

    /// <summary>How many of the latest attempts are kept that failed and were to be retried.</summary>
    private const int AttemptsKept = 5000;

    /// <summary>A run that starts later than this after its scheduled time counts as late.</summary>
    private const long OnTimeMs = 1000;

    private readonly SettledInDoubt _inDoubt = new(tasks);
    private readonly Lock _lock = new();

    // The lock guards all fields below. Hold it only for a short time, because every applied change needs it.
    private readonly RunQueue<TaskRun> _latest = new(IdOf);
    private readonly RunQueue<TaskRun> _failed = new(IdOf);
    private readonly HashSet<TaskId> _open = [];
    private readonly Queue<(TaskId Task, FinishedRun Attempt)> _attempts = new();
    private readonly FailingTasks _failing = new();
    private readonly ExpiredTasks _expired = new();
    private readonly OutcomeCounts _outcomes = new();
    private int _replaced;
    private long _latestScheduledMs;
    private EarlyTasks? _early;
    private UndoneRuns? _undone;
    private QueueBacklogs? _backlogs;

    // The latest end of a run that is not in _latest, and of a failed one that is not in _failed.
    private long _forgottenUntilMs;
    private long _failedForgottenUntilMs;

    /// <summary>Longer URLs, responses and messages are shortened here. The tasks have them in full.</summary>
    public int MostCharacters { get; init; } = int.MaxValue;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Starts background work. Null: on the thread pool.</summary>
    public Func<Func<Task>, Task>? Start { get; init; }

    /// <summary>Completes when the histories of a loaded state have been read.</summary>
    public Task Seeded { get; private set; } = Task.CompletedTask;

    private QueueBacklogs Backlogs => _backlogs ?? LazyInitializer.EnsureInitialized(ref _backlogs, NewBacklogs);

    public void AttemptGranted(OwnerSession session, TaskRecord record) => Backlogs.AttemptGranted(record);

    public void QueueChanged() => Backlogs.QueuesChanged();

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        Backlogs.RunEnded(before, run);
        _inDoubt.RunEnded(before, run);
        var ended = TaskRun.Of(before, run).Shorten(MostCharacters);

        // Runs that waited for their queue are not late.
        var isLate = before.Runs.Find(run.Sequence) is { IsFromSchedule: true, Attempt: 1 } open
            && run.StartMs - (before.Queue is null ? open.NotBeforeMs : open.ClaimedMs) > OnTimeMs;
        lock (_lock)
        {
            Keep(_latest, ended, ref _forgottenUntilMs);
            _outcomes.Add(run.ScheduledMs, run.Status, isLate);
            _latestScheduledMs = Math.Max(_latestScheduledMs, run.LastScheduledMs);
            if (RunEnding.IsExpiry(run))
                _expired.Add(before, run.EndMs);
            if (!run.IsFailure)
                return;
            Keep(_failed, ended, ref _failedForgottenUntilMs);
            _failing.Add(before, run.EndMs, run.EndMs);
        }
    }

    public void EndWithdrawn(TaskId task, long sequence)
    {
        lock (_lock)
        {
            _latest.Remove(task, sequence);
            _failed.Remove(task, sequence);
        }
    }

    public void FailureRelisted(TaskRecord deleted, FinishedRun run)
    {
        var failed = TaskRun.Of(deleted, run).Shorten(MostCharacters);
        lock (_lock)
            Keep(_failed, failed, ref _failedForgottenUntilMs);
    }

    public void AttemptFailed(TaskId task, FinishedRun attempt)
    {
        lock (_lock)
        {
            if (_attempts.Count == AttemptsKept)
                _attempts.Dequeue();
            _attempts.Enqueue((task, TaskRun.Shorten(attempt, MostCharacters)));
        }
    }

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        // A task that was just created is in none of the lists.
        if (record is { Revision: 1, IsNew: true })
            return;
        if (record is null)
            _inDoubt.Remove(id);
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
                _failing.Add(record, record.OpenFailure!.EndMs, record.OpenFailure.EndMs);
        }
    }

    public void HistoryRestored() => StateReplaced();

    public void StateReplaced()
    {
        Backlogs.QueuesChanged();
        _inDoubt.Clear();
        int replaced;
        lock (_lock)
        {
            replaced = ++_replaced;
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
        var before = Seeded;
        Seeded = (Start ?? Task.Run)(async () =>
        {
            await before;
            using (view)
                Seed(view, failures, counters, replaced);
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
            _early = _early ?? new(tasks, Time);
        }

        return _early.Find(latestMs);
    }

    /// <inheritdoc cref="UndoneRuns.Find"/>
    public UndoneFamily[] FindUndone(UndoneQuery query)
    {
        lock (_lock)
            _undone ??= new(tasks, CandidatesFor, _inDoubt, Backlogs, Time);
        return _undone.Find(query);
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

    /// <summary>The latest scheduled time that a run can have which is not kept; 0 if all are kept.</summary>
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

        // A run may have ended between the two reads.
        var open = runs.ToLookup(static run => (run.Task, run.Open!.Sequence));
        var ended = latest.SelectMany(end => open[(end.Task, end.Ended!.Sequence)].Where(run => Ends(end, run)))
            .ToHashSet<TaskRun>(ReferenceEqualityComparer.Instance);
        runs.RemoveAll(ended.Contains);

        // A failed run is in both lists while it is one of the latest runs.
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
               select TaskRun.Of(task, run).Shorten(MostCharacters),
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

    /// <summary>Returns the kept attempts of all tasks, and the latest end that any other can have.</summary>
    public ((TaskId Task, FinishedRun Attempt)[] Kept, long ForgottenUntilMs) ReadAllAttempts()
    {
        lock (_lock)
            return ([.. _attempts], _attempts.Count < AttemptsKept ? 0 : _attempts.Peek().Attempt.EndMs);
    }

    /// <summary>Adds the outcomes of the runs whose scheduled times are in each of the steps.</summary>
    public void AddOutcomes(long fromMs, long stepMs, Span<Outcomes> steps)
    {
        lock (_lock)
            _outcomes.AddTo(fromMs, stepMs, steps);
    }

    private static void Keep(RunQueue<TaskRun> runs, TaskRun run, ref long forgottenUntilMs)
    {
        if (runs.Count == Kept)
            forgottenUntilMs = Math.Max(forgottenUntilMs, runs.Dequeue().Ended!.EndMs);
        runs.Enqueue(run);
    }

    /// <summary>False for an older end: a restore can reopen a run that had ended.</summary>
    private static bool Ends(TaskRun end, TaskRun open) => end.Ended!.EndMs >= open.Open!.ClaimedMs;

    /// <summary>Only these runs can end a second time.</summary>
    private static (TaskId, long)? IdOf(TaskRun run) =>
        run.Ended is { Status: RunStatus.Failed or RunStatus.Cancelled } ended ? (run.Task, ended.Sequence) : null;

    private QueueBacklogs NewBacklogs() => new(tasks, Time);

    private TaskId[] CandidatesFor(Undone what)
    {
        TaskId[] ids;
        lock (_lock)
        {
            ids = what == Undone.Expired
                ? _expired.ShownAt(Time.GetUtcNow().ToUnixTimeMilliseconds())
                : Array.ConvertAll(_failing.ToArray(TaskType.OneShot), static one => one.Task);
        }

        // So all nodes name the same tasks.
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
        else if (_open.Count < MostOpen)
            _open.Add(id);
    }

    private void Seed(FrozenTasks view, IReadOnlyList<FailedRun> failures, StateCounters counters, int replaced)
    {
        var latest = new FirstFew<TaskRun, RunCursor>(Kept + 1);
        var failed = new OrderedDictionary<RunCursor, TaskRun>();
        foreach (var run in failures.Reverse().Select(TaskRun.Of))
            failed[run.Place] = run;
        var outcomes = new OutcomeCounts();
        var latestScheduledMs = 0L;
        var seenRuns = 0L;
        var seenSkips = 0L;
        var forgottenUntilMs = 0L;
        var failedForgottenUntilMs = 0L;
        foreach (var record in view.Tasks(onlyOld: true))
        {
            if (!record.Runs.IsEmpty || record.HasFailed)
                NoteNow(record);
            var account = new RecordAccount(record);
            var history = account.Rows;
            _inDoubt.Seed(account);
            seenSkips += record.MissedCount;
            if (record.MissedCount > 0 && history.Find(RunEnding.IsExpiry) is { } expiry)
                NoteExpiry(record, expiry);
            forgottenUntilMs = Math.Max(forgottenUntilMs, account.ForgottenUntilMs);
            foreach (var run in history)
            {
                latestScheduledMs = Math.Max(latestScheduledMs, run.LastScheduledMs);
                seenRuns += run.Status == RunStatus.Skipped ? 0 : 1;
                outcomes.Add(run.ScheduledMs, run.Status, WasLate(record, run, history));
                var place = new RunCursor(run.EndMs, run.ScheduledMs, record.Id, run.Sequence);
                var isFailed = failed.ContainsKey(place);
                if (run.IsFailure && !isFailed)
                    failedForgottenUntilMs = Math.Max(failedForgottenUntilMs, run.EndMs);
                if (!latest.Wants(place) && !isFailed)
                    continue;

                // A history also has the response, and the whole URL unless that has changed.
                var ended = isFailed && run.IsUrlChanged
                    ? failed[place]
                    : TaskRun.Of(record, run).Shorten(MostCharacters);
                latest.Add(ended, place);
                if (isFailed)
                    failed[place] = ended;
            }
        }

        lock (_lock)
        {
            if (replaced != _replaced)
                return;
            PutBefore(_latest, latest.Take(), ref _forgottenUntilMs);
            PutBefore(_failed, [.. failed.Values], ref _failedForgottenUntilMs);
            _outcomes.Add(outcomes);
            _latestScheduledMs = Math.Max(_latestScheduledMs, latestScheduledMs);

            // Only the counters tell of the runs of tasks that are gone.
            var nowMs = Time.GetUtcNow().ToUnixTimeMilliseconds();
            var hasAll = seenRuns >= counters.RunsOk + counters.RunsFailed + counters.RunsCancelled
                && seenSkips >= counters.RunsSkipped;
            _failedForgottenUntilMs = Math.Max(_failedForgottenUntilMs, failedForgottenUntilMs);
            forgottenUntilMs = hasAll ? Math.Min(Math.Max(forgottenUntilMs, _failedForgottenUntilMs), nowMs) : nowMs;
            _forgottenUntilMs = Math.Max(_forgottenUntilMs, forgottenUntilMs);
        }
    }

    /// <summary>Estimates from the history. The first comparison spares most runs the decoding of the task.</summary>
    private static bool WasLate(TaskRecord task, FinishedRun run, List<FinishedRun> history) =>
        run.Attempt == 1 && run.StartMs - run.ScheduledMs > OnTimeMs
        && run.StartMs - run.ScheduledMs > OnTimeMs + task.Definition.Terms.JitterMs
        && task.Queue is null && run.AfterRun.Length == 0
        && !Repeats(run, history);

    /// <summary>A run that repeats an older due time was started by hand.</summary>
    private static bool Repeats(FinishedRun run, List<FinishedRun> history) =>
        history.Exists(other => other.EndMs < run.StartMs && other.ScheduledMs >= run.ScheduledMs);

    /// <summary>Uses the current state, because the task may have changed since the view was taken.</summary>
    private void NoteNow(TaskRecord seen)
    {
        var firstFailure = new RecordAccount(seen).Rows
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
                _failing.Add(record, sinceMs, new RecordAccount(record).LastFailureMs);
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

    private static void PutBefore(RunQueue<TaskRun> runs, List<TaskRun> earlierLatestFirst, ref long forgottenUntilMs)
    {
        TaskRun[] heard = [.. runs];
        runs.Clear();
        foreach (var run in earlierLatestFirst.AsEnumerable().Reverse().Concat(heard))
            Keep(runs, run, ref forgottenUntilMs);
    }
}

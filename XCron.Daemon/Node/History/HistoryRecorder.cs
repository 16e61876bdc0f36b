using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.History;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Makes the rows of the history while the log is applied, such as one for each run that ends. They collect in a
/// buffer, which then becomes a <see cref="HistoryChunk"/> and waits until it is written to the files. The applier
/// never waits for that: if too many chunks wait, the oldest are dropped, which leaves a gap. Thread-safe.
/// </summary>
internal sealed class HistoryRecorder(OwnerSession self, TimeProvider time) : IStateObserver
{
    /// <summary>Small enough that the garbage collector does not treat a chunk as a large object.</summary>
    public const int ChunkBytes = 56 * 1024;

    public const int MaxWaitingBytes = 12 * 1024 * 1024;

    /// <summary>
    /// How many attempts of a run can get a row. An order is retried hundreds of times in a day, so a few thousand bad
    /// ones would push all other rows out.
    /// </summary>
    public const int MaxOneTimeAttempts = 10;

    public const int MaxPeriodicAttempts = 100;

    private const int MaxWaitingChunks = 1024;
    private const int MaxAskedRuns = 2000;

    private readonly Lock _gate = new();
    private readonly RowBuffer _rows = new();
    private readonly Queue<HistoryChunk> _waiting = new();

    // For the applier. Who has asked for the runs that have not ended yet.
    private readonly Dictionary<(TaskId Task, long Run), (Author Who, bool Cancels)> _asked = [];
    private readonly Queue<(TaskId Task, long Run)> _askedInOrder = new();

    // For the applier. The position of the latest row of the command that is being applied, and its author.
    private Position _command;
    private Author? _author;

    // This process renews its session later in the log than anything that earlier processes have applied. So once such
    // a renewal is applied, the replay has ended.
    private bool _hasAppliedOwnRenewal;

    // Invariant: the buffer has all rows of (_after, _until], and the first of them was made after _sinceMs.
    private Position _after;
    private Position _until;
    private long _sinceMs;

    // When an import last brought tasks whose earlier runs are not in this log, or 0.
    private long _importedMs;

    private long _waitingBytes;
    private Position _droppedUntil;
    private Position _restoredAt;
    private bool _isCurrent;
    private TaskCompletionSource _filled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>How far the log is applied, and whether that is beyond all that earlier processes have seen.</summary>
    public (Position Until, bool IsCurrent) Applied
    {
        get
        {
            lock (_gate)
                return (_until, _isCurrent);
        }
    }

    /// <summary>The end of the latest chunk that had to be dropped.</summary>
    public Position DroppedUntil
    {
        get
        {
            lock (_gate)
                return _droppedUntil;
        }
    }

    /// <summary>The end of the latest snapshot that was restored. No rows were made for what it has skipped.</summary>
    public Position RestoredAt
    {
        get
        {
            lock (_gate)
                return _restoredAt;
        }
    }

    /// <summary>Completes when so much waits that it should be written at once.</summary>
    public Task Filled
    {
        get
        {
            lock (_gate)
                return _filled.Task;
        }
    }

    /// <summary>Turns the buffer into a chunk that waits, and returns how far the log is applied.</summary>
    public Position Close()
    {
        lock (_gate)
        {
            CloseChunk();
            if (_filled.Task.IsCompleted)
                _filled = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _until;
        }
    }

    /// <summary>The oldest chunk that waits, or null.</summary>
    public HistoryChunk? Peek()
    {
        lock (_gate)
            return _waiting.TryPeek(out var chunk) ? chunk : null;
    }

    public void Remove(HistoryChunk written)
    {
        lock (_gate)
        {
            if (_waiting.TryPeek(out var chunk) && ReferenceEquals(chunk, written))
                _waitingBytes -= _waiting.Dequeue().Rows.Length;
        }
    }

    public void CommandBegins(LogEntry entry, Author? author)
    {
        _command = new(entry.Term.Value, entry.Index.Value, 0);
        _author = author;
    }

    public void SessionRenewed(LiveSession session) => _hasAppliedOwnRenewal |= session.Session == self;

    public void CommandEnded()
    {
        lock (_gate)
        {
            ExtendTo(_command with { Ordinal = int.MaxValue });
            _isCurrent = _hasAppliedOwnRenewal;
        }
    }

    /// <summary>
    /// Extends the span to the last entry of the snapshot, which may be one of Raft's own and no command. Otherwise a
    /// start from this snapshot would find a gap between the files and the snapshot.
    /// </summary>
    public void SnapshotBegins(LogIndex index, Term term)
    {
        lock (_gate)
            ExtendTo(Position.EndOf(term, index));
    }

    public void SnapshotRestored(LogIndex index, Term term)
    {
        lock (_gate)
        {
            CloseChunk();
            _after = _until = _restoredAt = Position.EndOf(term, index);
        }
    }

    public void HistoryRestored()
    {
        lock (_gate)
            _importedMs = ActedMs;
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        var status = run.Status switch
        {
            RunStatus.Ok => HistoryStatus.Ok,
            RunStatus.Failed => HistoryStatus.Failed,
            RunStatus.Skipped => HistoryStatus.Skipped,
            RunStatus.Cancelled => HistoryStatus.Cancelled,
        };
        var wasAsked = _asked.Remove((before.Id, run.Sequence), out var asked);

        // The row names who has asked for the run. It names who has asked to cancel it only if it ended as cancelled.
        // A person whose command cancels or skips the run comes first. A dismissal has a row of its own.
        var namesAsker = wasAsked && (!asked.Cancels || status == HistoryStatus.Cancelled);
        var endedBy = status is HistoryStatus.Cancelled or HistoryStatus.Skipped ? _author : null;
        Add(before, run, status, endedBy ?? (namesAsker ? asked.Who : null));
    }

    public void RecordFailedAttempt(TaskRecord task, FinishedRun attempt)
    {
        if (attempt.Attempt <= (task.Definition.Type == TaskType.Periodic ? MaxPeriodicAttempts : MaxOneTimeAttempts))
            Add(task, attempt, HistoryStatus.AttemptFailed, author: null);
    }

    public void RunDropped(TaskRecord task, OpenRun run) => AddAbandoned(task, run, HistoryStatus.Cancelled);

    public void Acted(ChangeAction action, TaskRecord task, ChangeEntry? details)
    {
        if (action == ChangeAction.Delete)
            AddDeleted(task);
        else if (action == ChangeAction.Dismiss)
            AddDismissed(task, details!);
        else if (action == ChangeAction.Restore && task.RunCount + task.MissedCount > 0)
            HistoryRestored();
        else if (action is ChangeAction.Run or ChangeAction.Retry or ChangeAction.Cancel
            && details is { RunSequence: not 0 and var run } && _author is not null)
            RememberAsker((task.Id, run), (_author, action == ChangeAction.Cancel));
    }

    /// <summary>A command from before 0.5 has no author, and so no time.</summary>
    private long ActedMs => _author?.TimeMs ?? time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The open runs of a deleted task never end, so each gets its row now.</summary>
    private void AddDeleted(TaskRecord task)
    {
        foreach (var run in task.Runs)
            AddAbandoned(task, run, HistoryStatus.Deleted);
        if (task.NextDueMs != 0 && task.Definition.Type == TaskType.OneShot)
            Add(task, Unsent(task.NextDueMs, 0), HistoryStatus.Deleted, _author);
    }

    private void AddAbandoned(TaskRecord task, OpenRun run, HistoryStatus status)
    {
        // A run that waits shows its last attempt. An attempt under way has no result, so it shows as cancelled.
        var last = (run.IsUnderWay ? null : run.LastAttempt) ?? run.EndedAs(RunStatus.Cancelled, ActedMs);
        var abandoned = last with { EndMs = ActedMs, Work = WorkRules.OfAbandoned(run) };
        Add(task, WorkRules.End(run, abandoned), status, _author);
    }

    private void AddDismissed(TaskRecord task, ChangeEntry times)
    {
        var timeMs = Math.Max(times.ScheduledMs, times.UntilMs);

        // With UntilMs, a range of times was dismissed, and the row names no run.
        var run = times.UntilMs != 0 ? null : new RecordRunsView(task).Runs.Find(one => one.ScheduledMs == timeMs);
        var dismissed = Unsent(timeMs, run?.Sequence ?? 0) with { MissedUntilMs = times.UntilMs };
        Add(task, dismissed, HistoryStatus.Dismissed, _author);
    }

    private FinishedRun Unsent(long scheduledMs, long sequence) => new()
    {
        Sequence = sequence, ScheduledMs = scheduledMs, Attempt = 0, Status = RunStatus.Skipped, EndMs = ActedMs,
    };

    private void RememberAsker((TaskId, long) run, (Author, bool) asker)
    {
        _asked[run] = asker;
        _askedInOrder.Enqueue(run);
        if (_askedInOrder.Count > MaxAskedRuns)
            _asked.Remove(_askedInOrder.Dequeue());
    }

    private void Add(TaskRecord task, FinishedRun run, HistoryStatus status, Author? author)
    {
        _command = _command with { Ordinal = _command.Ordinal + 1 };
        lock (_gate)
        {
            ExtendTo(_command);
            _rows.Add(_command, task, run, status, author);
            if (_rows.Bytes >= ChunkBytes)
                CloseChunk();
        }
    }

    /// <summary>Extends the span of the buffer. If that was empty, a new span begins now.</summary>
    private void ExtendTo(Position position)
    {
        if (_after == _until)
            _sinceMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        _until = position;
    }

    private void CloseChunk()
    {
        if (_after == _until)
            return;

        var untilMs = Math.Max(_rows.NewestMs, time.GetUtcNow().ToUnixTimeMilliseconds());
        _waitingBytes += _rows.Bytes;
        var span = new HistorySpan(_after, _until, _sinceMs, untilMs, _rows.OldestMs) { ImportedMs = _importedMs };
        _waiting.Enqueue(new(span, _rows.Take()));
        _after = _until;

        // Drop the oldest. While a start replays the log, that loses least, because the files usually have those rows.
        while (_waitingBytes > MaxWaitingBytes || _waiting.Count > MaxWaitingChunks)
        {
            var dropped = _waiting.Dequeue();
            _waitingBytes = _waitingBytes - dropped.Rows.Length;
            _droppedUntil = dropped.Span.Until;
        }

        if (_waitingBytes > MaxWaitingBytes / 4)
            _filled.TrySetResult();
    }
}

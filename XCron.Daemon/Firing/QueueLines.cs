using System.Text;
using XCron.Daemon.Tasks;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Firing;

/// <summary>
/// Due tasks of named queues wait here until the limits of their queue allow a claim, the oldest first. Tasks are not
/// claimed while they wait, so a paused queue loses no runs, and a full one does not delay others. One session owns all
/// tasks of a queue, so it knows all waiting tasks. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// Invariant: a task is in at most one line, or it is its turn. In that case, it was handed out and not released yet.
/// </remarks>
internal sealed class QueueLines(ITaskReader tasks, OwnerSession self, AttemptInbox attempts, TimeProvider time)
{
    private readonly Dictionary<string, QueueLine> _lines = new(StringComparer.Ordinal);
    private readonly Dictionary<long, (QueueLine Line, WaitingTask Task)> _waiting = [];
    private readonly Dictionary<long, QueueLine> _turns = [];
    private readonly List<WaitingTask> _taken = [];

    // When this session became the owner of each shard. Its sending rate is measured from then on.
    private readonly long[] _since = new long[ShardId.Count];

    /// <summary>The number of waiting tasks.</summary>
    public int Count => _waiting.Count;

    /// <summary>
    /// A change of a task can end a wait, because a finished attempt frees its place for the next one.
    /// </summary>
    public bool WaitsForPlaces { get; private set; }

    public void Gained(ShardId shard) => _since[shard.Value] = time.GetTimestamp();

    /// <summary>
    /// Returns whether the next claim of a task needs a free place, and since when the task is due. A task must not
    /// wait for the place of its own attempt, to take it over from a lost owner or to skip a due time that overlaps it.
    /// </summary>
    public (bool NeedsPlace, long DueMs) PositionOf(TaskRecord task, long wakeMs)
    {
        var (needsPlace, dueMs) = (true, task.QueuedDueMs != 0 ? task.QueuedDueMs : wakeMs);
        foreach (var run in task.Runs is null ? [] : task.Runs.AsSpan())
        {
            if (run.ClaimedBy == OwnerSession.Gone)
                dueMs = run.NotBeforeMs;
            else if (!run.ClaimedBy.IsNone)
                needsPlace &= run.ClaimedBy == self && EncodedDefinition.OverlapOf(task.Definition) == Overlap.Allow;
        }

        return (needsPlace, dueMs);
    }

    /// <summary>Adds a due task to the line of its queue.</summary>
    /// <param name="id">The task's.</param>
    /// <param name="queue">The queue's name, in UTF-8.</param>
    /// <param name="needsPlace">See <see cref="PositionOf"/>.</param>
    /// <param name="dueMs">Since when it is due.</param>
    public void Wait(long id, ReadOnlySpan<byte> queue, bool needsPlace, long dueMs)
    {
        Leave(id);
        var name = Encoding.UTF8.GetString(queue);
        if (!_lines.TryGetValue(name, out var line))
            _lines.Add(name, line = new QueueLine(name, ShardId.OfQueue(queue)));
        var task = new WaitingTask(needsPlace, dueMs, id);
        line.Waiting.Add(task);
        _waiting.Add(id, (line, task));
    }

    /// <summary>Removes a task that has changed or has a new owner.</summary>
    public void Leave(long id)
    {
        if (_waiting.Remove(id, out var place))
            place.Line.Waiting.Remove(place.Task);
    }

    public void Clear()
    {
        _waiting.Clear();
        foreach (var line in _lines.Values)
            line.Waiting.Clear();
    }

    /// <summary>
    /// Adds all tasks whose turn it is to the list. Returns the time until the next turn in milliseconds.
    /// </summary>
    public int TakeTurns(List<long> turns)
    {
        WaitsForPlaces = false;
        var nextMs = int.MaxValue;
        if (_waiting.Count == 0)
            return nextMs;
        foreach (var line in _lines.Values)
        {
            if (line.Waiting.Count > 0 && tasks.Queues.Find(line.Queue) is { Limits.IsPaused: false } queue)
                nextMs = Math.Min(nextMs, TakeTurns(line, queue));
        }

        // Oldest first across all queues, so that the backlog of one is not claimed before the tasks of another.
        _taken.Sort();
        foreach (var task in _taken)
            turns.Add(task.Id);
        _taken.Clear();
        return nextMs;
    }

    /// <summary>A task has returned from claiming, whatever the result was.</summary>
    public void Released(long id)
    {
        if (_turns.Remove(id, out var line))
            line.Turns--;
    }

    /// <summary>
    /// Returns the queues of this session whose number of waiting tasks has changed. Also removes deleted queues.
    /// </summary>
    public List<QueueWait> Changes()
    {
        var changes = new List<QueueWait>();
        foreach (var queue in tasks.Queues.All)
        {
            var waiting = _lines.TryGetValue(queue.Name, out var line) ? line.Waiting.Count : 0;
            if (waiting != queue.Waiting
                && tasks.Ownership.Of(queue.Shard) == self)
                changes.Add(new QueueWait { Queue = queue.Name, Waiting = waiting });
        }

        foreach (var line in _lines.Values)
        {
            if (line is { Waiting.Count: 0, Turns: 0 } && tasks.Queues.Find(line.Queue) is null)
            {
                _lines.Remove(line.Queue);
                attempts.ForgetQueue(line.Queue);
            }
        }

        return changes;
    }

    private int TakeTurns(QueueLine line, TaskQueue queue)
    {
        var pace = attempts.PaceOf(line.Queue);
        var most = pace.Ready(
            queue.Limits.MaxPerSecond, _since[line.Shard.Value], line.Turns, line.Waiting.Count, out var waitMs);
        for (; most > 0 && line.Waiting.Count > 0; most--)
        {
            var task = line.Waiting.Min;
            if (task.NeedsPlace && queue.Limits.MaxConcurrent > 0
                && queue.Running + line.Turns >= queue.Limits.MaxConcurrent)
            {
                WaitsForPlaces = true;
                return int.MaxValue;
            }

            Leave(task.Id);
            _turns[task.Id] = line;
            line.Turns++;
            _taken.Add(task);
        }

        return line.Waiting.Count == 0 ? int.MaxValue : waitMs;
    }

    /// <summary>One queue's due tasks.</summary>
    private sealed class QueueLine(string queue, ShardId shard)
    {
        public string Queue => queue;

        public ShardId Shard => shard;

        public SortedSet<WaitingTask> Waiting { get; } = [];

        /// <summary>Tasks whose turn it is and that are not released yet.</summary>
        public int Turns { get; set; }
    }

    /// <summary>In the order of their turns.</summary>
    private readonly record struct WaitingTask(bool NeedsPlace, long DueMs, long Id) : IComparable<WaitingTask>
    {
        public int CompareTo(WaitingTask other) =>
            NeedsPlace != other.NeedsPlace ? NeedsPlace.CompareTo(other.NeedsPlace)
            : DueMs != other.DueMs ? DueMs.CompareTo(other.DueMs)
            : Id.CompareTo(other.Id);
    }
}

/// <summary>
/// Limits the rate of a queue with a token bucket (RFC 2697). A callback takes its token when it is sent, not when it
/// is claimed. So after a delay by a slow disk or target, callbacks do not go out all at once. Runs are only claimed if
/// there are tokens for them. Thread-safe.
/// </summary>
internal sealed class QueuePace(TimeProvider time)
{
    /// <summary>The size of a burst, in seconds of the rate. This is 2.5 % of what ten seconds allow.</summary>
    private const double BurstSeconds = 0.25;

    /// <summary>
    /// Below this rate, a burst of more than one callback would exceed the limit by more than 5 % in ten seconds.
    /// </summary>
    private const double LeastForBursts = 2;

    /// <summary>Turns are given for this many seconds at a time, so that one command can claim several runs.</summary>
    private const double TurnSeconds = 0.02;

    private readonly Lock _lock = new();
    private double _perSecond;
    private double _tokens;
    private long _asOf;
    private long _since;

    // Claimed, and not yet sent.
    private int _unsent;

    /// <summary>How many more runs can be claimed now.</summary>
    /// <param name="perSecond">The limit of the queue, or 0.</param>
    /// <param name="since">When this session became the owner of the queue. The bucket was empty then, because the
    /// previous owner may have used all tokens.</param>
    /// <param name="turns">The number of tasks that are being claimed.</param>
    /// <param name="waiting">The number of waiting tasks.</param>
    /// <param name="waitMs">When there will be more.</param>
    public int Ready(double perSecond, long since, int turns, int waiting, out int waitMs)
    {
        lock (_lock)
        {
            if (perSecond == 0)
            {
                (_perSecond, waitMs) = (0, int.MaxValue);
                return int.MaxValue;
            }

            if (_since != since || _perSecond == 0)
                (_since, _asOf, _tokens, _perSecond) = (since, Math.Max(since, _asOf), 0, perSecond);
            Accrue();
            _perSecond = perSecond;
            var ready = _tokens - _unsent - turns;
            var wanted = Math.Min(waiting, Math.Max(1, Math.Floor(perSecond * TurnSeconds)));
            if (ready >= wanted)
            {
                waitMs = (int)Math.Ceiling(1000 * TurnSeconds);
                return (int)ready;
            }

            waitMs = (int)Math.Clamp(Math.Ceiling(1000 * (wanted - ready) / perSecond), 1, int.MaxValue);
            return 0;
        }
    }

    /// <summary>Whether more is claimed than may go out at once. This happens if the limit is new or lower.</summary>
    public bool IsOverbooked(double perSecond)
    {
        lock (_lock)
            return _unsent > BurstOf(perSecond);
    }

    public void Claimed()
    {
        lock (_lock)
            _unsent++;
    }

    /// <summary>The attempt has ended or has a new owner, and was not sent.</summary>
    public void GivenUp()
    {
        lock (_lock)
            _unsent--;
    }

    public void Sent()
    {
        lock (_lock)
        {
            Accrue();
            _unsent--;
            _tokens -= _perSecond == 0 ? 0 : 1;
        }
    }

    /// <summary>The attempt could not be sent after all and waits again.</summary>
    public void NotSent()
    {
        lock (_lock)
        {
            _unsent++;
            _tokens += _perSecond == 0 ? 0 : 1;
        }
    }

    private static double BurstOf(double perSecond) => perSecond < LeastForBursts ? 1 : 1 + (perSecond * BurstSeconds);

    private void Accrue()
    {
        var now = time.GetTimestamp();
        var most = BurstOf(_perSecond);
        _tokens = Math.Min(most, _tokens + (_perSecond * time.GetElapsedTime(_asOf, now).TotalSeconds));
        _asOf = now;
    }
}

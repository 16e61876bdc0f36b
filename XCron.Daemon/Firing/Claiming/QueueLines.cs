using XCron.Daemon.Firing.Sending;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Firing.Claiming;

/// <summary>
/// Due tasks of named queues wait here until the limits of their queue allow a claim, the oldest first. Tasks are not
/// claimed while they wait, so a paused queue loses no runs, and a full one does not delay others. One session owns all
/// tasks of a queue, so it knows all waiting tasks. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// Invariant: a task waits in at most one line. A task that has its turn is in no line until it is released.
/// </remarks>
internal sealed class QueueLines(ITaskReader tasks, OwnerSession self, AttemptInbox attempts, TimeProvider time)
{
    /// <summary>Nothing wakes the loop when the callback of a deleted task ends, so the loop polls.</summary>
    private const int LookAgainMs = 20;

    /// <summary>A heap may keep this many extra entries of tasks that have left, before it is rebuilt.</summary>
    private const int FewLeft = 64;

    private readonly Dictionary<string, QueueLine> _lines = new(StringComparer.Ordinal);
    private readonly Dictionary<long, (QueueLine Line, WaitingTask Task)> _waiting = [];
    private readonly List<(WaitingTask Task, QueueLine Line)> _taken = [];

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
    public (bool NeedsPlace, long DueMs) OrderOf(TaskRecord task, long wakeMs)
    {
        var (needsPlace, dueMs) = (true, task.QueuedDueMs != 0 ? task.QueuedDueMs : wakeMs);
        foreach (var run in task.Runs is null ? [] : task.Runs.AsSpan())
        {
            dueMs = run.State == RunState.GivenBack ? run.NotBeforeMs : dueMs;
            needsPlace &= run.State switch
            {
                RunState.Claimed =>
                    run.ClaimedBy == self && EncodedDefinition.OverlapOf(task.Definition) == Overlap.Allow,
                RunState.Accepted or RunState.Stopping =>
                    run.CanExpire && EncodedDefinition.OverlapOf(task.Definition) == Overlap.Allow,
                RunState.NotBegun or RunState.GivenBack or RunState.AwaitingRetry => true,
            };
        }

        return (needsPlace, dueMs);
    }

    /// <summary>
    /// Gives a task its turn at once, if no task waits before it and the limits allow it. Otherwise returns null. Call
    /// this only for tasks that come in the order of their due times.
    /// </summary>
    public QueueLine? TryTakeTurn(long id, TaskQueue queue)
    {
        var line = LineOf(queue);
        return line.Waiting == 0 && !queue.Limits.IsPaused && !IsFull(line, queue)
            && Ready(line, queue, waiting: 1, out _) > 0
                ? GiveTurn(line, id)
                : null;
    }

    /// <summary>Adds a due task to the line of its queue.</summary>
    /// <param name="id">The task's.</param>
    /// <param name="queue">The task's queue.</param>
    /// <param name="needsPlace">See <see cref="OrderOf"/>.</param>
    /// <param name="dueMs">Since when it is due.</param>
    public void Wait(long id, TaskQueue queue, bool needsPlace, long dueMs)
    {
        Leave(id);
        var (line, task) = (LineOf(queue), new WaitingTask(needsPlace, dueMs, id));
        if (line.Order.Count > (2 * line.Waiting) + FewLeft)
            DropLeft(line);
        line.Order.Enqueue(id, task);
        line.Waiting++;
        _waiting.Add(id, (line, task));
    }

    /// <summary>Removes a task that has changed or has a new owner.</summary>
    public void Leave(long id)
    {
        if (_waiting.Remove(id, out var place))
            place.Line.Waiting--;
    }

    public void Clear()
    {
        _waiting.Clear();
        foreach (var line in _lines.Values)
        {
            line.Order.Clear();
            line.Waiting = 0;
        }
    }

    /// <summary>
    /// Hands out the tasks whose turn it is, up to <paramref name="room"/>. Returns the time until the next turn in
    /// milliseconds.
    /// </summary>
    public int TakeTurns(long room, Action<long, QueueLine> handOut)
    {
        WaitsForPlaces = false;
        var nextMs = int.MaxValue;
        if (_waiting.Count == 0)
            return nextMs;
        foreach (var line in _lines.Values)
        {
            if (line.Waiting > 0 && tasks.Queues.Find(line.Queue) is { Limits.IsPaused: false } queue)
                nextMs = Math.Min(nextMs, TakeTurns(line, queue, room / _lines.Count));
        }

        // Oldest first across all queues, so that the backlog of one is not claimed before the tasks of another.
        _taken.Sort(static (one, other) => one.Task.CompareTo(other.Task));
        foreach (var (task, line) in _taken)
            handOut(task.Id, line);
        _taken.Clear();
        return nextMs;
    }

    /// <summary>A task that had its turn in this line has returned from claiming, whatever the result was.</summary>
    public void Released(long id, QueueLine line)
    {
        line.Turns--;
        if (line.Timed?.Task != id)
            return;
        line.Pace.ClaimTook(time.GetElapsedTime(line.Timed.Value.Since));
        line.Timed = null;
    }

    /// <summary>
    /// Returns the queues of this session whose number of waiting tasks has changed. Also removes deleted queues.
    /// </summary>
    public List<QueueWait> Changes()
    {
        var changes = new List<QueueWait>();
        foreach (var queue in tasks.Queues.All)
        {
            var waiting = _lines.TryGetValue(queue.Name, out var line) ? line.Waiting : 0;
            if (waiting != queue.Waiting
                && tasks.Ownership.Of(queue.Shard) == self)
                changes.Add(new QueueWait { Queue = queue.Name, Waiting = waiting });
        }

        foreach (var line in _lines.Values)
        {
            if (line is { Waiting: 0, Order.Capacity: > FewLeft })
                line.Order = new(); // frees the memory of a backlog
            if (line is { Waiting: 0, Turns: 0 } && tasks.Queues.Find(line.Queue) is null)
                _lines.Remove(line.Queue);
        }

        attempts.ForgetQueues(queue => tasks.Queues.Find(queue) is null && !_lines.ContainsKey(queue));
        return changes;
    }

    private static bool IsFull(QueueLine line, TaskQueue queue) =>
        queue.Limits.MaxConcurrent is > 0 and var most && Math.Max(queue.Running, line.Pace.Open) + line.Turns >= most;

    private QueueLine LineOf(TaskQueue queue)
    {
        if (!_lines.TryGetValue(queue.Name, out var line))
            _lines.Add(queue.Name, line = new QueueLine(queue.Name, attempts.PaceOf(queue.Name)));
        return line;
    }

    private int Ready(QueueLine line, TaskQueue queue, int waiting, out int waitMs) =>
        line.Pace.Ready(queue.Limits.MaxPerSecond, _since[queue.Shard.Value], line.Turns, waiting, out waitMs);

    private QueueLine GiveTurn(QueueLine line, long id)
    {
        line.Turns++;
        line.Timed ??= (id, time.GetTimestamp());
        return line;
    }

    private int TakeTurns(QueueLine line, TaskQueue queue, long room)
    {
        var most = Ready(line, queue, line.Waiting, out var waitMs);
        if (room < Math.Min(most, line.Waiting))
            (most, waitMs) = ((int)room, LookAgainMs);
        for (; most > 0 && line.Waiting > 0; most--)
        {
            var task = FirstOf(line);
            if (task.NeedsPlace && IsFull(line, queue))
            {
                WaitsForPlaces = true;
                return queue.Running + line.Turns >= queue.Limits.MaxConcurrent ? int.MaxValue : LookAgainMs;
            }

            line.Order.Dequeue();
            Leave(task.Id);
            _taken.Add((task, GiveTurn(line, task.Id)));
        }

        return line.Waiting == 0 ? int.MaxValue : waitMs;
    }

    private bool IsWaiting(QueueLine line, in WaitingTask task) =>
        _waiting.TryGetValue(task.Id, out var place) && place.Line == line && place.Task == task;

    /// <summary>The line must not be empty.</summary>
    private WaitingTask FirstOf(QueueLine line)
    {
        WaitingTask first;
        while (line.Order.TryPeek(out _, out first) && !IsWaiting(line, first))
            line.Order.Dequeue();
        return first;
    }

    private void DropLeft(QueueLine line)
    {
        var waiting = line.Order.UnorderedItems.Where(item => IsWaiting(line, item.Priority)).Distinct().ToList();
        line.Order.Clear();
        line.Order.EnqueueRange(waiting);
    }
}

/// <summary>One queue's due tasks. Only <see cref="QueueLines"/> changes it.</summary>
internal sealed class QueueLine(string queue, QueuePace pace)
{
    public string Queue => queue;

    public QueuePace Pace => pace;

    /// <summary>
    /// The waiting tasks, and some that have left. A heap needs no object for each task, unlike a sorted set.
    /// </summary>
    public PriorityQueue<long, WaitingTask> Order { get; set; } = new();

    public int Waiting { get; set; }

    /// <summary>Tasks whose turn it is and that are not released yet.</summary>
    public int Turns { get; set; }

    /// <summary>The one of them whose claim is being timed.</summary>
    public (long Task, long Since)? Timed { get; set; }
}

/// <summary>In the order of their turns.</summary>
internal readonly record struct WaitingTask(bool NeedsPlace, long DueMs, long Id) : IComparable<WaitingTask>
{
    public int CompareTo(WaitingTask other) =>
        NeedsPlace != other.NeedsPlace ? NeedsPlace.CompareTo(other.NeedsPlace)
        : DueMs != other.DueMs ? DueMs.CompareTo(other.DueMs)
        : Id.CompareTo(other.Id);
}

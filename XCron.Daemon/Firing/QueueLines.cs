using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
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
    /// <summary>Nothing wakes the loop when the callback of a deleted task ends, so the loop polls.</summary>
    private const int LookAgainMs = 20;

    /// <summary>A heap may keep this many extra entries of tasks that have left, before it is rebuilt.</summary>
    private const int FewLeft = 64;

    private readonly Dictionary<string, QueueLine> _lines = new(StringComparer.Ordinal);
    private readonly Dictionary<long, Position> _positions = [];
    private readonly List<WaitingTask> _taken = [];

    // When this session became the owner of each shard. Its sending rate is measured from then on.
    private readonly long[] _since = new long[ShardId.Count];

    /// <summary>The number of waiting tasks.</summary>
    public int Count { get; private set; }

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
            if (run.ClaimedBy == OwnerSession.Returned)
                dueMs = run.NotBeforeMs;
            else if (!run.ClaimedBy.IsNone)
                needsPlace &= run.ClaimedBy == self && EncodedDefinition.OverlapOf(task.Definition) == Overlap.Allow;
        }

        return (needsPlace, dueMs);
    }

    /// <summary>Adds a due task to the line of its queue.</summary>
    /// <param name="id">The task's.</param>
    /// <param name="queue">The task's queue.</param>
    /// <param name="needsPlace">See <see cref="PositionOf"/>.</param>
    /// <param name="dueMs">Since when it is due.</param>
    public void Wait(long id, TaskQueue queue, bool needsPlace, long dueMs)
    {
        Leave(id);
        if (!_lines.TryGetValue(queue.Name, out var line))
            _lines.Add(queue.Name, line = new QueueLine(queue.Name, attempts.PaceOf(queue.Name)));
        if (line.Order.Count > (2 * line.Waiting) + FewLeft)
            DropLeft(line);
        line.Order.Enqueue(id, new WaitingTask(needsPlace, dueMs, id));
        _positions.Add(id, new Position(line, dueMs, needsPlace, IsTurn: false));
        CountWaiting(line, 1);
    }

    /// <summary>Removes a task that has changed or has a new owner.</summary>
    public void Leave(long id)
    {
        if (!_positions.Remove(id, out var position))
            return;
        if (position.IsTurn)
            throw new UnreachableException($"Task {id} was armed before it was released.");
        CountWaiting(position.Line, -1);
    }

    /// <summary>Removes all tasks except those whose turn it is.</summary>
    public void Clear()
    {
        foreach (var (id, position) in _positions)
        {
            if (!position.IsTurn)
                Leave(id);
        }

        foreach (var line in _lines.Values)
            line.Order.Clear();
    }

    /// <summary>
    /// Adds the tasks whose turn it is to the list, up to <paramref name="room"/>. Returns the time until the next turn
    /// in milliseconds.
    /// </summary>
    public int TakeTurns(List<long> turns, long room)
    {
        WaitsForPlaces = false;
        var nextMs = int.MaxValue;
        if (Count == 0)
            return nextMs;
        foreach (var line in _lines.Values)
        {
            if (line.Waiting > 0 && tasks.Queues.Find(line.Queue) is { Limits.IsPaused: false } queue)
                nextMs = Math.Min(nextMs, TakeTurns(line, queue, room / _lines.Count));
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
        if (!_positions.Remove(id, out var position))
            return;
        var line = position.Line;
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

    private int TakeTurns(QueueLine line, TaskQueue queue, long room)
    {
        var pace = line.Pace;
        var most = pace.Ready(
            queue.Limits.MaxPerSecond, _since[queue.Shard.Value], line.Turns, line.Waiting, out var waitMs);
        if (room < Math.Min(most, line.Waiting))
            (most, waitMs) = ((int)room, LookAgainMs);
        for (; most > 0 && line.Waiting > 0; most--)
        {
            ref var position = ref FirstOf(line, out var task);
            if (task.NeedsPlace && queue.Limits.MaxConcurrent > 0
                && Math.Max(queue.Running, pace.Open) + line.Turns >= queue.Limits.MaxConcurrent)
            {
                WaitsForPlaces = true;
                return queue.Running + line.Turns >= queue.Limits.MaxConcurrent ? int.MaxValue : LookAgainMs;
            }

            line.Order.Dequeue();
            position.IsTurn = true;
            CountWaiting(line, -1);
            line.Turns++;
            line.Timed ??= (task.Id, time.GetTimestamp());
            _taken.Add(task);
        }

        return line.Waiting == 0 ? int.MaxValue : waitMs;
    }

    private void CountWaiting(QueueLine line, int change)
    {
        line.Waiting += change;
        Count += change;
    }

    /// <summary>The position of the first task in a line, which must not be empty.</summary>
    private ref Position FirstOf(QueueLine line, out WaitingTask first)
    {
        for (; line.Order.TryPeek(out var id, out first); line.Order.Dequeue())
        {
            ref var position = ref CollectionsMarshal.GetValueRefOrNullRef(_positions, id);
            if (!Unsafe.IsNullRef(ref position) && position.IsOf(line, first))
                return ref position;
        }

        throw new UnreachableException($"No task waits in the line of {line.Queue}.");
    }

    private void DropLeft(QueueLine line)
    {
        var waiting = line.Order.UnorderedItems
            .Where(item => _positions.GetValueOrDefault(item.Element).IsOf(line, item.Priority)).Distinct().ToList();
        line.Order.Clear();
        line.Order.EnqueueRange(waiting);
    }

    /// <summary>One queue's due tasks.</summary>
    private sealed class QueueLine(string queue, QueuePace pace)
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

    /// <summary>Where a task waits, or in which line it is its turn.</summary>
    private record struct Position(QueueLine Line, long DueMs, bool NeedsPlace, bool IsTurn)
    {
        /// <summary>Whether an entry of a line's heap is the current one of this task.</summary>
        public readonly bool IsOf(QueueLine line, in WaitingTask entry) =>
            !IsTurn && Line == line && DueMs == entry.DueMs && NeedsPlace == entry.NeedsPlace;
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

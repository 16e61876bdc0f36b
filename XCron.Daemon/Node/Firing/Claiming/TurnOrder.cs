using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Lets the lines take turns. Each hands out what its queue and its budget allow, and only a little more than its
/// endpoint can take. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// No line starves, because a line goes to the back after its turn. Long lines fill only half of the next command,
/// and leave the rest to short ones. Only retries stay in front, until they have had their share of their queue.
/// </remarks>
internal sealed class TurnOrder(
    ITaskReader tasks, OwnerSession self, AttemptInbox attempts, FiringOptions options, TimeProvider time)
{
    /// <summary>Nothing wakes the loop when memory is freed or the callback of a deleted task ends.</summary>
    private const int LookAgainMs = 20;

    /// <summary>A line may always have this many tasks in claims, whatever the long lines have taken.</summary>
    private const int Few = 16;

    /// <summary>Nothing wakes the loop when first attempts make room, or a second allows more last attempts.</summary>
    private const int RetriesLookAgainMs = 50;

    /// <summary>This part of the window of retries is about an eighth of their host's places.</summary>
    private const int SharesPerWindow = 14;

    private readonly Dictionary<string, QueueTurns> _queues = new(StringComparer.Ordinal);
    private readonly List<Line> _gotFew = [];
    private readonly List<Line> _gotMany = [];

    // When this session became the owner of each shard. The rate of its queues is measured from then on.
    private readonly long[] _since = new long[ShardId.Count];

    /// <summary>When <see cref="Give"/> has more to hand out, unless something wakes the loop before.</summary>
    public int WaitMs { get; private set; }

    /// <summary>Whether a change of a task can end a wait, because a finished attempt frees its place.</summary>
    public bool WaitsForPlaces { get; private set; }

    public Endpoints Endpoints => attempts.Endpoints;

    public Action ExpectsHttps => options.ExpectsHttps;

    public void Gained(ShardId shard) => _since[shard.Value] = time.GetTimestamp();

    public QueueTurns Of(TaskQueue queue)
    {
        if (!_queues.TryGetValue(queue.Name, out var turns))
            _queues.Add(queue.Name, turns = new QueueTurns(queue.Name, attempts.PaceOf(queue.Name), time));
        return turns;
    }

    /// <param name="lines">All lines.</param>
    /// <param name="unclaimed">How many tasks already wait for the next command.</param>
    /// <param name="room">For how many more due runs there is memory.</param>
    /// <param name="handOut">Takes the next task of a line, or of its group.</param>
    public void Give(Lines lines, int unclaimed, long room, Action<Line> handOut)
    {
        WaitMs = int.MaxValue;
        WaitsForPlaces = false;
        var ring = lines.Ring;
        var left = lines.Ring.Count;
        for (; left > 0 && Math.Min(room, options.MaxClaimsPerCommand - unclaimed) is > 0 and var most; left--)
        {
            var line = ring.Dequeue();
            var share = Math.Max(Few - line.Turns, (options.MaxClaimsPerCommand / 2) - unclaimed);
            var hasTurn = line.Due > 0 && (line.Group is null || line.Group.Front == line);
            var count = hasTurn ? CountOf(lines, line, (int)Math.Clamp(share, 0, most), room) : 0;
            for (var turn = 0; turn < count; turn++)
                handOut(line);
            unclaimed = unclaimed + count;
            room = room - count;
            if (line.Due == 0)
                line.IsInRing = false;
            else if (count == 0 || line.Key is { Kind: LineKind.Retry, Queue.OwesRetries: true })
                ring.Enqueue(line);
            else
                (count > Few ? _gotMany : _gotFew).Add(line);
        }

        _gotFew.ForEach(ring.Enqueue);
        _gotMany.ForEach(ring.Enqueue);
        _gotFew.Clear();
        _gotMany.Clear();
        if (left > 0)
            Wait(LookAgainMs);
    }

    /// <summary>
    /// Returns the queues of this session whose number of waiting tasks has changed. Also forgets deleted queues.
    /// </summary>
    public List<QueueWait> Changes()
    {
        var changes = new List<QueueWait>();
        foreach (var queue in tasks.Queues.All)
        {
            var waiting = _queues.GetValueOrDefault(queue.Name)?.Due ?? 0;
            if (waiting != queue.Waiting && tasks.Ownership.Of(queue.Shard) == self)
                changes.Add(new QueueWait { Queue = queue.Name, Waiting = waiting });
        }

        foreach (var (name, turns) in _queues)
        {
            if (turns.Lines == 0 && tasks.Queues.Find(name) is null)
                _queues.Remove(name);
        }

        attempts.ForgetQueues(name => tasks.Queues.Find(name) is null && !_queues.ContainsKey(name));
        return changes;
    }

    /// <summary>The lines have been dropped. Their tasks that are being claimed still return.</summary>
    public void ForgetLines()
    {
        foreach (var turns in _queues.Values)
        {
            turns.Due = 0;
            turns.Lines = 0;
        }
    }

    private static int DueOf(Line line) => line.Group?.Due ?? line.Due;

    /// <summary>How many tasks of the line have their turn now. Their budget is spent.</summary>
    private int CountOf(Lines lines, Line line, int share, long room)
    {
        var count = Math.Min(DueOf(line), share);
        if (count < DueOf(line))
            Wait(LookAgainMs);
        if (line.Key.Queue is { } turns)
            count = Math.Min(count, AllowedByQueue(line, turns, room));
        if (line.Lane is not { } lane)
            return count;
        return lane.HasRetries
            ? AllowedByBudget(lines, line, lane, count)
            : AllowedByTarget(line, lane, count, isAlone: line.Count == lines.Count);
    }

    private int AllowedByQueue(Line line, QueueTurns turns, long room)
    {
        if (tasks.Queues.Find(turns.Name) is not { Limits.IsPaused: false } queue)
            return 0;
        var due = DueOf(line);
        var count = turns.Ready(queue, _since[queue.Shard.Value], out var waitMs);
        if (count < due)
            Wait(waitMs);
        if (!line.Key.NeedsPlace)
            return count;

        var places = turns.Places(queue, out var isHeldByGone);
        WaitsForPlaces |= places < due;

        // No window limits a line with many targets. It takes no more memory than it leaves for the others.
        var fitting = (int)Math.Clamp(Math.Max(Few, room) - turns.UnderWay, 0, int.MaxValue);
        if (fitting < due || (places < due && isHeldByGone))
            Wait(LookAgainMs);
        return Math.Min(count, Math.Min(places, fitting));
    }

    private int AllowedByBudget(Lines lines, Line line, Lane lane, int count)
    {
        if (count == 0)
            return 0;
        var queue = line.Key.Queue is { } turns ? tasks.Queues.Find(turns.Name) : null;
        var window = WindowOfRetries(lane, queue?.Limits.MaxConcurrent ?? 0);
        if (lane.Kind == LaneKind.Retry)
        {
            // Where first attempts wait for the host, retries have no share, except in a queue with limits.
            var hasShare = queue is { Limits.AreNone: false };
            var least = hasShare ? Math.Max(1, window / SharesPerWindow) : 0;

            // The window is twice the places, so it closes once first attempts wait for all of them.
            window = Math.Max(least, window - (2 * CountFirstAttempts(lines, line, lane.Endpoint)));
            if (hasShare && line.Key.NeedsPlace)
                count = AllowedByShare(lines, line.Key.Queue!, queue!, count);
        }

        var allowed = Endpoints.TakeRetries(lane, count, window, out var waitMs);
        if (allowed < count)
            Wait(lane.Kind == LaneKind.Last || window == 0 ? RetriesLookAgainMs : waitMs);
        return allowed;
    }

    private int AllowedByShare(Lines lines, QueueTurns turns, TaskQueue queue, int count)
    {
        var share = turns.ShareOfRetries(queue, lines.Find(LineKey.OfQueue(turns, needsPlace: true)));
        if (share >= count)
            return count;
        WaitsForPlaces = true;
        Wait(RetriesLookAgainMs);
        return share;
    }

    /// <summary>
    /// How many retries may be claimed and not yet ended. A retry that is claimed has left its line, so there are only
    /// enough to keep the places busy while the next claims are written.
    /// </summary>
    private int WindowOfRetries(Lane lane, int slots)
    {
        var places = lane.PlacesForRetries(options.Slots.OfHost(slots));
        if (options.SparesServices)
            places = Math.Min(places, lane.Endpoint.LimitOf(lane));
        if (!lane.Hangs)
            return 2 * places;

        // Last attempts do not wait for the share of retries. But if they hang, they must not fill their queue.
        return slots > 0 && lane.Kind == LaneKind.Last ? Math.Min(RetrySlots.QuarterOf(slots), places) : places;
    }

    /// <summary>The first attempts that wait for the endpoint, and go before the retries of this line.</summary>
    private static int CountFirstAttempts(Lines lines, Line retries, CallbackEndpoint endpoint)
    {
        var inLine = lines.DueOf(new LineKey(retries.Key.Queue, endpoint.Id, NeedsPlace: true, LineKind.First));
        return inLine + endpoint.First.Turns + Math.Max(0, endpoint.First.Open - endpoint.First.InFlight);
    }

    private int AllowedByTarget(Line line, Lane lane, int count, bool isAlone)
    {
        var lowMark = line.Window?.LowMark ?? options.MaxPerHost;
        var open = Endpoints.OpenOf(lane, wakeAt: lowMark - line.Turns);
        if (line.Window is null && open + line.Turns + line.Due <= options.MaxPerHost)
            return count;
        var window = line.Window ??= new TargetWindow(options.MaxPerHost);
        count = window.Take(count, open, line.Turns, isAlone, time.GetUtcNow().ToUnixTimeMilliseconds());

        // The window has shrunk, so the target must wake the loop at another number.
        if (window.LowMark < lowMark)
            Wait(0);
        return count;
    }

    private void Wait(int waitMs) => WaitMs = Math.Min(WaitMs, waitMs);
}

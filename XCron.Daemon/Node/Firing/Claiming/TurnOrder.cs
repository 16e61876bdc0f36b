using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Lets the ready queues take turns. Each hands out what its queue and its budget allow, and only a little more than
/// its endpoint can take. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// No ready queue starves, because a ready queue goes to the back after its turn. Long ready queues fill only half of
/// the next command, and leave the rest to short ones. Only retries stay in front, until they have had their share of
/// their queue.
/// </remarks>
internal sealed class TurnOrder(
    ITaskReader tasks, OwnerSession self, FiringLoad load, FiringOptions options, TimeProvider time)
{
    /// <summary>Nothing wakes the loop when memory is freed or the callback of a deleted task ends.</summary>
    private const int PollMs = 20;

    /// <summary>
    /// A ready queue may always have this many tasks in claims, whatever the long ready queues have taken.
    /// </summary>
    private const int Few = 16;

    /// <summary>Nothing wakes the loop when first attempts make room, or a second allows more last attempts.</summary>
    private const int RetriesPollMs = 50;

    /// <summary>This part of the window of retries is about an eighth of their host's slots.</summary>
    private const int SharesPerWindow = 14;

    private readonly Dictionary<string, QueueTurns> _queues = new(StringComparer.Ordinal);
    private readonly List<ReadyQueue> _gotFew = [];
    private readonly List<ReadyQueue> _gotMany = [];

    // When this session became the owner of each shard. The rate of its queues is measured from then on.
    private readonly long[] _since = new long[ShardId.Count];

    /// <summary>When <see cref="Give"/> has more to hand out, unless something wakes the loop before.</summary>
    public int WaitMs { get; private set; }

    /// <summary>Whether a change of a task can end a wait, because a finished attempt frees its slot.</summary>
    public bool WaitsForSlots { get; private set; }

    public Endpoints Endpoints => load.Endpoints;

    /// <inheritdoc cref="FiringOptions.ExpectsHttps"/>
    public void ExpectHttps() => options.ExpectsHttps();

    public void Gained(ShardId shard) => _since[shard.Value] = time.GetTimestamp();

    public QueueTurns Of(TaskQueue queue)
    {
        if (!_queues.TryGetValue(queue.Name, out var turns))
            _queues.Add(queue.Name, turns = new QueueTurns(queue.Name, load.LimiterOf(queue.Name), time));
        return turns;
    }

    /// <param name="readyQueues">All ready queues.</param>
    /// <param name="unclaimed">How many tasks already wait for the next command.</param>
    /// <param name="room">For how many more due runs there is memory.</param>
    /// <param name="handOut">Takes the next task of a ready queue, or of its group.</param>
    public void Give(ReadyQueues readyQueues, int unclaimed, long room, Action<ReadyQueue> handOut)
    {
        WaitMs = int.MaxValue;
        WaitsForSlots = false;
        var ring = readyQueues.Ring;
        var left = readyQueues.Ring.Count;
        for (; left > 0 && Math.Min(room, options.MaxClaimsPerCommand - unclaimed) is > 0 and var most; left--)
        {
            var ready = ring.Dequeue();
            var share = Math.Max(Few - ready.Turns, (options.MaxClaimsPerCommand / 2) - unclaimed);
            var hasTurn = ready.Due > 0 && (ready.Group is null || ready.Group.Front == ready);
            var count = hasTurn ? CountOf(readyQueues, ready, (int)Math.Clamp(share, 0, most), room) : 0;
            for (var turn = 0; turn < count; turn++)
                handOut(ready);
            unclaimed = unclaimed + count;
            room = room - count;
            if (ready.Due == 0)
                ready.IsInRing = false;
            else if (count == 0 || ready.Key is { Kind: ReadyKind.Retry, Queue.OwesRetries: true })
                ring.Enqueue(ready);
            else
                (count > Few ? _gotMany : _gotFew).Add(ready);
        }

        _gotFew.ForEach(ring.Enqueue);
        _gotMany.ForEach(ring.Enqueue);
        _gotFew.Clear();
        _gotMany.Clear();
        if (left > 0)
            Wait(PollMs);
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
            if (turns.ReadyQueueCount == 0 && tasks.Queues.Find(name) is null)
                _queues.Remove(name);
        }

        load.ForgetQueues(name => tasks.Queues.Find(name) is null && !_queues.ContainsKey(name));
        return changes;
    }

    /// <summary>The ready queues have been dropped. Their tasks that are being claimed still return.</summary>
    public void ForgetReadyQueues()
    {
        foreach (var turns in _queues.Values)
        {
            turns.Due = 0;
            turns.ReadyQueueCount = 0;
        }
    }

    private static int DueOf(ReadyQueue ready) => ready.Group?.Due ?? ready.Due;

    /// <summary>How many tasks of the ready queue have their turn now. Their budget is spent.</summary>
    private int CountOf(ReadyQueues readyQueues, ReadyQueue ready, int share, long room)
    {
        var count = Math.Min(DueOf(ready), share);
        if (count < DueOf(ready))
            Wait(PollMs);
        if (ready.Key.Queue is { } turns)
            count = Math.Min(count, AllowedByQueue(ready, turns, room));
        if (ready.Lane is not { } lane)
            return count;
        return lane.HasRetries
            ? AllowedByBudget(readyQueues, ready, lane, count)
            : AllowedByTarget(ready, lane, count, isAlone: ready.Count == readyQueues.Count);
    }

    private int AllowedByQueue(ReadyQueue ready, QueueTurns turns, long room)
    {
        if (tasks.Queues.Find(turns.Name) is not { Limits.IsPaused: false } queue)
            return 0;
        var due = DueOf(ready);
        var count = turns.Ready(queue, _since[queue.Shard.Value], out var waitMs);
        if (count < due)
            Wait(waitMs);
        if (!ready.Key.NeedsSlot)
            return count;

        var slots = turns.FreeSlots(queue, out var isHeldByGone);
        WaitsForSlots |= slots < due;

        // No window limits a ready queue with many targets. It takes no more memory than it leaves for the others.
        var fitting = (int)Math.Clamp(Math.Max(Few, room) - turns.UnderWay, 0, int.MaxValue);
        if (fitting < due || (slots < due && isHeldByGone))
            Wait(PollMs);
        return Math.Min(count, Math.Min(slots, fitting));
    }

    private int AllowedByBudget(ReadyQueues readyQueues, ReadyQueue ready, Lane lane, int count)
    {
        if (count == 0)
            return 0;
        var queue = ready.Key.Queue is { } turns ? tasks.Queues.Find(turns.Name) : null;
        var window = WindowOfRetries(lane, queue?.Limits.MaxConcurrent ?? 0);
        if (lane.Kind == LaneKind.Retry)
        {
            // Where first attempts wait for the host, retries have no share, except in a queue with limits.
            var hasShare = queue is { Limits.AreNone: false };
            var least = hasShare ? Math.Max(1, window / SharesPerWindow) : 0;

            // The window is twice the slots, so it closes once first attempts wait for all of them.
            window = Math.Max(least, window - (2 * CountFirstAttempts(readyQueues, ready, lane.Endpoint)));
            if (hasShare && ready.Key.NeedsSlot)
                count = AllowedByShare(readyQueues, ready.Key.Queue!, queue!, count);
        }

        var allowed = Endpoints.TakeRetries(lane, count, window, out var waitMs);
        if (allowed < count)
            Wait(lane.Kind == LaneKind.Last || window == 0 ? RetriesPollMs : waitMs);
        return allowed;
    }

    private int AllowedByShare(ReadyQueues readyQueues, QueueTurns turns, TaskQueue queue, int count)
    {
        var share = turns.ShareOfRetries(queue, readyQueues.Find(ReadyKey.OfQueue(turns, needsSlot: true)));
        if (share >= count)
            return count;
        WaitsForSlots = true;
        Wait(RetriesPollMs);
        return share;
    }

    /// <summary>
    /// How many retries may be claimed and not yet ended. A retry that is claimed has left its ready queue, so there
    /// are only enough to keep the slots busy while the next claims are written.
    /// </summary>
    private int WindowOfRetries(Lane lane, int maxConcurrent)
    {
        var slots = lane.SlotsForRetries(options.Slots.OfHost(maxConcurrent));
        if (options.SparesServices)
            slots = Math.Min(slots, lane.Endpoint.LimitOf(lane));
        if (!lane.Hangs)
            return 2 * slots;

        // Last attempts do not wait for the share of retries. But if they hang, they must not fill their queue.
        return maxConcurrent > 0 && lane.Kind == LaneKind.Last ? Math.Min(RetrySlots.QuarterOf(maxConcurrent), slots) : slots;
    }

    /// <summary>The first attempts that wait for the endpoint, and go before the retries of this ready queue.</summary>
    private static int CountFirstAttempts(ReadyQueues readyQueues, ReadyQueue retries, CallbackEndpoint endpoint)
    {
        var unclaimed = readyQueues.DueOf(new ReadyKey(retries.Key.Queue, endpoint.Id, NeedsSlot: true, ReadyKind.First));
        return unclaimed + endpoint.First.Turns + Math.Max(0, endpoint.First.Open - endpoint.First.InFlight);
    }

    private int AllowedByTarget(ReadyQueue ready, Lane lane, int count, bool isAlone)
    {
        var lowMark = ready.Window?.LowMark ?? options.MaxPerHost;
        var open = Endpoints.OpenOf(lane, wakeAt: lowMark - ready.Turns);
        if (ready.Window is null && open + ready.Turns + ready.Due <= options.MaxPerHost)
            return count;
        var window = ready.Window ??= new TargetWindow(options.MaxPerHost);
        count = window.Take(count, open, ready.Turns, isAlone, time.GetUtcNow().ToUnixTimeMilliseconds());

        // The window has shrunk, so the target must wake the loop at another number.
        if (window.LowMark < lowMark)
            Wait(0);
        return count;
    }

    private void Wait(int waitMs) => WaitMs = Math.Min(WaitMs, waitMs);
}

using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Decides how many tasks of each <see cref="ReadyQueue"/> are claimed next. A task that is handed out to be claimed
/// has its <i>turn</i>. A ready queue hands out what its named queue and its retry budget allow, and only a little more
/// than its endpoint can take. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// The ready queues are served round robin, so none starves. Long ones fill only half of the next command, and leave
/// the rest to short ones. Retries stay ahead of the served ready queues until they have had their share of their named
/// queue. A <i>window</i> is how many runs may be claimed and not yet ended. The retries that wait for one budget have
/// a ready queue for each number of failures, and these form a <i>group</i> (<see cref="RetryReadyQueues"/>).
/// </remarks>
internal sealed class TurnOrder(
    ITaskReader tasks, OwnerSession self, FiringLoad load, FiringOptions options, TimeProvider time)
{
    /// <summary>Nothing wakes the loop when memory is freed or the callback of a deleted task ends.</summary>
    private const int PollMs = 20;

    /// <summary>A ready queue may always have this many tasks in claims, whatever others have taken.</summary>
    private const int Few = 16;

    /// <summary>Nothing wakes the loop when first attempts make room, or a second allows more last attempts.</summary>
    private const int RetriesPollMs = 50;

    /// <summary>
    /// Retries in a queue with limits keep 1/14 of their window. With 64 slots at the host, that is 8 of 112.
    /// </summary>
    private const int SharesPerWindow = 14;

    private readonly Dictionary<string, QueueTurns> _queues = new(StringComparer.Ordinal);

    // The ready queues that were served in this round. Those that got few turns go first in the next round.
    private readonly List<ReadyQueue> _gotFew = [];
    private readonly List<ReadyQueue> _gotMany = [];

    // When this session became the owner of each shard. The rate of its queues is measured from then on.
    private readonly long[] _ownedSince = new long[ShardId.Count];

    // A run that was due before this time is a startup run: it came due while the node was down.
    private readonly long _startMs = time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>When <see cref="Give"/> has more to hand out, unless something wakes the loop before.</summary>
    public int WaitMs { get; private set; }

    /// <summary>Whether a change of a task can end a wait, because a finished attempt frees its slot.</summary>
    public bool WaitsForSlots { get; private set; }

    public Endpoints Endpoints => load.Endpoints;

    public Outages Outages => load.Outages;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc cref="FiringOptions.ExpectsHttps"/>
    public void ExpectHttps() => options.ExpectsHttps();

    public void Gained(ShardId shard) => _ownedSince[shard.Value] = time.GetTimestamp();

    public QueueTurns Of(TaskQueue queue)
    {
        if (_queues.TryGetValue(queue.Name, out var known))
            return known;
        var queueTurns = new QueueTurns(queue.Name, load.LimiterOf(queue.Name), time);
        _queues.Add(queue.Name, queueTurns);
        return queueTurns;
    }

    /// <summary>Visits each ready queue of the ring once, until the next command or the memory is full.</summary>
    /// <param name="readyQueues">All ready queues of this session.</param>
    /// <param name="unclaimed">How many tasks already wait for the next command.</param>
    /// <param name="room">For how many more due runs there is memory.</param>
    /// <param name="handOut">Takes the next task of a ready queue, or of its group.</param>
    public void Give(ReadyQueues readyQueues, int unclaimed, long room, Action<ReadyQueue> handOut)
    {
        WaitMs = int.MaxValue;
        WaitsForSlots = false;
        var ring = readyQueues.Ring;
        for (var unvisited = ring.Count; unvisited > 0; unvisited--)
        {
            var fitting = Math.Min(room, options.MaxClaimsPerCommand - unclaimed);
            if (fitting <= 0)
            {
                Wait(PollMs);
                break;
            }

            var ready = ring.Dequeue();

            // It may fill the command up to half. Beyond that, it gets only enough to have Few tasks in claims. Of a
            // group of retries, only the front takes turns, for all of them.
            var offered = Math.Max(Few - ready.Turns, (options.MaxClaimsPerCommand / 2) - unclaimed);
            var hasTurn = ready.Due > 0 && (ready.Group is null || ready.Group.Front == ready);
            var count = hasTurn ? TakeTurns(readyQueues, ready, (int)Math.Clamp(offered, 0, fitting), room) : 0;
            for (var turn = 0; turn < count; turn++)
                handOut(ready);
            unclaimed += count;
            room -= count;
            PutBack(ring, ready, count);
        }

        _gotFew.ForEach(ring.Enqueue);
        _gotMany.ForEach(ring.Enqueue);
        _gotFew.Clear();
        _gotMany.Clear();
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

        foreach (var (name, queueTurns) in _queues)
        {
            if (queueTurns.ReadyQueueCount == 0 && tasks.Queues.Find(name) is null)
                _queues.Remove(name);
        }

        load.ForgetQueues(name => tasks.Queues.Find(name) is null && !_queues.ContainsKey(name));
        return changes;
    }

    /// <summary>The ready queues have been dropped. Their tasks that are being claimed still return.</summary>
    public void ForgetReadyQueues()
    {
        foreach (var queueTurns in _queues.Values)
        {
            queueTurns.Due = 0;
            queueTurns.ReadyQueueCount = 0;
        }
    }

    private static int DueOf(ReadyQueue ready) => ready.Group?.Due ?? ready.Due;

    /// <summary>Decides the position in the next round of a ready queue that has just got this many turns.</summary>
    private void PutBack(Queue<ReadyQueue> ring, ReadyQueue ready, int turns)
    {
        // One that goes straight back into the ring comes before those in _gotFew and _gotMany, which Give adds last.
        if (ready.Due == 0)
            ready.IsInRing = false;
        else if (turns == 0 || ready.Key is { Kind: ReadyKind.Retry, Queue.OwesRetries: true })
            ring.Enqueue(ready);
        else if (turns <= Few)
            _gotFew.Add(ready);
        else
            _gotMany.Add(ready);
    }

    /// <summary>Returns how many tasks of a ready queue have their turn now, and spends their retry budget.</summary>
    private int TakeTurns(ReadyQueues readyQueues, ReadyQueue ready, int offered, long room)
    {
        var count = Math.Min(DueOf(ready), offered);
        if (count < DueOf(ready))
            Wait(PollMs);
        if (ready.Key.Queue is { } queueTurns)
            count = Math.Min(count, AllowedByQueue(ready, queueTurns, room));
        if (ready.Lane is not { } lane)
            return count;
        if (count > 0 && HasStartupRun(readyQueues, ready))
            count = AllowedAtStartup(lane, count);
        return lane.HasRetries
            ? AllowedByBudget(readyQueues, ready, lane, count)
            : AllowedByTarget(ready, lane, count, isAlone: ready.Count == readyQueues.Count);
    }

    /// <summary>Applies the limits of a named queue: its pause, its rate, its slots, and its share of memory.</summary>
    private int AllowedByQueue(ReadyQueue ready, QueueTurns queueTurns, long room)
    {
        if (tasks.Queues.Find(queueTurns.Name) is not { Limits.IsPaused: false } queue)
            return 0;
        var due = DueOf(ready);
        var byRate = queueTurns.AllowedByRate(queue, _ownedSince[queue.Shard.Value], out var waitMs);
        if (byRate < due)
            Wait(waitMs);
        if (!ready.Key.NeedsSlot)
            return byRate;

        var bySlots = queueTurns.FreeSlots(queue, out var areHeldByFormerTasks);
        WaitsForSlots |= bySlots < due;

        // No TargetWindow limits a queue, which can have many targets. So it may take only as much memory as it leaves
        // free: with room for 1,000 more runs and 600 of its own under way, it gets 400.
        var byMemory = (int)Math.Clamp(Math.Max(Few, room) - queueTurns.UnderWay, 0, int.MaxValue);
        if (byMemory < due || (bySlots < due && areHeldByFormerTasks))
            Wait(PollMs);
        return Math.Min(byRate, Math.Min(bySlots, byMemory));
    }

    private bool HasStartupRun(ReadyQueues readyQueues, ReadyQueue ready) =>
        ready is { Key.Kind: ReadyKind.First, Due: > 0 } && readyQueues.FirstOf(ready).DueMs < _startMs;

    /// <summary>
    /// Lets startup runs wait for the older runs of an outage. Otherwise, the start of a sale that has failed before a
    /// restart would overwrite its end.
    /// </summary>
    private int AllowedAtStartup(Lane lane, int count)
    {
        var allowed = Outages.TakeStartupRuns(lane.Endpoint.Id, count, _startMs, NowMs);
        if (allowed < count)
            Wait(PollMs);
        return allowed;
    }

    /// <summary>Limits retries and last attempts by their window and by the retry budget of their endpoint.</summary>
    private int AllowedByBudget(ReadyQueues readyQueues, ReadyQueue ready, Lane lane, int count)
    {
        if (count == 0)
            return 0;
        var queue = ready.Key.Queue is { } queueTurns ? tasks.Queues.Find(queueTurns.Name) : null;
        var window = WindowOfRetries(lane, queue?.Limits.MaxConcurrent ?? 0);
        if (lane.Kind == LaneKind.Retry)
        {
            // Each waiting first attempt shrinks the window by two. With 56 slots for retries, the window is 112, and
            // 56 waiting first attempts close it. Only in a queue with limits do retries keep a share of 8.
            var hasShare = queue is { Limits.AreNone: false };
            var keptShare = hasShare ? Math.Max(1, window / SharesPerWindow) : 0;
            window = Math.Max(keptShare, window - (2 * CountFirstAttempts(readyQueues, ready, lane.Endpoint)));
            if (hasShare && ready.Key.NeedsSlot)
                count = AllowedByShare(readyQueues, ready.Key.Queue!, queue!, count);
        }

        var allowed = Endpoints.TakeRetries(lane, count, window, out var waitMs);
        var mustPoll = lane.Kind == LaneKind.Last || window == 0;
        if (allowed < count)
            Wait(mustPoll ? RetriesPollMs : waitMs);
        return allowed;
    }

    /// <summary>Limits retries to their share of a named queue, so that its other runs go on.</summary>
    private int AllowedByShare(ReadyQueues readyQueues, QueueTurns queueTurns, TaskQueue queue, int count)
    {
        var share = queueTurns.ShareOfRetries(queue, readyQueues.Find(ReadyKey.OfQueue(queueTurns, needsSlot: true)));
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
        var mayFillQueue = maxConcurrent > 0 && lane.Kind == LaneKind.Last;
        return mayFillQueue ? Math.Min(RetrySlots.QuarterOf(maxConcurrent), slots) : slots;
    }

    /// <summary>The first attempts that wait for the endpoint, and go before the retries of this ready queue.</summary>
    private int CountFirstAttempts(ReadyQueues readyQueues, ReadyQueue retries, CallbackEndpoint endpoint)
    {
        var first = readyQueues.Find(new ReadyKey(retries.Key.Queue, endpoint.Id, NeedsSlot: true, ReadyKind.First));
        var isHeld = first is not null && HasStartupRun(readyQueues, first)
            && Outages.HoldsStartupRuns(endpoint.Id, NowMs);
        var due = isHeld ? 0 : first?.Due ?? 0;
        var beingClaimed = endpoint.First.Turns;
        var waitingForSlot = Math.Max(0, endpoint.First.Open - endpoint.First.InFlight);
        return due + beingClaimed + waitingForSlot;
    }

    /// <summary>Limits the attempts that need no budget by their <see cref="TargetWindow"/>.</summary>
    private int AllowedByTarget(ReadyQueue ready, Lane lane, int count, bool isAlone)
    {
        var lowMark = ready.Window?.LowMark ?? options.MaxPerHost;

        // The endpoint wakes the loop when its attempts and the tasks in claims together have fallen to the low mark.
        var open = Endpoints.OpenOf(lane, wakeAt: lowMark - ready.Turns);
        var allFit = open + ready.Turns + ready.Due <= options.MaxPerHost;
        if (ready.Window is null && allFit)
            return count;
        ready.Window ??= new TargetWindow(options.MaxPerHost);
        var window = ready.Window;
        count = window.Take(count, open, ready.Turns, isAlone, NowMs);

        // The window has shrunk, so the target must wake the loop at another number.
        if (window.LowMark < lowMark)
            Wait(0);
        return count;
    }

    /// <summary>Makes the timing loop come back after this time at the latest.</summary>
    private void Wait(int waitMs) => WaitMs = Math.Min(WaitMs, waitMs);
}

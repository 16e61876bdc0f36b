using XCron.Daemon.Node.Firing.Throttling;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Decides which waiting attempt to one <i>target</i>, a host and port, gets the next free slot. The slot goes to the
/// <see cref="Lane"/> with the fewest requests in flight, so a slow endpoint cannot take the slots of a quick one. The
/// lanes whose requests time out get half of the slots together, and retries have a
/// <see cref="Lane.SlotsForRetries">limit of their own</see>. Not thread-safe.
/// </summary>
internal sealed class CallbackTarget(TargetId id, SlotLimits limits)
{
    // Invariant: each has attempts that wait, are in flight or are stuck. The one that was served last comes last.
    private readonly List<LaneAttempts> _lanes = new(capacity: 1);

    // The attempts in flight that are in no queue with a max_concurrent. max_per_host always limits these.
    private int _unqueued;
    private int _arrivals;

    public TargetId Id => id;

    public int Waiting { get; private set; }

    /// <summary>The waiting attempts that are in a queue with a max_concurrent.</summary>
    public int WaitingQueued { get; private set; }

    public int InFlight { get; private set; }

    /// <summary>
    /// The attempts that are in flight or stuck on the node's own slots, and not on the further slots.
    /// </summary>
    public int OnOwnSlots { get; private set; }

    public bool IsIdle => InFlight + Waiting + OnOwnSlots == 0;

    /// <summary>How many may be in flight. It follows the largest queue that has attempts here.</summary>
    public int Slots { get; private set; }

    /// <summary>Its node for the ring of targets that can be served.</summary>
    public LinkedListNode<CallbackTarget> Turn => field ??= new(this);

    /// <summary>Its node for the ring of targets that can use a further slot for queues.</summary>
    public LinkedListNode<CallbackTarget> QueuedTurn => field ??= new(this);

    public void Add(in AttemptTicket ticket)
    {
        if (Find(ticket) is not { } lane)
        {
            lane = new LaneAttempts(ticket.Lane, ticket.QueueSlots);
            _lanes.Insert(0, lane);
            CountSlots();
        }

        lane.Waiting.Enqueue(ticket with { Arrival = unchecked(++_arrivals) });
        CountWaiting(lane, 1);
    }

    /// <summary>Copies the oldest waiting attempt of each lane to the list. They go on waiting.</summary>
    public void AddFirst(List<AttemptTicket> tickets)
    {
        foreach (var lane in _lanes)
        {
            if (lane.Waiting.TryPeek(out var first))
                tickets.Add(first);
        }
    }

    /// <summary>Takes the attempt that gets a free slot, if its endpoint allows any.</summary>
    /// <param name="endpoints">Is notified that the request begins.</param>
    /// <param name="hasOwnSlot">Whether the node has a slot for this target.</param>
    /// <param name="hasQueueSlot">Whether one of the further slots for queues is free.</param>
    /// <param name="ticket">The attempt.</param>
    public bool TryTake(Endpoints endpoints, bool hasOwnSlot, bool hasQueueSlot, out AttemptTicket ticket)
    {
        // "Queued" attempts are those of a queue with a max_concurrent. Only they may use both kinds of slots.
        var takesQueued = hasOwnSlot || hasQueueSlot;
        var takesUnqueued = hasOwnSlot && _unqueued < limits.MaxPerHost;
        if (InFlight >= Slots || FindNext(takesQueued, takesUnqueued, endpoints.SparesServices) is not { } next)
        {
            ticket = default;
            return false;
        }

        ticket = next.Waiting.Dequeue() with
        {
            Request = endpoints.Begin(next.Lane, Slots),
            HasQueueSlot = hasQueueSlot && next.QueueSlots > 0,
        };
        CountWaiting(next, -1);
        CountInFlight(next, ticket, 1);
        if (_lanes[^1] != next)
        {
            _lanes.Remove(next);
            _lanes.Add(next);
        }

        return true;
    }

    public void Done(in AttemptTicket ticket)
    {
        var lane = Find(ticket)!;
        CountInFlight(lane, ticket, -1);
        RemoveIfIdle(lane);
    }

    /// <summary>
    /// A slow call is <i>stuck</i> if it has found no further slot. It holds a slot of the node, but none of the host,
    /// and limits only its own lane.
    /// </summary>
    public void CountStuck(in AttemptTicket ticket, int change)
    {
        var lane = Find(ticket)!;
        lane.Stuck += change;
        OnOwnSlots += change;
        RemoveIfIdle(lane);
    }

    /// <summary>Moves waiting retries to the list, if their lane hangs and has more of them than slots.</summary>
    public void ShedHangingRetries(List<AttemptTicket> tickets)
    {
        foreach (var attempts in _lanes)
        {
            if (attempts.Lane is { HasRetries: true, Hangs: true } lane)
                Shed(attempts, kept: lane.SlotsForRetries(Slots), tickets);
        }
    }

    public void ShedAll(List<AttemptTicket> tickets)
    {
        foreach (var attempts in _lanes)
            Shed(attempts, kept: 0, tickets);
        _lanes.RemoveAll(static attempts => attempts.IsIdle);
        CountSlots();
    }

    /// <summary>Of the lanes that may begin a request, returns the one with the fewest in flight.</summary>
    private LaneAttempts? FindNext(bool takesQueued, bool takesUnqueued, bool obeysLimit)
    {
        LaneAttempts? next = null;
        TakenSlots? taken = null;
        foreach (var attempts in _lanes)
        {
            var lane = attempts.Lane;
            var hasSlot = attempts.QueueSlots > 0 ? takesQueued : takesUnqueued;
            if (attempts.Waiting.Count == 0 || !hasSlot)
                continue;
            if (next is not null && attempts.InFlight + attempts.Stuck >= next.InFlight + next.Stuck)
                continue;
            if (obeysLimit && lane.Endpoint.IsBraking(lane))
                continue;
            if (lane.Kind == LaneKind.Retry && attempts.QueueSlots == 0 && WouldOvertakeFirstAttempt(attempts))
                continue;
            var mayUseAllSlots = !lane.Hangs && !lane.HasRetries && attempts.Stuck == 0;
            if (!mayUseAllSlots)
            {
                taken ??= CountTaken();
                if (!taken.Value.LeavesSlotFor(lane, attempts.Stuck, Slots))
                    continue;
            }

            next = attempts;
        }

        return next;
    }

    /// <summary>
    /// Whether a first attempt to the same endpoint has waited longer than the next retry. When a burst nears its end,
    /// retries are claimed again, and they must not delay the first attempts that are left.
    /// </summary>
    private bool WouldOvertakeFirstAttempt(LaneAttempts retries)
    {
        var retry = retries.Waiting.Peek();
        return Find(retry with { Lane = retry.Lane.Endpoint.First }) is { Waiting.Count: > 0 } first
            && unchecked(retry.Arrival - first.Waiting.Peek().Arrival) > 0;
    }

    private void RemoveIfIdle(LaneAttempts lane)
    {
        if (!lane.IsIdle)
            return;
        _lanes.Remove(lane);
        CountSlots();
    }

    private void CountWaiting(LaneAttempts attempts, int change)
    {
        Waiting += change;
        WaitingQueued += attempts.QueueSlots > 0 ? change : 0;
    }

    private void CountInFlight(LaneAttempts attempts, in AttemptTicket ticket, int change)
    {
        InFlight += change;
        attempts.InFlight += change;
        OnOwnSlots += ticket.HasQueueSlot ? 0 : change;
        _unqueued += ticket.QueueSlots > 0 ? 0 : change;
    }

    private void CountSlots()
    {
        var largest = 0;
        foreach (var attempts in _lanes)
            largest = Math.Max(largest, attempts.QueueSlots);
        Slots = limits.OfHost(largest);
    }

    private void Shed(LaneAttempts attempts, int kept, List<AttemptTicket> tickets)
    {
        for (; attempts.Waiting.Count > kept; CountWaiting(attempts, -1))
            tickets.Add(attempts.Waiting.Dequeue());
    }

    private LaneAttempts? Find(in AttemptTicket ticket)
    {
        for (var index = _lanes.Count - 1; index >= 0; index--)
        {
            if (_lanes[index].Lane == ticket.Lane && _lanes[index].QueueSlots == ticket.QueueSlots)
                return _lanes[index];
        }

        return null;
    }

    private TakenSlots CountTaken()
    {
        var retries = 0;
        var hangingRetries = 0;
        var hangingOthers = 0;
        foreach (var attempts in _lanes)
        {
            var lane = attempts.Lane;
            var inFlight = attempts.InFlight;
            retries += lane.HasRetries ? inFlight : 0;
            hangingRetries += lane.HasRetries && lane.Hangs ? inFlight : 0;
            hangingOthers += !lane.HasRetries && lane.Hangs ? inFlight : 0;
        }

        return new(retries, hangingRetries, hangingOthers);
    }

    /// <summary>How many slots are taken by all retries, and by the two kinds of lanes that hang.</summary>
    private readonly record struct TakenSlots(int Retries, int HangingRetries, int HangingOthers)
    {
        public bool LeavesSlotFor(Lane lane, int stuck, int slots)
        {
            var rivalRetries = lane.Hangs ? HangingRetries : Retries;
            if (lane.HasRetries && rivalRetries >= lane.SlotsForRetries(slots))
                return false;

            // Hanging lanes share half of the slots, and hanging retries a quarter. Retries can hold more if they began
            // before the first timeout. That excess does not count against other lanes.
            var hanging = HangingOthers + Math.Min(HangingRetries, slots / 4) + stuck;
            return (!lane.Hangs && stuck == 0) || hanging < Math.Max(1, slots / 2);
        }
    }

    /// <summary>The attempts of one lane that have the same <see cref="QueueSlots"/>.</summary>
    private sealed class LaneAttempts(Lane lane, int queueSlots)
    {
        public Lane Lane => lane;

        /// <summary>The max_concurrent of their queue, or 0 if they have no such limit.</summary>
        public int QueueSlots => queueSlots;

        public Queue<AttemptTicket> Waiting { get; } = new(capacity: 1);

        public int InFlight { get; set; }

        public int Stuck { get; set; }

        public bool IsIdle => InFlight + Stuck + Waiting.Count == 0;
    }
}

using System.Diagnostics;
using XCron.Daemon.Node.Firing.Throttling;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Distributes the slots for concurrent attempts among targets, which take turns. A target is a host and port. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// A target never takes more slots than it leaves free, so that stuck targets leave room for others (the dynamic
/// threshold of Choudhury and Hahne, 1998, with factor 1). A quarter of the slots is reserved for targets that have
/// none yet, one for each. So of 256 slots, a single target can get at most half of 192. The attempts of a queue with a
/// max_concurrent first take the further slots of <see cref="SlotLimits.ForQueues"/>. <see cref="SlowCalls"/> move to
/// those slots too, and then no longer count for their target.
/// </remarks>
internal sealed class TargetSlots(SlotLimits limits, Endpoints endpoints)
{
    private readonly Dictionary<TargetId, CallbackTarget> _targets = [];

    // The targets in the order of their turns. Invariant: each target that has waiting attempts, and fewer in flight
    // than its own limit (Slots), is here once. A target whose limit has fallen since it entered can be here too.
    private readonly LinkedList<CallbackTarget> _ring = new();

    // Those targets of the ring that have waiting attempts of a queue with a max_concurrent. While the node's own
    // slots are all taken, only they get turns, however many others wait.
    private readonly LinkedList<CallbackTarget> _queuedRing = new();

    // The slow calls, and whether each has moved to a further slot.
    private readonly Dictionary<AttemptTicket, bool> _slow = [];

    // A large attempt takes several slots, so these can be negative.
    private int _free = limits.MaxConcurrent;
    private int _freeFurther = limits.Further;

    public int Waiting { get; private set; }

    public int InFlight { get; private set; }

    public int Targets => _targets.Count;

    /// <summary>How often a target was offered a slot. It measures the work of <see cref="TryTake"/>.</summary>
    public long Turns { get; private set; }

    /// <summary>
    /// Retries that were claimed before their endpoint began to hang. They would wait here for minutes, and miss their
    /// last attempt. The caller requeues them, so that they wait in their ready queues like the others.
    /// </summary>
    public List<AttemptTicket> Shed { get; } = [];

    public void Add(in AttemptTicket ticket)
    {
        var id = ticket.Lane.Endpoint.Id.Target;
        if (!_targets.TryGetValue(id, out var target))
        {
            target = new CallbackTarget(id, limits);
            _targets.Add(id, target);
        }

        target.Add(ticket);
        Waiting++;
        EnterRing(target);
    }

    /// <inheritdoc cref="CallbackTarget.AddFirst"/>
    public void AddFirst(List<AttemptTicket> tickets)
    {
        foreach (var target in _targets.Values)
            target.AddFirst(tickets);
    }

    /// <summary>Takes the next attempt that has a slot. <see cref="Done"/> returns the slot.</summary>
    public bool TryTake(out AttemptTicket ticket, out CallbackTarget target)
    {
        var hasQueueSlot = limits.ForQueues > 0 && _freeFurther > 0;
        var hasFreeSlot = _free > 0 || hasQueueSlot;
        var ring = _free > 0 ? _ring : _queuedRing;
        for (var unvisited = hasFreeSlot ? ring.Count : 0; unvisited > 0; unvisited--)
        {
            target = ring.First!.Value;
            Debug.Assert(target.Waiting > 0);
            LeaveRing(target);
            Turns++;

            // Its first attempt may take any free slot. For more, it must hold fewer than are free, not counting the
            // reserved quarter (Kept). "Own" slots are those of the node, as opposed to the further slots for queues.
            var isFirst = target.InFlight == 0 && (target.OnOwnSlots == 0 || _free > limits.Kept);
            var isWithinShare = isFirst || target.OnOwnSlots < _free - limits.Kept;
            var hasOwnSlot = _free > 0 && isWithinShare;
            if (target.TryTake(endpoints, hasOwnSlot, hasQueueSlot, out ticket))
            {
                InFlight++;
                FreeOf(ticket) -= 1 + ticket.ExtraSlots;
                Waiting--;
                EnterRing(target);
                return true;
            }

            EnterRing(target);
        }

        ticket = default;
        target = null!;
        return false;
    }

    /// <summary>Removes and returns all attempts without a slot.</summary>
    public void TakeWaiting(List<AttemptTicket> tickets)
    {
        _ring.Clear();
        _queuedRing.Clear();
        Waiting = 0;
        foreach (var target in _targets.Values.ToArray())
        {
            target.ShedAll(tickets);
            if (target.IsIdle)
                _targets.Remove(target.Id);
        }
    }

    /// <summary>
    /// An attempt in flight has become slow. For its host and its lane, its request has ended. It moves to a further
    /// slot, or keeps its slot of the node if none is free. <see cref="Done"/> must still follow.
    /// </summary>
    public void MoveSlow(in AttemptTicket ticket)
    {
        // A queue limits its own slow calls, so these do not make their endpoint count as hanging.
        var reply = ticket.QueueSlots > 0 ? default : new Reply(ReplyKind.Slow, SlowCalls.SlowAfterMs);
        endpoints.End(ticket.Lane, ticket.Request, reply, queue: "");
        endpoints.Close(ticket.Lane);

        var target = _targets[ticket.Lane.Endpoint.Id.Target];
        var moves = ticket.HasQueueSlot || _freeFurther > 0;
        _slow.Add(ticket, moves);
        if (moves)
        {
            _freeFurther -= 1 + ticket.ExtraSlots;
            FreeOf(ticket) += 1 + ticket.ExtraSlots;
        }
        else
        {
            target.CountStuck(ticket, 1);
        }

        target.Done(ticket);
        Reconsider(target, ticket);
    }

    public void Done(CallbackTarget target, in AttemptTicket ticket)
    {
        InFlight--;
        var hasMoved = false;
        var isSlow = _slow.Count > 0 && _slow.Remove(ticket, out hasMoved);
        if (hasMoved)
        {
            _freeFurther += 1 + ticket.ExtraSlots;
            return;
        }

        FreeOf(ticket) += 1 + ticket.ExtraSlots;
        if (isSlow)
            target.CountStuck(ticket, -1);
        else
            target.Done(ticket);
        Reconsider(target, ticket);
    }

    /// <summary>An attempt has left its target.</summary>
    private void Reconsider(CallbackTarget target, in AttemptTicket ticket)
    {
        if (ticket.Lane.Endpoint.AllRequests.Hangs)
            ShedHangingRetries(target);
        if (target.IsIdle)
            _targets.Remove(target.Id);
        else
            EnterRing(target);
    }

    private ref int FreeOf(in AttemptTicket ticket) => ref ticket.HasQueueSlot ? ref _freeFurther : ref _free;

    private void ShedHangingRetries(CallbackTarget target)
    {
        var before = target.Waiting;
        target.ShedHangingRetries(Shed);
        Waiting -= before - target.Waiting;
    }

    private void EnterRing(CallbackTarget target)
    {
        if (target.Turn.List is null && target.Waiting > 0 && target.InFlight < target.Slots)
            _ring.AddLast(target.Turn);
        if (target is { Turn.List: not null, WaitingQueued: > 0, QueuedTurn.List: null })
            _queuedRing.AddLast(target.QueuedTurn);
    }

    private void LeaveRing(CallbackTarget target)
    {
        _ring.Remove(target.Turn);
        if (target.QueuedTurn.List is not null)
            _queuedRing.Remove(target.QueuedTurn);
    }
}

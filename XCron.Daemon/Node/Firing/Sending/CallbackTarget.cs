using XCron.Daemon.Node.Firing.Pacing;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// The attempts to one host and port. A free place goes to the lane that has the fewest, so a slow endpoint cannot take
/// the places of a quick one. The endpoints whose requests time out get half of the places together. Not thread-safe.
/// </summary>
internal sealed class CallbackTarget(TargetId id)
{
    // Invariant: each has attempts that wait or are in flight. The one that was served last comes last.
    private readonly List<LaneAttempts> _lanes = new(capacity: 1);

    public TargetId Id => id;

    public int Waiting { get; private set; }

    public int InFlight { get; private set; }

    /// <summary>Whether it is in the ring of targets that can be served.</summary>
    public bool IsInRing { get; set; }

    public void Add(in AttemptTicket ticket)
    {
        if (Find(ticket.Lane) is not { } lane)
            _lanes.Insert(0, lane = new LaneAttempts(ticket.Lane));
        lane.Waiting.Enqueue(ticket);
        Waiting++;
    }

    /// <summary>Adds the oldest waiting attempt of each lane.</summary>
    public void AddFirst(List<AttemptTicket> tickets)
    {
        foreach (var lane in _lanes)
        {
            if (lane.Waiting.TryPeek(out var first))
                tickets.Add(first);
        }
    }

    /// <summary>Takes the attempt that gets a free place, if its endpoint allows any.</summary>
    /// <param name="endpoints">Knows the paces.</param>
    /// <param name="places">All places of this target.</param>
    /// <param name="ticket">The attempt.</param>
    /// <param name="waitMs">Is lowered to the time after which a pace allows more.</param>
    public bool TryTake(Endpoints endpoints, int places, out AttemptTicket ticket, ref double waitMs)
    {
        LaneAttempts? next = null;
        foreach (var lane in _lanes)
        {
            var endpoint = lane.Lane.Endpoint;
            if (lane.Waiting.Count == 0 || lane.InFlight >= next?.InFlight
                || (endpoint.Hangs && !HasPlaceForHanging(endpoint, places)))
                continue;
            var ownWaitMs = lane.Lane.IsPaced && endpoint.State != PaceState.Healthy ? endpoints.WaitMs(endpoint) : 0;
            (next, waitMs) = ownWaitMs > 0 ? (next, Math.Min(waitMs, ownWaitMs)) : (lane, waitMs);
        }

        ticket = next is null ? default : next.Waiting.Dequeue() with { Request = endpoints.Begin(next.Lane) };
        if (next is null)
            return false;
        (Waiting, InFlight, next.InFlight) = (Waiting - 1, InFlight + 1, next.InFlight + 1);
        if (_lanes[^1] != next)
        {
            _lanes.Remove(next);
            _lanes.Add(next);
        }

        return true;
    }

    public void Done(in AttemptTicket ticket)
    {
        var lane = Find(ticket.Lane)!;
        (InFlight, lane.InFlight) = (InFlight - 1, lane.InFlight - 1);
        if (lane is { InFlight: 0, Waiting.Count: 0 })
            _lanes.Remove(lane);
    }

    /// <summary>Moves the waiting attempts of a lane to the list, but for so many.</summary>
    public void Shed(Lane lane, int kept, List<AttemptTicket> tickets)
    {
        if (Find(lane) is not { } attempts)
            return;
        for (; attempts.Waiting.Count > kept; Waiting--)
            tickets.Add(attempts.Waiting.Dequeue());
        if (attempts is { InFlight: 0, Waiting.Count: 0 })
            _lanes.Remove(attempts);
    }

    public void ShedAll(List<AttemptTicket> tickets)
    {
        foreach (var lane in _lanes.ToArray())
            Shed(lane.Lane, kept: 0, tickets);
    }

    private LaneAttempts? Find(Lane lane)
    {
        for (var index = _lanes.Count - 1; index >= 0; index--)
        {
            if (_lanes[index].Lane == lane)
                return _lanes[index];
        }

        return null;
    }

    /// <summary>The trials that still hang when a service is back must not take all the room for its backlog.</summary>
    private bool HasPlaceForHanging(CallbackEndpoint endpoint, int places)
    {
        var taken = 0;
        foreach (var lane in _lanes)
            taken += lane.Lane.Endpoint.Hangs ? lane.InFlight : 0;
        return taken < Math.Max(1, places / 2) + Math.Min(endpoint.Stale, places / 4);
    }

    private sealed class LaneAttempts(Lane lane)
    {
        public Lane Lane => lane;

        public Queue<AttemptTicket> Waiting { get; } = new(capacity: 1);

        public int InFlight { get; set; }
    }
}

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// The attempts to one host and port. A free place goes to the lane that has the fewest, so a slow endpoint cannot take
/// the places of a quick one. The lanes whose requests time out get half of the places together, and retries have a
/// <see cref="Lane.PlacesForRetries">limit of their own</see>. Not thread-safe.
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
    /// <param name="endpoints">Is told of the request.</param>
    /// <param name="places">All places of this target.</param>
    /// <param name="ticket">The attempt.</param>
    public bool TryTake(Endpoints endpoints, int places, out AttemptTicket ticket)
    {
        LaneAttempts? next = null;
        TakenPlaces? taken = null;
        foreach (var attempts in _lanes)
        {
            var lane = attempts.Lane;
            if (attempts.Waiting.Count == 0 || attempts.InFlight >= next?.InFlight || lane.Endpoint.IsBraking(lane))
                continue;
            var mayUseAllPlaces = !lane.Hangs && !lane.HasRetries;
            if (mayUseAllPlaces || (taken ??= CountTaken()).LeavesPlaceFor(lane, places))
                next = attempts;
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

    /// <summary>Moves waiting retries to the list, if their lane hangs and has more of them than places.</summary>
    public void ShedHangingRetries(int places, List<AttemptTicket> tickets)
    {
        foreach (var attempts in _lanes)
        {
            if (attempts.Lane is { HasRetries: true, Hangs: true } lane)
                Shed(attempts, kept: lane.PlacesForRetries(places), tickets);
        }
    }

    public void ShedAll(List<AttemptTicket> tickets)
    {
        foreach (var attempts in _lanes)
            Shed(attempts, kept: 0, tickets);
        _lanes.RemoveAll(static attempts => attempts.InFlight == 0);
    }

    private void Shed(LaneAttempts attempts, int kept, List<AttemptTicket> tickets)
    {
        for (; attempts.Waiting.Count > kept; Waiting--)
            tickets.Add(attempts.Waiting.Dequeue());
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

    private TakenPlaces CountTaken()
    {
        var (retries, hangingRetries, hangingOthers) = (0, 0, 0);
        foreach (var attempts in _lanes)
        {
            var (lane, inFlight) = (attempts.Lane, attempts.InFlight);
            retries += lane.HasRetries ? inFlight : 0;
            hangingRetries += lane.HasRetries && lane.Hangs ? inFlight : 0;
            hangingOthers += !lane.HasRetries && lane.Hangs ? inFlight : 0;
        }

        return new(retries, hangingRetries, hangingOthers);
    }

    /// <summary>How many places are taken by all retries, and by the two kinds of lanes that hang.</summary>
    private readonly record struct TakenPlaces(int Retries, int HangingRetries, int HangingOthers)
    {
        public bool LeavesPlaceFor(Lane lane, int places)
        {
            if (lane.HasRetries && (lane.Hangs ? HangingRetries : Retries) >= lane.PlacesForRetries(places))
                return false;

            // Retries can hold more than their quarter if they began before the first timeout. Others do not pay.
            var hanging = HangingOthers + Math.Min(HangingRetries, places / 4);
            return !lane.Hangs || hanging < Math.Max(1, places / 2);
        }
    }

    private sealed class LaneAttempts(Lane lane)
    {
        public Lane Lane => lane;

        public Queue<AttemptTicket> Waiting { get; } = new(capacity: 1);

        public int InFlight { get; set; }
    }
}

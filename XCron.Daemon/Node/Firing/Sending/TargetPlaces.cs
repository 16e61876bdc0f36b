using System.Diagnostics;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Distributes the places for concurrent attempts among targets. Attempts to the same target are served in order, and
/// targets take turns. A target can use only a limited number of places, and never more than are still free, so that
/// stuck targets leave room for others (the dynamic threshold of Choudhury and Hahne, 1998, with factor 1). A quarter
/// of the places is reserved for targets that have none yet, one for each, so that dozens of stuck targets do not delay
/// others. Not thread-safe.
/// </summary>
internal sealed class TargetPlaces(int maxInFlight, int maxPerTarget)
{
    private readonly Dictionary<TargetId, CallbackTarget> _targets = [];

    private readonly int _kept = maxInFlight / 4;

    // Invariant: contains each target once that has waiting attempts and fewer than maxPerTarget attempts in progress.
    private readonly Queue<CallbackTarget> _ring = new();

    // Taken by large attempts in addition to their own.
    private int _extraPlaces;

    public int Waiting { get; private set; }

    public int InFlight { get; private set; }

    public int Targets => _targets.Count;

    public void Add(TargetId id, in AttemptTicket ticket)
    {
        if (!_targets.TryGetValue(id, out var target))
            _targets.Add(id, target = new CallbackTarget(id));
        target.Waiting.Enqueue(ticket);
        Waiting++;
        Enter(target);
    }

    /// <summary>Adds the oldest waiting attempt of each target.</summary>
    public void AddFirst(List<AttemptTicket> tickets)
    {
        foreach (var target in _targets.Values)
        {
            if (target.Waiting.TryPeek(out var first))
                tickets.Add(first);
        }
    }

    /// <summary>Takes the next attempt that has a place. <see cref="Done"/> returns the place.</summary>
    public bool TryTake(out AttemptTicket ticket, out CallbackTarget target)
    {
        var free = maxInFlight - InFlight - _extraPlaces;
        for (var looks = free > 0 ? _ring.Count : 0; looks > 0; looks--)
        {
            target = _ring.Dequeue();
            Debug.Assert(target is { IsInRing: true, Waiting.Count: > 0 } && target.InFlight < maxPerTarget);
            target.IsInRing = false;
            if (target.InFlight == 0 || target.InFlight < free - _kept)
            {
                ticket = target.Waiting.Dequeue();
                target.InFlight++;
                InFlight++;
                _extraPlaces += ticket.ExtraPlaces;
                Waiting--;
                Enter(target);
                return true;
            }

            Enter(target);
        }

        (ticket, target) = (default, null!);
        return false;
    }

    /// <summary>Removes and returns all attempts without a place.</summary>
    public void TakeWaiting(List<AttemptTicket> tickets)
    {
        foreach (var target in _ring)
            target.IsInRing = false;
        _ring.Clear();
        Waiting = 0;
        foreach (var target in _targets.Values.ToArray())
        {
            tickets.AddRange(target.Waiting);
            target.Waiting.Clear();
            if (target.InFlight == 0)
                _targets.Remove(target.Id);
        }
    }

    public void Done(CallbackTarget target, in AttemptTicket ticket)
    {
        _extraPlaces -= ticket.ExtraPlaces;
        target.InFlight--;
        InFlight--;
        if (target.InFlight == 0 && target.Waiting.Count == 0)
            _targets.Remove(target.Id);
        else
            Enter(target);
    }

    private void Enter(CallbackTarget target)
    {
        if (target.IsInRing || target.Waiting.Count == 0 || target.InFlight >= maxPerTarget)
            return;
        target.IsInRing = true;
        _ring.Enqueue(target);
    }
}

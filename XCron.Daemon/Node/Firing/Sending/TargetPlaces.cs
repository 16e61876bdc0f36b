using System.Diagnostics;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Distributes the places for concurrent attempts among targets, which take turns. A target can use only a limited
/// number of places, and never more than are still free, so that stuck targets leave room for others (the dynamic
/// threshold of Choudhury and Hahne, 1998, with factor 1). A quarter of the places is reserved for targets that have
/// none yet, one for each, so that dozens of stuck targets do not delay others. Not thread-safe.
/// </summary>
internal sealed class TargetPlaces(int maxInFlight, int maxPerTarget, Endpoints endpoints)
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

    /// <summary>
    /// Retries that were claimed before their endpoint began to hang. They would wait here for minutes, and miss their
    /// last attempt. The caller gives them back, so that they wait in their lines like the others.
    /// </summary>
    public List<AttemptTicket> Shed { get; } = [];

    public void Add(in AttemptTicket ticket)
    {
        var id = ticket.Lane.Endpoint.Id.Target;
        if (!_targets.TryGetValue(id, out var target))
            _targets.Add(id, target = new CallbackTarget(id));
        target.Add(ticket);
        Waiting++;
        Enter(target);
    }

    /// <inheritdoc cref="CallbackTarget.AddFirst"/>
    public void AddFirst(List<AttemptTicket> tickets)
    {
        foreach (var target in _targets.Values)
            target.AddFirst(tickets);
    }

    /// <summary>Takes the next attempt that has a place. <see cref="Done"/> returns the place.</summary>
    public bool TryTake(out AttemptTicket ticket, out CallbackTarget target)
    {
        var free = maxInFlight - InFlight - _extraPlaces;
        for (var looks = free > 0 ? _ring.Count : 0; looks > 0; looks--)
        {
            target = _ring.Dequeue();
            Debug.Assert(target is { IsInRing: true, Waiting: > 0 } && target.InFlight < maxPerTarget);
            target.IsInRing = false;
            if ((target.InFlight == 0 || target.InFlight < free - _kept)
                && target.TryTake(endpoints, maxPerTarget, out ticket))
            {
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
            target.ShedAll(tickets);
            if (target.InFlight == 0)
                _targets.Remove(target.Id);
        }
    }

    public void Done(CallbackTarget target, in AttemptTicket ticket)
    {
        _extraPlaces -= ticket.ExtraPlaces;
        target.Done(ticket);
        InFlight--;
        if (ticket.Lane.Endpoint.AllRequests.Hangs)
            ShedHangingRetries(target);
        if (target is { InFlight: 0, Waiting: 0 })
            _targets.Remove(target.Id);
        else
            Enter(target);
    }

    private void ShedHangingRetries(CallbackTarget target)
    {
        var before = target.Waiting;
        target.ShedHangingRetries(maxPerTarget, Shed);
        Waiting -= before - target.Waiting;
    }

    private void Enter(CallbackTarget target)
    {
        if (target.IsInRing || target.Waiting == 0 || target.InFlight >= maxPerTarget)
            return;
        target.IsInRing = true;
        _ring.Enqueue(target);
    }
}

namespace XCron.Raft.Cluster;

/// <summary>Remembers who keeps calling as a member, and does not answer at its address. Thread-safe.</summary>
internal sealed class SeatClaims(TimeProvider time, ClusterTrace trace)
{
    /// <summary>Longer than it takes to reach a process that has just started.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    // Guarded by the gate. At most Membership.MaxMembers.
    private readonly Dictionary<SeatClaim, (long First, long Last, bool IsLasting)> _calls = [];

    public SeatClaim[] Lasting
    {
        get
        {
            lock (_gate)
            {
                Forget();
                return [.. _calls.Where(static call => call.Value.IsLasting).Select(static call => call.Key)];
            }
        }
    }

    /// <summary>Call this about once a second for as long as the process claims the seat.</summary>
    public void Note(SeatClaim claim)
    {
        lock (_gate)
        {
            Forget();
            var now = time.GetTimestamp();
            if (!_calls.TryGetValue(claim, out var before) && _calls.Count >= Membership.MaxMembers)
                return;

            var first = _calls.ContainsKey(claim) ? before.First : now;
            var isLasting = time.GetElapsedTime(first, now) >= Patience;
            if (isLasting && !before.IsLasting)
                trace.SeatClaimed(claim.From, claim.Member.Id, claim.Member.Address);
            _calls[claim] = (first, now, isLasting);
        }
    }

    private void Forget()
    {
        foreach (var (claim, (_, last, _)) in _calls)
        {
            if (time.GetElapsedTime(last) >= Memory)
                _calls.Remove(claim); // allowed while enumerating
        }
    }
}

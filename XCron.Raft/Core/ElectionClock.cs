namespace XCron.Raft.Core;

/// <summary>
/// Measures how long a node waits for a leader. Each wait is random, so that votes rarely split (Raft §5.2).
/// </summary>
internal sealed class ElectionClock(long timeoutMs, Random random)
{
    private long _protectsUntilMs = long.MinValue;
    private long _abstainsUntilMs = long.MinValue;

    // Used when the process of the last leader is known to have ended: the shorter wait, and how long it applies.
    private long _hurryMs;
    private long _hurriesUntilMs = long.MinValue;

    public long DeadlineMs { get; private set; }

    /// <summary>There is no known leader. Starts a new wait.</summary>
    public void Restart(long nowMs)
    {
        _protectsUntilMs = long.MinValue;
        DeadlineMs = Math.Max(nowMs, _abstainsUntilMs)
            + (nowMs < _hurriesUntilMs ? _hurryMs : timeoutMs + random.NextInt64(timeoutMs));
    }

    /// <summary>No wait begins before this time, so that other nodes win the elections until then.</summary>
    public void AbstainUntil(long untilMs) => _abstainsUntilMs = untilMs;

    /// <summary>A single node does not have to wait for others.</summary>
    public void Expire(long nowMs) => DeadlineMs = nowMs;

    public void HeardLeader(long nowMs)
    {
        EndHurry();
        Restart(nowMs);
        _protectsUntilMs = nowMs + timeoutMs;
    }

    /// <summary>Uses this short wait for one election timeout.</summary>
    public void Hurry(long nowMs, long waitMs)
    {
        _hurryMs = Math.Min(waitMs, timeoutMs);
        _hurriesUntilMs = nowMs + timeoutMs;
        Restart(nowMs);
    }

    /// <summary>Another node is collecting votes and needs some time.</summary>
    public void EndHurry() => _hurriesUntilMs = long.MinValue;

    /// <summary>
    /// Whether the leader was heard within the shortest timeout. This node then does not vote for others (thesis
    /// §4.2.3).
    /// </summary>
    public bool IsLeaderFresh(long nowMs) => nowMs < _protectsUntilMs;
}

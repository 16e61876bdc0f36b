using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Logs when another node's clock is so wrong that somebody must correct it, and when it is right again. All nodes have
/// the same due times in the log, but the node that owns a task starts its runs by its own clock. If that clock is
/// wrong, the runs are early or late.
/// </summary>
internal sealed class ClockMonitor(Member peer, PeersTrace trace)
{
    // With NTP, clocks differ by some milliseconds. Half a second means that nothing sets the clock.
    public static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(500);

    // A lower limit for "right again" avoids repeated messages about a clock that is close to the limit.
    private static readonly TimeSpan Calm = Limit / 2;

    private (TimeSpan Least, TimeSpan Most)? _former;

    // Written by the applier's thread, read by the loop that renews the session.
    private volatile int _side;
    private volatile bool _isKnown;

    /// <summary>1 if the other clock is too far ahead, -1 if it is too far behind, else 0. Null: unknown.</summary>
    public int? Side => _isKnown ? _side : null;

    /// <param name="offset">The other clock minus this node's.</param>
    /// <param name="error">How wrong <paramref name="offset"/> may be.</param>
    public void Measured(TimeSpan offset, TimeSpan error)
    {
        // If a renewal is delayed, the other clock seems to be behind. The next renewal is on time again, because it is
        // proposed only after this one was applied. So the higher one of two measurements counts.
        var now = (Least: offset - error, Most: offset + error);
        var former = _former ?? now;
        var isFirst = _former is null;
        _former = now;

        // A first measurement that says "behind" may be such a delay, so wait for the second.
        if (isFirst && now.Most < -Limit)
            return;

        var least = former.Least > now.Least ? former.Least : now.Least;
        var most = former.Most > now.Most ? former.Most : now.Most;

        var before = _side;
        if (least > Limit)
            _side = 1;
        else if (most < -Limit)
            _side = -1;
        else if (least < Calm && most > -Calm)
            _side = 0;
        _isKnown = true;

        if (before == 0 && _side != 0)
            trace.ClockIsOff(peer.Id, peer.Address, offset.TotalSeconds, error.TotalSeconds);
        else if (before != 0 && _side == 0)
            trace.ClockIsRight(peer.Id, peer.Address, offset.TotalSeconds);
    }
}

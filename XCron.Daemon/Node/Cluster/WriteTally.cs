namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Decides from the outcomes of one kind of write whether it mostly fails. A spell begins with a failure. It ends when
/// the successes have caught up with the failures, or when nothing has failed for a while. All times count from one
/// origin. Not thread-safe.
/// </summary>
/// <remarks>
/// With an interval of a second: a write fails in each of the seconds 0 to 12, so <see cref="FindSpell"/> returns that
/// spell. The writes of the seconds 13 to 17 succeed, and the spell is over.
/// </remarks>
/// <param name="interval">The time between two outcomes under many writes. All limits are multiples of it.</param>
/// <param name="requestTimeout">How long a failure can take.</param>
internal sealed class WriteTally(TimeSpan interval, TimeSpan requestTimeout)
{
    /// <summary>An election or a restart takes less time.</summary>
    private const int MinSpellIntervals = 10;

    /// <summary>Failures that are further apart have nothing to do with each other.</summary>
    private const int MaxGapIntervals = 30;

    /// <summary>A spell ends after so many successes in a row.</summary>
    private const int RecoverySuccesses = 5;

    /// <summary>If the last write succeeded, the last failure counts only for so many intervals.</summary>
    private const int RecoveryIntervals = 5;

    /// <summary>The writes mostly fail if a spell has at least so many more failures than successes.</summary>
    private const int MinLead = 3;

    /// <summary>The lead grows no further, so that the successes can soon catch up even after a long spell.</summary>
    private const int MaxLead = 10;

    // The failures of the spell minus its successes, at most MaxLead. 0 if there is no spell.
    private int _lead;
    private int _successesInRow;
    private TimeSpan _first;
    private TimeSpan _last;
    private TimeSpan _longestGap;

    private TimeSpan MaxGap => (MaxGapIntervals * interval) + requestTimeout;

    /// <summary>
    /// How long the last failure counts: twice the longest gap between two failures of the spell, within limits. So the
    /// spell does not end between two writes just because clients write rarely.
    /// </summary>
    private TimeSpan Patience =>
        TimeSpan.FromTicks(Math.Clamp(2 * _longestGap.Ticks, MinSpellIntervals * interval.Ticks, MaxGap.Ticks));

    public void NoteFailure(TimeSpan proposed, TimeSpan now)
    {
        if (_lead == 0 || now - _last > MaxGap)
        {
            // A spell begins when its first write was proposed. But a write can outlast its timeout only if this
            // process was paused, and that pause does not count.
            _first = now - proposed > requestTimeout ? now - requestTimeout : proposed;
            _lead = 0;
            _longestGap = TimeSpan.Zero;
        }
        else if (now - _last > _longestGap)
        {
            _longestGap = now - _last;
        }

        _lead = Math.Min(_lead + 1, MaxLead);
        _successesInRow = 0;
        _last = now;
    }

    public void NoteSuccess(TimeSpan now)
    {
        if (_lead == 0)
            return;

        _successesInRow++;
        var hasRecovered = _successesInRow == RecoverySuccesses || now - _last > Patience;
        _lead = hasRecovered ? 0 : _lead - 1;
    }

    /// <summary>From the first failure to the latest one. Null unless the writes mostly fail.</summary>
    public (TimeSpan First, TimeSpan Last)? FindSpell(TimeSpan now)
    {
        var mostlyFails = _lead >= MinLead;
        var hasLasted = _last - _first >= MinSpellIntervals * interval;
        var failureCountsFor = _successesInRow > 0 ? RecoveryIntervals * interval : Patience;
        var goesOn = now - _last <= failureCountsFor;
        return mostlyFails && hasLasted && goesOn ? (_first, _last) : null;
    }
}

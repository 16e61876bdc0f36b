namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Limits the rate of a queue with a token bucket (RFC 2697). A callback takes its token when it is sent, not when it
/// is claimed. So after a delay by a slow disk or target, callbacks do not go out all at once. Runs are only claimed if
/// there are tokens for them, or will be when a slow disk has written their claims. Thread-safe.
/// </summary>
internal sealed class QueueLimiter(TimeProvider time)
{
    /// <summary>The size of a burst, in seconds of the rate. This is 2.5 % of what ten seconds allow.</summary>
    private const double BurstSeconds = 0.25;

    /// <summary>
    /// Below this rate, a burst of more than one callback would exceed the limit by more than 5 % in ten seconds.
    /// </summary>
    private const double MinForBursts = 2;

    /// <summary>How far the written requests may be ahead of the rate. This is 4 % of what ten seconds allow.</summary>
    private const double WrittenAheadSeconds = 0.4;

    /// <summary>Turns are given for this many seconds at a time, so that one command can claim several runs.</summary>
    private const double TurnSeconds = 0.02;

    /// <summary>
    /// While claims are faster than this, the tokens of a burst bridge them, and no runs are claimed ahead.
    /// </summary>
    private const double SlowClaimSeconds = 0.1;

    /// <summary>
    /// Runs are claimed ahead by this many times the duration of a claim. A claim waits for one to two flushes, so the
    /// next one can be slower than the last two.
    /// </summary>
    private const double ClaimTimeMargin = 1.5;

    private const double MaxAheadSeconds = 5;

    private readonly Lock _lock = new();
    private double _perSecond;

    // Negative while attempts wait for tokens that they have taken in advance.
    private double _tokens;
    private long _asOf;
    private long _ownedSince;

    // The claimed attempts that have not taken a token.
    private int _unsent;

    // How many unsent attempts seem to wait for a slow host. If the bucket overflows while attempts are unsent, they
    // have not come for their tokens, so each token that overflows marks one of them as stuck. These reserve no tokens,
    // so they do not delay runs for other hosts. Invariant: at most _unsent, after Accrue.
    private double _stuck;

    // How many more requests were written than the rate allows so far.
    private double _writtenAhead;

    // Written under the lock, and read by the timing loop without it.
    private volatile int _open;

    private double _lastClaimSeconds;

    // On a slow disk, runs are claimed for tokens that will exist only in _aheadSeconds. _mostAheadSeconds is its
    // highest value since nothing was unsent, because the attempts that are under way were claimed by that.
    private double _aheadSeconds;
    private double _mostAheadSeconds;

    /// <summary>The claimed attempts whose requests have not ended, even if their tasks have left the queue.</summary>
    public int Open => _open;

    public RetrySlots RetrySlots { get; } = new(time);

    // In requests. At low rates, a request may be half an interval early. Otherwise, one slow connection would bring
    // its request too close to the next, which would be refused.
    private double MostWrittenAhead => Math.Max(0.5, _perSecond * WrittenAheadSeconds);

    // The tokens that are kept for claimed attempts. Read under the lock.
    private double Reserved => _unsent - Math.Floor(_stuck);

    /// <summary>How many more runs can be claimed now.</summary>
    /// <param name="perSecond">The limit of the queue, or 0.</param>
    /// <param name="since">When this session became the owner of the queue. The bucket was empty then, because the
    /// previous owner may have used all tokens.</param>
    /// <param name="turns">The number of tasks that are being claimed.</param>
    /// <param name="waiting">The number of waiting tasks.</param>
    /// <param name="waitMs">When there will be more.</param>
    public int Ready(double perSecond, long since, int turns, int waiting, out int waitMs)
    {
        lock (_lock)
        {
            if (perSecond == 0)
            {
                _perSecond = 0;
                waitMs = int.MaxValue;
                return int.MaxValue;
            }

            // The bucket begins empty for a new owner, and for a queue that had no limit until now.
            if (_ownedSince != since || _perSecond == 0)
            {
                _ownedSince = since;
                _asOf = Math.Max(since, _asOf);
                _tokens = 0;
                _perSecond = perSecond;
            }

            Accrue();
            _perSecond = perSecond;
            var isIdle = _unsent + turns == 0;
            _mostAheadSeconds = isIdle ? _aheadSeconds : Math.Max(_aheadSeconds, _mostAheadSeconds);

            // Count the tokens that will exist when the claims are written, less those that other runs will take.
            var ready = _tokens + (perSecond * _aheadSeconds) - Reserved - turns;
            var wanted = Math.Min(waiting, Math.Max(1, Math.Floor(perSecond * TurnSeconds)));
            if (ready >= wanted)
            {
                waitMs = (int)Math.Ceiling(1000 * TurnSeconds);
                return (int)ready;
            }

            waitMs = (int)Math.Clamp(Math.Ceiling(1000 * (wanted - ready) / perSecond), 1, int.MaxValue);
            return 0;
        }
    }

    /// <summary>Whether more is claimed than may go out at once. This happens if the limit is new or lower.</summary>
    public bool IsOverbooked(double perSecond)
    {
        lock (_lock)
            return Reserved > BurstOf(perSecond) + (perSecond * _mostAheadSeconds);
    }

    /// <summary>The disk counts as slow after two slow claims in a row. One may have waited for an election.</summary>
    public void ClaimTook(TimeSpan took)
    {
        lock (_lock)
        {
            var usual = Math.Min(took.TotalSeconds, _lastClaimSeconds);
            _aheadSeconds = usual < SlowClaimSeconds ? 0 : Math.Min(usual * ClaimTimeMargin, MaxAheadSeconds);
            _lastClaimSeconds = took.TotalSeconds;
        }
    }

    /// <summary>An attempt of this queue was granted. <see cref="Ended"/> must follow.</summary>
    public void Claimed()
    {
        lock (_lock)
        {
            Accrue();
            _open++;
            _unsent++;
        }
    }

    /// <summary>The attempt has ended or has a new owner.</summary>
    /// <param name="hasToken">Whether it has taken a token and has not returned it.</param>
    public void Ended(bool hasToken)
    {
        lock (_lock)
        {
            _open--;
            if (!hasToken)
                _unsent--;
        }
    }

    /// <summary>Takes a token. Returns how long the callback must wait for it, if it was claimed ahead.</summary>
    /// <returns>Null if there is no token soon. The attempt must then wait in its queue again.</returns>
    public TimeSpan? TakeToken()
    {
        lock (_lock)
        {
            Accrue();
            var waitSeconds = _perSecond == 0 ? 0 : Math.Max(0, (1 - _tokens) / _perSecond);
            if (waitSeconds > _mostAheadSeconds + (2 * BurstSeconds))
                return null;
            _unsent--;
            _tokens -= _perSecond == 0 ? 0 : 1;
            return TimeSpan.FromSeconds(waitSeconds);
        }
    }

    /// <summary>
    /// Counts a request right before its first byte. False if it would exceed the rate although it has a token. This
    /// happens if connecting has stalled, and the requests of several seconds are then ready at once.
    /// </summary>
    public bool TryWrite()
    {
        lock (_lock)
        {
            if (_perSecond == 0)
                return true;
            Accrue();
            if (_writtenAhead > MostWrittenAhead)
                return false;
            _writtenAhead++;
            return true;
        }
    }

    /// <summary>The attempt has taken a token, but could not be sent after all.</summary>
    public void ReturnToken()
    {
        lock (_lock)
        {
            _unsent++;
            _tokens += _perSecond == 0 ? 0 : 1;
        }
    }

    private static double BurstOf(double perSecond) => perSecond < MinForBursts ? 1 : 1 + (perSecond * BurstSeconds);

    /// <summary>Adds the tokens for the time that has passed since the last call.</summary>
    private void Accrue()
    {
        var now = time.GetTimestamp();
        var earned = _perSecond * time.GetElapsedTime(_asOf, now).TotalSeconds;
        var tokens = _tokens + earned;
        _writtenAhead = Math.Clamp(_writtenAhead - earned, 0, 1 + MostWrittenAhead);
        _tokens = Math.Min(BurstOf(_perSecond), tokens);

        // tokens - _tokens is what has overflowed the bucket.
        _stuck = Math.Min(_unsent, _stuck + tokens - _tokens);
        _asOf = now;
    }
}

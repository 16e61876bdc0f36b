namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Decides how many retries may go to an endpoint. It only has to spare a service that is dead or says that it is full.
/// So a success earns many retries, and only the retries that the service could not take are expensive. Times are the
/// caller's milliseconds since its start, and never go back. Not thread-safe.
/// </summary>
/// <remarks>
/// A success earns 50. A retry pays 20 in advance. It gets 19 back if the service takes it, which means that the
/// service has room for it, whatever the result. One retry in each second is free. So a dead service gets what was
/// saved, and then one retry a second.
/// </remarks>
internal sealed class RetryBudget
{
    /// <summary>
    /// So many last attempts (see <c>LastAttempt</c>) are free in any second, besides the one free retry.
    /// </summary>
    public const int MaxExtraPerSecond = 20;

    private const int PerSuccess = 50;
    private const int MaxBalance = 5000;
    private const int UsualCost = 1;
    private const int CostIfNotTaken = 20;
    private const int SecondMs = 1000;

    /// <summary>
    /// The last of the balance is spent one retry after another. A small service would refuse them if they came
    /// together, and then have nothing to do.
    /// </summary>
    private const int Reserve = 8 * CostIfNotTaken;

    private const int ReserveGapMs = 20;

    /// <summary>The next retry of the reserve waits this long for those before it to end.</summary>
    private const int ReserveGapIfBusyMs = 100;

    /// <summary>How many cheap retries <see cref="NoteFailure"/> can save up.</summary>
    private const int MaxExcuses = 8;

    // When the free last attempts of the last second were allowed.
    private readonly Queue<double> _extraMs = new();
    private int _balance;
    private double _lastPaidMs = double.MinValue;

    // The latest second whose free retry was used.
    private long _second = -1;

    // The retries that were allowed and have no response yet. Each paid one has paid CostIfNotTaken in advance.
    private int _paid;
    private int _free;

    // How many of the next retries that are not taken have only the usual cost.
    private int _excuses;

    /// <summary>Whether the latest retries were allowed only because they were free, or from the reserve.</summary>
    public bool WasLow { get; private set; }

    /// <summary>When the next retry may be paid from the reserve.</summary>
    private double ReserveFromMs => _lastPaidMs + (_paid > 0 ? ReserveGapIfBusyMs : ReserveGapMs);

    /// <summary>How long it is until it allows another retry, if it earns nothing.</summary>
    public int WaitMs(double nowMs) => _balance >= CostIfNotTaken && nowMs < ReserveFromMs
        ? (int)Math.Ceiling(ReserveFromMs - nowMs)
        : SecondMs - (int)(nowMs % SecondMs);

    /// <summary>A run has succeeded, or has got a final answer.</summary>
    public void Earn() => Add(PerSuccess);

    /// <summary>The service is overloaded, so its earlier successes no longer count.</summary>
    public void Forfeit() => _balance = 0;

    /// <summary>Allows as many of the wanted retries as it can, and returns their number.</summary>
    public int Take(int wanted, double nowMs)
    {
        var second = (long)(nowMs / SecondMs);
        var free = 0;
        if (wanted > 0 && second > _second)
        {
            free = 1;
            _second = second;
        }

        var aboveReserve = (_balance - Reserve) / CostIfNotTaken;
        WasLow = aboveReserve <= 0;
        var fromReserve = nowMs >= ReserveFromMs && _balance >= CostIfNotTaken ? 1 : 0;
        var paid = Math.Min(wanted - free, Math.Max(fromReserve, aboveReserve));
        if (paid > 0)
            _lastPaidMs = nowMs;
        _balance -= paid * CostIfNotTaken;
        _paid += paid;
        _free += free;
        return free + paid;
    }

    /// <summary>The same for last attempts, of which more are free.</summary>
    public int TakeForLastAttempts(int wanted, double nowMs)
    {
        while (_extraMs.TryPeek(out var atMs) && atMs <= nowMs - SecondMs)
            _extraMs.Dequeue();
        var extra = Math.Min(wanted, MaxExtraPerSecond - _extraMs.Count);
        for (var count = 0; count < extra; count++)
            _extraMs.Enqueue(nowMs);
        _free += extra;
        return extra + Take(wanted - extra, nowMs);
    }

    /// <summary>The request of a retry has ended.</summary>
    /// <param name="wasTaken">False if the service was full or out of reach, or has not answered.</param>
    public void Settle(bool wasTaken)
    {
        var isExcused = !wasTaken && _excuses > 0;
        if (isExcused)
            _excuses--;
        End(wasTaken || isExcused ? UsualCost : CostIfNotTaken);
    }

    /// <summary>
    /// The service has taken a retry, which has failed and so earns nothing. In return, one later retry that the
    /// service cannot take is cheap. Suppose that some runs always fail, and one instance of the service refuses all
    /// requests. Those runs would pay for each refusal and never earn, and use up what the other runs earn.
    /// </summary>
    public void NoteFailure() => _excuses = Math.Min(_excuses + 1, MaxExcuses);

    /// <summary>Refunds the retries that have ended without a request, as when their claims were refused.</summary>
    /// <param name="underWay">How many are being claimed, wait for a slot, or are in flight.</param>
    public void RefundUnsent(int underWay)
    {
        while (_paid + _free > underWay)
            End(cost: 0);
    }

    /// <summary>A retry does not know whether it was free, so the first ones that end count as the free ones.</summary>
    private void End(int cost)
    {
        if (_free > 0)
        {
            _free--;
        }
        else if (_paid > 0)
        {
            _paid--;
            Add(CostIfNotTaken - cost);
        }
    }

    private void Add(int amount) => _balance = Math.Min(_balance + amount, MaxBalance);
}

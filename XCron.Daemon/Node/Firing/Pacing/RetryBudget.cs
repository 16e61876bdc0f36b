namespace XCron.Daemon.Node.Firing.Pacing;

/// <summary>
/// How many retries may go to an endpoint. The budget earns one retry a second, and 1.25 for each run that succeeds
/// there. So a dead service gets a retry a second, and a backlog grows by a quarter with each round of successes. Times
/// are the caller's milliseconds since its start, and never go back. Not thread-safe.
/// </summary>
internal sealed class RetryBudget
{
    /// <summary>What is not spent within this time lapses.</summary>
    public const int LapsesAfterSeconds = 10;

    /// <summary>So many last attempts may exceed the budget in any second.</summary>
    public const int MaxExtraPerSecond = 20;

    private const double PerSecond = 1;
    private const double PerSuccess = 1.25;
    private const int SecondMs = 1000;

    // What is left of the earnings of each of the last seconds. A second has the index SlotOf(second).
    private readonly double[] _earned = new double[LapsesAfterSeconds];

    // When the extra attempts of the last second were allowed.
    private readonly Queue<double> _extraMs = new();

    // The latest second that has earned its retry. A new budget is like one that nobody has used for a while.
    private long _second = -LapsesAfterSeconds;

    /// <summary>How long it is until every budget earns its next retry.</summary>
    public static int WaitMs(double nowMs) => SecondMs - (int)(nowMs % SecondMs);

    public bool IsLikeNew(double nowMs) => (long)(nowMs / SecondMs) - _second >= LapsesAfterSeconds;

    /// <summary>A run has succeeded.</summary>
    public void Earn(double nowMs)
    {
        Advance(nowMs);
        _earned[SlotOf(_second)] += PerSuccess;
    }

    /// <summary>Pays for as many of the wanted retries as it can, and returns their number.</summary>
    public int Take(int wanted, double nowMs)
    {
        Advance(nowMs);
        var balance = 0.0;
        foreach (var earned in _earned)
            balance += earned;
        var taken = (int)Math.Min(wanted, balance);

        // The oldest earnings go first, because they lapse first.
        double unpaid = taken;
        for (var second = _second - LapsesAfterSeconds + 1; unpaid > 0; second++)
        {
            var paid = Math.Min(unpaid, _earned[SlotOf(second)]);
            _earned[SlotOf(second)] -= paid;
            unpaid -= paid;
        }

        return taken;
    }

    /// <summary>The same for last attempts. They use the budget only beyond their extra attempts.</summary>
    public int TakeForLastAttempts(int wanted, double nowMs)
    {
        while (_extraMs.TryPeek(out var atMs) && atMs <= nowMs - SecondMs)
            _extraMs.Dequeue();
        var extra = Math.Min(wanted, MaxExtraPerSecond - _extraMs.Count);
        for (var count = 0; count < extra; count++)
            _extraMs.Enqueue(nowMs);
        return extra + Take(wanted - extra, nowMs);
    }

    private static int SlotOf(long second) => (int)((second + LapsesAfterSeconds) % LapsesAfterSeconds);

    private void Advance(double nowMs)
    {
        var current = (long)(nowMs / SecondMs);
        for (_second = Math.Max(_second, current - LapsesAfterSeconds); _second < current; _second++)
            _earned[SlotOf(_second + 1)] = PerSecond;
    }
}

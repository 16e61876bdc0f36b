namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Chooses the next of the retries that wait for one budget. There is a ready queue for each number of failed attempts.
/// The runs with the fewest failures go first, because they are the most likely to succeed. Among them chance decides,
/// because bad items are often next to each other. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// The runs that an outage has held up come before all others, and in the order of their turns. If the first of them
/// are bad, they use up the budget, and chance decides until it has grown again.
/// </remarks>
internal sealed class RetryReadyQueues
{
    /// <summary>In place of a number of failures: the ready queue of the runs that an outage has held up.</summary>
    public const int AfterOutage = 0;

    /// <summary>Runs with more failures share the last ready queue.</summary>
    public const int MaxFailures = 32;

    /// <summary>One of so many turns goes to the run that has waited longest, so that none starves.</summary>
    private const int TurnsPerOldest = 8;

    // Invariant: sorted by failures.
    private readonly List<ReadyQueue> _readyQueues = [];
    private long _turns;

    public bool IsEmpty => _readyQueues.Count == 0;

    public int Due { get; set; }

    /// <summary>
    /// The ready queue with the fewest failures that has a due run. It acts for the whole group in the ring.
    /// </summary>
    public ReadyQueue? Front => _readyQueues.Find(static ready => ready.Due > 0);

    public void Add(ReadyQueue ready)
    {
        _readyQueues.Add(ready);
        _readyQueues.Sort(static (one, other) => one.Key.Failures - other.Key.Failures);
    }

    public void Remove(ReadyQueue ready) => _readyQueues.Remove(ready);

    /// <summary>Returns the ready queue and the index of the run that has the next turn. A run must be due.</summary>
    public (ReadyQueue ReadyQueue, int Index) TakeTurn(ReadyQueues readyQueues, Random random)
    {
        var next = Front!;
        _turns++;
        var keepsOrder = next.Key.Failures == AfterOutage && !next.Lane!.Retries!.Budget.WasLow;
        if (_turns % TurnsPerOldest != 0)
            return (next, keepsOrder ? 0 : readyQueues.DrawDue(next, random));
        foreach (var ready in _readyQueues)
        {
            if (ready.Due > 0 && readyQueues.FirstOf(ready).DueMs < readyQueues.FirstOf(next).DueMs)
                next = ready;
        }

        return (next, 0);
    }
}

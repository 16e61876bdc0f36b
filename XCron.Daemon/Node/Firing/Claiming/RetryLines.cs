namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The retries that wait for one budget, in a line for each number of failed attempts. The runs with the fewest go
/// first, because they are the most likely to succeed. Among them chance decides, because bad items often stand
/// together. Only for the thread of the timing loop.
/// </summary>
internal sealed class RetryLines
{
    /// <summary>Runs with more failures share the last line.</summary>
    public const int MaxFailures = 32;

    /// <summary>One of so many turns goes to the run that has waited longest, so that none starves.</summary>
    private const int TurnsPerOldest = 8;

    // Invariant: sorted by failures.
    private readonly List<Line> _lines = [];
    private long _turns;

    public bool IsEmpty => _lines.Count == 0;

    public int Due { get; set; }

    /// <summary>The line with the fewest failures that has a due run. It takes the turns of all in the ring.</summary>
    public Line? Front => _lines.Find(static line => line.Due > 0);

    public void Add(Line line)
    {
        _lines.Add(line);
        _lines.Sort(static (one, other) => one.Key.Failures - other.Key.Failures);
    }

    public void Remove(Line line) => _lines.Remove(line);

    /// <summary>Returns where the run stands that has the next turn. A run must be due.</summary>
    public (Line Line, int Index) TakeTurn(Lines lines, Random random)
    {
        var next = Front!;
        if (++_turns % TurnsPerOldest != 0)
            return (next, lines.DrawDue(next, random));
        foreach (var line in _lines)
        {
            if (line.Due > 0 && lines.FirstOf(line).DueMs < lines.FirstOf(next).DueMs)
                next = line;
        }

        return (next, 0);
    }
}

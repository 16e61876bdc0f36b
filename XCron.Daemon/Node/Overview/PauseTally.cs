namespace XCron.Daemon.Node.Overview;

/// <summary>The pause that holds a due run.</summary>
/// <param name="TimeMs">Identifies the pause. 0 if it is unknown, or if no person has made it.</param>
/// <param name="UntilMs">When xcron ends the pause. 0 for never.</param>
/// <param name="Tasks">How many tasks the pause holds in all.</param>
/// <param name="EndangersDeadline">Whether the run may miss its deadline, and then is not sent.</param>
internal readonly record struct RunPause(long TimeMs, long UntilMs, int Tasks, bool EndangersDeadline);

/// <summary>
/// Sums up the pauses of the due runs in one family. One call can pause the starts and the ends of a sale. If only the
/// starts are due, a resume of their family would leave the ends paused. Not thread-safe.
/// </summary>
internal sealed class PauseTally
{
    // For each pause of several tasks: how many of them are in this family, and how many there are in all.
    private readonly Dictionary<long, (int Own, int All)> _shared = [];
    private bool _hasPauseOfOneTask;
    private long _lastEndMs;
    private bool _hasPauseWithoutEnd;

    /// <summary>When the last of the pauses ends. 0 if one of them has no end.</summary>
    public long UntilMs => _hasPauseWithoutEnd ? 0 : _lastEndMs;

    /// <summary>Whether one of the pauses also holds a task that this family does not count.</summary>
    public bool HoldFurtherTasks => _shared.Values.Any(static tasks => tasks.Own < tasks.All);

    /// <summary>The time of the pause if all runs share one, and otherwise 0.</summary>
    public long OnlyPauseMs => _shared.Count == 1 && !_hasPauseOfOneTask ? _shared.Keys.Single() : 0;

    /// <summary>How many of the runs may miss their deadline.</summary>
    public long AtRisk { get; private set; }

    public void Add(RunPause pause)
    {
        AtRisk += pause.EndangersDeadline ? 1 : 0;
        _lastEndMs = Math.Max(_lastEndMs, pause.UntilMs);
        _hasPauseWithoutEnd |= pause.UntilMs == 0;
        if (pause.Tasks > 1)
            AddShared(pause.TimeMs, own: 1, pause.Tasks);
        else
            _hasPauseOfOneTask = true;
    }

    public void Add(PauseTally other)
    {
        AtRisk += other.AtRisk;
        _lastEndMs = Math.Max(_lastEndMs, other._lastEndMs);
        _hasPauseWithoutEnd |= other._hasPauseWithoutEnd;
        _hasPauseOfOneTask |= other._hasPauseOfOneTask;
        foreach (var (timeMs, tasks) in other._shared)
            AddShared(timeMs, tasks.Own, tasks.All);
    }

    private void AddShared(long timeMs, int own, int all) =>
        _shared[timeMs] = (_shared.GetValueOrDefault(timeMs).Own + own, all);
}

using XCron.Daemon.State;

namespace XCron.Daemon.Node.Overview;

/// <summary>What the recent attempts at an endpoint say about its service.</summary>
internal readonly record struct ServiceHealth
{
    /// <summary>How many attempts have ended within late_after.</summary>
    public long Attempts { get; init; }

    /// <summary>Whether most attempts have succeeded in some quarter of the last late_after.</summary>
    public bool Works { get; init; }

    /// <summary>
    /// Whether most attempts fail now, and have done so in six of the seven quarters before. One lucky quarter does not
    /// hide a service that fails nine calls of ten.
    /// </summary>
    public bool KeepsFailing { get; init; }

    /// <inheritdoc cref="RecentAttempts.IsInTrouble"/>
    public bool IsInTrouble { get; init; }
}

/// <summary>
/// Counts how the attempts at one endpoint or host have ended, for each quarter of late_after. Not thread-safe.
/// </summary>
internal sealed class RecentAttempts
{
    /// <summary>Seven whole quarters, and the current one.</summary>
    public const int KeptQuarters = 8;

    private const int FailingQuarters = 6;

    /// <summary>If so many different tasks fail without a success between them, the service is in trouble.</summary>
    private const int TasksOfTrouble = 3;

    // A spell has at least so many failed retries, and at most so many successes between two of them.
    private const int RetriesOfSpell = 3;
    private const int MaxSuccessesInSpell = 100;

    // A ring. The position of a quarter follows from its start.
    private readonly Quarter[] _quarters = new Quarter[KeptQuarters];

    // The first tasks that have failed since the last success.
    private readonly List<TaskId> _failedInARow = [];
    private long _successes;

    // The latest spell of failed retries, and the value of _successes at the last of them.
    private (long FirstMs, long LastMs, long Retries, long Successes) _spell;

    /// <summary>When the attempt ended that was noted last.</summary>
    public long LastEndMs { get; private set; }

    /// <summary>Whether several tasks have failed since the last success, as in a deployment.</summary>
    public bool IsInTrouble => _failedInARow.Count == TasksOfTrouble;

    /// <summary>Whether all attempts are failures of one task, which leaves nothing to compare it with.</summary>
    public bool IsOfOneTask => _successes == 0 && _failedInARow.Count == 1;

    /// <returns>The tasks that have failed alone since the previous success, while the service was up.</returns>
    public TaskId[] NoteSuccess(long endMs, long quarterMs)
    {
        QuarterAt(endMs, quarterMs).Successes++;
        TaskId[] failedAlone = IsInTrouble || _failedInARow.Count == 0 ? [] : [.. _failedInARow];
        _failedInARow.Clear();
        _successes++;
        return failedAlone;
    }

    public void NoteFailure(TaskId task, long endMs, long quarterMs)
    {
        QuarterAt(endMs, quarterMs).Failures++;
        if (!IsInTrouble && !_failedInARow.Contains(task))
            _failedInARow.Add(task);
    }

    /// <summary>
    /// Notes a retry that the service has taken and failed while other runs succeeded. Returns whether that keeps
    /// happening: for over half of late_after, and more often than the rare errors of a healthy service.
    /// </summary>
    public bool NoteRetryFailedAlone(long timeMs, long lateAfterMs)
    {
        var isOver = Math.Abs(timeMs - _spell.LastMs) >= lateAfterMs
            || _successes - _spell.Successes > MaxSuccessesInSpell;
        _spell = isOver ? (timeMs, timeMs, 1, _successes) : (_spell.FirstMs, timeMs, _spell.Retries + 1, _successes);
        return _spell.Retries >= RetriesOfSpell && timeMs - _spell.FirstMs > lateAfterMs / 2;
    }

    public ServiceHealth Read(long nowMs, long lateAfterMs, long quarterMs)
    {
        var currentStartMs = StartOf(nowMs, quarterMs);
        var attempts = 0L;
        var works = false;
        var failingQuarters = 0;
        Quarter latest = default;
        foreach (var quarter in _quarters)
        {
            // The clock of the sending node can be a little ahead. A later quarter is from before a clock was set back.
            var age = (currentStartMs - quarter.StartMs) / quarterMs;
            if (age < -1)
                continue;
            if (age is > 0 and < KeptQuarters && quarter.Fails)
                failingQuarters++;
            if (nowMs - quarter.LastEndMs >= lateAfterMs)
                continue;
            attempts += quarter.Successes + quarter.Failures;
            works |= quarter.Works;
            if (quarter.StartMs > latest.StartMs)
                latest = quarter;
        }

        return new()
        {
            Attempts = attempts, Works = works, KeepsFailing = latest.Fails && failingQuarters >= FailingQuarters,
            IsInTrouble = IsInTrouble,
        };
    }

    private static long StartOf(long timeMs, long quarterMs) => timeMs - (timeMs % quarterMs);

    /// <summary>Returns the quarter in which to count an attempt that has ended at this time.</summary>
    private ref Quarter QuarterAt(long timeMs, long quarterMs)
    {
        var startMs = StartOf(timeMs, quarterMs);
        ref var quarter = ref _quarters[timeMs / quarterMs % KeptQuarters];
        if (quarter.StartMs != startMs)
            quarter = new() { StartMs = startMs };
        quarter.LastEndMs = Math.Max(quarter.LastEndMs, timeMs);
        LastEndMs = timeMs;
        return ref quarter;
    }

    private record struct Quarter(long StartMs, long LastEndMs, long Successes, long Failures)
    {
        public readonly bool Works => Successes > Failures;

        public readonly bool Fails => Failures > Successes;
    }
}

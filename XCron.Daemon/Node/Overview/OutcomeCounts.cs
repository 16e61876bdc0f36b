using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Node.Overview;

/// <summary>The number of runs by outcome.</summary>
internal record struct Outcomes(int Ok, int Failed, int Skipped, int Late)
{
    public void Add(in Outcomes other)
    {
        Ok += other.Ok;
        Failed += other.Failed;
        Skipped += other.Skipped;
        Late += other.Late;
    }

    /// <summary>No count falls below 0: after a restart, a run that its task has forgotten was never counted.</summary>
    public void Add(RunStatus status, int runs)
    {
        if (status == RunStatus.Ok)
            Ok = Math.Max(0, Ok + runs);
        else if (status == RunStatus.Failed)
            Failed = Math.Max(0, Failed + runs);
        else
            Skipped = Math.Max(0, Skipped + runs);
    }
}

/// <summary>
/// The outcomes of the runs of the last day, for each 10 seconds of scheduled time. It always uses 138 KB. Not
/// thread-safe.
/// </summary>
internal sealed class OutcomeCounts
{
    public const long StepMs = 10_000;

    private const int Steps = 24 * 360;

    private readonly Outcomes[] _steps = new Outcomes[Steps];

    // The number of the newest step, counted from 1970. Invariant: index n % Steps holds step n, which is one of the
    // last Steps steps.
    private long _newest;

    public void Add(long scheduledMs, RunStatus status, bool isLate)
    {
        var step = scheduledMs / StepMs;
        if (!TryMakeRoom(step))
            return;
        ref var counts = ref _steps[step % Steps];
        counts.Late += isLate ? 1 : 0;
        counts.Add(status, 1);
    }

    /// <summary>Takes back the outcome of a run that will end again. A run that has started late stays late.</summary>
    public void Remove(long scheduledMs, RunStatus status)
    {
        var step = scheduledMs / StepMs;
        if (TryMakeRoom(step))
            _steps[step % Steps].Add(status, -1);
    }

    public void Add(OutcomeCounts other)
    {
        for (var step = Math.Max(0, other._newest - Steps + 1); step <= other._newest; step++)
        {
            var counts = other._steps[step % Steps];
            if (counts != default && TryMakeRoom(step))
                _steps[step % Steps].Add(counts);
        }
    }

    /// <summary>
    /// Adds the counts to a timeline, which begins at fromMs and has a column for each columnMs. Each step of 10
    /// seconds goes to the column in which it begins. A step that begins before fromMs is left out.
    /// </summary>
    public void AddTo(long fromMs, long columnMs, Span<Outcomes> timeline)
    {
        var first = Math.Max((fromMs + StepMs - 1) / StepMs, Math.Max(0, _newest - Steps + 1));
        for (var step = first; step <= _newest; step++)
        {
            var column = ((step * StepMs) - fromMs) / columnMs;
            if (column >= timeline.Length)
                return;
            timeline[(int)column].Add(_steps[step % Steps]);
        }
    }

    public void Clear()
    {
        Array.Clear(_steps);
        _newest = 0;
    }

    /// <summary>Makes room for a step. Returns false if the step is older than a day.</summary>
    private bool TryMakeRoom(long step)
    {
        if (step <= _newest - Steps || step < 0)
            return false;
        if (step - _newest >= Steps)
            Array.Clear(_steps);
        else
        {
            for (var next = _newest + 1; next <= step; next++)
                _steps[next % Steps] = default;
        }

        _newest = Math.Max(_newest, step);
        return true;
    }
}

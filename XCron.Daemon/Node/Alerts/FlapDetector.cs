using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Follows the results of one task, to detect flapping. A task is flapping once it has gone from success to failure
/// three times in ten runs. It is stable again when ten runs in a row have succeeded, or five in a row have
/// failed. Not thread-safe.
/// </summary>
internal sealed class FlapDetector
{
    public const int BeginningsToFlap = 3;

    private const int Window = 10;
    private const int MaxRowsRead = 4 * Window;

    // Fewer failures than successes make a task stable, because lasting trouble is more urgent than an all-clear.
    private const int FailuresToStabilize = 5;
    private const int SuccessesToStabilize = Window;

    private readonly Queue<(bool HasFailed, bool BeginsFailure)> _lastRuns = new();

    // The counters of the task when it was last read. Null until all its runs have been read once.
    private (long Runs, long Failures)? _counted;
    private bool _hasBothResults;
    private bool _wasStableWithFullWindow;

    public bool IsFlapping { get; private set; }

    /// <summary>Whether so many runs in a row have had the same result that the task is not flapping.</summary>
    public bool IsStable => Streak >= (IsFailing ? FailuresToStabilize : SuccessesToStabilize);

    /// <summary>Whether runs from before the known ones could show that the task is flapping.</summary>
    public bool DependsOnEarlierRuns => _hasBothResults && !IsStable && !_wasStableWithFullWindow;

    /// <summary>Whether the latest run has failed.</summary>
    public bool IsFailing { get; private set; }

    /// <summary>How many runs in a row have had the result of the latest.</summary>
    public int Streak { get; private set; }

    /// <summary>When the first run of the streak has ended.</summary>
    public long ChangedMs { get; private set; }

    /// <summary>When the latest run has ended.</summary>
    public long LastEndMs { get; private set; }

    /// <summary>How many of the last runs are known. At most ten.</summary>
    public int Runs => _lastRuns.Count;

    /// <summary>How many of <see cref="Runs"/> have failed.</summary>
    public int Failures => _lastRuns.Count(static run => run.HasFailed);

    /// <summary>A detector that has read the history of a task up to a time.</summary>
    public static FlapDetector At(long timeMs, TaskRecord task)
    {
        var detector = new FlapDetector();
        detector.AddAll(detector.NewRunsOf(task).FindAll(run => run.EndMs <= timeMs));
        return detector;
    }

    /// <summary>Adds the runs that have ended since the last call.</summary>
    public void Follow(TaskRecord task)
    {
        if (_counted == (task.RunCount, task.FailCount))
            return;

        var runs = NewRunsOf(task);
        if (_counted is { } before)
        {
            // A short history has dropped some of these runs already, but the task has counted them.
            var dropped = task.RunCount - before.Runs - runs.Count;
            var failures = task.FailCount - before.Failures - runs.Count(static run => run.IsFailure);
            AddDropped(failures, successes: dropped - failures);
        }

        AddAll(runs);
        _counted = (task.RunCount, task.FailCount);
    }

    /// <summary>Oldest first.</summary>
    private List<FinishedRun> NewRunsOf(TaskRecord task) =>
    [
        .. new RecordRunsView(task).NewestRows(MaxRowsRead)
            .Where(run => run.Status != RunStatus.Skipped && run.EndMs > LastEndMs).Reverse(),
    ];

    /// <summary>A run with its own body does other work, so it says nothing about the runs of the schedule.</summary>
    private void AddAll(List<FinishedRun> runs)
    {
        foreach (var run in runs)
        {
            LastEndMs = run.EndMs;
            if (run is { HasOwnBody: false, Status: RunStatus.Ok or RunStatus.Failed })
                Add(run.Status == RunStatus.Failed);
        }
    }

    /// <summary>Their order is unknown. This takes the order with the fewest changes.</summary>
    private void AddDropped(long failures, long successes)
    {
        bool[] results = [IsFailing, !IsFailing];
        foreach (var hasFailed in results)
        {
            for (var left = Math.Min(hasFailed ? failures : successes, Window); left > 0; left--)
                Add(hasFailed);
        }
    }

    private void Add(bool hasFailed)
    {
        var isChange = hasFailed != IsFailing;
        var beginsFailure = isChange && hasFailed;
        IsFailing = hasFailed;
        Streak = isChange ? 1 : Streak + 1;
        if (isChange)
            ChangedMs = LastEndMs;
        if (_lastRuns.Count == Window)
            _lastRuns.Dequeue();
        _lastRuns.Enqueue((hasFailed, beginsFailure));

        if (beginsFailure && _lastRuns.Count(static run => run.BeginsFailure) >= BeginningsToFlap)
            IsFlapping = true;
        else if (IsStable)
            IsFlapping = false;
        _hasBothResults |= isChange && Runs > 1;
        _wasStableWithFullWindow |= IsStable && Runs == Window;
    }
}

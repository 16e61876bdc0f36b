using System.Diagnostics;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Keeps the numbers that <see cref="StateCounters"/> shows. <see cref="StateTables"/> calls it for each change of a
/// record. The counts are computed from the change itself, so no rule can forget to count. Only the applier changes
/// them. Any thread can read them.
/// </summary>
internal sealed class CounterTally
{
    private readonly Lock _lock = new();
    private readonly long[] _counts = new long[CounterNames.All.Length];

    // The tasks whose pause holds all their runs. Snapshots count them as running, but users see them as paused.
    private long _heldByPause;

    // The tasks with an open run that has failed. This follows from the tasks, so it is not in snapshots.
    private long _retrying;

    public void CountCreated(TaskRecord record)
    {
        lock (_lock)
        {
            _counts[(int)Counter.Created]++;
            CountState(record, 1);
        }
    }

    public void CountDeleted(TaskRecord record)
    {
        lock (_lock)
        {
            _counts[(int)Counter.Deleted]++;
            CountState(record, -1);
        }
    }

    public void CountSwept(TaskRecord record)
    {
        lock (_lock)
            CountState(record, -1);
    }

    public void CountChanged(
        TaskRecord before, TaskRecord after, ReadOnlySpan<FinishedRun> ended, ClusterVersion version)
    {
        var attemptCounter = CounterOfNewAttempt(before, after, version);
        lock (_lock)
        {
            CountState(before, -1);
            CountState(after, 1);

            // After a late success or a retryRun, a run counts a second time, because counters never fall.
            foreach (var run in ended)
            {
                _counts[(int)Counter.RunsOk] += run.Status == RunStatus.Ok ? 1 : 0;
                _counts[(int)Counter.RunsFailed] += run.Status == RunStatus.Failed ? 1 : 0;
                _counts[(int)Counter.RunsCancelled] += run.Status == RunStatus.Cancelled ? 1 : 0;
            }

            _counts[(int)Counter.RunsSkipped] += after.MissedCount - before.MissedCount;
            if (attemptCounter is { } counter)
                _counts[(int)counter]++;
        }
    }

    /// <summary>The numbers, in the order of <see cref="CounterNames.All"/>.</summary>
    public long[] Copy()
    {
        lock (_lock)
            return [.. _counts];
    }

    public void Load(ReadOnlySpan<long> counts)
    {
        lock (_lock)
            counts.CopyTo(_counts);
    }

    /// <summary>For a task of a snapshot. Several threads may call this.</summary>
    public void CountLoaded(TaskRecord record)
    {
        if (record.Runs.IsEmpty)
            return;
        lock (_lock)
            CountRuns(record, 1);
    }

    public StateCounters Read()
    {
        long[] counts;
        long held, retrying;
        lock (_lock)
        {
            counts = [.. _counts];
            held = _heldByPause;
            retrying = _retrying;
        }

        return new StateCounters
        {
            Scheduled = counts[(int)Counter.Scheduled],
            Running = counts[(int)Counter.Running] - held,
            Paused = counts[(int)Counter.Paused] + held,
            Completed = counts[(int)Counter.Completed],
            Failed = counts[(int)Counter.Failed],
            Expired = counts[(int)Counter.Expired],
            WithOpenRuns = counts[(int)Counter.Running],
            Retrying = retrying,
            Created = counts[(int)Counter.Created],
            Deleted = counts[(int)Counter.Deleted],
            RunsOk = counts[(int)Counter.RunsOk],
            RunsFailed = counts[(int)Counter.RunsFailed],
            RunsSkipped = counts[(int)Counter.RunsSkipped],
            RunsCancelled = counts[(int)Counter.RunsCancelled],
            Retries = counts[(int)Counter.Retries],
            Reclaims = counts[(int)Counter.Reclaims],
        };
    }

    /// <summary>The counter for the state of a task. Each task counts in exactly one of these gauges.</summary>
    public static Counter GaugeOf(TaskRecord record) => GaugeOf(record.Phase, !record.Runs.IsEmpty);

    public static Counter GaugeOf(TaskPhase phase, bool isRunning) =>
        isRunning ? Counter.Running : phase switch
        {
            TaskPhase.Scheduled => Counter.Scheduled,
            TaskPhase.Paused => Counter.Paused,
            TaskPhase.Completed => Counter.Completed,
            TaskPhase.Failed => Counter.Failed,
            TaskPhase.Expired => Counter.Expired,
            _ => throw new UnreachableException($"Phase {phase}"),
        };

    /// <summary>
    /// Retries or Reclaims if the change claims a further attempt of an open run. Otherwise null. A reclaim repeats an
    /// attempt that was claimed and has no result.
    /// </summary>
    private static Counter? CounterOfNewAttempt(TaskRecord before, TaskRecord after, ClusterVersion version)
    {
        // A claim makes its run the record's Run, so no other run can have a new attempt.
        if (after.Run is not { } run)
            return null;
        var earlier = before.Runs.Find(run.Sequence);
        if (earlier is null || earlier.Attempt == run.Attempt)
            return null;

        return earlier.State switch
        {
            RunState.AwaitingRetry or RunState.Accepted => Counter.Retries,
            RunState.Claimed => Counter.Reclaims,
            RunState.Requeued => version.Has(Rule.ReturnsAreNoReclaims) ? null : Counter.Reclaims,
            RunState.NotBegun or RunState.Stopping => null,
        };
    }

    /// <summary>Adds the task to its gauges (delta 1), or takes it out (delta -1).</summary>
    private void CountState(TaskRecord record, int delta)
    {
        _counts[(int)GaugeOf(record)] += delta;
        CountRuns(record, delta);
    }

    private void CountRuns(TaskRecord record, int delta)
    {
        if (record.HasOnlyHeldRuns)
            _heldByPause += delta;
        if (record.Runs.FindFailing() is not null)
            _retrying += delta;
    }
}

/// <summary>The index of each number of <see cref="StateCounters"/> in the array of counts.</summary>
internal enum Counter
{
    Scheduled,
    Running,
    Paused,
    Completed,
    Failed,
    Expired,
    Created,
    Deleted,
    RunsOk,
    RunsFailed,
    RunsSkipped,
    Retries,
    Reclaims,
    RunsCancelled,
}

/// <summary>The names of the counters in a snapshot, which never change. Missing counters are 0.</summary>
internal static class CounterNames
{
    /// <summary>How many of the counters are states of tasks.</summary>
    public const int GaugeCount = (int)Counter.Expired + 1;

    /// <summary>How many of the counters xcron 0.2 knows. A snapshot has the others only if they are not 0.</summary>
    public const int CountOf02 = (int)Counter.Reclaims + 1;

    public static readonly string[] All =
    [
        "scheduled", "running", "paused", "completed", "failed", "expired", "created", "deleted", "runs_ok",
        "runs_failed", "runs_skipped", "retries", "reclaims", "runs_cancelled",
    ];
}

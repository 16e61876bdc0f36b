using System.Diagnostics;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Updates the counters for each change of a record. They are computed from the change itself, so no rule can forget to
/// count. Only the applier changes them. Any thread can read them.
/// </summary>
internal sealed class CounterTally
{
    private readonly Lock _lock = new();
    private readonly long[] _counts = new long[CounterNames.All.Length];

    // The tasks whose pause holds all their runs. Snapshots count them as running, but users see them as paused.
    private long _held;

    // Follows from the tasks, so it is not in snapshots.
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
        // Whatever is claimed comes first.
        var earlier = after.Run is null ? null : before.Runs.Find(after.Run.Sequence);
        Counter? next = earlier is null || earlier.Attempt == after.Run!.Attempt ? null : earlier.State switch
        {
            RunState.AwaitingRetry or RunState.Accepted => Counter.Retries,
            RunState.Claimed => Counter.Reclaims,
            RunState.GivenBack => !version.Has(Rule.ReturnsAreNoReclaims) ? Counter.Reclaims : null,
            RunState.NotBegun or RunState.Stopping => null,
        };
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
            if (next is { } counter)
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
            held = _held;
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

    /// <summary>Each task counts in exactly one of the first six.</summary>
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

    private void CountState(TaskRecord record, int tasks)
    {
        _counts[(int)GaugeOf(record)] += tasks;
        CountRuns(record, tasks);
    }

    private void CountRuns(TaskRecord record, int tasks)
    {
        _held += record.HasOnlyHeldRuns ? tasks : 0;
        _retrying += record.Runs.FindFailing() is not null && record.Definition.Type == TaskType.OneShot ? tasks : 0;
    }
}

/// <summary>The numbers of <see cref="StateCounters"/>, by place.</summary>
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

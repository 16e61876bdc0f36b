namespace XCron.Daemon.State.Tables;

/// <summary>
/// How many tasks are in each state, and how many creates, deletes and runs the cluster has seen.
/// <see cref="CounterTally"/> keeps the numbers, and the overview and the metrics show them.
/// </summary>
internal sealed record StateCounters
{
    public long Scheduled { get; init; }

    /// <summary>Tasks with an open run, also one that waits for its retry, but not one that a pause holds.</summary>
    public long Running { get; init; }

    public long Paused { get; init; }

    public long Completed { get; init; }

    public long Failed { get; init; }

    public long Expired { get; init; }

    /// <summary>The number of all tasks.</summary>
    public long Tasks => Scheduled + Running + Paused + Completed + Failed + Expired;

    /// <summary>The running tasks, and the paused ones whose runs wait.</summary>
    public long WithOpenRuns { get; init; }

    /// <summary>The tasks with an open run of which an attempt has failed.</summary>
    public long Retrying { get; init; }

    /// <summary>Since the cluster was formed. The same applies to the following counters.</summary>
    public long Created { get; init; }

    /// <summary>Deleted by a command. Does not include finished tasks that were removed.</summary>
    public long Deleted { get; init; }

    public long RunsOk { get; init; }

    public long RunsFailed { get; init; }

    /// <summary>Due times that were skipped because of misfire, overlap, deadline or end_at.</summary>
    public long RunsSkipped { get; init; }

    public long RunsCancelled { get; init; }

    /// <summary>Further attempts of runs that waited for a retry, or of long jobs that were sent again.</summary>
    public long Retries { get; init; }

    /// <summary>Attempts that were claimed again because the earlier claim had no result.</summary>
    public long Reclaims { get; init; }
}

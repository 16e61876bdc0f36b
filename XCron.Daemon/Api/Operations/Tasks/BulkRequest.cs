using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>A call of changeTasks: what to do, and with which tasks.</summary>
internal sealed record BulkRequest(Intent Intent, TaskFilter Filter)
{
    /// <summary>The tasks that the request names, or null for all that match the filter.</summary>
    public TaskId[]? Only { get; init; }

    /// <summary>The sequences of the runs in run_ids, or null if the request does not have that field.</summary>
    public ILookup<TaskId, long>? Runs { get; init; }

    /// <summary>Whether a dry run lists all tasks that would change, in an order in which they can change.</summary>
    public bool ListsIds { get; init; }

    public bool EndsAllPauses { get; init; }

    /// <summary>Whether a repair skips the one-time tasks that never failed, and does not count them.</summary>
    public bool SkipsHealthy { get; init; }

    /// <summary>Whether a retry also sends runs that must not be sent twice, and that may be done.</summary>
    public bool IncludesUnknown { get; init; }

    /// <summary>The first time to repeat, or 0.</summary>
    public long SinceMs { get; init; }

    /// <summary>When the pauses end, or the last time to dismiss or repeat. 0 for none.</summary>
    public long UntilMs { get; init; }

    public CallProgress? Progress { get; init; }

    public Plan Plan => Intent.Plan;

    public TaskScan Scan(ITaskReader tasks) => Only is null ? Filter.Scan(tasks) : new(tasks, Only);

    /// <summary>A named task that is gone needs no change.</summary>
    public int CountGone(ITaskReader tasks) => Only?.Count(id => tasks.Find(id) is null) ?? 0;
}

/// <summary>Error says why a change in bulk has stopped, and Draft is what its dry run has counted.</summary>
internal sealed record BulkOutcome(ChangeTasksResponse Response, ApiError? Error, PlanDraft? Draft);

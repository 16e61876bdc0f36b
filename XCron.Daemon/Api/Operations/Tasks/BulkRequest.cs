using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>A call of changeTasks: what to do, and with which tasks.</summary>
internal sealed record BulkRequest(BulkAction Action, TaskFilter Filter)
{
    /// <summary>How many tasks a response names.</summary>
    public const int MaxShown = 20;

    /// <summary>The memory that one task of list_ids needs, here and in the response.</summary>
    private const int ListedBytes = 64;

    public static readonly long MaxListed = Math.Min(1_000_000, ClientMemory.MaxBytes / ListedBytes);

    public static readonly ApiError TooMany = new(ApiCode.TooLarge, ActionRefusals.TooManyMatch(MaxListed));

    public static readonly ApiError Edited =
        new(ApiCode.Conflict, ActionRefusals.ChangedMeanwhile, ApiReason.ConcurrentChange);

    public bool IsDryRun { get; init; }

    /// <summary>The field task_ids: the only tasks that may change. Null for all that match the filter.</summary>
    public Dictionary<TaskId, ListedTask>? Only { get; init; }

    /// <summary>Whether a dry run lists all tasks that would change, in an order in which they can change.</summary>
    public bool ListsIds { get; init; }

    /// <summary>When the pauses end, or the last time to dismiss. 0 for none.</summary>
    public long UntilMs { get; init; }

    public TaskScan Scan(ITaskReader tasks) =>
        Only is null ? new(tasks) { OnlyPeriodic = Filter.IsOnlyPeriodic } : new(tasks, [.. Only.Keys]);

    /// <summary>A listed task that is gone needs no change.</summary>
    public int CountGone(ITaskReader tasks) => Only?.Keys.Count(id => tasks.Find(id) is null) ?? 0;

    /// <summary>Whether somebody has edited the task since the dry run that listed it.</summary>
    public bool IsEdited(TaskRecord task) => Only is not null && !Only[task.Id].Describes(task);
}

internal enum BulkAction
{
    Pause,
    Resume,
    Delete,
    Retry,
    Dismiss,
}

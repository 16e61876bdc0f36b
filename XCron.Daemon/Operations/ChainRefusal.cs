using XCron.Daemon.Contract;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Daemon.Text;

namespace XCron.Daemon.Operations;

/// <summary>The errors of changes that would break a chain or lose a long job.</summary>
internal static class ChainRefusal
{
    /// <summary>Stands for the tasks outside the prefix of a key.</summary>
    public const string UnseenTasks = "tasks that this key does not see";

    private const int MaxNamed = 10;

    /// <summary>For a create or an update with this definition. Returns null for other codes.</summary>
    public static ApiError? OfDefinition(long code, ReadOnlySpan<byte> definition) =>
        EncodedDefinition.AfterOf(definition) is not { } after ? null : code switch
        {
            ResultCode.NoPredecessor => new ApiError(
                ApiCode.BadExpression,
                $"format follows {Shown.Text(after.Name)}, but no task has this name; create that task first"),
            ResultCode.Cycle => new ApiError(
                ApiCode.BadExpression,
                $"format follows {Shown.Text(after.Name)}, which is this task or runs after it; a chain must have no "
                + "cycle"),
            ResultCode.TooManyFollowers => new ApiError(
                ApiCode.Conflict,
                $"{Shown.Text(after.Name)} already has {ChainLinks.MaxFollowers} followers, which is the limit",
                ApiReason.LimitReached),
            _ => null,
        };

    /// <summary>For a delete or an update of this task, as it is now. Returns null for other codes.</summary>
    public static ApiError? OfTask(long code, TaskKey key, ITaskReader tasks) => code switch
    {
        ResultCode.HasFollowers => new ApiError(
            ApiCode.Conflict,
            $"other tasks run after this one, so it cannot be deleted or renamed: {FollowersOf(key, tasks)}; delete "
            + "them or change their format first",
            ApiReason.HasFollowers),
        ResultCode.JobAtWork => new ApiError(
            ApiCode.Conflict,
            $"a worker has {RunOf(key, tasks)} or may have it, so the task cannot be deleted; wait for its report or "
            + "call cancelRun. A second cancelRun ends the run without waiting for the worker",
            ApiReason.RunInProgress),
        _ => null,
    };

    private static string FollowersOf(TaskKey key, ITaskReader tasks)
    {
        TaskRecord[] followers = [.. (key.FindIn(tasks)?.Followers ?? []).Select(tasks.Find).OfType<TaskRecord>()];
        if (followers.Length == 0)
            return UnseenTasks;
        var names = followers.Take(MaxNamed).Select(static task =>
            EncodedDefinition.NameOf(task.Definition) is not "" and var name ? name : $"task {task.Id}");
        var more = followers.Length - MaxNamed;
        return string.Join(", ", names) + (more > 0 ? $" and {more} more" : "");
    }

    private static string RunOf(TaskKey key, ITaskReader tasks) =>
        key.FindIn(tasks) is { } task && task.FindJobAtWork(tasks.Version) is { } run
            ? $"run {RunId.Format(task.Id, run.Sequence)}"
            : "a run";
}

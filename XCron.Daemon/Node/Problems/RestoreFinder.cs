using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds the problem restore_unfinished: tasks that a restore has paused, and that nobody has resumed, deleted or
/// paused on purpose since. Periodic tasks are named first, because they are resumed first. Thread-safe.
/// </summary>
internal sealed class RestoreFinder
{
    private const int MaxTasks = TaskFinder.MaxTasks;

    private static readonly NextStep ResumePeriodic = new()
    {
        Action = OtherActions.ResumeAll,
        Command = CommandLines.ResumeRestored,
        Filter = new() { PausedBy = TaskWords.PausedByRestore, Type = (int)TaskType.Periodic },
    };

    private readonly ProblemScope _scope;
    private readonly ReusedResults<TaskType, FoundTask[]> _searches;

    public RestoreFinder(ProblemScope scope)
    {
        _scope = scope;
        _searches = new(Search, scope.Time);
    }

    public Finding[] Find()
    {
        var count = _scope.Tasks.RestorePauses.Count;
        if (count == 0)
            return [];

        var periodic = _searches.Find(TaskType.Periodic);
        FoundTask[] tasks = periodic.Length == MaxTasks || periodic.Length == count
            ? periodic
            : [.. periodic.Concat(_searches.Find(TaskType.OneShot)).Take(MaxTasks)];

        // The count is that of the whole cluster, so a team gets only the number of the tasks that were found.
        var isTeam = _scope.Team is not null;
        return Array.ConvertAll(
            TaskProblems.RestoreUnfinished.About(tasks, hasMore: isTeam && tasks.Length == MaxTasks),
            found => found with
            {
                Count = isTeam ? tasks.Length : count,
                Severity = Severity.Of(isProblem: tasks.Length == MaxTasks || TaskFinder.WantsAlerts(found, _scope)),
                Detail = periodic.Length == 0 ? Findings.OnlyOneTime : null,
                Actions = periodic.Length == 0 ? null : [ResumePeriodic],
            });
    }

    private FoundTask[] Search(TaskType type)
    {
        var found = new SortedList<TaskId, FoundTask>();
        using var scan = new TaskScan(_scope.Tasks) { OnlyPeriodic = type == TaskType.Periodic };
        while (found.Count < MaxTasks && scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (!_scope.Tasks.RestorePauses.HasTasksIn(ShardId.Of(task.Id)))
                scan.SkipShard();
            else if (IsPausedByRestore(task) && task.Definition.Type == type)
                found[task.Id] = FoundTasks.Of(task.Id, task.Definition);
        }

        return [.. found.Values];
    }

    private static bool IsPausedByRestore(in TaskFrame task) =>
        task.Phase == TaskPhase.Paused && task.ToRecord(queue: null).IsPausedByRestore;
}

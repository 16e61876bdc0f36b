using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds the periodic tasks without done_within whose next run has waited for late_after: behind an open call, or for
/// the timeout of a call that has lost contact.
/// </summary>
internal static class HeldBackFinder
{
    private const int MaxTasks = 100;

    /// <summary>The notice says how long the first task has to wait, and how a person can end that.</summary>
    public static Finding[] Find(ProblemScope scope)
    {
        var tasks = FindTasks(scope);
        var first = scope.Find(tasks.Take(1).Select(FoundTasks.IdOf)).FirstOrDefault();
        return Array.ConvertAll(
            TaskProblems.TasksHeldBack.About(tasks), found => first is null ? found : WithWait(found, first, scope));
    }

    /// <summary>It reads only the tasks with an old open run, and those that have failed lately.</summary>
    public static FoundTask[] FindTasks(ProblemScope scope)
    {
        var lateMs = scope.NowMs - (long)scope.LateAfter().TotalMilliseconds;
        var open = scope.Runs.ReadOpen().Where(run => run.Type == TaskType.Periodic && run.ScheduledMs < lateMs)
            .Select(static run => run.Task);
        var failed = (scope.Runs.ReadFailingTasks(TaskType.Periodic) ?? [])
            .Where(one => scope.NowMs - one.LastMs < LostContact.MaxBusyMs).Select(static one => one.Task);
        var held =
            from task in scope.Find(open.Union(failed))
            where task is { IsWatched: false, Phase: TaskPhase.Scheduled }
            let sinceMs = DebtCauses.HeldBackSinceMs(task, scope.NowMs)
            where sinceMs < lateMs
            orderby sinceMs, task.Id
            select FoundTasks.Of(task.Id, task.Definition) with { Since = new Moment(sinceMs) };
        return [.. held.Take(MaxTasks)];
    }

    private static Finding WithWait(Finding found, TaskRecord task, ProblemScope scope)
    {
        if (task.Runs.FirstOrDefault(static run => run is { State: RunState.Claimed, Job: null }) is { } calling)
            return found with { Until = new Moment(calling.ClaimedMs + task.Definition.TimeoutMs) };

        var sequence = task.Runs.FindFailing()?.Sequence ?? task.OpenFailure?.Sequence;
        if (sequence is null || !LostContact.IsBusy(task, scope.NowMs))
            return found;
        var retry = CommandLines.Retry(RunId.Format(task.Id, sequence.Value));
        return found with
        {
            Until = new Moment(task.BusyUntilMs), Actions = [new() { Action = OtherActions.TryNow, Command = retry }],
        };
    }
}

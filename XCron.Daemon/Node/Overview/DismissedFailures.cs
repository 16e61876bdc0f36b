using System.Collections.Concurrent;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Remembers the dismissed runs that a person has sent again, and that have failed. Their time is settled, so nobody
/// can dismiss them once more. Status shows them for a day, or until their work has been done.
/// <see cref="RecentRuns"/> reports each ended run to it. Thread-safe.
/// </summary>
internal sealed class DismissedFailures(ITaskReader tasks)
{
    private const long ShownMs = 86_400_000;

    // For each task, the end of its latest run that has failed and is marked as dismissed. Usually the run failed first
    // and was dismissed afterwards, which is no trouble. Only the journal shows the other order.
    private readonly ConcurrentDictionary<TaskId, long> _latestEndMs = new();

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (IsDismissedFailure(run) && before.Definition.Type == TaskType.Periodic)
            _latestEndMs[before.Id] = run.EndMs;
    }

    /// <summary>Reads the history of a task in a loaded state. It keeps runs that have ended since the load.</summary>
    public void Seed(RecordRunsView view)
    {
        if (view.Rows.Find(IsDismissedFailure) is { } failure && !view.IsOneTime)
            _latestEndMs.TryAdd(view.Task.Id, failure.EndMs);
    }

    public void Remove(TaskId task) => _latestEndMs.TryRemove(task, out _);

    public void Clear() => _latestEndMs.Clear();

    /// <summary>
    /// Finds the runs that were dismissed, then sent again by a person, and have failed within the last day.
    /// </summary>
    public Dictionary<TaskId, IncompleteRun> FindFailedRetries(long nowMs)
    {
        Dictionary<TaskId, IncompleteRun> found = [];
        HashSet<long> ids = [.. from one in _latestEndMs where nowMs - one.Value < ShownMs select one.Key.Value];
        if (ids.Count == 0)
            return found;

        // A call about many tasks has one summary in the journal. Its task id is 0, and it lists its tasks.
        var changes = tasks.Journal.Entries.Where(entry => entry.TaskId == 0 || ids.Contains(entry.TaskId))
            .Select(static entry => entry.Decode()).ToLookup(static change => change.TaskId);
        foreach (var task in ids.Select(id => tasks.Find(new TaskId(id))).OfType<TaskRecord>())
        {
            var view = tasks.ViewOf(task);
            var id = task.Id.Value;
            var ownChanges = changes[id].Concat(changes[0].Where(summary => summary.Tasks.Contains(id)))
                .OrderBy(static change => change.Order).ToList();
            var failed = view.Rows.FindAll(run =>
                IsDismissedFailure(run)
                && nowMs - run.EndMs < ShownMs
                && WasSentAfterDismissal(run, ownChanges)
                && IsLatestOfItsTime(run, view));

            // The rows are newest first, so the trouble began with the last of them.
            if (failed is [var latest, ..])
                found[task.Id] = new(failed[^1].EndMs, IsProblem: true) { Count = failed.Count, Last = latest };
        }

        return found;
    }

    private static bool IsDismissedFailure(FinishedRun run) => run is { Status: RunStatus.Failed, IsDismissed: true };

    private static bool IsLatestOfItsTime(FinishedRun run, TaskRunsView view) =>
        view.At(run.ScheduledMs).Latest?.Ended == run;

    private static bool WasSentAfterDismissal(FinishedRun run, List<ChangeEntry> oldestFirst)
    {
        var dismissal = oldestFirst.FindLastIndex(MayDismissRun);
        return dismissal >= 0 && oldestFirst.Skip(dismissal).Any(SendsRun);

        bool MayDismissRun(ChangeEntry change) => change.Action == ChangeAction.Dismiss
            && (change.IsSummary || change.ScheduledMs == run.ScheduledMs || change.UntilMs >= run.ScheduledMs);

        bool SendsRun(ChangeEntry change) =>
            change.Action is ChangeAction.Retry or ChangeAction.Run && change.RunSequence == run.Sequence;
    }
}

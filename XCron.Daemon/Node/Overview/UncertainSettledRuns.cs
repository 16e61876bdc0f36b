using System.Collections.Concurrent;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Remembers two kinds of runs whose time is settled, although their work may not be done. One is a success whose
/// response was still open at the timeout, so that xcron cut it off. The other is a dismissed run that a person has
/// sent again, and that has failed. Nobody can dismiss these runs, so status shows them for a day, or until their work
/// has been done again. <see cref="RecentRuns"/> reports each ended run to it. Thread-safe.
/// </summary>
internal sealed class UncertainSettledRuns(ITaskReader tasks)
{
    private const long ShownMs = 86_400_000;
    private const int MaxCutOffOfTask = 20;

    // The latest runs of each task that were cut off and not done again, oldest first, and never none. They are kept
    // here because a short history forgets them within the day.
    private readonly ConcurrentDictionary<TaskId, CutOffRun[]> _cutOff = new();

    // For each task, the end of its latest run that has failed and is marked as dismissed. Usually the run failed first
    // and was dismissed afterwards, which is no trouble. Only the journal shows the other order.
    private readonly ConcurrentDictionary<TaskId, long> _dismissedFailures = new();

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (_cutOff.TryGetValue(before.Id, out var known) || IsCutOff(run))
        {
            var previous = IsCutOff(run) ? new RecordAccount(before).Rows.Find(WasSent) : null;
            var left = CutOffAfter(run, previous, known ?? [], before);
            if (left.Length > 0)
                _cutOff[before.Id] = left;
            else
                _cutOff.TryRemove(before.Id, out _);
        }

        if (IsDismissedFailure(run) && before.Definition.Type == TaskType.Periodic)
            _dismissedFailures[before.Id] = run.EndMs;
    }

    /// <summary>Reads the history of a task in a loaded state. It keeps runs that have ended since the load.</summary>
    public void Seed(RecordAccount account)
    {
        // The task is read again, because a repetition may have ended since the load.
        if (account.Rows.Exists(IsCutOff) && tasks.Find(account.Task.Id) is { } task)
            SeedCutOff(task);

        if (account.Rows.Find(IsDismissedFailure) is { } failure && !account.IsOneTime)
            _dismissedFailures.TryAdd(account.Task.Id, failure.EndMs);
    }

    public void Remove(TaskId task)
    {
        _cutOff.TryRemove(task, out _);
        _dismissedFailures.TryRemove(task, out _);
    }

    public void Clear()
    {
        _cutOff.Clear();
        _dismissedFailures.Clear();
    }

    /// <summary>
    /// A run that was cut off is a problem if its task has done_within, and the run before it was not cut off. If
    /// Monday's and Tuesday's runs are both cut off, that is usual for the service, and Tuesday's is only a notice.
    /// </summary>
    public Dictionary<TaskId, UndoneRun> FindCutOff(long nowMs) =>
        _cutOff.Where(entry => nowMs - entry.Value[^1].EndMs < ShownMs).ToDictionary(
            static entry => entry.Key,
            entry => new UndoneRun(
                entry.Value[^1].EndMs,
                IsProblem: !entry.Value[^1].IsUsual && tasks.Find(entry.Key) is { IsWatched: true }));

    /// <summary>
    /// Finds the runs that were dismissed, then sent again by a person, and have failed within the last day.
    /// </summary>
    public Dictionary<TaskId, UndoneRun> FindFailedRetries(long nowMs)
    {
        Dictionary<TaskId, UndoneRun> found = [];
        HashSet<long> ids = [.. from one in _dismissedFailures where nowMs - one.Value < ShownMs select one.Key.Value];
        if (ids.Count == 0)
            return found;

        // A call about many tasks has one summary in the journal. Its task id is 0, and it lists its tasks.
        var changes = tasks.Journal.Entries.Where(entry => entry.TaskId == 0 || ids.Contains(entry.TaskId))
            .Select(static entry => entry.Decode()).ToLookup(static change => change.TaskId);
        foreach (var task in ids.Select(id => tasks.Find(new TaskId(id))).OfType<TaskRecord>())
        {
            var account = tasks.AccountOf(task);
            var id = task.Id.Value;
            var ownChanges = changes[id].Concat(changes[0].Where(summary => summary.Tasks.Contains(id)))
                .OrderBy(static change => change.Order).ToList();
            var failed = account.Rows.FindAll(run =>
                IsDismissedFailure(run)
                && nowMs - run.EndMs < ShownMs
                && WasSentAfterDismissal(run, ownChanges)
                && IsLatestOfItsTime(run, account));

            // The rows are newest first, so the trouble began with the last of them.
            if (failed is [var latest, ..])
                found[task.Id] = new(failed[^1].EndMs, IsProblem: true) { Count = failed.Count, Last = latest };
        }

        return found;
    }

    private static bool IsCutOff(FinishedRun run) => run is { HasHungUp: true, Status: RunStatus.Ok };

    /// <summary>Returns the runs that are cut off and not done again, after one more run has ended.</summary>
    private static CutOffRun[] CutOffAfter(FinishedRun run, FinishedRun? previous, CutOffRun[] known, TaskRecord task)
    {
        if (run.Status != RunStatus.Ok)
            return known;
        if (!run.HasHungUp)
            return Array.FindAll(known, earlier => !DoesAgain(run, earlier, task));

        var isUsual = previous is { HasHungUp: true };
        var kept = known.TakeLast(MaxCutOffOfTask - 1).Select(one => isUsual ? one with { IsUsual = true } : one);
        return [.. kept, new(run.ScheduledMs, run.HasOwnBody, run.EndMs, isUsual)];
    }

    /// <summary>
    /// Whether a run does the work of an earlier one. For a periodic task, that takes a run for the same time, and not
    /// just a later or a manual one. With only_latest, the task has declared that a later time is enough.
    /// </summary>
    private static bool DoesAgain(FinishedRun run, CutOffRun earlier, TaskRecord task)
    {
        if (task.Definition.Type == TaskType.OneShot)
            return true;
        if (run.HasOwnBody != earlier.HasOwnBody)
            return false;
        var laterTimeCounts = task.Definition.Watch.OnlyLatest && !run.HasOwnBody;
        return run.ScheduledMs == earlier.ScheduledMs || (laterTimeCounts && run.ScheduledMs > earlier.ScheduledMs);
    }

    private static bool WasSent(FinishedRun run) => run.Attempt > 0;

    private static bool IsDismissedFailure(FinishedRun run) => run is { Status: RunStatus.Failed, IsDismissed: true };

    private static bool IsLatestOfItsTime(FinishedRun run, TaskAccount account) =>
        account.At(run.ScheduledMs).Latest?.Ended == run;

    private static bool WasSentAfterDismissal(FinishedRun run, List<ChangeEntry> oldestFirst)
    {
        var dismissal = oldestFirst.FindLastIndex(MayDismissRun);
        return dismissal >= 0 && oldestFirst.Skip(dismissal).Any(SendsRun);

        bool MayDismissRun(ChangeEntry change) => change.Action == ChangeAction.Dismiss
            && (change.IsSummary || change.ScheduledMs == run.ScheduledMs || change.UntilMs >= run.ScheduledMs);

        bool SendsRun(ChangeEntry change) =>
            change.Action is ChangeAction.Retry or ChangeAction.Run && change.RunSequence == run.Sequence;
    }

    private void SeedCutOff(TaskRecord task)
    {
        CutOffRun[] left = [];
        FinishedRun? previous = null;
        foreach (var run in new RecordAccount(task).Rows.Where(WasSent).Reverse())
        {
            left = CutOffAfter(run, previous, left, task);
            previous = run;
        }

        if (left.Length > 0)
            _cutOff.TryAdd(task.Id, left);
    }

    /// <summary>IsUsual says that two runs in a row were cut off, up to this one or after it.</summary>
    private readonly record struct CutOffRun(long ScheduledMs, bool HasOwnBody, long EndMs, bool IsUsual);
}

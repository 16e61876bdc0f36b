using System.Collections.Concurrent;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Runs whose time is settled, although their work may not be done: a success whose response xcron has cut off, and a
/// dismissed run whose retry has failed. They cannot be dismissed, so status shows them for a day. Thread-safe.
/// </summary>
internal sealed class SettledInDoubt(ITaskReader tasks)
{
    private const long ShownMs = 86_400_000;

    // The latest of each task. A short history forgets it within the day.
    private readonly ConcurrentDictionary<TaskId, (long EndMs, bool IsUsual)> _cutOff = new();

    // When a failed run with the mark of a dismissal last ended. Only the journal says which came first.
    private readonly ConcurrentDictionary<TaskId, long> _dismissedFailures = new();

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (IsCutOff(run))
            _cutOff[before.Id] = (run.EndMs, new RecordAccount(before).Rows.Find(WasSent) is { HasHungUp: true });
        if (IsDismissedFailure(run) && before.Definition.Type == TaskType.Periodic)
            _dismissedFailures[before.Id] = run.EndMs;
    }

    /// <summary>For a state that was loaded. What has ended since then stays.</summary>
    public void Seed(RecordAccount account)
    {
        if (account.Rows.FindIndex(IsCutOff) is >= 0 and var place)
        {
            var previous = account.Rows.Skip(place + 1).FirstOrDefault(WasSent);
            _cutOff.TryAdd(account.Task.Id, (account.Rows[place].EndMs, previous is { HasHungUp: true }));
        }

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

    public Dictionary<TaskId, UndoneRun> FindCutOff(long nowMs) =>
        _cutOff.Where(one => nowMs - one.Value.EndMs < ShownMs).ToDictionary(
            static one => one.Key,
            one => new UndoneRun(one.Value.EndMs, !one.Value.IsUsual && tasks.Find(one.Key) is { IsWatched: true }));

    public Dictionary<TaskId, UndoneRun> FindFailedRetries(long nowMs)
    {
        Dictionary<TaskId, UndoneRun> found = [];
        HashSet<long> ids = [.. from one in _dismissedFailures where nowMs - one.Value < ShownMs select one.Key.Value];
        if (ids.Count == 0)
            return found;

        // The summary of a call about many tasks has no task id.
        var changes = tasks.Journal.Entries.Where(entry => entry.TaskId == 0 || ids.Contains(entry.TaskId))
            .Select(static entry => entry.Decode()).ToLookup(static change => change.TaskId);
        foreach (var task in ids.Select(id => tasks.Find(new TaskId(id))).OfType<TaskRecord>())
        {
            var account = tasks.AccountOf(task);
            var id = task.Id.Value;
            var own = changes[id].Concat(changes[0].Where(summary => summary.Tasks.Contains(id)))
                .OrderBy(static change => change.Order).ToList();
            var failed = account.Rows.FindAll(run => IsDismissedFailure(run) && nowMs - run.EndMs < ShownMs
                && WasSentAfterDismissal(run, own) && account.At(run.ScheduledMs).Latest?.Ended == run);
            if (failed is [var latest, ..])
                found[task.Id] = new(failed[^1].EndMs, IsProblem: true) { Count = failed.Count, Last = latest };
        }

        return found;
    }

    private static bool IsCutOff(FinishedRun run) => run is { HasHungUp: true, Status: RunStatus.Ok };

    private static bool WasSent(FinishedRun run) => run.Attempt > 0;

    private static bool IsDismissedFailure(FinishedRun run) => run is { Status: RunStatus.Failed, IsDismissed: true };

    private static bool WasSentAfterDismissal(FinishedRun run, List<ChangeEntry> oldestFirst)
    {
        var dismissal = oldestFirst.FindLastIndex(change => change.Action == ChangeAction.Dismiss
            && (change.IsSummary || change.ScheduledMs == run.ScheduledMs || change.UntilMs >= run.ScheduledMs));
        return dismissal >= 0 && oldestFirst.Skip(dismissal).Any(change =>
            change.Action is ChangeAction.Retry or ChangeAction.Run && change.RunSequence == run.Sequence);
    }
}

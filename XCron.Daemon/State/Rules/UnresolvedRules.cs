using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Keeps the <see cref="UnresolvedTimes"/> of a task. For example, Monday fails and Tuesday succeeds. The task is no
/// longer failing, but Monday stays listed until it succeeds, is dismissed, or is older than failed_retention. The
/// state sees failures itself. It cannot compute due times, so commands name the missed ones. Pure functions, in which
/// <c>first</c> is the first task of the chain, or the task itself.
/// </summary>
internal static class UnresolvedRules
{
    /// <summary>Whether a task notes the times that fail or are missed. A watched task has its debts instead.</summary>
    public static bool AreNotedBy(TaskRecord task, TaskRecord first) =>
        !task.IsWatched && first.Definition.Type == TaskType.Periodic && !NeedsOnlyLatest(task, first)
        && ScheduleParser.IsAtMostDaily(first.Definition.Format);

    /// <summary>With only_latest, a later success makes up for all earlier times, in each step of the chain.</summary>
    public static bool NeedsOnlyLatest(TaskRecord task, TaskRecord first) =>
        task.Definition.Watch.OnlyLatest || first.Definition.Watch.OnlyLatest;

    /// <summary>A quick check. If it is false, <see cref="Carry"/> would change nothing.</summary>
    public static bool MayChange(TaskRecord after) =>
        after.Unresolved is not null || (!after.JustEnded.IsEmpty && after.HasAnyFailure);

    /// <summary>Notes the results of the runs that a rule has just ended.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after, TaskRecord first)
    {
        if (NeedsOnlyLatest(after, first))
            return after with { Unresolved = null };

        // A run with its own body is separate work, and its failure stays open anyway.
        var results = after.JustEnded.RemoveAll(static run =>
            run is not { Status: RunStatus.Ok or RunStatus.Failed, HasOwnBody: false, IsDismissed: false });
        if (results.IsEmpty)
            return after;

        // These results can end an open failure that is not listed yet, such as one from before an upgrade.
        if (before.ScheduledFailure is { } open && after.Unresolved?.Find(open.ScheduledMs) is null)
            results = results.Insert(0, open);

        var times = after.Unresolved;
        var notesFailures = results.Any(static run => run.IsFailure) && AreNotedBy(after, first);
        foreach (var run in results)
        {
            var known = times?.Find(run.ScheduledMs);
            if (run.Status == RunStatus.Ok)
                times = times?.Without(time => time.ScheduledMs == run.ScheduledMs);
            else if (notesFailures || known is not null)
                times = UnresolvedTimes.Of([FailureOf(run, known), .. times?.All ?? []]);
        }

        return after with { Unresolved = times };
    }

    /// <summary>Adds the missed times that a command names. A time that is listed already stays as it is.</summary>
    public static TaskRecord AddMissed(TaskRecord task, IReadOnlyList<long> missed, long nowMs) =>
        missed.Count == 0 ? task : Add(task, missed.Select(timeMs => new UnresolvedTime(timeMs, nowMs)));

    /// <inheritdoc cref="AddMissed"/>
    public static TaskRecord Add(TaskRecord task, IEnumerable<UnresolvedTime> times) =>
        task with { Unresolved = UnresolvedTimes.Of([.. task.Unresolved?.All ?? [], .. times]) };

    /// <summary>
    /// Removes the times that were noticed up to a moment. A dismissed time stays while a row of skips has it.
    /// Otherwise that row would make it look unsettled again, and a retry of all runs would send it.
    /// </summary>
    public static TaskRecord Expire(TaskRecord task, long untilMs)
    {
        var view = new RecordRunsView(task);
        var left = task.Unresolved?.Without(time => time.NoticedMs <= untilMs && !IsDismissedSkip(time));
        return task with { Unresolved = left };

        bool IsDismissedSkip(UnresolvedTime time) =>
            time.IsDismissed && view.Skips.Exists(row => row.Touches(time.ScheduledMs, time.ScheduledMs));
    }

    private static UnresolvedTime FailureOf(FinishedRun run, UnresolvedTime? known) =>
        new(run.ScheduledMs, Math.Max(run.EndMs, run.ScheduledMs))
        {
            HasFailed = true,
            Work = (Work)Math.Max((int)run.Work, (int)(known?.Work ?? Work.None)),
        };
}

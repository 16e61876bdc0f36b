using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Collects, for the plan of a resume, the times of restored tasks that the cluster of the backup may have sent. For
/// example, the backup is from Sunday, and the restore is on Tuesday. The nights of Monday and Tuesday may be done,
/// and only the service knows that. A time is left out if the resume drops it, and nobody will be asked about it.
/// </summary>
internal sealed class RestoredTimes(StateAccess state)
{
    /// <summary>A task with a long backlog must leave room in the plan for the others.</summary>
    private const int MaxShownOfTask = 10;

    // Periodic tasks come first, because a backup can have millions of overdue orders.
    private readonly List<(TaskRecord Task, long TimeMs)> _periodic = [];
    private readonly List<(TaskRecord Task, long TimeMs)> _oneTime = [];
    private long _count;
    private bool _mayBeMore;

    /// <param name="task">As it is before the resume.</param>
    /// <param name="resume">What the resume does with it.</param>
    public void Add(TaskRecord task, TaskResume resume)
    {
        // The cluster of the backup has stopped before the restore.
        var restoredMs = task.Pause!.TimeMs;
        var waiting = NeedsEveryTime(task) ? WaitingTimes.Of(task, state.Tasks.Calendars, restoredMs) : [];
        _mayBeMore |= waiting.Count >= WaitingTimes.MaxListed;

        var open = task.Runs.Where(static run => run.HasAttemptToCome).Select(static run => run.ScheduledMs);
        var all = waiting.Union(open).Union([resume.RunsNowMs]);
        List<long> times = [.. all.Where(timeMs => timeMs != 0 && timeMs <= restoredMs).Order()];
        _count += times.Count;
        var shown = task.Definition.Type == TaskType.Periodic ? _periodic : _oneTime;
        if (shown.Count < PlanDraft.MaxShownRuns)
            shown.AddRange(times.TakeLast(MaxShownOfTask).Select(timeMs => (task, timeMs)));
    }

    public void ShowIn(PlanDraft? draft)
    {
        if (draft is null || _count == 0)
            return;
        draft.Say(ChangeWarnings.MayHaveBeenSent(_mayBeMore, InWords.Count(_count, "run", "runs")));
        foreach (var (task, timeMs) in _periodic.Concat(_oneTime))
            draft.Show(task, state.ViewOf(task).At(timeMs) with { Work = Work.Unknown });
    }

    /// <summary>Whether each time of the pause is sent, or else is reported as not done.</summary>
    private static bool NeedsEveryTime(TaskRecord task)
    {
        var misfire = task.Definition.Spec.Misfire;
        return task.IsWatched || task.Definition.Type == TaskType.OneShot || misfire == Misfire.FireAll
            || (misfire != Misfire.Skip && UnresolvedRules.AreNotedBy(task, first: task));
    }
}

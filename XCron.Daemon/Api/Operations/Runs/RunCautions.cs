using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Collects what a person should know before runTask starts a run. A warning is about what is probably meant. Where
/// the work would probably be done twice, the dry run also asks for a confirmation.
/// </summary>
internal sealed class RunCautions(StateAccess state, TaskRunsView view)
{
    private const int MaxNamed = 10;

    private readonly TaskRecord _task = view.Task;

    public List<Wording> Warnings { get; } = [];

    public List<string> Confirm { get; } = [];

    private Zone Zone => state.Tasks.ZoneOf(_task) ?? Zone.Utc;

    private string Target => CommandLines.TargetOf(_task.Definition.Name, _task.Id.ToString());

    /// <summary>After a failure, people usually want to retry that run. A run for now does not replace it.</summary>
    public void AddOfRunNow(bool hasOwnBody)
    {
        var failed = _task.OpenFailure ?? (_task.LastRun is { Status: RunStatus.Failed } last ? last : null);
        if (failed is { IsDismissed: false } && view.NextRepair is { } time)
            Warnings.Add(RunWarnings.RetriesNothing(Format(time.ScheduledMs), hasOwnBody, Target));
    }

    /// <summary>For a run that may do the same work as one that is being retried.</summary>
    public void AddOfSecondRun(long timeMs)
    {
        if (_task.Runs.FindAt(timeMs) is null && ManualRunCheck.FindRetrying(_task) is { } retrying)
            Warnings.Add(RunWarnings.SecondId(RunId.Format(_task.Id, retrying.Sequence)));
    }

    /// <summary>
    /// The id of a run contains its scheduled time. A time in the wrong zone gives another id, so the service could do
    /// the work of a day twice. A follower may have had times that its chain has forgotten, so it is only warned.
    /// </summary>
    public void AddOfUnknownTime(ScheduledTimes times, long timeMs)
    {
        if (!times.HasCron && !_task.IsFollower)
            return;

        Warnings.Add(RunWarnings.WasNotDue(DebtWarnings.NameOf(_task), Format(timeMs), times.NearestTo(timeMs)));
        if (!_task.IsFollower)
            Confirm.Add(Confirmations.NotDue);
    }

    /// <param name="isFound">Whether xcron has chosen the run, because the request names no run and no time.</param>
    public void AddOfRepetition(RunView run, bool isFound)
    {
        if (run.Ended is { Status: RunStatus.Ok })
            Ask(Confirmations.Succeeded, RunWarnings.HasSucceeded);
        else if (view.At(run.ScheduledMs).Status == TimeStatus.Dismissed)
            Ask(Confirmations.Dismissed, RunWarnings.WasDismissed);
        else if (run.Work >= Work.Failed)
            Warnings.Add(RunWarnings.NewId);

        // The same request, sent a second time, would go on to an older failure, perhaps of last month.
        var isLast = _task.LastRun?.Sequence == run.Sequence && _task.Runs.IsEmpty;
        if (isFound && !isLast)
            Ask(Confirmations.LaterRuns, RunWarnings.HasLaterRuns(Format(run.ScheduledMs)));
        if (!run.HasOwnBody)
            Warnings.AddRange(OfFollowers(run.ScheduledMs, run.ScheduledMs));
    }

    /// <summary>A run for now is owed to no due time, so even a task in order gives up on it.</summary>
    public Wording RetriesOfRunNow()
    {
        var definition = _task.Definition;
        if (definition.IsSentAtMostOnce)
            return RunEffects.OneAttempt;

        var endsAtNextRun = !view.IsOneTime
            && _task is { NextDueMs: not 0, Phase: TaskPhase.Scheduled, Ordering.RetriesPastNextTime: false };
        if (definition.RetryForMs == 0)
            return RunEffects.Attempts(definition.MaxAttempts, endsAtNextRun);

        var endMs = state.NowMs + definition.RetryForMs;
        return RunEffects.RetriesUntil(Format(endsAtNextRun ? Math.Min(endMs, _task.NextRunMs) : endMs));
    }

    /// <summary>A follower of successes runs once for each time, so a repetition does not start it again.</summary>
    public Wording[] OfFollowers(long firstMs, long lastMs)
    {
        var done = _task.Followers.Select(state.Tasks.Find).OfType<TaskRecord>()
            .Where(one => one.Definition.After!.When == AfterWhen.Succeeds && new RecordRunsView(one).Remembers(lastMs))
            .Take(MaxNamed).Select(DebtWarnings.NameOf).ToList();
        if (done.Count == 0)
            return [];

        var command = CommandLines.RepeatDays(Target, firstMs, lastMs, Zone);
        return [RunWarnings.FollowersKeepResults(string.Join(", ", done), command)];
    }

    private void Ask(string confirmation, Wording why)
    {
        Confirm.Add(confirmation);
        Warnings.Add(why);
    }

    private string Format(long timeMs) => DebtCauses.Format(timeMs, Zone);
}

using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whether the history of a task has each due time, tells the truth about what its service saw, and keeps the id of a
/// run that is retried.
/// </summary>
internal sealed class RowChecks(History history, DebtVerdict verdict)
{
    private readonly ILookup<(TaskId, long ScheduledMs), TargetCall> _calls =
        history.Calls.Where(static call => !call.IsRefused).ToLookup(static call => (call.Task, call.ScheduledMs));

    private readonly Dictionary<TaskId, long> _restoredMs = [];

    /// <summary>A follower gets a run for each success that it follows, and the same row for missed times.</summary>
    public static void CheckFollower(DebtModel follower, FinishedRun row, DebtStep step, DebtVerdict verdict)
    {
        var task = Array.Find(step.Tasks, task => task.Id == follower.View!.Id) ?? follower.View!;
        if (row.Status == RunStatus.Skipped && !Array.Exists(task.Rows, own => own.Status == RunStatus.Skipped
            && (own.ScheduledMs, own.Missed, own.MissedUntilMs) == (row.ScheduledMs, row.Missed, row.MissedUntilMs)))
            verdict.Wrong(task, $"lacks the row of its predecessor for {row.ScheduledMs}", step.AtMs);
        if (row.Status == RunStatus.Ok && !RunsOf(task).Any(run => run.ScheduledMs == row.ScheduledMs)
            && follower.Times.GetValueOrDefault(row.ScheduledMs) is not { HasSucceeded: true }
            && !task.Definition.Format.EndsWith(" fails", StringComparison.Ordinal))
            verdict.Wrong(task, $"has no run after the success of {row.ScheduledMs}", step.AtMs);
    }

    /// <summary>Tells the model what a step has added to the task, and returns the new rows, oldest first.</summary>
    public FinishedRun[] Follow(DebtModel model, DebtView task, DebtStep step)
    {
        var before = model.View!;
        var known = before.Rows.Select(KeyOf).ToList();
        FinishedRun[] added = [.. Enumerable.Reverse(task.Rows).Where(row => !known.Remove(KeyOf(row)))];
        foreach (var run in task.Open.ExceptBy(before.Open.Select(static run => run.Sequence), run => run.Sequence))
            Show(model, task, run.ScheduledMs, run.ScheduledMs, run.IsFromSchedule, step);
        foreach (var row in added)
        {
            Show(model, task, row.ScheduledMs, row.LastScheduledMs, row.Sequence == 0, step);
            CheckRow(model, task, row, step);

            // A row of 0.3 names only the first of the times that were missed.
            if (step.Version < ClusterVersion.V04 && row.Sequence == 0 && task.NextDueMs != 0)
                model.Show(row.ScheduledMs, task.NextDueMs - 1, isFromSchedule: false);
        }

        if (step.Version < ClusterVersion.V04)
            return added;
        if (model.Predecessor is null)
            CheckShown(model, task, model.UsedMs, step.AtMs);
        CheckIds(before, task, step);
        CheckForgotten(before, task, step);
        CheckDebts(before, task, step);
        return added;
    }

    /// <summary>Each due time up to the given one has had a run or a row, or is the next to get one.</summary>
    public void CheckShown(DebtModel model, DebtView task, long untilMs, long? atMs = null)
    {
        // After a new schedule or a corrected clock, the next due time can be before one that was used.
        untilMs = task.NextDueMs == 0 ? untilMs : Math.Min(untilMs, task.NextDueMs - 1);
        if (model.Between(0, untilMs).FirstOrDefault(
            time => time is { IsDue: Surety.Yes, IsShown: false } && time.Ms != task.QueuedMs) is { } vanished)
            verdict.Wrong(task, $"has passed {vanished} without a run or a row", atMs ?? history.EndMs);
    }

    public void CheckRestore(DebtModel model, DebtView task)
    {
        if (_restoredMs.ContainsKey(task.Id))
            return;
        var atMs = _restoredMs[task.Id] = history.Steps.Find(step => step.Tasks.Contains(task))!.AtMs;
        if (model.View!.Content() != task.Content())
            verdict.Wrong(task, $"was restored as {task.Content()}; must be {model.View.Content()}", atMs);
        verdict.Count("restored tasks");
        verdict.Count("restored debts", task.Debts.Length);
    }

    public static (long, long, int, RunStatus, long) KeyOf(FinishedRun row) =>
        (row.Sequence, row.ScheduledMs, row.Attempt, row.Status, row.EndMs);

    private static IEnumerable<(long Sequence, long ScheduledMs)> RunsOf(DebtView task) => task.Rows
        .Where(static row => row.Status != RunStatus.Skipped).Select(static row => (row.Sequence, row.ScheduledMs))
        .Concat(task.Open.Select(static run => (run.Sequence, run.ScheduledMs)));

    private void Show(DebtModel model, DebtView task, long firstMs, long lastMs, bool isFromSchedule, DebtStep step)
    {
        isFromSchedule &= model.Predecessor is null;
        if (isFromSchedule && !(MayBeDue(firstMs) && MayBeDue(lastMs)))
            verdict.Wrong(task, $"has a run or a row from {firstMs} to {lastMs}, which are not due", step.AtMs);
        model.Show(firstMs, lastMs, isFromSchedule);

        bool MayBeDue(long timeMs) => model.Times.GetValueOrDefault(timeMs) is { IsDue: not Surety.No };
    }

    private void CheckRow(DebtModel model, DebtView task, FinishedRun row, DebtStep step)
    {
        if (row.Missed > 0 && model.Predecessor is null)
        {
            var times = model.Between(row.ScheduledMs, row.LastScheduledMs).ToList();
            var least = times.Count(static time => time.IsDue == Surety.Yes);
            var most = times.Count(static time => time.IsDue != Surety.No);

            // After a corrected clock, the span can have times of an earlier schedule.
            if ((row.Missed < least && !history.HadClockFaults) || row.Missed > most)
                verdict.Wrong(task, $"has missed {row.Missed} from {row.ScheduledMs}; must be {least}", step.AtMs);
            verdict.Count("times in rows", (int)row.Missed);
        }

        var calls = CallsOf(task, row.ScheduledMs).Where(call => call.Run == row.Sequence).ToList();
        if (row.Status == RunStatus.Ok && calls.Count == 0 && !_restoredMs.ContainsKey(task.Id))
            verdict.Wrong(task, $"says that run {row.Sequence} is done, and no service saw it", step.AtMs);
        if (row.Work != Work.NotStarted && row is not { Status: RunStatus.Skipped, Work: Work.None, Sequence: not 0 })
            return;

        // A node that was paused can send an attempt after the run has ended.
        if (step.Version >= ClusterVersion.V04 && calls.Find(call => call.Attempt <= row.Attempt
            && (call.StartMs <= step.AtMs || !OpensAgain(task.Id, row, step, call.StartMs))) is { } seen)
            verdict.Wrong(task, $"says not_started of run {row.Sequence}, and its service saw {seen}", step.AtMs);
        verdict.Count("not started");
    }

    /// <summary>A skipped or forgotten time that is made up has the same id again, and starts with attempt 1.</summary>
    private bool OpensAgain(TaskId id, FinishedRun row, DebtStep ended, long untilMs) => history.Steps.Exists(step =>
        step.AtMs > ended.AtMs && step.AtMs <= untilMs && Array.Exists(
            step.Tasks, task => task.Id == id && Array.Exists(task.Open, run => run.Sequence == row.Sequence)));

    /// <summary>After a clock is corrected, a time is new again if the task has forgotten its early run.</summary>
    private bool IsDueAgain(DebtView task, TargetCall call, long atMs) => history.HadClockFaults
        && history.Steps.Exists(step => call.StartMs < step.AtMs && step.AtMs <= atMs
            && step.Command.Update is { CorrectedMs: not 0 } update && update.TaskId == task.Id.Value
            && update.CorrectedMs < call.ScheduledMs
            && !step.Tasks.Any(one => one.Id == task.Id && RunsOf(one).Any(run => run.Sequence == call.Run)));

    /// <summary>A debt remembers the work of its runs, which the history may have forgotten.</summary>
    private void CheckDebts(DebtView before, DebtView task, DebtStep step)
    {
        foreach (var debt in task.Debts.Where(static debt => debt.Status is null
            || debt.Work == Work.NotStarted || debt is { Status: RunStatus.Skipped, Work: Work.None }))
        {
            if (debt.State != DebtState.Dismissed
                && CallsOf(task, debt.ScheduledMs).FirstOrDefault(call => call.StartMs < step.AtMs
                    && !IsDueAgain(task, call, step.AtMs)) is { } seen
                && !Array.Exists(task.Open, run => run.ScheduledMs == debt.ScheduledMs)
                && !(before.Debts.Contains(debt) && before.Open.Length == 0))
                verdict.Wrong(task, $"says not_started of its debt {debt.ScheduledMs}, despite {seen}", step.AtMs);
        }
    }

    /// <summary>A backup cannot know what was sent after it.</summary>
    private IEnumerable<TargetCall> CallsOf(DebtView task, long scheduledMs) =>
        history.BackupOf(task.Name) is { } backup
            ? _calls[(task.Id, scheduledMs)].Where(call =>
                call.StartMs <= backup.TakenMs || call.StartMs > _restoredMs.GetValueOrDefault(task.Id, long.MaxValue))
            : _calls[(task.Id, scheduledMs)];

    private void CheckForgotten(DebtView before, DebtView task, DebtStep step)
    {
        var runs = task.Rows.Select(static row => row.Sequence).Concat(task.Open.Select(static run => run.Sequence))
            .Where(static sequence => sequence != 0).ToHashSet();
        var rows = task.Rows.Select(KeyOf).ToHashSet();
        bool IsKept(FinishedRun row) => rows.Contains(KeyOf(row)) || runs.Contains(row.Sequence);

        // A full history forgets its oldest rows.
        var isFull = task.Rows.Length >= task.Definition.KeepRuns;
        if (Enumerable.Reverse(before.Rows).SkipWhile(row => isFull && !rows.Contains(KeyOf(row)))
            .FirstOrDefault(row => !IsKept(row)) is { } lost)
            verdict.Wrong(task, $"has lost the row of {lost.ScheduledMs} before keep_runs", step.AtMs);
        if (Array.Find(before.Open, run => !runs.Contains(run.Sequence)) is { } open)
            verdict.Wrong(task, $"has lost the open run {open.Sequence} without a row", step.AtMs);
    }

    /// <summary>Older releases let a run by hand take the next due time if an update had just made it so.</summary>
    private bool WasTakenBefore06(DebtView task, long timeMs) => history.Steps.Exists(step =>
        step is { Version: < ClusterVersion.V06, Command.Run: { OffSchedule: true } run } && run.ScheduledMs == timeMs
        && Array.Exists(step.Tasks, one => one.Id == task.Id && one.NextDueMs == timeMs));

    private void CheckIds(DebtView before, DebtView task, DebtStep step)
    {
        var runs = RunsOf(task).ToList();
        foreach (var (id, count) in runs.CountBy(static run => run.Sequence))
        {
            if (count > 1 && !WasTakenBefore06(task, id))
                verdict.Wrong(task, $"has the run {id} twice", step.AtMs);
        }

        // Only "again" and the followers of failures give a time a second id.
        var known = RunsOf(before).ToList();
        var mayRepeat = step.Command.Run is { Again.Length: > 0 }
            || task.Definition.Format.Split(' ') is ["@after", _, _];
        foreach (var run in runs.Except(known).Where(run => !mayRepeat && step.Command.Retry is null
            && known.Exists(other => other.ScheduledMs == run.ScheduledMs)))
            verdict.Wrong(task, $"has a second id for {run.ScheduledMs}: {run.Sequence}", step.AtMs);
        if (step.Command.Retry is not { } retry || retry.TaskId != task.Id.Value)
            return;

        var row = Array.Find(before.Rows, row => row.Sequence == retry.RunSequence && row.Status != RunStatus.Skipped);
        if (task.Open.ExceptBy(before.Open.Select(static run => run.Sequence), static run => run.Sequence).ToArray()
            is not [var opened] || opened.Sequence != retry.RunSequence)
            verdict.Wrong(task, $"has changed the id of run {retry.RunSequence} in a retry", step.AtMs);
        else if (row is not null && (row.Status == RunStatus.Ok || opened.ScheduledMs != row.ScheduledMs
            || opened.Attempt < row.Attempt || (retry.Attempt != 0 && retry.Attempt != row.Attempt)))
            verdict.Wrong(task, $"has wrongly retried {row} as {opened}", step.AtMs);
        verdict.Count("retries");
    }
}

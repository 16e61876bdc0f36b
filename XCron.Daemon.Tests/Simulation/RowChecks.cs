using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whether the history of a task has each due time, tells the truth about what its service saw, and keeps the id of a
/// run that is retried.
/// </summary>
internal sealed class RowChecks(History history, IReadOnlyDictionary<TaskId, WatchedTask> tasks, DebtVerdict verdict)
{
    private readonly ILookup<(TaskId, long ScheduledMs), TargetCall> _calls =
        history.Calls.Where(static call => !call.IsRefused).ToLookup(static call => (call.Task, call.ScheduledMs));

    private readonly Dictionary<TaskId, DebtView> _known = [];
    private readonly HashSet<(TaskId, long ScheduledMs)> _succeeded = [];
    private readonly HashSet<(TaskId, long ScheduledMs)> _dismissed = [];
    private readonly Dictionary<(TaskId, long Sequence), long> _openedMs = [];

    // Of the rows that a task has dropped, it knows only the latest end. It may have done any time until then.
    private readonly Dictionary<TaskId, long> _forgottenUntilMs = [];

    /// <summary>Also notes in each due time when it got its run or its row.</summary>
    public void Check(List<DebtStep> steps)
    {
        foreach (var step in steps)
        {
            foreach (var task in step.Tasks)
            {
                Follow(tasks[task.Id], _known.GetValueOrDefault(task.Id) ?? new(task.Id, task.Definition), task, step);
                _known[task.Id] = task;
            }
        }

        // A task whose restore has failed is lost.
        foreach (var task in tasks.Values.Where(static task =>
            !task.View.IsGone && (task.BackedUpMs == long.MaxValue || task.RestoredMs != long.MaxValue)))
            CheckShown(task, task.View, history.EndMs, history.EndMs);
    }

    public static (long, long, int, RunStatus, long) KeyOf(FinishedRun row) =>
        (row.Sequence, row.ScheduledMs, row.Attempt, row.Status, row.EndMs);

    private static IEnumerable<(long Sequence, long ScheduledMs)> RunsOf(DebtView task) => task.Rows
        .Where(static row => row.Status != RunStatus.Skipped).Select(static row => (row.Sequence, row.ScheduledMs))
        .Concat(task.Open.Select(static run => (run.Sequence, run.ScheduledMs)));

    private void Follow(WatchedTask watched, DebtView before, DebtView task, DebtStep step)
    {
        CheckIncident(task, step);
        if (task.IsGone)
            return;
        if (step.Command.Restore is not null && step.AtMs == watched.RestoredMs)
            CheckRestore(before, task, step);
        verdict.Count("dismissed", (int)step.Dismissed);
        if (step.Dismissed > 0)
            _dismissed.UnionWith(before.Owed.Except(task.Owed).Select(timeMs => (task.Id, timeMs)));

        var known = before.Rows.Select(KeyOf).ToList();
        foreach (var dropped in before.Rows.ExceptBy(task.Rows.Select(KeyOf), KeyOf)
            .Where(row => !RunsOf(task).Any(run => run.Sequence == row.Sequence)))
            _forgottenUntilMs[task.Id] = Math.Max(_forgottenUntilMs.GetValueOrDefault(task.Id), dropped.EndMs);

        // A task that gets done_within learns from its history what is done. If that has dropped rows, the task knows
        // nothing about the times before the end of its oldest row.
        var beginsWatch = before.Watch == default && task.Watch != default;
        if (beginsWatch && _forgottenUntilMs.TryGetValue(task.Id, out var untilMs) && task.Rows is [.., var oldest])
            _forgottenUntilMs[task.Id] = Math.Max(untilMs, oldest.EndMs);
        var usedMs = 0L;
        foreach (var run in task.Open.ExceptBy(before.Open.Select(static run => run.Sequence), run => run.Sequence))
        {
            _openedMs[(task.Id, run.Sequence)] = step.AtMs;
            Show(run.ScheduledMs, run.ScheduledMs, run.IsFromSchedule);
        }

        foreach (var row in Enumerable.Reverse(task.Rows).Where(row => !known.Remove(KeyOf(row))))
        {
            Show(row.ScheduledMs, row.LastScheduledMs, row.Sequence == 0);
            CheckRow(watched, task, row, step);
            foreach (var next in tasks.Values.Where(one => one.Predecessor == watched && one.CreatedMs < step.AtMs))
                CheckFollower(next.View.Id, before, row, step);
        }

        CheckShown(watched, task, usedMs, step.AtMs);
        CheckIds(before, task, step);
        CheckForgotten(before, task, step);
        CheckDebts(before, task, step);

        void Show(long firstMs, long lastMs, bool isFromSchedule)
        {
            if (watched.Predecessor is not null)
                return;
            if (isFromSchedule && !(watched.DueTimes.ContainsKey(firstMs) && watched.DueTimes.ContainsKey(lastMs)))
                verdict.Wrong(task, $"has a run or a row from {firstMs} to {lastMs}, which are not due", step.AtMs);
            usedMs = isFromSchedule ? Math.Max(usedMs, lastMs) : usedMs;
            foreach (var time in watched.Between(firstMs, lastMs))
            {
                time.ShownMs = Math.Min(time.ShownMs, step.AtMs);
                if (isFromSchedule && (time.Ms == firstMs || time.Ms == lastMs || time.IsSure(step.AtMs, step.AtMs)))
                    time.UsedMs = Math.Min(time.UsedMs, step.AtMs);
            }
        }
    }

    private void CheckIncident(DebtView task, DebtStep step)
    {
        var count = task.Outstanding.Sum(debt => task.Older.Count != 0 && debt == task.Debts[0] ? task.Older.Count : 1);
        count = task.IsGone ? 0 : task.Watch.OnlyLatest ? Math.Min(count, 1) : count;
        if (task.Incident != (count == 0 ? null : count))
            verdict.Wrong(task, $"has {count} outstanding times, and its incident has {task.Incident ?? 0}", step.AtMs);
    }

    /// <summary>
    /// A follower gets a run for each success that it follows, unless a person has dismissed that time there. It also
    /// gets the same row for missed times.
    /// </summary>
    private void CheckFollower(TaskId follower, DebtView predecessor, FinishedRun row, DebtStep step)
    {
        var task = Array.Find(step.Tasks, task => task.Id == follower) ?? _known[follower];
        if (task.IsGone)
            return;
        if (row.Status == RunStatus.Skipped && !Array.Exists(task.Rows, own => own.Status == RunStatus.Skipped
            && (own.ScheduledMs, own.Missed, own.MissedUntilMs) == (row.ScheduledMs, row.Missed, row.MissedUntilMs)))
            verdict.Wrong(task, $"lacks the row of its predecessor for {row.ScheduledMs}", step.AtMs);
        if (row.Status == RunStatus.Ok && !RunsOf(task).Any(run => run.ScheduledMs == row.ScheduledMs)
            && !_succeeded.Contains((follower, row.ScheduledMs)) && !IsLeftToPerson()
            && !_dismissed.Contains((follower, row.ScheduledMs))
            && !task.Definition.Format.EndsWith(" fails", StringComparison.Ordinal))
            verdict.Wrong(task, $"has no run after the success of {row.ScheduledMs}", step.AtMs);

        // It has forgotten runs as late as this time, so it owes the time instead, as guarantees.md says.
        bool IsLeftToPerson() => task.Owed.Contains(row.ScheduledMs) && !predecessor.Owed.Contains(row.ScheduledMs)
            && (_forgottenUntilMs.GetValueOrDefault(follower) >= row.ScheduledMs
                || _openedMs.Keys.Any(opened => opened.Item1 == follower && opened.Sequence >= row.ScheduledMs
                    && !RunsOf(task).Any(run => run.Sequence == opened.Sequence)));
    }

    /// <summary>Each due time up to the given one has had a run or a row, or is the next to get one.</summary>
    private void CheckShown(WatchedTask watched, DebtView task, long untilMs, long atMs)
    {
        // After a new schedule or a corrected clock, the next due time can be before one that was used.
        untilMs = task.NextDueMs == 0 ? untilMs : Math.Min(untilMs, task.NextDueMs - 1);
        if (watched.Between(0, untilMs).FirstOrDefault(time =>
            time.IsSure(atMs, atMs) && time.ShownMs == long.MaxValue && time.Ms != task.QueuedMs) is { } vanished)
            verdict.Wrong(task, $"has passed {DueTime.Show(vanished.Ms)} without a run or a row", atMs);
    }

    private void CheckRestore(DebtView backedUp, DebtView task, DebtStep step)
    {
        if (backedUp.Content() != task.Content())
            verdict.Wrong(task, $"was restored as {task.Content()}; must be {backedUp.Content()}", step.AtMs);
        verdict.Count("restored tasks");
        verdict.Count("restored debts", task.Debts.Length);
    }

    private void CheckRow(WatchedTask watched, DebtView task, FinishedRun row, DebtStep step)
    {
        if (row.Status == RunStatus.Ok)
            _succeeded.Add((task.Id, row.ScheduledMs));
        if (row.Missed > 0 && watched.Predecessor is null)
        {
            // After a corrected clock, the span can have times of an earlier schedule.
            var times = watched.Between(row.ScheduledMs, row.LastScheduledMs).ToList();
            var least = times.Count(time => time.IsSure(step.AtMs, step.AtMs) && !history.IsWrongTime(time.Ms));
            if (row.Missed < least || row.Missed > times.Count)
                verdict.Wrong(task, $"has missed {row.Missed} from {row.ScheduledMs}; must be {least}", step.AtMs);
            verdict.Count("times in rows", (int)row.Missed);
        }

        var calls = CallsOf(task, row.ScheduledMs).Where(call => call.Run == row.Sequence).ToList();
        if (row.Status == RunStatus.Ok && calls.Count == 0 && step.AtMs < watched.RestoredMs)
            verdict.Wrong(task, $"says that run {row.Sequence} is done, and no service saw it", step.AtMs);
        if (row.Work != Work.NotStarted && row is not { Status: RunStatus.Skipped, Work: Work.None, Sequence: not 0 })
            return;

        // After a wrong clock, a run that was sent early and forgotten begins anew with the same id.
        if (history.IsWrongTime(row.ScheduledMs))
            calls.RemoveAll(call => call.StartMs < _openedMs.GetValueOrDefault((task.Id, row.Sequence)));

        // A node that was paused can send an attempt after the run has ended.
        if (calls.Find(call => call.Attempt <= row.Attempt
            && (call.StartMs <= step.AtMs || !OpensAgain(task.Id, row, step, call.StartMs))) is { } seen)
            verdict.Wrong(task, $"says not_started of run {row.Sequence}, and its service saw {seen}", step.AtMs);
        verdict.Count("not started");
    }

    /// <summary>A skipped or forgotten time that is made up has the same id again, and starts with attempt 1.</summary>
    private bool OpensAgain(TaskId id, FinishedRun row, DebtStep ended, long untilMs) => history.Steps.Exists(step =>
        step.AtMs > ended.AtMs && step.AtMs <= untilMs && Array.Exists(
            step.Tasks, task => task.Id == id && Array.Exists(task.Open, run => run.Sequence == row.Sequence)));

    /// <summary>A debt remembers the work of its runs, which the history may have forgotten.</summary>
    private void CheckDebts(DebtView before, DebtView task, DebtStep step)
    {
        foreach (var debt in task.Debts.Where(static debt => debt.Status is null
            || debt.Work == Work.NotStarted || debt is { Status: RunStatus.Skipped, Work: Work.None }))
        {
            // After a clock is corrected, a time is new again if the task has forgotten its early run.
            if (debt.State != DebtState.Dismissed && !history.IsWrongTime(debt.ScheduledMs)
                && !task.ShownWithWork.Contains(debt.ScheduledMs)
                && CallsOf(task, debt.ScheduledMs).FirstOrDefault(call => call.StartMs < step.AtMs) is { } seen
                && !Array.Exists(task.Open, run => run.ScheduledMs == debt.ScheduledMs)
                && !(before.Debts.Contains(debt) && before.Open.Length == 0))
                verdict.Wrong(task, $"says not_started of its debt {debt.ScheduledMs}, despite {seen}", step.AtMs);
        }
    }

    /// <summary>A backup cannot know what was sent after it.</summary>
    private IEnumerable<TargetCall> CallsOf(DebtView task, long scheduledMs) => _calls[(task.Id, scheduledMs)]
        .Where(call => call.StartMs <= tasks[task.Id].BackedUpMs || call.StartMs > tasks[task.Id].RestoredMs);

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

    private void CheckIds(DebtView before, DebtView task, DebtStep step)
    {
        var runs = RunsOf(task).ToList();
        foreach (var (id, count) in runs.CountBy(static run => run.Sequence))
        {
            if (count > 1)
                verdict.Wrong(task, $"has the run {id} twice", step.AtMs);
        }

        // Only "again" and the followers of failures give a time a second id. A bulk call has "again" in a batch.
        var known = RunsOf(before).ToList();
        var mayRepeat = step.Command.Run is { Again.Length: > 0 }
            || step.Command.Batch?.Steps.Any(item => item.Run is { Again.Length: > 0 } run
                && run.TaskId == task.Id.Value) == true
            || task.Definition.Format.Split(' ') is ["@after", _, _];

        // A retry can bring back an id that the history has dropped. A bulk call has its retries in a batch.
        var retried = (step.Command.Batch?.Steps.Select(static item => item.Retry) ?? [])
            .Where(one => one?.TaskId == task.Id.Value).Select(static one => one.RunSequence).ToList();
        foreach (var run in runs.Except(known).Where(run => !mayRepeat && step.Command.Retry is null
            && !retried.Contains(run.Sequence)
            && known.Exists(other => other.ScheduledMs == run.ScheduledMs)))
            verdict.Wrong(task, $"has a second id for {run.ScheduledMs}: {run.Sequence}", step.AtMs);
        if (step.Command.Retry is not { } retry || retry.TaskId != task.Id.Value)
            return;

        var row = Array.Find(before.Rows, row => row.Sequence == retry.RunSequence && row.Status != RunStatus.Skipped);
        OpenRun[] added =
            [.. task.Open.ExceptBy(before.Open.Select(static run => run.Sequence), static run => run.Sequence)];

        // The retry of an open run only brings its next attempt forward, as when a pause holds it.
        var wasOpen = Array.Exists(before.Open, run => run.Sequence == retry.RunSequence);
        if (wasOpen && added is [] && Array.Exists(task.Open, run => run.Sequence == retry.RunSequence))
            return;
        if (added is not [var opened] || opened.Sequence != retry.RunSequence)
            verdict.Wrong(task, $"has changed the id of run {retry.RunSequence} in a retry", step.AtMs);
        else if (row is not null && (row.Status == RunStatus.Ok || opened.ScheduledMs != row.ScheduledMs
            || opened.Attempt < row.Attempt || (retry.Attempt != 0 && retry.Attempt != row.Attempt)))
            verdict.Wrong(task, $"has wrongly retried {row} as {opened}", step.AtMs);
        verdict.Count("retries");
    }
}

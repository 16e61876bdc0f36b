using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Keeps a restore from bringing back failures that this cluster has settled since the backup. Otherwise, somebody
/// would repeat work that is done. <see cref="RestoreHandler"/> uses it. The source is the log of failures, the
/// cluster's list of failed runs, which still knows their repairs and dismissals after a task is deleted.
/// <para>
/// Example: Monday's run fails, and a backup is taken. On Tuesday, a retry succeeds, and then the task is deleted. A
/// restore of the backup brings the task back with Monday as a success.
/// </para>
/// </summary>
internal static class RestoredFailures
{
    /// <summary>Adds a failed run to the log of failures, and returns a <see cref="ResultCode"/>.</summary>
    public static int Restore(StateTables tables, RestoreFailure restored) =>
        tables.Version.Has(Rule.RepairsOutlastRestores) && IsLeftOut(tables, restored)
            ? ResultCode.Unchanged
            : tables.Failures.Restore(restored, tables.Version);

    /// <summary>
    /// A restored task has taken over the runs of the task that it replaces. This lists their failures under the id of
    /// the new task, and removes or marks those that are settled by now.
    /// </summary>
    public static void MoveToSuccessor(StateTables tables, TaskRecord successor, TaskId replaced)
    {
        var log = tables.Failures;
        var view = TaskRunsView.WithoutFailureLog(successor, tables.Version);

        // Oldest run first. WithdrawEndedRun takes a run off the log of failures and the other lists of ended runs.
        var endedRuns = view.Runs.Select(static run => run.Ended).OfType<FinishedRun>();
        foreach (var run in endedRuns.Reverse())
        {
            var listedForSuccessor = log.Find(successor.Id, run.Sequence);
            if (log.Find(replaced, run.Sequence) is { } listedForReplaced)
            {
                tables.WithdrawEndedRun(replaced, listedForReplaced);
                if (listedForSuccessor is null && view.At(run.ScheduledMs).IsUnsettled)
                    log.RunEnded(successor, run, tables.Version);
            }

            if (run.Status == RunStatus.Ok && listedForSuccessor is not null)
                tables.WithdrawEndedRun(successor.Id, listedForSuccessor);
            else if (run.IsDismissed)
                log.Mark(successor.Id, run.ScheduledMs, run.ScheduledMs, RunFlags.Dismissed);
        }
    }

    /// <summary>
    /// Gives a task of a backup the repairs and dismissals that this cluster has seen since. Returns the same object if
    /// there are none.
    /// </summary>
    public static TaskRecord Settle(StateTables tables, TaskRecord task)
    {
        if (!task.HasAnyFailure || !tables.Version.Has(Rule.RepairsOutlastRestores))
            return task;

        var log = tables.Failures;
        var unsettled = TaskRunsView.WithoutFailureLog(task, tables.Version).Unsettled;
        foreach (var time in unsettled.Where(static time => time.HasFailed))
        {
            var timeMs = time.ScheduledMs;
            var failed = time.Latest?.Ended;
            var sequence = time.Latest?.Sequence ?? log.Between(task.Id, timeMs, timeMs).LastOrDefault().Sequence;

            // A run that was open in the backup is sent again under its own id, and gets its own result.
            if (time.Status == TimeStatus.Open)
                continue;
            if (log.IsRepaired(task.Id, timeMs, failed?.EndMs ?? 0))
                task = Succeed(tables, task, timeMs, failed);
            else if (log.Find(task.Id, sequence) is { IsDismissed: true })
                task = Dismiss(tables, task, timeMs);
        }

        return task;
    }

    /// <summary>
    /// Reports the times that <see cref="Settle"/> has settled to the followers. The followers are from the backup too,
    /// so nobody knows what became of their runs for these times. They owe these times, and a person decides.
    /// </summary>
    public static void PassToFollowers(StateTables tables, TaskRecord backedUp, TaskRecord settled)
    {
        var view = TaskRunsView.WithoutFailureLog(settled, tables.Version);
        var unsettled = TaskRunsView.WithoutFailureLog(backedUp, tables.Version).Unsettled;
        foreach (var timeMs in unsettled.Select(static time => time.ScheduledMs))
        {
            var time = view.At(timeMs);
            var nowMs = Math.Max(timeMs, tables.Changes.TimeMs);

            // A time with its own body belongs to a manual run, and not to the schedule.
            if (time.HasOwnBody || !time.IsSettled)
                continue;
            var isRepaired = tables.Failures.RepairedMs(settled.Id, timeMs) != 0;
            if (isRepaired)
                tables.Chains.OweRestoredSuccess(settled.Id, timeMs, nowMs);
            else
                tables.Chains.TimeDismissed(settled.Id, timeMs, nowMs);
        }
    }

    /// <summary>
    /// Whether a failed run of the backup is not restored, because it has succeeded since, or because the restore will
    /// not write its task.
    /// </summary>
    private static bool IsLeftOut(StateTables tables, RestoreFailure restored)
    {
        // The log of failures refuses an invalid run itself.
        if (!FailureLog.IsValid(restored.Failed))
            return false;

        // A backup has the failed runs before their tasks. So a task that exists now is not from this restore, and the
        // restore will leave it as it is.
        var id = new TaskId(restored.Failed.TaskId);
        if (tables.Find(id) is not null)
            return true;
        var run = restored.Failed.Run;
        if (tables.Failures.IsRepaired(id, run.ScheduledMs, run.EndMs))
            return true;

        // If another task has the name, the restore writes the run's task only if it may replace that one.
        if (restored.MayReplace)
            return false;

        var name = restored.Failed.Definition.View.Name;
        var isNameTaken = name.Length > 0 && tables.FindByName(name) is not null;
        return isNameTaken;
    }

    /// <summary>
    /// Turns the failure of a time into a success. <paramref name="failed"/> is null if the task has forgotten the run.
    /// </summary>
    private static TaskRecord Succeed(StateTables tables, TaskRecord task, long timeMs, FinishedRun? failed)
    {
        var hasOwnBody = task.OwnBodies?.Find(timeMs) is not null || failed is { HasOwnBody: true };
        var success = new FinishedRun
        {
            Sequence = failed?.Sequence ?? 0,
            ScheduledMs = timeMs,
            Attempt = failed?.Attempt ?? 0,
            AfterRun = failed?.AfterRun ?? "",
            Status = RunStatus.Ok,
            EndMs = tables.Failures.RepairedMs(task.Id, timeMs),
            Flags = hasOwnBody ? RunFlags.OwnBody : RunFlags.None,
        };
        var isOpenFailure = task.ScheduledFailure?.ScheduledMs == timeMs;
        task = task with
        {
            History = task.History?.Map(run => failed is not null && run.Sequence == failed.Sequence ? success : run),
            FailCount = Math.Max(0, task.FailCount - (failed is { IsFailure: true } ? 1 : 0)),
            JustEnded = [success],
            OwnBodies = task.OwnBodies?.NoteEnd(success),
            Backfill = task.Backfill?.StoppedRun?.ScheduledMs == timeMs
                ? task.Backfill with { StoppedRun = null }
                : task.Backfill,
        };

        // If this failure made the task a failing one, an earlier unrepaired failure now takes that role.
        if (isOpenFailure)
            task = FailureRules.ReplaceDismissed(task);

        // Carry finds the success in JustEnded, which must be empty again before the record is stored.
        task = Carry(tables, task);
        return task with
        {
            JustEnded = [],
            Phase = task is { Phase: TaskPhase.Failed, HasFailed: false } ? TaskPhase.Completed : task.Phase,
        };
    }

    private static TaskRecord Dismiss(StateTables tables, TaskRecord task, long timeMs)
    {
        if (task.Ledger is { } ledger)
            task = task with { Ledger = DebtRules.Dismiss(ledger, timeMs, Math.Max(timeMs, ledger.ChangedMs)) };
        if (tables.Version.Has(Rule.RestoresEndRuns))
            task = SettledRules.Dismiss(TaskRunsView.WithoutFailureLog(task), timeMs, timeMs);

        // All runs of a one-time task do the same work, so all of them are dismissed.
        var dismissesAll = task.Definition.Type == TaskType.OneShot && tables.Version.Has(Rule.DismissalsEndFailures);
        task = dismissesAll ? RunFlagRules.Dismiss(task, 0, long.MaxValue) : RunFlagRules.Dismiss(task, timeMs, timeMs);
        return Carry(tables, task);
    }

    /// <summary>
    /// Carries the end of a run into the rest of the record. Before 0.8, only the ledger was updated.
    /// </summary>
    private static TaskRecord Carry(StateTables tables, TaskRecord task) => tables.Version.Has(Rule.RestoresEndRuns)
        ? RecordChange.Of(task, task, tables.Version, tables.Failures, tables.Order).After
        : DebtRules.Carry(task, tables.Version);
}

using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// The failures in a backup are old news. What this cluster has learned about them since wins, because work that is
/// failed again would be done twice.
/// </summary>
internal static class RestoredFailures
{
    /// <summary>Adds a failed run to the log of failures, and returns a <see cref="ResultCode"/>.</summary>
    public static int Restore(StateTables tables, RestoreFailure restored) =>
        tables.Version.Has(Rule.RepairsOutlastRestores) && IsLeftOut(tables, restored)
            ? ResultCode.Unchanged
            : tables.Failures.Restore(restored, tables.Version);

    /// <summary>Makes the log of failures agree with a task that has the runs of the one it has replaced.</summary>
    public static void Relist(StateTables tables, TaskRecord task, TaskId replaced)
    {
        var log = tables.Failures;
        var account = TaskAccount.WithoutFailureLog(task, tables.Version);
        foreach (var run in account.Runs.Select(static run => run.Ended).OfType<FinishedRun>().Reverse())
        {
            var isListed = log.Find(task.Id, run.Sequence) is not null;
            if (log.Find(replaced, run.Sequence) is not null)
            {
                tables.Reopen(replaced, run.Sequence);
                if (!isListed && account.At(run.ScheduledMs).IsUnsettled)
                    log.RunEnded(task, run, tables.Version);
            }

            if (run.Status == RunStatus.Ok && isListed)
                tables.Reopen(task.Id, run.Sequence);
            else if (run.IsDismissed)
                log.Mark(task.Id, run.ScheduledMs, run.ScheduledMs, RunMarks.Dismissed);
        }
    }

    /// <summary>Returns a task of a backup with the repairs and dismissals that it had before it was removed.</summary>
    public static TaskRecord Settle(StateTables tables, TaskRecord task)
    {
        if (!task.HasAnyFailure || !tables.Version.Has(Rule.RepairsOutlastRestores))
            return task;

        var log = tables.Failures;
        var unsettled = TaskAccount.WithoutFailureLog(task, tables.Version).Unsettled;
        foreach (var time in unsettled.Where(static time => time.HasFailed))
        {
            var timeMs = time.ScheduledMs;
            var failed = time.Latest?.Ended;
            var sequence = time.Latest?.Sequence ?? log.Between(task.Id, timeMs, timeMs).LastOrDefault().Sequence;

            // An open run goes on under its own id.
            if (time.Standing == Standing.Open)
                continue;
            if (log.IsRepaired(task.Id, timeMs, failed?.EndMs ?? 0))
                task = Succeed(tables, task, timeMs, failed);
            else if (log.Find(task.Id, sequence) is { IsDismissed: true })
                task = Dismiss(tables, task, timeMs);
        }

        return task;
    }

    /// <summary>
    /// The followers are from the backup too, so nobody knows what became of their runs for the times that
    /// <see cref="Settle"/> has settled. They owe these times, and a person decides.
    /// </summary>
    public static void PassOn(StateTables tables, TaskRecord backedUp, TaskRecord settled)
    {
        var account = TaskAccount.WithoutFailureLog(settled, tables.Version);
        var unsettled = TaskAccount.WithoutFailureLog(backedUp, tables.Version).Unsettled;
        foreach (var timeMs in unsettled.Select(static time => time.ScheduledMs))
        {
            var time = account.At(timeMs);
            var nowMs = Math.Max(timeMs, tables.Changes.TimeMs);
            if (time.HasOwnBody || !time.IsSettled)
                continue;
            if (tables.Failures.RepairedMs(settled.Id, timeMs) != 0)
                tables.Chains.SuccessWentUnheard(settled.Id, timeMs, nowMs);
            else
                tables.Chains.TimeDismissed(settled.Id, timeMs, nowMs);
        }
    }

    /// <summary>
    /// Whether the run has succeeded since, or its task will not be written. Failed runs come before their tasks, so a
    /// task that is here now is not from this restore.
    /// </summary>
    private static bool IsLeftOut(StateTables tables, RestoreFailure restored)
    {
        if (!FailureLog.IsValid(restored.Failed))
            return false;
        var id = new TaskId(restored.Failed.TaskId);
        var run = restored.Failed.Run;
        return tables.Find(id) is not null || tables.Failures.IsRepaired(id, run.ScheduledMs, run.EndMs)
            || (!restored.MayReplace && restored.Failed.Definition.View.Name is not "" and var name
                && tables.FindByName(name) is not null);
    }

    private static TaskRecord Succeed(StateTables tables, TaskRecord task, long timeMs, FinishedRun? failed)
    {
        var success = new FinishedRun
        {
            Sequence = failed?.Sequence ?? 0,
            ScheduledMs = timeMs,
            Attempt = failed?.Attempt ?? 0,
            AfterRun = failed?.AfterRun ?? "",
            Status = RunStatus.Ok,
            EndMs = tables.Failures.RepairedMs(task.Id, timeMs),
            Marks = task.OwnBodies?.Find(timeMs) is not null || failed?.HasOwnBody == true ? RunMarks.OwnBody : default,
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
        task = Carry(tables, isOpenFailure ? FailureRules.ReplaceDismissed(task) : task);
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
            task = SettledRules.Dismiss(TaskAccount.WithoutFailureLog(task), timeMs, timeMs);
        return Carry(tables, MarkRules.Dismiss(task, timeMs, timeMs));
    }

    /// <summary>Carries the end of a run into the rest of the record. Before 0.8, only the debts heard of it.</summary>
    private static TaskRecord Carry(StateTables tables, TaskRecord task) => tables.Version.Has(Rule.RestoresEndRuns)
        ? RecordChange.Of(task, task, tables.Version, tables.Failures).After
        : DebtRules.Carry(task, tables.Version);
}

using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;
using Kind = XCron.Proto.Tasks.TaskCommand.KindOneofCase;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies several commands, the steps, in one log entry. The result has a <see cref="StepResult"/> for each step. An
/// atomic batch applies all its steps or none. In any other batch, each step succeeds or fails by itself.
/// <para>
/// The tables cannot undo a change. So an atomic batch is first checked completely, and changes nothing unless every
/// step will succeed. If the check should miss a failure, the batch gets the code of the failed step. Its proposer then
/// plans again from what was applied.
/// </para>
/// </summary>
internal static class BatchHandler
{
    public static ApplyResult Apply(StateTables tables, Batch batch, LogIndex index) => batch.Atomic
        ? ApplyAtomically(tables, batch, index)
        : ResultOf(ResultCode.Ok, batch.Steps.Select(step => ApplyAlone(tables, step, index)));

    private static StepResult ApplyAlone(StateTables tables, TaskCommand step, LogIndex index)
    {
        if (step.KindCase is Kind.Retry or Kind.Run or Kind.Dismiss && tables.Version.Has(Rule.RepairsInBatches))
            return Repair(tables, step);
        if (step.KindCase is Kind.Delete or Kind.Pause)
            return ApplyStep(tables, step, index, isChecked: false);
        if (step.Resume is not { } resume)
            return StepResult.Of(ResultCode.Invalid);
        var task = tables.Find(new TaskId(resume.TaskId));
        return StillFits(resume, task) ? Resume(tables, resume, task) : StepResult.Of(ResultCode.Changed);
    }

    /// <summary>A run or an earlier step may have changed the task. That must not refuse the resume.</summary>
    private static StepResult Resume(StateTables tables, ResumeTask resume, TaskRecord? task)
    {
        resume.Revision = task?.Revision ?? 0;
        return StepResult.Of((int)PauseHandler.Apply(tables, resume, task).Code);
    }

    private static StepResult Repair(StateTables tables, TaskCommand step) => StepResult.OfRepair(
        step,
        step.KindCase switch
        {
            Kind.Retry => RetryRunHandler.Apply(tables, step.Retry),
            Kind.Run => RunTaskHandler.Apply(tables, step.Run),
            _ => DismissHandler.Apply(tables, step.Dismiss),
        });

    private static ApplyResult ApplyAtomically(StateTables tables, Batch batch, LogIndex index)
    {
        TaskCommand[] steps = [.. batch.Steps.Select(step => Rebase(tables, step)).OfType<TaskCommand>()];
        var areAllRebased = steps.Length == batch.Steps.Count;
        if (!areAllRebased || !WouldSucceed(tables, batch, steps))
            return new ApplyResult(ResultCode.Changed);

        var results = tables.Chains.AsOneChange(
            () => Array.ConvertAll(steps, step => ApplyStep(tables, step, index, isChecked: true)));
        var codeOfBatch = results.Select(static result => result.Code).FirstOrDefault(IsFailure, ResultCode.Ok);
        return ResultOf(codeOfBatch, results);
    }

    private static bool WouldSucceed(StateTables tables, Batch batch, TaskCommand[] steps)
    {
        if (!batch.Expected.All(expected => Expectations.Holds(expected, tables)))
            return false;
        var check = new BatchCheck(tables);
        if (!Array.TrueForAll(steps, step => check.Next(step) == ResultCode.Ok) || check.LosesFollowers)
            return false;
        return !new OrderCheck(tables).Change(steps).Errors.Any();
    }

    private static bool IsFailure(int code) =>
        code is not (ResultCode.Ok or ResultCode.NothingToPause or ResultCode.NotPaused);

    private static ApplyResult ResultOf(int code, IEnumerable<StepResult> results) =>
        new(code, StepResults.Encode([.. results]));

    /// <summary>
    /// Adapts a step to the runs that its task has had since the proposer read it. Returns null if that is not
    /// possible. In a large batch, some task has nearly always had a run, so comparing revisions would refuse the batch
    /// for ever.
    /// </summary>
    private static TaskCommand? Rebase(StateTables tables, TaskCommand step)
    {
        if (step.Update is { } update && FindChanged(tables, update.TaskId, update.Revision) is { } toUpdate)
            return RebaseUpdate(update, toUpdate) is { } rebased ? new TaskCommand { Update = rebased } : null;
        if (step.Resume is { } resume)
            return StillFits(resume, tables.Find(new TaskId(resume.TaskId))) ? step : null;
        return step;
    }

    /// <summary>Returns the task if it exists and has another revision by now, and otherwise null.</summary>
    private static TaskRecord? FindChanged(StateTables tables, long id, long revision) =>
        tables.Find(new TaskId(id)) is { } task && task.Revision != revision ? task : null;

    private static bool StillFits(ResumeTask resume, TaskRecord? task)
    {
        if (task is null || task.Revision == resume.Revision)
            return true;

        var isAnotherPause = resume.PauseMs != 0 && task.Pause is { } pause && pause.TimeMs != resume.PauseMs;
        var isExtended = resume.PauseUntilMs != 0 && task.Pause?.UntilMs != resume.PauseUntilMs;
        if (isAnotherPause || isExtended)
            return false;
        if (!resume.ReplacesDue)
            return true;

        // The resume replaces the next due time, so the task must still have the one that the proposer saw. The command
        // has no field for it, but shows it in two cases: a skip begins with that time, and a resume that has neither a
        // next nor a missed time saw none. In any other case, the step is refused.
        if (resume.Skipped is { } skipped)
            return task.NextDueMs == skipped.FirstMs;
        return resume is { NextDueMs: 0, Missed: 0 } && task.NextDueMs == 0;
    }

    /// <summary>
    /// Adapts an update so that no due time is used twice and max_runs holds. Returns null if that is not possible.
    /// <para>
    /// Example: the update keeps the expression, and names Monday as the next due time. Monday's run starts before the
    /// batch is applied. The update then takes Tuesday, which the owner has already computed.
    /// </para>
    /// </summary>
    private static UpdateTask? RebaseUpdate(UpdateTask update, TaskRecord task)
    {
        // A one-time task may have had its only run.
        if (!update.Definition.View.TryRead(out var type, out _, out _) || type != TaskType.Periodic)
            return null;
        if (!update.ReplacesDue)
            return update;
        if (!AreOldTimesStillDue(update, task))
            return null;

        var spec = update.Definition.View.Spec;
        var queuedMs = update.DropsQueued ? update.QueuedDueMs : task.QueuedDueMs;
        var runs = task.CountedRuns + (queuedMs != 0 ? 1 : 0);
        if (spec.MaxRuns != 0 && runs >= spec.MaxRuns)
            return null;

        var usedMs = new RecordRunsView(task).LastDueMs;
        if (usedMs == update.UsedMs)
            return update;

        // The task has used another due time since the proposer read it. With KeepsDay, the proposer computed the next
        // due time from the day of the last run, which is now another run.
        if (update.KeepsDay)
            return null;

        // The update's next due time holds if it comes after the used time. With a calendar it does not, because the
        // plan stores which times the proposer saw as used.
        var isNextDueStillRight = update.NextDueMs == 0 || (update.NextDueMs > usedMs && update.Plan is null);
        if (isNextDueStillRight)
            return update;

        // If the expression stays, the task's own next due time is right, so the update takes it. DropsQueued shows
        // whether it stays, because the proposer sets that field whenever the expression changes.
        var keepsExpression = !update.DropsQueued;
        var isWithinSpec = task.NextDueMs > spec.StartAtMs && (spec.EndAtMs == 0 || task.NextRunMs <= spec.EndAtMs);
        return keepsExpression && isWithinSpec
            ? new UpdateTask(update) { NextDueMs = task.NextDueMs, NextDelayMs = task.NextDelayMs, Plan = null }
            : null;
    }

    /// <summary>Whether no run has used the times of the old schedule that the update skips or keeps.</summary>
    private static bool AreOldTimesStillDue(UpdateTask update, TaskRecord task)
    {
        if (update.Skipped is { } skipped && skipped.FirstMs != task.NextDueMs)
            return false;

        // The update can keep a time of the old schedule as its queued time. That time must be queued or still due.
        var keptMs = update.QueuedDueMs;
        if (keptMs == 0 || keptMs == task.QueuedDueMs)
            return true;
        return task.NextDueMs != 0 && task.NextDueMs <= keptMs;
    }

    private static StepResult ApplyStep(StateTables tables, TaskCommand step, LogIndex index, bool isChecked)
    {
        // In a batch, a create has only one task.
        if (step.Create is { } create)
            return Create(tables, create.Tasks[0]);
        if (step.Resume is { } resume)
            return Resume(tables, resume, tables.Find(new TaskId(resume.TaskId)));

        // An earlier step may have changed the task, for example its followers. That must not refuse this step.
        if (step.Update is { } update)
            update.Revision = tables.Find(new TaskId(update.TaskId))!.Revision;
        var result = step.KindCase switch
        {
            Kind.Update => UpdateTaskHandler.Apply(tables, step.Update, isChecked),
            Kind.Delete => DeleteTaskHandler.Apply(tables, step.Delete, index, isChecked),
            Kind.Pause => PauseHandler.Apply(tables, step.Pause),
            Kind.SetQueue => QueueHandlers.Apply(tables, step.SetQueue, index),
            _ => CalendarHandlers.Apply(tables, step.SetCalendar),
        };
        return StepResult.Of((int)result.Code);
    }

    /// <summary>The new task replaces the task that has its name, and inherits the followers of that task.</summary>
    private static StepResult Create(StateTables tables, CreateTask task)
    {
        var former = tables.FindHolder(task.Definition.View.Name);
        if (former is not null)
            tables.Delete(former);
        var entry = new CreateEntry
        {
            CreateTimeMs = task.CreateTimeMs,
            FirstDueMs = task.FirstDueMs,
            MostDelayMs = task.MostDelayMs,
            Definition = task.Definition.Span,
            Plan = task.Plan,
            FormerName = task.FormerName,
        };
        var created = CreateTasksHandler.Create(tables, entry, isChecked: true);

        // Since AdoptedFollowers, the create has linked the followers already.
        if (former is { Followers.IsEmpty: false } && !tables.Version.Has(Rule.AdoptedFollowers))
            tables.Chains.HandOver(former.Followers, created.Id);
        return created;
    }
}

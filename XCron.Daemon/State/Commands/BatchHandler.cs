using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;
using Kind = XCron.Proto.Tasks.TaskCommand.KindOneofCase;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies several commands, the items, in one log entry. The result has an <see cref="ItemResult"/> for each item. An
/// atomic batch applies all its items or none. In any other batch, each item succeeds or fails by itself.
/// <para>
/// The tables cannot undo a change. So an atomic batch is first checked completely, and changes nothing unless every
/// item will succeed. If the check should miss a failure, the batch gets the code of the failed item. Its proposer then
/// plans again from what was applied.
/// </para>
/// </summary>
internal static class BatchHandler
{
    public static ApplyResult Apply(StateTables tables, Batch batch, LogIndex index) => batch.Atomic
        ? ApplyAtomically(tables, batch, index)
        : ResultOf(ResultCode.Ok, batch.Steps.Select(item => ApplyAlone(tables, item, index)));

    private static ItemResult ApplyAlone(StateTables tables, TaskCommand item, LogIndex index)
    {
        if (item.KindCase is Kind.Retry or Kind.Run or Kind.Dismiss && tables.Version.Has(Rule.RepairsInBatches))
            return Repair(tables, item);
        if (item.KindCase is Kind.Delete or Kind.Pause)
            return ApplyItem(tables, item, index, isChecked: false);
        if (item.Resume is not { } resume)
            return ItemResult.Of(ResultCode.Invalid);
        var task = tables.Find(new TaskId(resume.TaskId));
        return StillFits(resume, task) ? Resume(tables, resume, task) : ItemResult.Of(ResultCode.Changed);
    }

    /// <summary>A run or an earlier item may have changed the task. That must not refuse the resume.</summary>
    private static ItemResult Resume(StateTables tables, ResumeTask resume, TaskRecord? task)
    {
        resume.Revision = task?.Revision ?? 0;
        return ItemResult.Of((int)PauseHandler.Apply(tables, resume, task).Code);
    }

    private static ItemResult Repair(StateTables tables, TaskCommand item) => ItemResult.OfRepair(
        item,
        item.KindCase switch
        {
            Kind.Retry => RetryRunHandler.Apply(tables, item.Retry),
            Kind.Run => RunTaskHandler.Apply(tables, item.Run),
            _ => DismissHandler.Apply(tables, item.Dismiss),
        });

    private static ApplyResult ApplyAtomically(StateTables tables, Batch batch, LogIndex index)
    {
        TaskCommand[] items = [.. batch.Steps.Select(item => Rebase(tables, item)).OfType<TaskCommand>()];
        var areAllRebased = items.Length == batch.Steps.Count;
        if (!areAllRebased || !WouldSucceed(tables, batch, items))
            return new ApplyResult(ResultCode.Changed);

        var results = tables.Chains.AsOneChange(
            () => Array.ConvertAll(items, item => ApplyItem(tables, item, index, isChecked: true)));
        var codeOfBatch = results.Select(static result => result.Code).FirstOrDefault(IsFailure, ResultCode.Ok);
        return ResultOf(codeOfBatch, results);
    }

    private static bool WouldSucceed(StateTables tables, Batch batch, TaskCommand[] items)
    {
        if (!batch.Expected.All(expected => Expectations.Holds(expected, tables)))
            return false;
        var check = new BatchCheck(tables);
        if (!Array.TrueForAll(items, item => check.Next(item) == ResultCode.Ok) || check.LosesFollowers)
            return false;
        return !new OrderCheck(tables).Change(items).Errors.Any();
    }

    private static bool IsFailure(int code) =>
        code is not (ResultCode.Ok or ResultCode.NothingToPause or ResultCode.NotPaused);

    private static ApplyResult ResultOf(int code, IEnumerable<ItemResult> results) =>
        new(code, ItemResults.Encode([.. results]));

    /// <summary>
    /// Adapts an item to the runs that its task has had since the proposer read it. Returns null if that is not
    /// possible. In a large batch, some task has nearly always had a run, so comparing revisions would refuse the batch
    /// for ever.
    /// </summary>
    private static TaskCommand? Rebase(StateTables tables, TaskCommand item)
    {
        if (item.Update is { } update && FindChanged(tables, update.TaskId, update.Revision) is { } toUpdate)
            return RebaseUpdate(update, toUpdate) is { } rebased ? new TaskCommand { Update = rebased } : null;
        if (item.Resume is { } resume)
            return StillFits(resume, tables.Find(new TaskId(resume.TaskId))) ? item : null;
        return item;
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
        // next nor a missed time saw none. In any other case, the item is refused.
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

    private static ItemResult ApplyItem(StateTables tables, TaskCommand item, LogIndex index, bool isChecked)
    {
        // In a batch, a create has only one task.
        if (item.Create is { } create)
            return Create(tables, create.Tasks[0]);
        if (item.Resume is { } resume)
            return Resume(tables, resume, tables.Find(new TaskId(resume.TaskId)));

        // An earlier item may have changed the task, for example its followers. That must not refuse this item.
        if (item.Update is { } update)
            update.Revision = tables.Find(new TaskId(update.TaskId))!.Revision;
        var result = item.KindCase switch
        {
            Kind.Update => UpdateTaskHandler.Apply(tables, item.Update, isChecked),
            Kind.Delete => DeleteTaskHandler.Apply(tables, item.Delete, index, isChecked),
            Kind.Pause => PauseHandler.Apply(tables, item.Pause),
            Kind.SetQueue => QueueHandlers.Apply(tables, item.SetQueue, index),
            _ => CalendarHandlers.Apply(tables, item.SetCalendar),
        };
        return ItemResult.Of((int)result.Code);
    }

    /// <summary>The new task replaces the task that has its name, and inherits the followers of that task.</summary>
    private static ItemResult Create(StateTables tables, CreateTask task)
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

using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;
using Kind = XCron.Proto.Tasks.TaskCommand.KindOneofCase;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies several commands in one log entry. The data of the result has a <see cref="StepResult"/> for each step.
/// </summary>
/// <remarks>
/// The tables cannot undo a change. So an atomic batch is first checked completely, and changes nothing unless every
/// step will succeed. Being one entry, it is whole or absent after any crash or change of the leader. If the check
/// should miss a failure, the batch has the code of that step. Its proposer then plans again from what was applied.
/// </remarks>
internal static class BatchHandler
{
    public static ApplyResult Apply(StateTables tables, Batch batch, LogIndex index)
    {
        if (!batch.Atomic)
        {
            return ResultOf(ResultCode.Ok, batch.Steps.Select(step =>
                step.KindCase is not (Kind.Delete or Kind.Pause or Kind.Resume) ? Refused(ResultCode.Invalid)
                : Rebase(tables, step) is { } rebased ? Run(tables, rebased, index, isChecked: false)
                : Refused(ResultCode.Changed)));
        }

        TaskCommand[] steps = [.. batch.Steps.Select(step => Rebase(tables, step)).OfType<TaskCommand>()];
        var check = new BatchCheck(tables);
        var isRight = steps.Length == batch.Steps.Count
            && batch.Expected.All(expected => Expectations.Holds(expected, tables))
            && Array.TrueForAll(steps, step => check.Next(step) == ResultCode.Ok) && !check.LosesFollowers
            && !new OrderCheck(tables).Change(steps).Errors.Any();
        if (!isRight)
            return new ApplyResult(ResultCode.Changed);

        var answers = tables.Chains.AsOneChange(
            () => Array.ConvertAll(steps, step => Run(tables, step, index, isChecked: true)));
        var failed = Array.Find(answers, static answer =>
            answer.Code is not (ResultCode.Ok or ResultCode.NothingToPause or ResultCode.NotPaused));
        return ResultOf(failed.Code, answers);
    }

    private static ApplyResult ResultOf(int code, IEnumerable<StepResult> answers) =>
        new(code, StepResults.Encode([.. answers]));

    private static StepResult Refused(int code) => new(code, default, false);

    /// <summary>
    /// Adapts a step to the runs that its task has had since the proposer read it. Some task of a large batch has
    /// nearly always had one, so revisions alone would refuse the batch for ever. Returns null if that is not possible.
    /// </summary>
    private static TaskCommand? Rebase(StateTables tables, TaskCommand step) => step switch
    {
        { Update: { } update } when IsNewer(tables, update.TaskId, update.Revision, out var task) =>
            Rebase(update, task) is { } rebased ? new TaskCommand { Update = rebased } : null,
        { Resume: { PauseMs: not 0 } resume } when IsNewer(tables, resume.TaskId, resume.Revision, out var task)
            && task.Pause is { } pause && pause.TimeMs != resume.PauseMs => null,
        { Resume: { ReplacesDue: true } resume } when IsNewer(tables, resume.TaskId, resume.Revision, out var task) =>
            resume is { Skipped: not null } or { NextDueMs: 0, Missed: 0 }
            && task.NextDueMs == (resume.Skipped?.FirstMs ?? 0) ? step : null,
        _ => step,
    };

    private static bool IsNewer(StateTables tables, long id, long revision, out TaskRecord task)
    {
        task = tables.Find(new TaskId(id))!;
        return task is not null && task.Revision != revision;
    }

    /// <summary>No due time may be used twice, and max_runs must hold. A one-time task may have had its run.</summary>
    private static UpdateTask? Rebase(UpdateTask update, TaskRecord task)
    {
        if (!update.Definition.View.TryRead(out var type, out _, out _) || type != TaskType.Periodic)
            return null;
        if (!update.ReplacesDue)
            return update;

        // What the update skips or keeps of the old schedule must still be due.
        var isStillDue = (update.Skipped is null || update.Skipped.FirstMs == task.NextDueMs)
            && (update.QueuedDueMs == 0 || update.QueuedDueMs == task.QueuedDueMs
                || (task.NextDueMs != 0 && task.NextDueMs <= update.QueuedDueMs));
        if (!isStillDue)
            return null;
        var terms = update.Definition.View.Terms;
        var runs = task.CountedRuns + ((update.DropsQueued ? update.QueuedDueMs : task.QueuedDueMs) != 0 ? 1 : 0);
        if (terms.MaxRuns != 0 && runs >= terms.MaxRuns)
            return null;

        // A plan remembers the runs that the proposer saw, so it is wrong after another one.
        var usedMs = new RecordAccount(task).LastDueMs;
        if (update.KeepsDay && usedMs != update.UsedMs)
            return null;
        if (usedMs == update.UsedMs || update.NextDueMs == 0 || (update.NextDueMs > usedMs && update.Plan is null))
            return update;

        // If the expression stays, the owner has already found its next due time.
        var isAllowed = task.NextDueMs > terms.StartAtMs && (terms.EndAtMs == 0 || task.NextRunMs <= terms.EndAtMs);
        return !update.DropsQueued && isAllowed
            ? new UpdateTask(update) { NextDueMs = task.NextDueMs, NextDelayMs = task.NextDelayMs, Plan = null }
            : null;
    }

    private static StepResult Run(StateTables tables, TaskCommand step, LogIndex index, bool isChecked)
    {
        if (step.Create is { } create)
            return Create(tables, create.Tasks[0]);

        // An earlier step may have changed the task, for example its followers.
        if (step.Update is { } update)
            update.Revision = tables.Find(new TaskId(update.TaskId))!.Revision;
        if (step.Resume is { } resume)
            resume.Revision = tables.Find(new TaskId(resume.TaskId))?.Revision ?? 0;
        var result = step.KindCase switch
        {
            Kind.Update => UpdateTaskHandler.Apply(tables, step.Update, isChecked),
            Kind.Delete => DeleteTaskHandler.Apply(tables, step.Delete, index, isChecked),
            Kind.Pause => PauseHandler.Apply(tables, step.Pause),
            Kind.Resume => PauseHandler.Apply(tables, step.Resume),
            Kind.SetQueue => QueueHandlers.Apply(tables, step.SetQueue, index),
            _ => CalendarHandlers.Apply(tables, step.SetCalendar),
        };
        return new StepResult((int)result.Code, default, false);
    }

    /// <summary>The new task takes the place of one with its name, and inherits its followers.</summary>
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

        // From 0.4 on, every create does this by itself.
        if (former is { Followers.IsEmpty: false } && !tables.Version.Has(Rule.AdoptedFollowers))
            tables.Chains.HandOver(former.Followers, created.Id);
        return created;
    }
}

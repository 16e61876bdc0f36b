using Google.Protobuf;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Computes the steps that make a task what the body of a create says, for apply and for if_exists. Unlike in an
/// update, a field that is left out gets its default.
/// </summary>
internal sealed class TaskPlanner(StateAccess state, ApiSettings settings, TaskValidator validator)
{
    private readonly TaskUpdate _update = new(validator, state.Tasks);

    /// <summary>Plans a new task, which takes the place of the former one if there is one.</summary>
    public ApiError? Create(ref TaskDraft task, TaskRecord? former, long nowMs, out PlannedTask? planned)
    {
        planned = null;
        var wrong = former is null
            ? validator.CompleteNew(ref task, nowMs)
            : validator.CompleteInPlaceOf(ref task, former, nowMs);
        if ((wrong ?? validator.CheckSize(task.EncodedBytes)) is { } error)
            return error;
        var create = new CreateTask
        {
            CreateTimeMs = nowMs,
            FirstDueMs = task.FirstDueMs,
            Definition = UnsafeByteOperations.UnsafeWrap(task.Encode()),
            MostDelayMs = task.MostDelayMs,
            Plan = task.Plan,
        };
        planned = PlannedTask.OfCreate(create, former);
        return null;
    }

    /// <summary>
    /// Plans an update, with no steps if nothing changes. If the request has the field paused, the task is paused. It
    /// is resumed only if its old definition had paused and the request has not, so the pause of an operator stays.
    /// </summary>
    /// <param name="task">Has passed <see cref="TaskValidator.CompleteLike"/>, and has the record's type.</param>
    /// <param name="record">The task as it is.</param>
    /// <param name="nowMs">The time from which a new schedule counts.</param>
    /// <param name="planned">Null after an error.</param>
    public ApiError? Update(ref TaskDraft task, TaskRecord record, long nowMs, out PlannedTask? planned)
    {
        planned = null;
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var update = _update.Make(ref task, in before, record, nowMs, out var error);
        if (update is not null)
            error ??= state.Guard?.RefuseTask(update.Definition.Span, record.Definition);
        if (error is not null)
            return error;

        List<TaskCommand> steps = [];
        var after = record;
        if (update is not null)
        {
            // UsedMs is the last due time that the task has used so far. If it uses another one before the batch is
            // applied, BatchHandler sees the difference, and lets no due time be used twice.
            update.UsedMs = update.ReplacesDue ? new RecordRunsView(record).LastDueMs : 0;
            steps.Add(new TaskCommand { Update = update });
            after = UpdateTaskHandler.Preview(record, update, state.Tasks.Version);
        }

        // If the task moves to another set, the old paused came from another file, so its absence resumes nothing.
        var asksForPause = task.IsSet(TaskFields.Paused);
        var takesPauseBack =
            !asksForPause && before.IsSet(TaskFields.Paused) && task.IsSame(TaskFields.Set, in before);
        if (asksForPause && after is { IsFinished: false, IsPausedWithoutEnd: false, HasFuture: true })
        {
            steps.Add(new TaskCommand { Pause = new PauseTask { TaskId = record.Id.Value } });
            after = after with { Phase = TaskPhase.Paused };
        }
        else if (takesPauseBack && after.Phase == TaskPhase.Paused)
        {
            // The command must have the stored revision, by which BatchHandler sees whether the task has changed since.
            var resume = TaskResume.Make(after with { Revision = record.Revision }, state, settings).Command;
            steps.Add(new TaskCommand { Resume = resume });
            after = after with { Phase = TaskPhase.Scheduled };
            if (resume.ReplacesDue)
                after = after with { NextDueMs = resume.NextDueMs, NextDelayMs = (int)resume.NextDelayMs };
        }

        planned = new PlannedTask(record, after, steps);
        return null;
    }
}

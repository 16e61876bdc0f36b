using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>Shows the fields that a change gives other values, for apply and for dry runs.</summary>
internal static class TaskDifference
{
    /// <summary>For a request about one task. Empty if nothing changes.</summary>
    public static ApplyChange[] OfOnly(PlannedTask task)
    {
        using var values = new FieldValues();
        return task.Steps.Count == 0 ? [] : [Of(task, values, [])];
    }

    /// <param name="set">The name of the request's set, or empty. A new task does not show this value.</param>
    public static ApplyChange Of(PlannedTask task, FieldValues values, byte[] set)
    {
        var item = new ApplyItem(ApplyItem.Task, null, (task.Before ?? task.After)!.Definition.Name);
        var nextRunBefore = Moment.OrNull(task.Before is null ? 0 : TaskStates.NextRunMs(task.Before));
        if (task.After is null)
        {
            return new ApplyChange
            {
                Kind = item.Kind, Name = item.Name!, Action = "delete", Fields = [], NextRunBefore = nextRunBefore,
            };
        }

        var after = TaskDraft.Decode(task.After.DefinitionBytes);

        // A new task shows the fields in which it differs from a task that has nothing but the set.
        var plain = new TaskDraft();
        plain.Set(TaskFields.Set, set);
        var change = task.Before is { } record
            ? OfUpdate(item, record, task.IsPaused, in after, values)
            : FieldValues.Creation(item, values.Of(in after, in plain));
        var nextRunAfter = Moment.OrNull(TaskStates.NextRunMs(task.After));
        return task.MovesRuns ? change with { NextRunBefore = nextRunBefore, NextRunAfter = nextRunAfter } : change;
    }

    private static ApplyChange OfUpdate(
        ApplyItem item, TaskRecord record, bool willBePaused, in TaskDraft after, FieldValues values)
    {
        // The stored field paused is only what a client last asked for. An operator may have paused or resumed the task
        // since. So the copy that is compared gets the value that a reader should see as the former one.
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var wasPaused = record.Phase == TaskPhase.Paused;
        var movesToOtherSet = !before.IsSame(TaskFields.Set, in after);
        if (wasPaused != willBePaused)
        {
            // The change pauses or resumes the task. Show the phase that the task really has.
            before.Set(TaskFields.Paused, wasPaused ? 1 : 0);
        }
        else if (movesToOtherSet)
        {
            // The task stays paused, even if its new definition lacks paused. "true to false" would promise a resume,
            // so both sides get the same value, which hides the field.
            before.Set(TaskFields.Paused, after.Number(TaskFields.Paused));
        }

        // The old and the new values of the fields that differ. FieldValues leaves out the name, so a rename adds it.
        var old = values.Of(in before, in after);
        var next = values.Of(in after, in before);
        if (!before.IsSame(TaskFields.Name, in after))
        {
            old[TaskFields.Name.Path] = values.ValueOf(before.Text(TaskFields.Name));
            next[TaskFields.Name.Path] = values.ValueOf(after.Text(TaskFields.Name));
        }

        return FieldValues.Update(item, old, next);
    }
}

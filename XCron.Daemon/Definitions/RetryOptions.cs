using XCron.Daemon.Contract;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>A task either counts its attempts or has retry.for. It stores only the fields of one of the two.</summary>
/// <remarks>Has asks what the request gives. IsSet asks what the task stores, also from before an update.</remarks>
internal static class RetryOptions
{
    private static readonly NumberField[] Counting =
        [TaskFields.MaxAttempts, TaskFields.MinBackoff, TaskFields.MaxBackoff];

    /// <summary>Whether the request has a value for any field of retry.</summary>
    public static bool AreGiven(in TaskDraft task) =>
        task.Has(TaskFields.RetryFor) || FindCounting(in task) is not null;

    /// <summary>Completes the fields of a create or an update. Returns the error, or null.</summary>
    /// <param name="defaultForMs">The retry.for of a task without retry, or 0 for the usual count.</param>
    public static ApiError? Complete(ref TaskDraft task, long defaultForMs)
    {
        var counting = FindCounting(in task);
        if (counting is not null && task.Has(TaskFields.RetryFor))
        {
            return ApiError.BadRequest(TaskRefusals.RetryForWithCount(counting.Path));
        }

        // The request decides which of the two the task has. The fields of the other are cleared, such as the stored
        // retry.for of a task whose update gives max_attempts.
        if (counting is not null)
            task.Set(TaskFields.RetryFor, 0);
        else if (TakesDefault(in task))
            task.Set(TaskFields.RetryFor, defaultForMs);

        // A task that counts its attempts stores all three fields. Those without a value get their defaults.
        var hasRetryFor = task.IsSet(TaskFields.RetryFor);
        foreach (var field in Counting)
            task.Set(field, hasRetryFor ? 0 : field.Of(in task));
        return CompleteBackoff(ref task);
    }

    /// <summary>Whether a create gives no field of retry, or an update takes away all that the task had.</summary>
    private static bool TakesDefault(in TaskDraft task)
    {
        if (!task.IsUpdate)
            return !AreGiven(in task);
        var keepsCount = false;
        foreach (var field in Counting)
            keepsCount |= task.IsSet(field) && !task.IsReset(field);
        return task.IsReset(TaskFields.Retry) || (task.IsReset(TaskFields.RetryFor) && !keepsCount);
    }

    private static NumberField? FindCounting(in TaskDraft task)
    {
        foreach (var field in Counting)
        {
            if (task.Has(field))
                return field;
        }

        return null;
    }

    /// <summary>If a create gives only one limit, the default of the other one is adapted to it.</summary>
    private static ApiError? CompleteBackoff(ref TaskDraft task)
    {
        var minMs = task.Number(TaskFields.MinBackoff);
        var maxMs = task.Number(TaskFields.MaxBackoff);
        if (maxMs >= minMs)
            return null;
        if (task.IsUpdate || (task.Has(TaskFields.MinBackoff) && task.Has(TaskFields.MaxBackoff)))
        {
            return ApiError.BadRequest(
                TaskRefusals.BackoffsReversed(SecondsField.Text(maxMs), SecondsField.Text(minMs)));
        }

        if (task.Has(TaskFields.MinBackoff))
            task.Set(TaskFields.MaxBackoff, minMs);
        else
            task.Set(TaskFields.MinBackoff, maxMs);
        return null;
    }
}

using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Decides whether a request has the same definition as a stored task. Creates, replaces and imports all ask here.
/// </summary>
/// <remarks>
/// A default can change between a create and its repetition: by an upgrade, by a setting, or because another node
/// answers. So a field that the request leaves out matches every value that it can have got as a default.
/// </remarks>
internal static class SameDefinition
{
    /// <param name="repeated">The complete definition of a request.</param>
    /// <param name="first">The definition of the task.</param>
    /// <param name="chosen">What the request has written itself.</param>
    /// <param name="laterMs">How much later the request came. A start or end such as "+30m" is that much later.</param>
    public static bool Is(
        EncodedDefinition repeated, EncodedDefinition first, Chosen chosen = Chosen.All, long laterMs = 0)
    {
        if (repeated.Bytes.SequenceEqual(first.Bytes))
            return true;
        var requested = TaskDraft.Decode(repeated.Bytes.ToArray());
        var stored = TaskDraft.Decode(first.Bytes.ToArray());

        // Each difference that does not count is removed by taking the stored value.
        TaskDefaults.Keep(ref requested, chosen, in stored);
        foreach (var time in (ReadOnlySpan<TaskField>)[TaskFields.StartAt, TaskFields.EndAt])
        {
            if (requested.Number(time) - stored.Number(time) == laterMs)
                requested.Take(time, in stored);
        }

        if (TaskCalendar.DayOffOf(in requested) == TaskCalendar.DayOffOf(in stored))
            requested.Take(TaskFields.DayOff, in stored);
        if (!chosen.HasFlag(Chosen.Timeout) && MayHaveDefaultTimeout(in stored))
            requested.Take(TaskFields.Timeout, in stored);
        if (!chosen.HasFlag(Chosen.Retry) && MayHaveDefaultRetry(in stored))
        {
            foreach (var field in TaskFields.Retry.Group.Fields)
                requested.Take(field, in stored);
        }

        return InLowerCase(in requested).Equals(InLowerCase(in stored));
    }

    /// <summary>
    /// Before 0.12, the default of a one-time task was 30 s. In 0.12, that of a periodic task was the time between its
    /// runs, from 30 s.
    /// </summary>
    private static bool MayHaveDefaultTimeout(in TaskDraft task)
    {
        var timeoutMs = task.Number(TaskFields.Timeout);
        return task.IsOneShot
            ? timeoutMs is DefaultTimeout.LongJobMs or DefaultTimeout.OneTimeMs
            : timeoutMs is >= DefaultTimeout.LongJobMs and <= DefaultTimeout.PeriodicMs;
    }

    /// <summary>A one-time task can have any value of default_retry_for. Before 0.11, a default was a count.</summary>
    private static bool MayHaveDefaultRetry(in TaskDraft task)
    {
        if (task.IsSet(TaskFields.RetryFor))
            return task.IsOneShot || task.Number(TaskFields.RetryFor) == TaskDefaults.PeriodicRetryForMs;
        return task.Number(TaskFields.MaxAttempts) == TaskFields.MaxAttempts.Default
            && task.Number(TaskFields.MinBackoff) == TaskFields.MinBackoff.Default
            && task.Number(TaskFields.MaxBackoff) == TaskFields.MaxBackoff.Default;
    }

    /// <summary>The case of the names of headers does not matter.</summary>
    private static TaskDefinition InLowerCase(in TaskDraft task)
    {
        var definition = EncodedDefinition.Decode(task.Encode());
        foreach (var header in definition.Headers)
            header.Name = header.Name.ToLowerInvariant();
        return definition;
    }
}

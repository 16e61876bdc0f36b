using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Decides whether a request has the same definition as a stored task. The case of header names is ignored, and so is
/// the field "set" if the request leaves it out.
/// </summary>
internal static class SameDefinition
{
    /// <param name="repeated">The definition of a request.</param>
    /// <param name="first">The definition of the task.</param>
    /// <param name="laterMs">How much later the request came. A start or end such as "+30m" is that much later.</param>
    /// <param name="hasRetry">False if the request has left retry to default_retry_for, which may have changed.</param>
    public static bool Is(EncodedDefinition repeated, EncodedDefinition first, long laterMs = 0, bool hasRetry = true)
    {
        if (repeated.Bytes.SequenceEqual(first.Bytes))
            return true;
        var left = InLowerCase(repeated);
        var right = InLowerCase(first);
        if (left.StartAtMs - right.StartAtMs == laterMs)
            left.StartAtMs = right.StartAtMs;
        if (left.EndAtMs - right.EndAtMs == laterMs)
            left.EndAtMs = right.EndAtMs;
        if (left.Set.Length == 0)
            left.Set = right.Set;
        if (!hasRetry && left.Type == TaskType.OneShot && MayHaveDefaultRetry(right))
        {
            left.RetryForMs = right.RetryForMs;
            left.MaxAttempts = right.MaxAttempts;
            left.MinBackoffMs = right.MinBackoffMs;
            left.MaxBackoffMs = right.MaxBackoffMs;
        }

        return left.Equals(right);
    }

    private static bool MayHaveDefaultRetry(TaskDefinition task) => task.RetryForMs != 0
        || (task.MaxAttempts == TaskFields.MaxAttempts.Default && task.MinBackoffMs == TaskFields.MinBackoff.Default
            && task.MaxBackoffMs == TaskFields.MaxBackoff.Default);

    private static TaskDefinition InLowerCase(EncodedDefinition encoded)
    {
        var definition = EncodedDefinition.Decode([.. encoded.Bytes]);
        foreach (var header in definition.Headers)
            header.Name = header.Name.ToLowerInvariant();
        return definition;
    }
}

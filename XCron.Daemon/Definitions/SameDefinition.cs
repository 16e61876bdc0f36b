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
        var requested = InLowerCase(repeated);
        var stored = InLowerCase(first);

        // Each difference that does not count is removed by copying the stored value.
        if (requested.StartAtMs - stored.StartAtMs == laterMs)
            requested.StartAtMs = stored.StartAtMs;
        if (requested.EndAtMs - stored.EndAtMs == laterMs)
            requested.EndAtMs = stored.EndAtMs;
        if (requested.Set.Length == 0)
            requested.Set = stored.Set;
        if (!hasRetry && requested.Type == TaskType.OneShot && MayHaveDefaultRetry(stored))
        {
            requested.RetryForMs = stored.RetryForMs;
            requested.MaxAttempts = stored.MaxAttempts;
            requested.MinBackoffMs = stored.MinBackoffMs;
            requested.MaxBackoffMs = stored.MaxBackoffMs;
        }

        return requested.Equals(stored);
    }

    /// <summary>
    /// Whether a create without retry can have stored these fields: either a retry.for from some value of
    /// default_retry_for, or the usual count and waits if that setting was 0.
    /// </summary>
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

using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing;

/// <summary>
/// A periodic task that is due rarely has a timeout of ten minutes by default. Its calls must not delay other tasks for
/// so long. So a call that is still open after 30 s is <i>slow</i>: it goes on, but gives its slot to the next attempt.
/// A timeout that a user has chosen keeps its slot, so that max_per_host limits such calls until they end.
/// </summary>
internal static class SlowCalls
{
    /// <summary>The default timeout of all other tasks.</summary>
    public const long SlowAfterMs = 30_000;

    public const long TimeoutMs = EncodedDefinition.LongTimeoutMs;

    /// <summary>Whether the calls of this task can become slow.</summary>
    public static bool ArePossible(EncodedDefinition definition) =>
        definition is { Type: TaskType.Periodic, TimeoutMs: TimeoutMs, IsAsync: false, Queue.IsEmpty: true };
}

using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Firing;

/// <summary>
/// A service may work on an attempt for minutes, and that must not delay the other tasks of its host for so long. So a
/// call that is still open after 30 s is <i>slow</i>: it goes on, but gives the slot of its host to the next attempt.
/// </summary>
internal static class SlowCalls
{
    public const long SlowAfterMs = 30_000;

    /// <summary>Whether the calls of this task can become slow.</summary>
    public static bool ArePossible(EncodedDefinition definition) => definition.TimeoutMs > SlowAfterMs;

    /// <summary>The timeout as the throttling sees it, which measures a call only until it is slow.</summary>
    public static long SeenTimeoutMs(long timeoutMs) => Math.Min(timeoutMs, SlowAfterMs);
}

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>What the end of a request says about its endpoint, together with the timeout of that request.</summary>
internal readonly record struct Reply(ReplyKind Kind, long TimeoutMs)
{
    /// <summary>Whether the service had room for the request, whatever the result was.</summary>
    public bool WasTaken => Kind is ReplyKind.Success or ReplyKind.JobTaken or ReplyKind.Failure;
}

internal enum ReplyKind
{
    NotSent,

    /// <summary>Also a response that forbids a retry, because only a service that works sends that.</summary>
    Success,

    /// <summary>The request of a long job has succeeded. That earns no retries: the end of its run does.</summary>
    JobTaken,

    /// <summary>The service has taken the request, and failed.</summary>
    Failure,

    /// <summary>The service is full or out of reach.</summary>
    Refusal,

    /// <summary>A gateway could not reach the service, or has given up waiting for it.</summary>
    GatewayError,

    Timeout,

    /// <summary>
    /// The request goes on as one of the <see cref="SlowCalls"/>. It may hang or work, so it counts like a timeout for
    /// the slots, and not for the adaptive limits.
    /// </summary>
    Slow,
}

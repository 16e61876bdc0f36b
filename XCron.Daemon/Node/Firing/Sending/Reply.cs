namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>What the end of a request says about its endpoint.</summary>
/// <param name="Kind">How it has ended.</param>
/// <param name="TimeoutMs">Its time limit.</param>
internal readonly record struct Reply(ReplyKind Kind, long TimeoutMs)
{
    public bool WasTaken => Kind is ReplyKind.Success or ReplyKind.JobTaken or ReplyKind.Failure;

    public static Reply Of(SendPermit permit, SendOutcome outcome) => outcome is SendOutcome.Made made
        ? new(KindOf(made, isJob: permit.Record.Run!.Job is not null), permit.Definition.TimeoutMs)
        : default;

    private static ReplyKind KindOf(SendOutcome.Made made, bool isJob) => made.Answer switch
    {
        { IsOk: true } => isJob ? ReplyKind.JobTaken : ReplyKind.Success,
        { ErrorType: "timeout" } or { HasHungUp: true } => ReplyKind.Timeout,
        { IsFinal: true, IsInDoubt: false, HttpStatus: not 0 } => ReplyKind.Success,
        { HttpStatus: 502 or 504 } => ReplyKind.GatewayError,
        { HttpStatus: 0 or 429 or 503 } => ReplyKind.Refusal,
        _ => ReplyKind.Failure,
    };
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
}

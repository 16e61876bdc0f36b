namespace XCron.Daemon.Node.Callbacks;

/// <summary>The result of one attempt.</summary>
internal sealed record CallbackAnswer
{
    public required bool IsOk { get; init; }

    /// <summary>0 where no answer came.</summary>
    public int HttpStatus { get; init; }

    /// <summary>The reason of the failure, or empty.</summary>
    public string Error { get; init; } = "";

    /// <summary>The kind of the failure if no response came. Spans export it as error.type.</summary>
    public string ErrorType { get; init; } = "_OTHER";

    /// <summary>The beginning of the response body, if it is text. Empty for a success of a one-time task.</summary>
    public string Text { get; init; } = "";

    /// <summary>The shortest wait before the next attempt that the target requested, or 0.</summary>
    public long RetryAfterMs { get; init; }

    /// <summary>The run gets no further attempt. The target does not want one, or may have done the work.</summary>
    public bool IsFinal { get; init; }

    /// <summary>Whether the failure comes from <see cref="InDoubt"/>.</summary>
    public bool IsInDoubt { get; init; }

    /// <summary>Whether the failure comes from <see cref="Unreported"/>.</summary>
    public bool IsUnreported { get; init; }

    /// <summary>The target returned 410 (Gone). A periodic task is then paused.</summary>
    public bool IsGone { get; init; }

    /// <summary>
    /// This machine lacked something to connect, so nothing was sent. <see cref="Error"/> has the details.
    /// </summary>
    public bool IsShortage { get; init; }

    /// <summary>
    /// Nothing was sent, because the last check failed when the connection was open. For example, the session had lost
    /// its right to send, or the task was deleted.
    /// </summary>
    public bool IsWithheld { get; init; }

    /// <summary>The node was stopping and aborted the attempt. The outcome is unknown and not recorded.</summary>
    public bool IsCutOff { get; init; }

    /// <summary>
    /// The response was still open at the timeout, so xcron closed the connection. That may have ended the work of the
    /// service.
    /// </summary>
    public bool HasHungUp { get; init; }

    /// <summary>Whether a warning must say that xcron has hung up, because the error does not.</summary>
    public bool WarnsOfHangUp => HasHungUp && !IsInDoubt;

    /// <summary>
    /// For the 202 of a long job, which counts before its response has ended: the reading of the rest. It never fails,
    /// and the caller awaits it after it has passed on the result. Otherwise null.
    /// </summary>
    public Task? Rest { get; init; }

    /// <summary>The service has answered with 2xx and may have done the work, so the run is not retried.</summary>
    public CallbackAnswer InDoubt(string why) => this with
    {
        IsOk = false, IsFinal = true, IsInDoubt = true, Error = $"may have been sent: {why}; not sent again",
    };

    /// <summary>
    /// A task with must_report got a 2xx other than 202. Nobody knows who has responded. It may have been the job, so
    /// the run is not retried.
    /// </summary>
    public CallbackAnswer Unreported() => this with
    {
        IsOk = false,
        IsFinal = true,
        IsUnreported = true,
        Error = $"HTTP {HttpStatus} instead of 202, and no report (async.must_report); a login page or a proxy may "
            + "have responded. If it was the job, let it report, or respond with 202 and report later, or set "
            + "must_report to false",
    };
}

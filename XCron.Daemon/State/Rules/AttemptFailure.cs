using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Says how an attempt has failed. The time of the retry, the work of the run and the throttling all follow from this.
/// The applier counts lost contacts with it, so another answer needs a new cluster version. Pure functions.
/// </summary>
internal static class AttemptFailure
{
    /// <summary>
    /// A gateway that fails sooner has found no service, or has seen it die. One that fails later has given up waiting.
    /// </summary>
    public const long LostAfterMs = 10_000;

    /// <summary>From then on, any 5xx may be a gateway's. Azure's App Service answers 500 after 230 s.</summary>
    private const long AnyErrorLosesAfterMs = 120_000;

    /// <summary>The timer of a gateway, or our own, can fire a little early.</summary>
    private const long ToleranceMs = 100;

    /// <param name="httpStatus">0 if no response came: the connection was closed, timed out, or its node died.</param>
    /// <param name="wasSent">Whether the service may have got the request.</param>
    /// <param name="countsLateErrors">False before <see cref="Rule.MoreGatewayErrors"/>.</param>
    public static FailureKind Of(
        int httpStatus, bool wasSent, long tookMs, long timeoutMs, bool countsLateErrors = true)
    {
        if (httpStatus == 0 && !wasSent)
            return FailureKind.NoConnection;

        var lacksVerdict = LacksVerdict(httpStatus);
        if (lacksVerdict && tookMs + ToleranceMs >= Math.Min(LostAfterMs, timeoutMs))
            return FailureKind.LostContact;
        if (countsLateErrors && httpStatus >= 500 && tookMs + ToleranceMs >= AnyErrorLosesAfterMs)
            return FailureKind.LostContact;
        if (httpStatus is 429 or 503)
            return FailureKind.Busy;
        return lacksVerdict ? FailureKind.GatewayError : FailureKind.ErrorResponse;
    }

    /// <summary>For an attempt that the state has recorded. Its work shows how its sender has judged it.</summary>
    public static FailureKind Of(TaskRecord task, FinishedRun attempt) => Of(
        attempt.HttpStatus, wasSent: attempt.Work != Work.NotStarted, attempt.TookMs, task.Definition.TimeoutMs,
        countsLateErrors: attempt.Work >= Work.Unknown);

    /// <summary>
    /// Whether no response came (0), or one that gateways send in place of the service's. Heroku and Varnish give up
    /// with 503, Apache with 502, and Cloudflare with 520 and above.
    /// </summary>
    public static bool LacksVerdict(int httpStatus) => httpStatus is 0 or (>= 502 and <= 504) or (>= 520 and <= 529);

    /// <summary>
    /// Until when the service may work on a recorded attempt that has lost contact. 0 for any other attempt, and for a
    /// long job, whose worker reports by itself.
    /// </summary>
    public static long MayWorkUntilMs(TaskRecord task, FinishedRun? attempt)
    {
        var hasLostContact = attempt is { Status: RunStatus.Failed, StartMs: not 0 } && !task.Definition.IsAsync
            && Of(task, attempt) == FailureKind.LostContact;
        return hasLostContact ? attempt!.StartMs + task.Definition.TimeoutMs : 0;
    }

    /// <summary>
    /// Whether the service may go on working after the attempt. A quick error of a gateway leaves the work unknown too,
    /// but shows that no work goes on.
    /// </summary>
    public static bool MayGoOn(FailureKind kind, Work work) =>
        work == Work.InDoubt || (work == Work.Unknown && kind != FailureKind.GatewayError);

    public static Work WorkOf(FailureKind kind) => kind switch
    {
        FailureKind.NoConnection => Work.NotStarted,
        FailureKind.Busy or FailureKind.ErrorResponse => Work.Failed,
        FailureKind.GatewayError or FailureKind.LostContact => Work.Unknown,
    };
}

/// <summary>After each of these but <see cref="LostContact"/>, the attempt has ended at the service too.</summary>
internal enum FailureKind
{
    NoConnection,

    /// <summary>429, or a quick 503: the service or its gateway has no room for the request.</summary>
    Busy,

    /// <summary>The service has taken the request, and has responded with an error.</summary>
    ErrorResponse,

    /// <summary>A quick error of a gateway, or a connection that was closed soon.</summary>
    GatewayError,

    /// <summary>The timeout has passed, or somebody has given up waiting. The service may still be working.</summary>
    LostContact,
}

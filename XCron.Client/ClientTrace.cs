using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>The log messages of the client. None of them has a token.</summary>
internal static partial class ClientTrace
{
    [LoggerMessage(1, LogLevel.Warning,
        "{Endpoint} is a long job, but its task has no JobTimeout (async), so it runs within the request.")]
    public static partial void NoToken(this ILogger logger, string? endpoint);

    [LoggerMessage(2, LogLevel.Error, "The handler of run {Run} failed.")]
    public static partial void HandlerFailed(this ILogger logger, Exception exception, string run);

    [LoggerMessage(3, LogLevel.Information, "The handler of run {Run} was cancelled: {Reason}.")]
    public static partial void Stopped(this ILogger logger, string run, string reason);

    [LoggerMessage(4, LogLevel.Warning, "A report of run {Run} did not arrive and will be sent again: {Error}")]
    public static partial void ReportFailed(this ILogger logger, string run, string error);

    [LoggerMessage(5, LogLevel.Error,
        "The application stops before the outcome of run {Run} was reported. xcron will treat its worker as silent.")]
    public static partial void Abandoned(this ILogger logger, string run);

    [LoggerMessage(6, LogLevel.Warning, "xcron warns about {Call}: {Warning}")]
    public static partial void ServerWarned(this ILogger logger, string call, string warning);

    [LoggerMessage(7, LogLevel.Warning, "xcron refused task {Task}: {Error}")]
    public static partial void TaskRefused(this ILogger logger, string task, string error);

    [LoggerMessage(EventId = 8, Message = "{State}")]
    public static partial void DeclarationChanged(this ILogger logger, LogLevel level, string state);

    [LoggerMessage(10, LogLevel.Information, "The application stops when its jobs have ended. At work: {Count}.")]
    public static partial void WaitsForJobs(this ILogger logger, int count);

    [LoggerMessage(11, LogLevel.Warning,
        "XCron:Enabled is false, so no job runs by itself, and no task reaches xcron. To call a job from this machine: "
        + "{Command}")]
    public static partial void SwitchedOff(this ILogger logger, string command);

    [LoggerMessage(12, LogLevel.Warning,
        "The set {Set} is declared without a test callback, because none of its tasks calls a MapXCron group of this "
        + "application. So each start changes the set, also that in a build or on a laptop.")]
    public static partial void DeclaresUnchecked(this ILogger logger, string set);

    [LoggerMessage(13, LogLevel.Warning,
        "The set {Set} is declared again, because the version that had changed it gets no callbacks any more.")]
    public static partial void Repaired(this ILogger logger, string set);

    [LoggerMessage(14, LogLevel.Warning, "The outbox has a problem, and keeps its rows. {Error}")]
    public static partial void OutboxFailed(this ILogger logger, string error);

    [LoggerMessage(15, LogLevel.Information, "The outbox has no problem any more.")]
    public static partial void OutboxRecovered(this ILogger logger);

    [LoggerMessage(16, LogLevel.Warning, "XCron:Enabled is false, so {Call} is not sent.")]
    public static partial void NotSent(this ILogger logger, string call);

    [LoggerMessage(17, LogLevel.Warning, "Task {Task} was scheduled again with a delay, and keeps its first time.")]
    public static partial void ScheduledAgain(this ILogger logger, string task);
}
